package database

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// rowKey returns the config key of a row. Java nodes write the public namespace as "", or as
// "public" if the client does. ok is false for a NULL group or namespace, which Java nodes cannot
// read either. MySQL ignores trailing spaces when it compares names, so they are trimmed.
func (q session) rowKey(dataID string, group, tenant sql.NullString) (k configs.Key, ok bool) {
	if q.platform == MySQL {
		dataID, group.String = strings.TrimRight(dataID, " "), strings.TrimRight(group.String, " ")
	}
	if tenant.String == naming.DefaultNamespace {
		tenant.String = ""
	}
	return configs.Key{Namespace: tenant.String, Group: group.String, DataID: dataID}, group.Valid && tenant.Valid
}

// whereKey returns the SQL condition for the rows of a config.
func whereKey(k configs.Key) (condition string, args []any) {
	if k.Namespace == "" {
		return "(data_id = ? AND group_id = ? AND tenant_id IN ('', 'public'))", []any{k.DataID, k.Group}
	}
	return "(data_id = ? AND group_id = ? AND tenant_id = ?)", []any{k.DataID, k.Group, k.Namespace}
}

// whereName returns the SQL condition for the rows of one variant of a config.
func (t *configTable) whereName(n configs.Name) (condition string, args []any) {
	condition, args = whereKey(n.Key)
	if grayName := t.grayNameOf(n.Variant); grayName != "" {
		condition, args = condition+" AND "+t.grayColumn+" = ?", append(args, grayName)
	}
	return condition, args
}

// whereKeys joins one condition per key with OR. All databases use the index for that, which is not
// true of IN with a list of tuples.
func whereKeys(keys []configs.Key) (condition string, args []any) {
	all := make([]string, len(keys))
	for i, k := range keys {
		var more []any
		all[i], more = whereKey(k)
		args = append(args, more...)
	}
	return strings.Join(all, " OR "), args
}

// readConfigs reads configs from one table. If lock is set, their rows stay locked until the
// transaction ends.
func (q session) readConfigs(t *configTable, keys []configs.Key, lock bool) (map[configs.Name]*configs.Config, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	where, args := whereKeys(keys)
	dataKey := "''"
	if _, hasColumn := q.columns[column{t.name, dataKeyColumn}]; hasColumn {
		dataKey = dataKeyColumn
	}
	query := fmt.Sprintf("SELECT id, data_id, group_id, tenant_id, content, %s, %s, src_user, src_ip, app_name, %s, %s, %s, %s FROM %s WHERE %s ORDER BY tenant_id",
		q.configTimeExpr("gmt_create"), q.configTimeExpr("gmt_modified"), t.grayColumn, t.ruleColumn, dataKey, t.extraColumns, t.name, where)
	if lock {
		query += " FOR UPDATE"
	}
	found := map[configs.Name]*configs.Config{}
	err := q.each(func(rows *sql.Rows) error {
		c := &configs.Config{}
		var group, tenant, user, ip, app, rule, configType, desc, use, effect, schema sql.NullString
		var grayName string
		var created, modified time.Time
		if err := rows.Scan(&c.ID, &c.DataID, &group, &tenant, &c.Content, &created, &modified, &user, &ip, &app, &grayName, &rule, &c.EncryptedDataKey, &configType, &desc, &use, &effect, &schema); err != nil {
			return err
		}
		key, ok := q.rowKey(c.DataID, group, tenant)
		variant, known := t.variantOf(grayName)
		name := configs.Name{Key: key, Variant: variant}
		if first := found[name]; !ok || !known || first != nil && first.User != migrateUser { // the row under "" sorts first and takes precedence over "public"
			return nil
		}
		if !slices.Contains(keys, key) { // the collation may be case-insensitive
			if lock {
				return abortError{naming.Rejected("the database's collation treats this name as equal to the existing %s: choose another name", key)}
			}
			return nil
		}
		c.Name, c.MD5, c.Type, c.AppName = name, configs.MD5(c.Content), configType.String, app.String
		if c.Type == "" {
			c.Type = configs.DefaultType
		}
		c.IPs, c.Created, c.Modified, c.User, c.IP = t.betaIPs(variant, rule.String), q.decodeConfigTime(created), q.decodeConfigTime(modified), user.String, ip.String
		c.Desc, c.Use, c.Effect, c.Schema = desc.String, use.String, effect.String, schema.String
		found[name] = c
		return nil
	}, query, args...)
	if err != nil || t != mainTable {
		return found, err
	}
	return found, q.loadTags(found)
}

// loadTags reads the tags of configs from config_tags_relation.
func (q session) loadTags(found map[configs.Name]*configs.Config) error {
	if len(found) == 0 {
		return nil
	}
	byID := map[int64]*configs.Config{}
	var ids []any
	for _, c := range found {
		byID[c.ID], ids = c, append(ids, c.ID)
	}
	return q.each(func(rows *sql.Rows) error {
		var id int64
		var tag string
		err := rows.Scan(&id, &tag)
		byID[id].Tags = append(byID[id].Tags, tag)
		return err
	}, "SELECT id, tag_name FROM config_tags_relation WHERE id IN ("+placeholders(len(ids))+") ORDER BY nid", ids...)
}
