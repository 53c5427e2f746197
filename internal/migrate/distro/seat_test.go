package distro

import (
	"strings"
	"testing"
)

// Each letter is a node; s is the one that stops.
func TestPeersAfterStop(t *testing.T) {
	for name, tt := range map[string]struct{ peers, java, witnesses, want string }{
		"last Nactor node":            {"ab", "ab", "", "abs"},
		"no more witnesses than due":  {"ab", "ab", "vw", "abs"},
		"one Java node":               {"a", "a", "vw", "asv"},
		"already a peer":              {"asw", "a", "w", "asw"},
		"a dead Java node":            {"abc", "ab", "w", "abcsw"},
		"no witness to help":          {"a", "a", "", "a"},
		"the other witness is gone":   {"asw", "a", "", "a"},
		"a cluster of two, as before": {"as", "a", "", "as"},
	} {
		nodes := func(s string) []string { return strings.Split(s, "") }
		got := peersAfterStop(nodes(tt.peers), "s", voters{nodes(tt.java), nodes(tt.witnesses)})
		if strings.Join(got, "") != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
