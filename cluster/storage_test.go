package cluster

import (
	"strings"
	"testing"
)

// storageOf parses the nodes of a test. A capital letter is a node that serves, and a suffix after a colon
// is the ID of its database.
func storageOf(nodes string) *Members {
	kinds := map[string]Database{"e": DatabaseNone, "d": DatabaseUp, "down": DatabaseDown, "back": DatabaseBack, "restoring": DatabaseRestoring}
	ms := &Members{}
	for i, node := range strings.Fields(nodes) {
		word, id, _ := strings.Cut(node, ":")
		m := &Member{ID: string(rune('a' + i)), Status: Alive, State: Joining, Database: kinds[strings.ToLower(word)], DatabaseID: id}
		if word == strings.ToUpper(word) {
			m.State = Ready
		}
		if word == "DEAD" {
			m.Status = Failed
		}
		ms.list = append(ms.list, m)
	}
	return ms
}

// The first node starts. The cluster has last used the database with the ID "last".
func TestOtherStorage(t *testing.T) {
	for nodes, waits := range map[string]bool{
		"e": false, "e E E": false, "d D DOWN": false, "down BACK BACK": false,
		"d E E": true, "e D D": true, "e DOWN": true, "d d E": true,
		"d E D": false, "e E D D": true, // a cluster that is split already
		"d e": true, "e d": true, "d e e": true, "e e d": false,
		"d DEAD DEAD": false,

		"d:1 D:1 D:1": false, "d:2 D:1 D:1": true, "d:2 d:2 d:2 D:1": true, "d:2 DOWN:1": true, "d:last D:1": true,
		"d D:1 D:1": false, "d:2 D D": false, "d:1 D:2 D": false, "d:2 RESTORING:1 RESTORING:1": false, // it cannot be known
		"d:1 d:1 d:2": false, "d:2 d:1 d:1": true, "d:1 d:2": true, "d:1 d:1 DEAD:2": false,
		"d:last d:2 d:2": false, "d:2 d:2 d:last": true, "d:2 d:2 DEAD:last": true,
		"e e d:last": false, "d:last e e": true,
	} {
		ms := storageOf(nodes)
		if reason := ms.OtherStorage(ms.list[0], "last"); (reason != "") != waits {
			t.Errorf("%s: %q", nodes, reason)
		}
	}
}

// The first node yields only to a majority on one other database.
func TestStrayedNodeYields(t *testing.T) {
	for nodes, yields := range map[string]bool{
		"D:2 D:1 D:1": true, "D:1 D:1 D:2": false, "D:1 D:2 D:3": false, "D:2 D:1 DEAD:1": false, "D:1 d:2 d:2": false,
		"D D:1 D:1": false, "D:2 D:1 D": false, "RESTORING:2 D:1 D:1": false, "D:2 DOWN:1 DOWN:1": false,
		"restoring:2 D:1 D:1": true, // it has yielded already, and still has the other database's data
	} {
		ms := storageOf(nodes)
		if h := ms.Compare(ms.list[0], []string{"a", "b", "c"}); h.Yield != yields || h.Isolated != yields {
			t.Errorf("%s: %+v", nodes, h)
		}
	}
}
