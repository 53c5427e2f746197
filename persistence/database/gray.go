package database

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// grayStates has a fingerprint of each config's gray releases. Polling compares them all, because
// gray releases are few and have no history before Nacos 2.5.
type grayStates map[configs.Key]string

func (q session) grayStates() (grayStates, error) {
	all := grayStates{}
	for _, t := range slices.Concat(q.layout.configTables[1:], q.legacyTables) {
		if err := q.each(func(rows cursor) error {
			var id int64
			var dataID, group, tenant, md5, modified string
			err := rows.Scan(&id, &dataID, &group, &tenant, &modified, &md5)
			all[q.rowKey(dataID, group, tenant)] += fmt.Sprintln(t.name, id, modified, md5)
			return err
		}, "SELECT id, data_id, group_id, tenant_id, gmt_modified, md5 FROM "+t.name+" ORDER BY id"); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// changed returns the configs whose gray releases differ between r and next.
func (r grayStates) changed(next grayStates) (keys []configs.Key) {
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

// migrateGray copies the gray releases of the given configs from the legacy tables to
// config_info_gray, where Nacos 2.5 reads them, if a pre-2.5 node has written a newer version.
// Nacos does the same at startup, but fails if the gray release already exists.
func (s *Store) migrateGray(ctx context.Context, keys []configs.Key) error {
	m, err := s.connected()
	if err != nil || len(m.legacyTables) == 0 {
		return err
	}
	for chunk := range slices.Chunk(keys, refreshBatchKeys) {
		limited, cancel := context.WithTimeout(ctx, longTimeout)
		err := s.retryConflicts(limited, sql.LevelReadCommitted, func(q session) error { return q.migrateGray(chunk) })
		cancel()
		if errdefs.KindOf(err) == errdefs.KindRejected && len(chunk) > 1 { // retry one by one, so that the others succeed
			for _, k := range chunk {
				if err := s.migrateGray(ctx, []configs.Key{k}); err != nil {
					return err
				}
			}
			continue
		}
		if errdefs.KindOf(err) == errdefs.KindRejected {
			s.opt.Logger.Warn("cannot migrate a gray release that was published by a Nacos before 2.5",
				"configuration", chunk[0], "err", err)
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (q session) migrateGray(keys []configs.Key) error {
	current, err := q.readConfigs(grayTable, keys, true)
	if err != nil {
		return err
	}
	for _, t := range q.legacyTables {
		found, err := q.readConfigs(t, keys, false)
		if err != nil {
			return err
		}
		for n, c := range found {
			old := current[n]
			superseded := old != nil && old.Modified >= c.Modified
			same := old != nil && old.MD5 == c.MD5 && slices.Equal(old.IPs, c.IPs)
			if superseded || same || c.MD5 == configs.UnreadableMD5 {
				continue
			}
			deleted := false
			if old == nil {
				deleted, err = q.deletedFromGrayTable(c)
				if err != nil {
					return err
				}
			}
			if deleted {
				err = q.remove(n)
			} else {
				err = q.publish(c, old)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// deletedFromGrayTable reports whether a gray release that is still in a legacy table was deleted
// by a Nacos that does not maintain that table, one with nacos.config.gray.compatible.model=false.
func (q session) deletedFromGrayTable(c *configs.Config) (bool, error) {
	if !q.hasGrayHistory() {
		return false, nil
	}
	where, args := whereKey(c.Key)
	newest := "SELECT op_type, md5 FROM his_config_info WHERE " + where + " AND gray_name = ?" + newestFirst(q.platform) + " LIMIT 1"
	n, err := q.queryInt("SELECT COUNT(*) FROM ("+newest+") AS newest WHERE op_type = 'D' AND md5 = ?",
		append(args, grayTable.grayNameOf(c.Variant), c.MD5)...)
	if n > 0 || err != nil || !q.nacos3 {
		return n > 0, err
	}
	changes, err := q.lastChanges([]configs.Key{c.Key}) // Nacos 3.3 may have changed the content first
	return fateOf(c.Modified, changes[c.Name]) == twinDeleted, err
}

// hasGrayHistory reports whether the history can record gray releases, as since Nacos 2.5.
func (q session) hasGrayHistory() bool {
	return q.formalFilter != noFilter && q.columns.has(historyTable, "gray_name", "ext_info")
}
