package cluster

import (
	"fmt"
	"strings"
)

// OtherStorage returns why m, which is starting, must not serve: it would have other configs and users
// than the cluster. It returns "" if it may. The nodes that serve decide, and if there are none, the
// majority of those that start. Databases are not told apart, since one may have many addresses.
func (ms *Members) OtherStorage(m *Member) string {
	var same, other [2][]string // of the nodes that serve, and of those that start
	same[1] = []string{m.Addr()}
	for _, o := range ms.list {
		i := 0
		if o.State == Joining {
			i = 1
		}
		switch {
		case o.ID == m.ID || !o.Up():
		case o.embedded() == m.embedded():
			same[i] = append(same[i], o.Addr())
		default:
			other[i] = append(other[i], o.Addr())
		}
	}
	differing := other[0]
	if len(same[0]) == 0 && len(other[0]) == 0 && len(other[1]) >= len(same[1]) {
		differing = other[1]
	}
	if len(differing) <= len(same[0]) {
		return ""
	}
	names := map[bool]string{true: "embedded storage", false: "an external database"}
	return fmt.Sprintf("%s uses %s, unlike %s with %s: give all nodes the same storage settings. "+
		"To change the storage, stop all nodes first", m.Addr(), names[m.embedded()], strings.Join(differing, ", "), names[!m.embedded()])
}

// embedded reports whether the member has no database.
func (m *Member) embedded() bool { return m.Database == DatabaseNone }
