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

// rowKey returns which configuration a row is about. Java nodes write the public namespace as "", but "public"
// when a client says so. They cannot read a row without a group or a namespace either. MySQL takes names for equal that
// differ in blanks at their end.
func (q session) rowKey(dataID string, group, tenant sql.NullString) (k configs.Key, ok bool) {
	if q.platform == MySQL {
		dataID, group.String = strings.TrimRight(dataID, " "), strings.TrimRight(group.String, " ")
	}
	if tenant.String == naming.DefaultNamespace {
		tenant.String = ""
	}
	return configs.Key{Namespace: tenant.String, Group: group.String, DataID: dataID}, group.Valid && tenant.Valid
}

// whereKey is the condition that a row is about a configuration.
func whereKey(k configs.Key) (condition string, args []any) {
	if k.Namespace == "" {
		return "(data_id = ? AND group_id = ? AND tenant_id IN ('', 'public'))", []any{k.DataID, k.Group}
	}
	return "(data_id = ? AND group_id = ? AND tenant_id = ?)", []any{k.DataID, k.Group, k.Namespace}
}

// whereName is the condition that a row of a table is what was published under a name.
func (t *textTable) whereName(n configs.Name) (condition string, args []any) {
	condition, args = whereKey(n.Key)
	if release := t.releaseOf(n.Variant); release != "" {
		condition, args = condition+" AND "+t.release+" = ?", append(args, release)
	}
	return condition, args
}

// whereKeys has one condition for each key: unlike a list of tuples, all databases look it up in the index.
func whereKeys(keys []configs.Key) (condition string, args []any) {
	all := make([]string, len(keys))
	for i, k := range keys {
		var more []any
		all[i], more = whereKey(k)
		args = append(args, more...)
	}
	return strings.Join(all, " OR "), args
}

// texts reads what a table has of some configurations. lock keeps others from changing it until the transaction
// ends.
func (q session) texts(t *textTable, keys []configs.Key, lock bool) (map[configs.Name]*configs.Config, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	where, args := whereKeys(keys)
	dataKey := "''"
	if _, kept := q.columns[column{t.name, dataKeyColumn}]; kept {
		dataKey = dataKeyColumn
	}
	query := fmt.Sprintf("SELECT id, data_id, group_id, tenant_id, content, %s, %s, src_user, src_ip, app_name, %s, %s, %s, %s FROM %s WHERE %s ORDER BY tenant_id",
		q.timeOf("gmt_create"), q.timeOf("gmt_modified"), t.release, t.rule, dataKey, t.more, t.name, where)
	if lock {
		query += " FOR UPDATE"
	}
	found := map[configs.Name]*configs.Config{}
	err := q.each(func(rows *sql.Rows) error {
		c := &configs.Config{}
		var group, tenant, user, ip, app, rule, kind, desc, use, effect, schema sql.NullString
		var release string
		var created, modified time.Time
		if err := rows.Scan(&c.ID, &c.DataID, &group, &tenant, &c.Content, &created, &modified, &user, &ip, &app, &release, &rule, &c.EncryptedDataKey, &kind, &desc, &use, &effect, &schema); err != nil {
			return err
		}
		key, ok := q.rowKey(c.DataID, group, tenant)
		variant, known := t.variantOf(release)
		name := configs.Name{Key: key, Variant: variant}
		if was := found[name]; !ok || !known || was != nil && was.User != copiedBy { // "" comes before "public", and hides it
			return nil
		}
		if !slices.Contains(keys, key) { // a collation may ignore upper and lower case
			if lock {
				return refusal{naming.Rejected("the database cannot tell the name from that of %s, which is there: choose another one", key)}
			}
			return nil
		}
		c.Name, c.MD5, c.Type, c.AppName = name, configs.MD5(c.Content), kind.String, app.String
		if c.Type == "" {
			c.Type = configs.DefaultType
		}
		c.IPs, c.Created, c.Modified, c.User, c.IP = t.ips(variant, rule.String), q.textTime(created), q.textTime(modified), user.String, ip.String
		c.Desc, c.Use, c.Effect, c.Schema = desc.String, use.String, effect.String, schema.String
		found[name] = c
		return nil
	}, query, args...)
	if err != nil || t != mainTable {
		return found, err
	}
	return found, q.addLabels(found)
}

// addLabels reads the labels of configurations, which are in a table of their own.
func (q session) addLabels(found map[configs.Name]*configs.Config) error {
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
		var label string
		err := rows.Scan(&id, &label)
		byID[id].Tags = append(byID[id].Tags, label)
		return err
	}, "SELECT id, tag_name FROM config_tags_relation WHERE id IN ("+marks(len(ids))+") ORDER BY nid", ids...)
}
