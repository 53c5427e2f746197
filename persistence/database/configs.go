package database

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// configStore implements [configs.Store]. Frequent reads are served from the local copy.
type configStore struct {
	store *Store
	cachedReads
}

// cachedReads lists the methods of [configs.Store] that the local copy serves.
type cachedReads interface {
	Load() (map[configs.Key]*configs.Entry, error)
	Entry(configs.Key) (*configs.Entry, error)
	OnChange(func([]configs.Key))
}

var _ configs.Store = configStore{}

// Configurations returns the config store backed by the database.
func (s *Store) Configurations() configs.Store { return configStore{s, s.copy} }

// Get implements [configs.Store].
func (c configStore) Get(n configs.Name) (*configs.Config, error) {
	found, err := c.store.copy.Get(n)
	if found != nil && found.MD5 == configs.UnreadableMD5 {
		const message = "config %s: %w: row %d in the database has NULL there; fix the row, or delete the config"
		return nil, fmt.Errorf(message, n.Key, configs.ErrUnreadable, found.ID)
	}
	return found, err
}

// timeoutPerConfig extends a change's timeout for each config in it.
const timeoutPerConfig = 5 * time.Millisecond

// Change implements [configs.Store].
func (c configStore) Change(ctx context.Context, names []configs.Name, compute func([]*configs.Config) (configs.Changes, error)) error {
	keys := map[configs.Key]bool{} // as in refreshRound
	for _, n := range names {
		keys[n.Key] = false // refresh even if nothing changes: the local copy may be stale
	}
	timeout := c.store.opt.QueryTimeout + time.Duration(len(names))*timeoutPerConfig
	err := c.store.transact(ctx, timeout, sql.LevelReadCommitted, func(q session) error {
		current, err := q.lockConfigs(names)
		if err == nil && len(current) == 0 {
			err = c.store.checkEmptied(q)
		}
		if err != nil {
			return err
		}
		list := make([]*configs.Config, len(names))
		for i, n := range names {
			list[i] = current[n]
		}
		changes, err := compute(list)
		if err != nil {
			return abortError{err}
		}
		if err := q.checkLimits(changes.Limits); err != nil {
			return err
		}
		for _, n := range changes.Remove {
			keys[n.Key] = keys[n.Key] || n.Variant == configs.Main
		}
		for _, w := range changes.Write {
			keys[w.Key] = false
		}
		if err := c.store.announce(q, changes.Repeated, current); err != nil {
			return err
		}
		if err := c.store.deleteVanished(q, changes.Remove, current); err != nil {
			return err
		}
		return q.apply(changes, current)
	})
	if err != nil {
		if errors.Is(err, configs.ErrStale) { // the client may have its MD5 from a stale copy
			c.store.enqueue(keys, false)
			c.store.refreshRequested.Send()
		}
		return err
	}
	return c.store.refreshAfterWrite(ctx, keys, false)
}

// announce records the writes that equal a row which was changed by SQL. The history entry
// makes every server reload the config, also one that gets no notification.
func (s *Store) announce(q session, repeated []*configs.HistoryEntry, current map[configs.Name]*configs.Config) error {
	for _, p := range repeated {
		cached, err := s.copy.Get(p.Name())
		if err != nil {
			return err
		}
		row := current[p.Name()]
		same := cached != nil && cached.MD5 == row.MD5 && cached.AppName == row.AppName && cached.ExtInfo() == row.ExtInfo()
		t := q.tables(p.Variant)[0]
		rewrite, err := q.outOfStep(t, p.Name())
		if err == nil && rewrite {
			next := *row
			next.Modified, next.User, next.IP = p.Modified, p.By.User, p.By.IP
			err = q.publish(&next, row)
		}
		if err != nil {
			return err
		}
		if same && !rewrite && !s.index.isUnannounced(p.Key) {
			continue
		}
		where, args := t.whereName(p.Name())
		// Nacos checks the column in a compare-and-set. A hidden row may have other content.
		if _, err := q.update(t.name, []field{{"md5", row.MD5}}, where+" AND id = ?", append(args, row.ID)...); err != nil {
			return err
		}
		if err := q.insertHistory(p); err != nil {
			return err
		}
	}
	return nil
}

// Sync implements [configs.Store]. It covers accounts and namespaces too.
func (c configStore) Sync(ctx context.Context) error {
	r := c.store.nextSync(false)
	select {
	case <-r.done:
		if r.err == nil {
			return nil
		}
		return errdefs.Unavailable("cannot read the database: %w; nothing was changed, try again later", classify(r.err))
	case <-ctx.Done():
		return errdefs.Unavailable("timed out reading the database: %w; nothing was changed, try again later", ctx.Err())
	}
}

// lockConfigs reads the named configs and locks their rows.
func (q session) lockConfigs(names []configs.Name) (map[configs.Name]*configs.Config, error) {
	all := map[configs.Name]*configs.Config{}
	for _, t := range q.layout.configTables {
		var keys []configs.Key
		for _, n := range names {
			if t.stores(n.Variant) {
				keys = append(keys, n.Key)
			}
		}
		for chunk := range slices.Chunk(keys, batchKeys) {
			found, err := q.readConfigs(t, chunk, true)
			if err != nil {
				return nil, err
			}
			maps.Copy(all, found)
		}
	}
	return all, nil
}

// apply writes changes to the tables the way Java nodes do.
func (q session) apply(changes configs.Changes, current map[configs.Name]*configs.Config) error {
	if slices.ContainsFunc(changes.Remove, func(n configs.Name) bool { return n.Namespace == "" && current[n] != nil }) {
		if err := q.preserveFates(); err != nil {
			return err
		}
	}
	for _, n := range changes.Remove {
		names := []configs.Name{n}
		if current[n] == nil && n.Namespace == "" && q.nacos3 { // spare the hidden rows
			names = slices.DeleteFunc(slices.Collect(maps.Keys(current)), func(served configs.Name) bool {
				return n.Variant != configs.Main || served.Key != n.Key
			})
		}
		for _, n := range names {
			if err := q.remove(n); err != nil {
				return err
			}
		}
	}
	for _, w := range changes.Write {
		if err := q.publish(w, current[w.Name]); err != nil {
			return err
		}
	}
	for _, p := range changes.History {
		if err := q.insertHistory(p); err != nil {
			return err
		}
	}
	return nil
}

// configIDs returns the ids of a config's rows in config_info. There may be one for each name of
// the public namespace.
func (q session) configIDs(k configs.Key) (configIDs []any, err error) {
	where, args := whereKey(k)
	err = q.each(func(rows cursor) error {
		var id int64
		err := rows.Scan(&id)
		configIDs = append(configIDs, id)
		return err
	}, "SELECT id FROM config_info WHERE "+where, args...)
	return configIDs, err
}

// remove deletes a gray release or, for [configs.Main], a config with all its gray releases.
func (q session) remove(n configs.Name) error {
	if n.Variant != configs.Main {
		for _, t := range q.tables(n.Variant) {
			where, args := t.whereName(n)
			if _, err := q.exec("DELETE FROM "+t.name+" WHERE "+where, args...); err != nil {
				return err
			}
		}
		return nil
	}
	ids, err := q.configIDs(n.Key)
	if err == nil {
		err = q.deleteTags(ids)
	}
	if err != nil {
		return err
	}
	for _, t := range slices.Concat(q.layout.configTables, q.legacyTables) {
		where, args := whereKey(n.Key)
		if t == grayTable && q.platform == MySQL { // Nacos creates this table with a case-insensitive collation
			for _, name := range []field{{"data_id", n.DataID}, {"group_id", n.Group}} {
				where, args = where+" AND CONVERT("+name.column+" USING utf8mb4) COLLATE utf8mb4_bin = ?", append(args, name.value)
			}
		}
		if _, err := q.exec("DELETE FROM "+t.name+" WHERE "+where, args...); err != nil {
			return err
		}
	}
	return nil
}

// publish writes c in place of old, which is nil for a new config.
func (q session) publish(c, old *configs.Config) error {
	at := c.Modified
	onlyMark := old != nil && old.Direct && !c.Direct && c.Modified == old.Modified && c.MD5 == old.MD5
	if old != nil && !onlyMark { // a later time would stop a rollout
		// Java nodes ignore content whose timestamp is older than their copy's, and the column may
		// store only whole seconds.
		at = max(at, old.Modified+999)
	}
	paired := c.Namespace == "" && q.nacos3
	user := orNull(c.User)
	if isMarker(c.User) { // a backup may have it
		user = nil
	}
	mark := ""
	if c.Direct {
		mark = directMark
	}
	inserted := false
	for i, t := range q.tables(c.Variant) {
		row := []field{
			{"content", c.Content}, {"md5", c.MD5}, {"app_name", c.AppName},
			{"gmt_modified", q.encodeConfigTime(at)}, q.sourceIP(t.name, c.IP, mark),
		}
		if t.ruleColumn != "''" {
			row = append(row, field{t.ruleColumn, t.ruleOf(c)})
		}
		if t == mainTable {
			row = append(row, field{"type", c.Type}, field{"c_desc", orNull(c.Desc)})
			row = append(row, field{"c_use", orNull(c.Use)}, field{"effect", orNull(c.Effect)}, field{"c_schema", orNull(c.Schema)})
		}
		row, err := q.withDataKey(t.name, c.EncryptedDataKey, row)
		if err != nil && i == 0 { // a column missing from a legacy table is not an error
			return err
		}
		changed := append(slices.Clip(row), field{"src_user", user})
		if old != nil && c.Created != old.Created { // a restored gray release
			changed = append(changed, field{"gmt_create", q.encodeConfigTime(c.Created)})
		}
		where, args := t.whereName(c.Name)
		var found, duplicates int64
		if paired { // even a new config may have a hidden row
			duplicates, err = q.update(t.name, append(slices.Clip(row), field{"src_user", q.marker()}), where+" AND tenant_id = ''", args...)
			if err != nil {
				return err
			}
		}
		if paired {
			where += " AND tenant_id <> ''"
		}
		if old != nil || i > 0 {
			// Java nodes see no changes in a row whose tenant_id is NULL; add a proper one.
			if found, err = q.update(t.name, changed, where+" AND tenant_id IS NOT NULL", args...); err != nil {
				return err
			}
		}
		if found > 0 || i > 0 && duplicates > 0 { // the readers of a legacy table use ""
			continue
		}
		inserted = true
		row = append(row, field{"data_id", c.DataID}, field{"group_id", c.Group})
		row = append(row, field{"gmt_create", q.encodeConfigTime(cmp.Or(c.Created, at))})
		if t.grayColumn != "''" {
			row = append(row, field{t.grayColumn, t.grayNameOf(c.Variant)})
		}
		if paired && duplicates == 0 {
			if err := q.insert(t.name, append(slices.Clip(row), field{"tenant_id", ""}, field{"src_user", q.marker()})); err != nil {
				return err
			}
		}
		if err := q.insert(t.name, append(slices.Clip(row), field{"tenant_id", q.tenantOf(c.Key)}, field{"src_user", user})); err != nil {
			return err
		}
	}
	var storedTags []string
	if !inserted {
		storedTags = old.Tags
	}
	if c.Variant != configs.Main || !paired && slices.Equal(c.Tags, storedTags) { // the other row may have other tags
		return nil
	}
	return q.writeTags(c)
}

// withDataKey adds the encrypted data key to a row. It fails if there is a key but no column for
// it.
func (q session) withDataKey(table, key string, row []field) ([]field, error) {
	if q.columns.has(table, dataKeyColumn) {
		return append(row, field{dataKeyColumn, key}), nil
	}
	if key == "" {
		return row, nil
	}
	return row, abortError{errdefs.Rejected("cannot store the key of this encrypted config: the tables are from a Nacos before 2.1. "+
		"Run ALTER TABLE %s ADD %s varchar(1024) NOT NULL DEFAULT ''", table, dataKeyColumn)}
}

// writeTags replaces the tags of a config, for each of its rows.
func (q session) writeTags(c *configs.Config) error {
	ids, err := q.configIDs(c.Key)
	if err == nil {
		err = q.deleteTags(ids)
	}
	if err != nil {
		return err
	}
	where, args := whereKey(c.Key)
	insert := "INSERT INTO config_tags_relation (id, tag_name, data_id, group_id, tenant_id) " +
		"SELECT id, ?, data_id, group_id, tenant_id FROM config_info WHERE " + where
	for _, tag := range c.Tags { // Nacos looks tags up by the row's own tenant_id
		if _, err := q.exec(insert, append([]any{tag}, args...)...); err != nil {
			return err
		}
	}
	return nil
}

// deleteTags deletes the tags of the given config rows.
func (q session) deleteTags(ids []any) error {
	if len(ids) == 0 {
		return nil
	}
	_, err := q.exec("DELETE FROM config_tags_relation WHERE id IN ("+placeholders(len(ids))+")", ids...)
	return err
}

// sourceIP returns ip followed by mark. It truncates ip to fit the column, which is too short for IPv6 in
// old Nacos schemas.
func (q session) sourceIP(table, ip, mark string) field {
	ip = strings.TrimSuffix(ip, directMark) // 0.8.0 reads the mark as part of the address
	if maxLen := q.columns[column{table, "src_ip"}].length - len(mark); maxLen > 0 && len(ip) > maxLen {
		ip = ip[:maxLen]
	}
	return field{"src_ip", orNull(ip + mark)}
}

func orNull(s string) any {
	if s == "" {
		return nil
	}
	return s
}
