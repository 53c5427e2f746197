package cluster

import (
	"strings"
	"testing"
)

// The first node starts. A capital letter is a node that serves.
func TestOtherStorage(t *testing.T) {
	kinds := map[string]Database{"e": DatabaseNone, "d": DatabaseUp, "down": DatabaseDown, "back": DatabaseBack}
	for nodes, waits := range map[string]bool{
		"e": false, "e E E": false, "d D DOWN": false, "down BACK BACK": false,
		"d E E": true, "e D D": true, "e DOWN": true, "d d E": true,
		"d E D": false, "e E D D": true, // a cluster that is split already
		"d e": true, "e d": true, "d e e": true, "e e d": false,
		"d DEAD DEAD": false,
	} {
		ms := &Members{}
		for i, word := range strings.Fields(nodes) {
			m := &Member{ID: string(rune('a' + i)), Status: Alive, State: Joining, Database: kinds[strings.ToLower(word)]}
			if word == strings.ToUpper(word) {
				m.State = Ready
			}
			if word == "DEAD" {
				m.Status = Failed
			}
			ms.list = append(ms.list, m)
		}
		if reason := ms.OtherStorage(ms.list[0]); (reason != "") != waits {
			t.Errorf("%s: %q", nodes, reason)
		}
	}
}
