package database

import (
	"context"
	"database/sql"
	"maps"
	"slices"
	"time"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// configurations implements [configs.Store]. What is read all the time comes from the copy.
type configurations struct {
	store *Store
	copied
}

// copied are the methods of [configs.Store] that answer from the copy.
type copied interface {
	Load() (map[configs.Key]*configs.Entry, error)
	Entry(configs.Key) (*configs.Entry, error)
	Get(configs.Name) (*configs.Config, error)
	OnChange(func([]configs.Key))
}

var _ configs.Store = configurations{}

// Configurations returns the configurations in the database.
func (s *Store) Configurations() configs.Store { return configurations{s, s.copy} }

// textTime is how much longer a change may take for each text.
const textTime = 5 * time.Millisecond

// Change implements [configs.Store].
func (c configurations) Change(ctx context.Context, names []configs.Name, compute func([]*configs.Config) (configs.Changes, error)) error {
	keys := make([]configs.Key, len(names))
	for i, n := range names {
		keys[i] = n.Key // also if nothing changes: the copy may lack what the caller asked for
	}
	err := c.store.change(ctx, c.store.opt.QueryTimeout+time.Duration(len(names))*textTime, sql.LevelReadCommitted, func(q session) error {
		now, err := q.present(names)
		if err != nil {
			return err
		}
		list := make([]*configs.Config, len(names))
		for i, n := range names {
			list[i] = now[n]
		}
		todo, err := compute(list)
		if err != nil {
			return refusal{err}
		}
		if err := q.confirmLimits(todo.Limits); err != nil {
			return err
		}
		for _, n := range todo.Remove {
			keys = append(keys, n.Key)
		}
		for _, w := range todo.Write {
			keys = append(keys, w.Key)
		}
		return q.apply(todo, now)
	})
	if err != nil {
		return err
	}
	return c.store.written(ctx, keys, false)
}

// Sync implements [configs.Store]. It covers accounts and namespaces too.
func (c configurations) Sync(ctx context.Context) error {
	r := c.store.nextSync()
	select {
	case <-r.done:
		if r.err == nil {
			return nil
		}
		return naming.Unavailable("the database cannot be read now: %w; nothing was changed, try again later", explain(r.err))
	case <-ctx.Done():
		return naming.Unavailable("the database was not read in time: %w; nothing was changed, try again later", ctx.Err())
	}
}

// present reads what is published under some names, and keeps others from changing it.
func (q session) present(names []configs.Name) (map[configs.Name]*configs.Config, error) {
	all := map[configs.Name]*configs.Config{}
	for _, t := range q.generation.texts {
		var keys []configs.Key
		for _, n := range names {
			if t.has(n.Variant) {
				keys = append(keys, n.Key)
			}
		}
		for some := range slices.Chunk(keys, groupKeys) {
			found, err := q.texts(t, some, true)
			if err != nil {
				return nil, err
			}
			maps.Copy(all, found)
		}
	}
	return all, nil
}

// apply does what is to be done, in the way of Java nodes.
func (q session) apply(todo configs.Changes, now map[configs.Name]*configs.Config) error {
	for _, n := range todo.Remove {
		if err := q.remove(n); err != nil {
			return err
		}
		if was := now[n]; was != nil && n.Variant != configs.Main {
			if err := q.releasePast(configs.Deleted, was, time.Now().UnixMilli(), configs.Author{}); err != nil {
				return err
			}
		}
	}
	for _, w := range todo.Write {
		was := now[w.Name]
		if err := q.publish(w, was); err != nil {
			return err
		}
		if w.Variant == configs.Main {
			continue
		}
		op := configs.Updated
		if was == nil {
			op, was = configs.Inserted, w
		}
		if err := q.releasePast(op, was, w.Modified, configs.Author{User: w.User, IP: w.IP}); err != nil {
			return err
		}
	}
	for _, p := range todo.Past {
		about := now[configs.Name{Key: p.Key}]
		for _, w := range todo.Write {
			if p.Op == configs.Inserted && w.Name == (configs.Name{Key: p.Key}) {
				about = w
			}
		}
		more, err := q.pastInfo(about)
		if err != nil {
			return err
		}
		if err := q.addPast(p, more...); err != nil {
			return err
		}
	}
	return nil
}

// addPast adds an entry to the history.
func (q session) addPast(p *configs.Past, more ...field) error {
	at, namespace := q.column(p.Modified), p.Namespace
	if namespace == "" {
		namespace = q.public
	}
	row, err := q.withDataKey(historyTable, p.EncryptedDataKey, []field{
		{"id", p.ConfigID}, {"data_id", p.DataID}, {"group_id", p.Group}, {"tenant_id", namespace}, {"app_name", p.AppName}, {"content", p.Content}, {"md5", p.MD5},
		{"gmt_modified", at}, {"src_user", orNull(p.By.User)}, q.sourceIP(historyTable, p.By.IP), {"op_type", string(p.Op)},
	})
	if q.platform != MySQL { // there it is the time of the database's clock by itself; see datedByClock
		row = append(row, field{"gmt_create", at})
	}
	if err != nil {
		return err
	}
	return q.insert(historyTable, append(row, more...))
}

// ids returns the rows of a configuration itself: there may be one for each name of the public namespace.
func (q session) ids(k configs.Key) (ids []any, err error) {
	where, args := whereKey(k)
	err = q.each(func(rows *sql.Rows) error {
		var id int64
		err := rows.Scan(&id)
		ids = append(ids, id)
		return err
	}, "SELECT id FROM config_info WHERE "+where, args...)
	return ids, err
}

// remove deletes one text; with [configs.Main] all that is published under the key.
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
	ids, err := q.ids(n.Key)
	if err == nil {
		err = q.unlabel(ids)
	}
	if err != nil {
		return err
	}
	for _, t := range slices.Concat(q.generation.texts, q.older) {
		where, args := whereKey(n.Key)
		if t == grayTable && q.platform == MySQL { // Nacos makes it with names that ignore upper and lower case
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

// publish writes a text in place of an old one; nil: there is none.
func (q session) publish(c, old *configs.Config) error {
	at := c.Modified
	if old != nil {
		at = max(at, old.Modified+999) // Java nodes pass over a text that seems to be older than theirs; the column may have no fractions
	}
	for i, t := range q.tables(c.Variant) {
		row := []field{
			{"content", c.Content}, {"md5", c.MD5}, {"gmt_modified", q.textColumn(at)}, q.sourceIP(t.name, c.IP), {"app_name", c.AppName},
		}
		if t.rule != "''" {
			row = append(row, field{t.rule, t.ruleOf(c)})
		}
		if t == mainTable {
			row = append(row, field{"type", c.Type}, field{"c_desc", orNull(c.Desc)}, field{"c_use", orNull(c.Use)}, field{"effect", orNull(c.Effect)}, field{"c_schema", orNull(c.Schema)})
		}
		row, err := q.withDataKey(t.name, c.EncryptedDataKey, row)
		if err != nil && i == 0 { // what older versions lack does not matter
			return err
		}
		var found int64
		if old != nil || i > 0 {
			where, args := t.whereName(c.Name)
			if found, err = q.update(t.name, append(slices.Clip(row), field{"src_user", orNull(c.User)}), where, args...); err != nil {
				return err
			}
			if found > 1 && q.public != "" { // or nobody would know any more that these are tables of 3.x
				if _, err := q.update(t.name, []field{{"src_user", copiedBy}}, where+" AND tenant_id = ''", args...); err != nil {
					return err
				}
			}
		}
		if found > 0 {
			continue
		}
		row = append(row, field{"data_id", c.DataID}, field{"group_id", c.Group}, field{"gmt_create", q.textColumn(c.Created)})
		if t.release != "''" {
			row = append(row, field{t.release, t.releaseOf(c.Variant)})
		}
		namespace := c.Namespace
		if namespace == "" && q.public != "" { // the copy that Nacos would make has no labels
			namespace = q.public
			if err := q.insert(t.name, append(slices.Clip(row), field{"tenant_id", ""}, field{"src_user", copiedBy})); err != nil {
				return err
			}
		}
		if err := q.insert(t.name, append(slices.Clip(row), field{"tenant_id", namespace}, field{"src_user", orNull(c.User)})); err != nil {
			return err
		}
	}
	if c.Variant != configs.Main || old == nil && len(c.Tags) == 0 || old != nil && slices.Equal(c.Tags, old.Tags) {
		return nil
	}
	return q.label(c)
}

// withDataKey adds to a row what its text is decrypted with.
func (q session) withDataKey(table, key string, row []field) ([]field, error) {
	if _, kept := q.columns[column{table, dataKeyColumn}]; kept {
		return append(row, field{dataKeyColumn, key}), nil
	}
	if key == "" {
		return row, nil
	}
	return row, refusal{naming.Rejected("this text is encrypted, and its key cannot be kept: the tables are those of a Nacos before 2.1. ALTER TABLE %s ADD %s varchar(1024) NOT NULL DEFAULT ''", table, dataKeyColumn)}
}

// label writes the labels of a configuration, to each of its rows.
func (q session) label(c *configs.Config) error {
	ids, err := q.ids(c.Key)
	if err == nil {
		err = q.unlabel(ids)
	}
	if err != nil {
		return err
	}
	where, args := whereKey(c.Key)
	for _, label := range c.Tags { // Nacos looks for them by the namespace that the row has
		if _, err := q.exec("INSERT INTO config_tags_relation (id, tag_name, data_id, group_id, tenant_id) SELECT id, ?, data_id, group_id, tenant_id FROM config_info WHERE "+where, append([]any{label}, args...)...); err != nil {
			return err
		}
	}
	return nil
}

// unlabel removes the labels of rows.
func (q session) unlabel(ids []any) error {
	if len(ids) == 0 {
		return nil
	}
	_, err := q.exec("DELETE FROM config_tags_relation WHERE id IN ("+marks(len(ids))+")", ids...)
	return err
}

// sourceIP cuts an address off where the column is that of old versions of Nacos, too short for IPv6.
func (q session) sourceIP(table, ip string) field {
	if most := q.columns[column{table, "src_ip"}]; most > 0 && len(ip) > most {
		ip = ip[:most]
	}
	return field{"src_ip", orNull(ip)}
}

func orNull(s string) any {
	if s == "" {
		return nil
	}
	return s
}
