package database

import (
	"cmp"
	"slices"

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

	// provisional has the configs that [session.preserveFates] must look at.
	provisional map[*configTable][]configs.Key
}

// detectTenancy infers the tenancy from the public namespace's rows in config_info.
func (m *primary) detectTenancy(rows []rowSummary) {
	m.provisional = map[*configTable][]configs.Key{}
	since25 := m.columns.has(grayTable.name)
	m.migrated = since25 && slices.ContainsFunc(rows, func(r rowSummary) bool { return r.marker == nacosMarker })
	hasDuplicates := slices.ContainsFunc(rows, func(r rowSummary) bool { return isMarker(r.marker) })
	usesEmpty := slices.ContainsFunc(rows, func(r rowSummary) bool { return !r.public })
	m.nacos3 = m.publicOnly || m.since32() || since25 && (hasDuplicates || len(rows) > 0 && !usesEmpty)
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

// servedOf returns the result of [primary.choose] for each config that has one of the rows, by id.
func (q session) servedOf(t *configTable, rows []rowSummary) (served []rowSummary, _ error) {
	byName := map[configs.Name][]rowSummary{}
	for _, r := range rows {
		byName[r.name] = append(byName[r.name], r)
	}
	if err := q.readFates(byName); err != nil {
		return nil, err
	}
	showsAll := slices.Contains(q.legacyTables, t) && !q.publicOnly // to migrateGray, which removes what is left there
	for _, rows := range byName {
		r, d := q.choose(rows)
		if r.doubt = d; d == hidden && showsAll {
			r.doubt = unpaired
		}
		served = append(served, r)
	}
	slices.SortFunc(served, func(a, b rowSummary) int { return cmp.Compare(a.id, b.id) })
	return served, nil
}

// choose returns the row that the owner of the database serves, among those of one config.
func (m *primary) choose(rows []rowSummary) (rowSummary, doubt) {
	e := slices.IndexFunc(rows, func(r rowSummary) bool { return !r.public && !r.nullTenant })
	p := slices.IndexFunc(rows, func(r rowSummary) bool { return r.public })
	empty, public := rows[max(e, 0)], rows[max(p, 0)]
	differ, newer := public.md5 != empty.md5, public.modified > empty.modified
	switch {
	case empty.name.Namespace != "", p < 0 && !m.nacos3:
		return empty, certain
	case p < 0 && e >= 0 && m.isLeftBehind(empty):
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
	served, d := q.choose(rows) // its fate only tells one doubt from another
	return d != certain || q.nacos3 && slices.ContainsFunc(rows, func(r rowSummary) bool { return !r.nullTenant && r.md5 != served.md5 }), nil
}
