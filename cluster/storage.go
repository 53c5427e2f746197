package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// OtherStorage returns why m, which is starting, must not serve: it would have other configs and users
// than the cluster. It returns "" if it may. The nodes that serve decide. If there are none, the nodes of
// the database that the cluster last used do, whose ID is lastUsed, and otherwise the majority.
func (ms *Members) OtherStorage(m *Member, lastUsed string) string {
	var serving, starting, incumbents []*Member
	for _, o := range ms.list {
		if o.ID == m.ID {
			o = m
		}
		if lastUsed != "" && o.DatabaseID == lastUsed { // even if it is down, as during its restart
			incumbents = append(incumbents, o)
		}
		switch {
		case o == m || !o.Up():
		case o.State == Joining:
			starting = append(starting, o)
		default:
			serving = append(serving, o)
		}
	}
	sameKind := !m.embedded() && !slices.ContainsFunc(starting, (*Member).embedded)
	switch {
	case len(serving) > 0:
		return m.outnumberedAmong(serving)
	case len(incumbents) > 0 && sameKind:
		return m.outnumberedAmong(incumbents)
	}
	return m.outnumberedAmong(starting)
}

// outnumberedAmong returns a reason if most of the others differ from m.
func (m *Member) outnumberedAmong(others []*Member) string {
	differing := slices.DeleteFunc(slices.Clone(others), func(o *Member) bool { return !m.differsFrom(o) })
	if 2*len(differing) <= len(others) {
		return ""
	}
	var addrs []string
	for _, o := range differing {
		addrs = append(addrs, o.Addr())
	}
	const advice = "give all nodes the same storage settings. To change the storage, stop all nodes first"
	if o := differing[0]; o.embedded() == m.embedded() {
		return fmt.Sprintf("%s uses another database (ID %s) than %s (ID %s): check db.url, and %s",
			m.Addr(), m.DatabaseID, strings.Join(addrs, ", "), o.DatabaseID, advice)
	}
	names := map[bool]string{true: "embedded storage", false: "an external database"}
	return fmt.Sprintf("%s uses %s, unlike %s with %s: %s", m.Addr(), names[m.embedded()], strings.Join(addrs, ", "), names[!m.embedded()], advice)
}

// differsFrom reports whether o is known to use other storage than m. The ID of a database that is
// being restored may be about to change.
func (m *Member) differsFrom(o *Member) bool {
	known := m.DatabaseID != "" && o.DatabaseID != "" && o.Database != DatabaseRestoring
	return m.embedded() != o.embedded() || (known && m.DatabaseID != o.DatabaseID)
}

// Strayed reports whether m is on another database than a majority of the nodes that are up, which all
// serve from the same one. A node that has served can get there, if its address leads elsewhere.
func (ms *Members) Strayed(m *Member) bool {
	mayCatchUp := m.Database == DatabaseRestoring && m.State == Ready // it has yet to follow the same restore
	if m.DatabaseID == "" || mayCatchUp {
		return false
	}
	up, most, byID := 0, 0, map[string]int{}
	for _, o := range ms.list {
		if o.Up() {
			up++
		}
		if o.ID != m.ID && o.Serving() && o.hasDatabase() && m.differsFrom(o) {
			byID[o.DatabaseID]++
			most = max(most, byID[o.DatabaseID])
		}
	}
	return 2*most > up
}

// hasDatabase reports whether the member is in sync with an external database.
func (m *Member) hasDatabase() bool {
	return m.Database == DatabaseUp || m.Database == DatabaseVanished
}

// embedded reports whether the member has no database.
func (m *Member) embedded() bool { return m.Database == DatabaseNone }
