package database

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"time"

	"nactor/internal/configs"
)

// Bounds of what is read at once.
const (
	pageRows  = 1000
	groupKeys = 500
	groupSize = 8 << 20 // bytes of texts
)

// stamp is what a row is compared by.
type stamp struct {
	id       int64
	name     configs.Name
	readable bool
	md5      string // of its text
	modified int64
	size     int // bytes of its text
}

// compare finds where a table and the copy differ, and reads that again.
func (s *Store) compare(ctx context.Context, t *textTable) error {
	all, err := s.copy.Load()
	if err != nil {
		return err
	}
	known := map[configs.Name]*configs.Summary{}
	for k, e := range all {
		for n, summary := range e.Published(k) {
			if t.has(n.Variant) {
				known[n] = summary
			}
		}
	}
	gone := maps.Clone(known)
	g := group{store: s, table: t}
	for last, more := int64(0), true; more; {
		var page []stamp
		if err := s.query(ctx, longTime, func(q session) (err error) { page, err = q.stamps(t, last); return err }); err != nil {
			return err
		}
		for _, r := range page {
			last = r.id
			if !r.readable {
				continue
			}
			have := known[r.name]
			shown := have != nil && have.ID == r.id
			if shown {
				delete(gone, r.name)
			}
			// The public namespace has two names. A row under the one that is not shown has the same text as a rule.
			if have == nil || have.MD5 != r.md5 || shown && have.Modified != r.modified {
				if err := g.add(r.name.Key, r.size); err != nil {
					return err
				}
			}
		}
		more = len(page) == pageRows
	}
	for n := range gone { // or in another row now
		if err := g.add(n.Key, 0); err != nil {
			return err
		}
	}
	return g.read()
}

// stamps returns the rows of a table that follow one.
func (q session) stamps(t *textTable, after int64) (page []stamp, err error) {
	query := fmt.Sprintf("SELECT id, data_id, group_id, tenant_id, %s, %s, OCTET_LENGTH(content), %s FROM %s WHERE id > ? ORDER BY id LIMIT %d", t.release, q.sum, q.timeOf("gmt_modified"), t.name, pageRows)
	err = q.each(func(rows *sql.Rows) error {
		var r stamp
		var dataID, release string
		var group, tenant sql.NullString
		var modified time.Time
		err := rows.Scan(&r.id, &dataID, &group, &tenant, &release, &r.md5, &r.size, &modified)
		key, readable := q.rowKey(dataID, group, tenant)
		variant, known := t.variantOf(release)
		r.name, r.readable, r.modified = configs.Name{Key: key, Variant: variant}, readable && known, q.textTime(modified)
		page = append(page, r)
		return err
	}, query, after)
	return page, err
}

// group gathers configurations that are read together.
type group struct {
	store *Store
	table *textTable
	keys  []configs.Key
	size  int
}

func (g *group) add(k configs.Key, size int) error {
	g.keys, g.size = append(g.keys, k), g.size+size
	if len(g.keys) < groupKeys && g.size < groupSize {
		return nil
	}
	return g.read()
}

// read reads what was gathered into the copy.
func (g *group) read() error {
	if len(g.keys) == 0 {
		return nil
	}
	g.store.turn <- struct{}{}
	err := g.store.copyTexts(g.keys, g.table, longTime) // megabytes; a timeout would restart the whole comparison
	<-g.store.turn
	g.keys, g.size = g.keys[:0], 0
	return err
}
