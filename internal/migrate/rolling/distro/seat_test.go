package distro

import (
	"strings"
	"testing"
)

// Each letter is a node; s is the one that stops. With a minus, s wants no seat.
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
		"-no peer":                    {"a", "a", "w", "a"},
		"-not needed":                 {"asw", "a", "w", "asw"},
		"-the last witness":           {"asw", "a", "", "a"},
		"-a cluster of two":           {"as", "a", "", "a"},
	} {
		nodes := func(s string) []string { return strings.Split(s, "") }
		running := voters{nodes(tt.java), nodes(tt.witnesses)}
		got := peersAfterStop(nodes(tt.peers), "s", running, name[0] != '-')
		if strings.Join(got, "") != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
