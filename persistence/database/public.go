package database

import (
	"context"
	"maps"
	"slices"
	"time"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// The public namespace has two tenant IDs. Nacos before 3.0 serves the rows under "", and later
// versions those under "public". Nacos 3.0 to 3.2 copy the old rows and, in their compatible mode,
// keep both equal. Without that mode, and since 3.3, the rows under "" are left behind.

// The values of src_user that mark a row as the duplicate of another. Nactor writes Nacos's marker
// only where that is in use: it says that all rows under "" have been copied.
const (
	nacosMarker  = "nacos_namespace_migrate"
	nactorMarker = "nactor_duplicate"
)

func isMarker(user string) bool { return user == nacosMarker || user == nactorMarker }

// tenancy describes how a database stores the public namespace.
type tenancy struct {
	publicOnly bool // see [Options.PublicOnly]
	// A full comparison sets these, because only the rows reveal them.
	migrated bool // a row has Nacos's marker
	nacos3   bool // Nacos 3 uses the database, so every config needs a row under "public"

	unmarked map[*configTable][]any // the ids of rows that are hidden only because other rows have Nacos's marker
	// republished are the configs whose rows would be hidden likewise, but that a publication has written last.
	republished map[configs.Name]bool
}

// detectTenancy infers the tenancy from the public namespace's rows in config_info.
func (m *primary) detectTenancy(rows []rowSummary) {
	m.unmarked = map[*configTable][]any{}
	since25 := m.columns.has(grayTable.name)
	m.migrated = since25 && slices.ContainsFunc(rows, func(r rowSummary) bool { return r.marker == nacosMarker })
	usesEmpty := slices.ContainsFunc(rows, func(r rowSummary) bool { return !r.public && !isMarker(r.marker) })
	m.nacos3 = m.publicOnly || m.since32() || m.migrated || since25 && len(rows) > 0 && !usesEmpty
}

// historySkew is how far the times of a row and of its history entry may differ: they can be from two clocks.
const historySkew = time.Minute

// findRepublished finds the configs that were published again after Nacos 3 had deleted them, by a
// server that updated only the row that was left behind.
func (m *primary) findRepublished(ctx context.Context, public []rowSummary) error {
	m.republished = map[configs.Name]bool{}
	modified := map[configs.Key]int64{}
	for n, rows := range groupRows(public) {
		if r, d := m.choose(rows); d == hidden && !isMarker(r.marker) {
			modified[n.Key] = r.modified
		}
	}
	for chunk := range slices.Chunk(slices.Collect(maps.Keys(modified)), historyBatchKeys) {
		var changes map[configs.Key]lastChange
		if err := m.query(ctx, longTimeout, func(q session) (err error) {
			changes, err = q.lastChanges(chunk)
			return err
		}); err != nil {
			return err
		}
		for k, last := range changes {
			// A later publication went to the row under "public", which has since been deleted by SQL.
			wroteThisRow := modified[k] >= last.at-historySkew.Milliseconds()
			if !last.deletion && wroteThisRow {
				m.republished[configs.Name{Key: k}] = true
			}
		}
	}
	return nil
}

// pairRepublished gives those configs their row under "public". Otherwise they would be hidden once
// their history has expired.
func (q session) pairRepublished() error {
	current, err := q.lockConfigs(slices.Collect(maps.Keys(q.republished)))
	if err != nil {
		return err
	}
	for n, row := range current {
		lacksRow, err := q.outOfStep(mainTable, n)
		if err == nil && lacksRow {
			err = q.publish(row, row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// since32 reports whether the tables are those of Nacos 3.2 or later.
func (m *primary) since32() bool { return m.columns[column{aiTable, "id"}] != columnType{} }

// tenantOf returns the tenant_id of a config's main row, and of its history.
func (m *primary) tenantOf(k configs.Key) string {
	if k.Namespace == "" && m.nacos3 {
		return naming.DefaultNamespace
	}
	return k.Namespace
}

// marker returns the src_user for duplicates.
func (m *primary) marker() string {
	if m.migrated {
		return nacosMarker
	}
	return nactorMarker
}

// doubt is why a config needs an operator's attention.
type doubt int

const (
	certain   doubt = iota
	undecided       // its rows differ, and nothing says which is current
	shadowed        // its rows differ, in the tables of a Nacos before 2.5
	unpaired        // it has no row under "public", where Nacos 3 reads
	hidden          // likewise, and it is not served
)

// choose returns the row that the owner of the database serves, among those of one config.
func (m *primary) choose(rows []rowSummary) (rowSummary, doubt) {
	e := slices.IndexFunc(rows, func(r rowSummary) bool { return !r.public && !r.nullTenant })
	p := slices.IndexFunc(rows, func(r rowSummary) bool { return r.public })
	empty, public := rows[max(e, 0)], rows[max(p, 0)]
	differ, newer := public.md5 != empty.md5, public.modified > empty.modified
	leftBehind := isMarker(empty.marker) || (m.migrated && !m.republished[empty.name])
	switch {
	case empty.name.Namespace != "", p < 0 && !m.nacos3:
		return empty, certain
	case p < 0 && e >= 0 && m.publicOnly && leftBehind:
		return empty, hidden
	case p < 0: // earlier releases wrote such rows
		return empty, unpaired
	case e < 0, m.publicOnly, isMarker(empty.marker):
		return public, certain
	case isMarker(public.marker) && (!newer || !differ && !m.since32()): // an unedited copy, which lacks the tags
		return empty, certain
	case isMarker(public.marker), m.since32():
		return public, certain
	}
	served := empty
	if m.migrated && newer {
		served = public
	}
	switch {
	case !differ:
		return served, certain
	case m.columns.has(grayTable.name): // Nacos 2.5 to 3.1 have the same tables
		return served, undecided
	}
	return served, shadowed
}

// markHidden marks the hidden rows as duplicates. Otherwise, deleting the last marked config would
// revive all those that Nacos 3 has deleted.
func (q session) markHidden() error {
	for _, t := range q.configTables {
		for chunk := range slices.Chunk(q.unmarked[t], batchKeys) {
			where := "id IN (" + placeholders(len(chunk)) + ") AND COALESCE(src_user, '') <> '" + nacosMarker + "'"
			if _, err := q.update(t.name, []field{{"src_user", nacosMarker}}, where, chunk...); err != nil {
				return err
			}
		}
	}
	return nil
}

// groupRows returns the rows of each config.
func groupRows(rows []rowSummary) map[configs.Name][]rowSummary {
	byName := map[configs.Name][]rowSummary{}
	for _, r := range rows {
		byName[r.name] = append(byName[r.name], r)
	}
	return byName
}

// outOfStep reports whether some version of Nacos or Nactor would serve other content for a config
// of the public namespace, or none.
func (q session) outOfStep(t *configTable, n configs.Name) (bool, error) {
	if n.Namespace != "" {
		return false, nil
	}
	where, args := t.whereName(n)
	rows, err := q.summaries(t, "WHERE "+where, args...)
	if err != nil || len(rows) == 0 {
		return false, err
	}
	served, d := q.choose(rows)
	return d != certain || q.nacos3 && slices.ContainsFunc(rows, func(r rowSummary) bool { return !r.nullTenant && r.md5 != served.md5 }), nil
}
