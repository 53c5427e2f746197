package naming

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// An instance is written as its IP and cluster, one character each. An ephemeral one is followed by
// its version, "@time.node".
func TestFit(t *testing.T) {
	for _, tt := range []struct{ name, all, kept, surplus string }{
		{"empty", "", "", ""},
		{"distinct ip:ports", "1a@2.0 2a 3b@1.0", "1a@2.0 2a 3b@1.0", ""},
		{"ephemeral and persistent at one ip:port", "1a@1.0 1a 1b", "1a@1.0 1a", "1b"},
		{"ephemeral: the latest wins, listed first", "1a@2.0 1b@1.0", "1a@2.0", ""},
		{"ephemeral: the latest wins, listed in the middle", "1a@1.0 1b@3.0 1c@2.0", "1b@3.0", ""},
		{"ephemeral: the node breaks a tie", "1a@1.1 1b@1.2", "1b@1.2", ""},
		{"persistent: the first wins", "1a 1b 1c 2a", "1a 2a", "1b 1c"},
		{"both kinds, mixed", "1a 1b@1.0 1b 1c@2.0 2a", "1a 1c@2.0 2a", "1b"},
	} {
		var all []*Instance
		for _, f := range strings.Fields(tt.all) {
			in := &Instance{IP: f[:1], Cluster: f[1:2]}
			if _, version, found := strings.Cut(f, "@"); found {
				in.Ephemeral = true
				fmt.Sscanf(version, "%d.%d", &in.Version.Time, &in.Version.Node)
			}
			all = append(all, in)
		}
		format := func(all []*Instance) string {
			var out []string
			for _, in := range all {
				s := in.IP + in.Cluster
				if in.Ephemeral {
					s += fmt.Sprintf("@%d.%d", in.Version.Time, in.Version.Node)
				}
				out = append(out, s)
			}
			return strings.Join(out, " ")
		}
		before := slices.Clone(all)
		kept, addrs := V2.Fit(all)
		var surplus []string
		for _, a := range addrs {
			surplus = append(surplus, a.IP+a.Cluster)
		}
		if format(kept) != tt.kept || strings.Join(surplus, " ") != tt.surplus {
			t.Errorf("%s: 2.0 keeps %q and drops %q, want %q and %q", tt.name, format(kept), surplus, tt.kept, tt.surplus)
		}
		if kept, surplus := V1.Fit(all); format(kept) != tt.all || surplus != nil {
			t.Errorf("%s: 1.x keeps %q and drops %v", tt.name, format(kept), surplus)
		}
		if !slices.Equal(all, before) {
			t.Errorf("%s: the list was changed", tt.name)
		}
	}
}
