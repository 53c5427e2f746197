package database

import (
	"cmp"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// directMark follows the address in config_info.src_ip if the version is [configs.Config].Direct, for
// which Nacos's tables have no column. Nacos and 0.8.0 show it as nothing, and their next write removes it.
const directMark = " "

// rowKey returns the config key of a row. Java nodes write the public namespace as "", or as
// "public" if the client does, and serve NULL as "". MySQL ignores trailing spaces when it compares
// names, so they are trimmed.
func (q session) rowKey(dataID, group, tenant string) configs.Key {
	if q.platform == MySQL {
		dataID, group = strings.TrimRight(dataID, " "), strings.TrimRight(group, " ")
	}
	if tenant == naming.DefaultNamespace {
		tenant = ""
	}
	return configs.Key{Namespace: tenant, Group: group, DataID: dataID}
}

// isAddressable reports whether a client could request a row with this key.
func isAddressable(k configs.Key) bool {
	return k.DataID != "" && k.Group != "" && !strings.ContainsAny(k.DataID+k.Group+k.Namespace, "\x00\uFFFD")
}

// whereKey returns the SQL condition for the rows of a config.
func whereKey(k configs.Key) (condition string, args []any) {
	if k.Namespace == "" {
		return "(data_id = ? AND group_id = ? AND (tenant_id IN ('', 'public') OR tenant_id IS NULL))", []any{k.DataID, k.Group}
	}
	return "(data_id = ? AND group_id = ? AND tenant_id = ?)", []any{k.DataID, k.Group, k.Namespace}
}

// dataKeyExpr returns the SQL expression for the encrypted data key in a table.
func (q session) dataKeyExpr(table string) string {
	if q.columns.has(table, dataKeyColumn) {
		return dataKeyColumn
	}
	return "''"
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
	query := fmt.Sprintf("SELECT id, data_id, group_id, tenant_id, content, %s, %s, src_user, src_ip, app_name, %s, %s, %s, %s "+
		"FROM %s WHERE %s ORDER BY tenant_id, id", // by id alone, a scan of the primary key would lock all rows
		q.configTimeExpr("gmt_create"), q.configTimeExpr("gmt_modified"), t.grayColumn, t.ruleColumn, q.dataKeyExpr(t.name),
		t.extraColumns, t.name, where)
	if lock {
		query += " FOR UPDATE"
	}
	var all []rowSummary
	byID := map[int64]*configs.Config{}
	err := q.each(func(rows cursor) error {
		c := &configs.Config{}
		var group, grayName, rule string
		var tenant, content sql.NullString
		var created, modified time.Time
		err := rows.Scan(&c.ID, &c.DataID, &group, &tenant, &content, &created, &modified, &c.User, &c.IP, &c.AppName,
			&grayName, &rule, &c.EncryptedDataKey, &c.Type, &c.Desc, &c.Use, &c.Effect, &c.Schema)
		if err != nil {
			return err
		}
		key := q.rowKey(c.DataID, group, tenant.String)
		variant, known := t.variantOf(grayName)
		name := configs.Name{Key: key, Variant: variant}
		if !isAddressable(key) || !known {
			return nil
		}
		if !slices.Contains(keys, key) { // the collation may be case-insensitive
			if lock {
				return abortError{errdefs.Rejected("the database's collation treats this name as equal to the existing %s: "+
					"choose another name", key)}
			}
			return nil
		}
		c.Name, c.Content, c.MD5, c.Type = name, content.String, configs.MD5(content.String), cmp.Or(c.Type, configs.DefaultType)
		if !content.Valid && !lock { // a writer may replace or delete the row
			c.MD5 = configs.UnreadableMD5
		}
		c.IPs, c.Created, c.Modified = t.betaIPs(variant, rule), q.decodeConfigTime(created), q.decodeConfigTime(modified)
		c.IP, c.Direct = strings.CutSuffix(c.IP, directMark)
		byID[c.ID] = c
		all = append(all, rowSummary{
			id: c.ID, name: name, md5: c.MD5, modified: c.Modified,
			public: tenant.String == naming.DefaultNamespace, nullTenant: !tenant.Valid, marker: c.User,
		})
		return nil
	}, query, args...)
	if err == nil {
		all, err = q.servedOf(t, all)
	}
	found := map[configs.Name]*configs.Config{}
	for _, r := range all {
		if r.doubt != hidden {
			found[r.name] = byID[r.id]
		}
	}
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
	return q.each(func(rows cursor) error {
		var id int64
		var tag string
		err := rows.Scan(&id, &tag)
		if c := byID[id]; c != nil && tag != "" {
			c.Tags = append(c.Tags, tag)
		}
		return err
	}, "SELECT id, tag_name FROM config_tags_relation WHERE id IN ("+placeholders(len(ids))+") ORDER BY nid + 0", ids...) // not by a scan of the primary key
}
