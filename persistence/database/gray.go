package database

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// releases has what tells one state of the beta and tag releases of a configuration from another. They are few, and
// before Nacos 2.5 have no history.
type releases map[configs.Key]string

func (q session) releases() (releases, error) {
	all := releases{}
	for _, t := range slices.Concat(q.generation.texts[1:], q.older) {
		if err := q.each(func(rows *sql.Rows) error {
			var id int64
			var dataID string
			var group, tenant, md5, modified sql.NullString
			err := rows.Scan(&id, &dataID, &group, &tenant, &modified, &md5)
			key, _ := q.rowKey(dataID, group, tenant)
			all[key] += fmt.Sprintln(t.name, id, modified.String, md5.String)
			return err
		}, "SELECT id, data_id, group_id, tenant_id, gmt_modified, md5 FROM "+t.name+" ORDER BY id"); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// changed returns the configurations that have other releases in next.
func (r releases) changed(next releases) (keys []configs.Key) {
	for k, state := range next {
		if r[k] != state {
			keys = append(keys, k)
		}
	}
	for k := range r {
		if next[k] == "" {
			keys = append(keys, k)
		}
	}
	return keys
}

// adopt brings releases of some configurations to where Nacos 2.5 reads them, when older tables have newer ones: from
// nodes of an older version. Nacos does so too when it starts, but does not get through if there is one already.
func (s *Store) adopt(ctx context.Context, keys []configs.Key) error {
	m, err := s.connected()
	if err != nil || len(m.older) == 0 {
		return err
	}
	for some := range slices.Chunk(keys, roundKeys) {
		err := s.change(ctx, longTime, sql.LevelReadCommitted, func(q session) error { return q.adopt(some) })
		if naming.KindOf(err) == naming.KindRejected && len(some) > 1 { // the others can be brought there
			for _, k := range some {
				if err := s.adopt(ctx, []configs.Key{k}); err != nil {
					return err
				}
			}
			continue
		}
		if naming.KindOf(err) == naming.KindRejected {
			s.opt.Logger.Warn("a beta or tag release that a Nacos before 2.5 has published cannot be shown", "configuration", some[0], "err", err)
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (q session) adopt(keys []configs.Key) error {
	now, err := q.texts(grayTable, keys, true)
	if err != nil {
		return err
	}
	for _, t := range q.older {
		found, err := q.texts(t, keys, false)
		if err != nil {
			return err
		}
		for n, c := range found {
			was := now[n]
			if was != nil && (was.Modified >= c.Modified || was.MD5 == c.MD5 && slices.Equal(was.IPs, c.IPs)) {
				continue
			}
			ended := false
			if was == nil {
				if ended, err = q.ended(c); err != nil {
					return err
				}
			}
			if ended {
				err = q.remove(n)
			} else {
				err = q.publish(c, was)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// ended reports whether a release that an older table still has was deleted by a Nacos that does not keep that table: one
// with nacos.config.gray.compatible.model=false.
func (q session) ended(c *configs.Config) (bool, error) {
	if q.formal == everyPast {
		return false, nil
	}
	where, args := whereKey(c.Key)
	n, err := q.number("SELECT COUNT(*) FROM (SELECT op_type, md5 FROM his_config_info WHERE "+where+" AND gray_name = ? ORDER BY nid DESC LIMIT 1) AS newest WHERE op_type = 'D' AND md5 = ?",
		append(args, grayTable.releaseOf(c.Variant), c.MD5)...)
	return n > 0, err
}

// releasePast adds what was done to a release to the history, where Nacos has that: since 2.5.
func (q session) releasePast(op configs.Op, c *configs.Config, at int64, by configs.Author) error {
	if q.formal == everyPast {
		return nil
	}
	name := grayTable.releaseOf(c.Variant)
	info, err := json.Marshal(map[string]string{"gray_name": name, "gray_rule": grayTable.ruleOf(c), "src_user": c.User})
	if err != nil {
		return err
	}
	p := configs.Past{Key: c.Key, Op: op, AppName: c.AppName, MD5: c.MD5, Content: c.Content, EncryptedDataKey: c.EncryptedDataKey, Modified: at, By: by}
	if op != configs.Inserted {
		p.ConfigID = c.ID
	}
	return q.addPast(&p, field{"publish_type", "gray"}, field{"gray_name", name}, field{"ext_info", string(info)})
}
