package database

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// History implements [configs.Store].
func (c configurations) History(key configs.Key, skip, limit int) (list []*configs.Past, total int, err error) {
	where, args := whereKey(key)
	err = c.store.query(context.Background(), c.store.opt.QueryTimeout, func(q session) error {
		where := where + " AND " + q.formal
		n, err := q.number("SELECT COUNT(*) FROM his_config_info WHERE "+where, args...)
		if err != nil {
			return err
		}
		total = int(n)
		list, err = q.past("''", where+" ORDER BY nid DESC LIMIT ? OFFSET ?", append(args, limit, skip)...)
		return err
	})
	return list, total, unreadable(err)
}

// HistoryKeys implements [configs.Store].
func (c configurations) HistoryKeys() ([]configs.Key, error) {
	keys := map[configs.Key]bool{} // the public namespace has two names
	err := c.store.query(context.Background(), longTime, func(q session) error {
		return q.each(func(rows *sql.Rows) error {
			var dataID string
			var group, tenant sql.NullString
			err := rows.Scan(&dataID, &group, &tenant)
			if key, ok := q.rowKey(dataID, group, tenant); ok {
				keys[key] = true
			}
			return err
		}, "SELECT DISTINCT data_id, group_id, tenant_id FROM his_config_info WHERE "+q.formal)
	})
	return slices.Collect(maps.Keys(keys)), unreadable(err)
}

// Past implements [configs.Store].
func (c configurations) Past(group, dataID string, id int64) (*configs.Past, error) {
	return c.onePast("nid = ? AND data_id = ? AND group_id = ?", id, dataID, group)
}

// Previous implements [configs.Store].
func (c configurations) Previous(group, dataID string, configID int64) (*configs.Past, error) {
	return c.onePast("id = ? AND data_id = ? AND group_id = ? AND op_type <> 'I' ORDER BY nid DESC LIMIT 1", configID, dataID, group)
}

func (c configurations) onePast(where string, args ...any) (p *configs.Past, err error) {
	err = c.store.query(context.Background(), c.store.opt.QueryTimeout, func(q session) error {
		list, err := q.past("content", q.formal+" AND "+where, args...)
		if len(list) > 0 {
			p = list[0]
		}
		return err
	})
	return p, unreadable(err)
}

func unreadable(err error) error {
	if err == nil {
		return nil
	}
	return naming.Unavailable("the history cannot be read now: %w", explain(err))
}

func (q session) past(content, where string, args ...any) (list []*configs.Past, err error) {
	dataKey := "''"
	if _, kept := q.columns[column{historyTable, dataKeyColumn}]; kept {
		dataKey = dataKeyColumn
	}
	err = q.each(func(rows *sql.Rows) error {
		p := &configs.Past{}
		var group, tenant, app, md5, user, ip, op sql.NullString
		var modified time.Time
		if err := rows.Scan(&p.ID, &p.ConfigID, &p.DataID, &group, &tenant, &app, &md5, &modified, &user, &ip, &op, &p.EncryptedDataKey, &p.Content); err != nil {
			return err
		}
		p.Key, _ = q.rowKey(p.DataID, group, tenant)
		p.AppName, p.MD5, p.Modified, p.By = app.String, md5.String, q.time(modified), configs.Author{User: user.String, IP: ip.String}
		p.Op = configs.Op(strings.TrimSpace(op.String)) // PostgreSQL fills the column with blanks
		list = append(list, p)
		return nil
	}, fmt.Sprintf("SELECT nid, id, data_id, group_id, tenant_id, app_name, md5, gmt_modified, src_user, src_ip, op_type, %s, %s FROM his_config_info WHERE %s", dataKey, content, where), args...)
	return list, err
}

// Forget implements [configs.Store]. It deletes a part at a time: a large transaction would hold up others.
func (c configurations) Forget(ctx context.Context, before int64) error {
	for {
		var deleted int64
		err := c.store.change(ctx, c.store.opt.QueryTimeout, sql.LevelReadCommitted, func(q session) (err error) {
			// MySQL takes no LIMIT right below IN.
			deleted, err = q.exec("DELETE FROM his_config_info WHERE nid IN (SELECT nid FROM (SELECT nid FROM his_config_info WHERE gmt_modified < ? ORDER BY nid LIMIT 1000) AS old)", q.column(before))
			return err
		})
		if err != nil || deleted == 0 {
			return err
		}
	}
}

// pastInfo is what Nacos 2.5 keeps in the history besides the text, and restores with it: the type, labels and descriptions.
func (q session) pastInfo(c *configs.Config) ([]field, error) {
	if q.formal == everyPast || c == nil {
		return nil, nil
	}
	info := map[string]string{
		"type": c.Type, "config_tags": strings.Join(c.Tags, ","), "src_user": c.User, "c_desc": c.Desc, "c_use": c.Use, "effect": c.Effect, "c_schema": c.Schema,
	}
	maps.DeleteFunc(info, func(_, value string) bool { return value == "" })
	text, err := json.Marshal(info)
	return []field{{"ext_info", string(text)}}, err
}
