package naming

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// An instance is written as its IP and cluster, one character each. An ephemeral one is followed by
// its version, "@time.node", by "-" if it is offline, by "=" if that is an override, and by "?" if it is unhealthy.
func TestTwins(t *testing.T) {
	for _, tt := range []struct{ name, all, listed, hidden string }{
		{"empty", "", "", ""},
		{"distinct ip:ports", "1a@2.0 2a 3b@1.0", "1a@2.0 2a 3b@1.0", ""},
		{"ephemeral and persistent at one ip:port", "1a@1.0 1a 1b", "1a@1.0 1a", "1b"},
		{"ephemeral: the latest wins, listed first", "1a@2.0 1b@1.0", "1a@2.0", "1b@1.0"},
		{"ephemeral: the latest wins, listed in the middle", "1a@1.0 1b@3.0 1c@2.0", "1b@3.0", "1a@1.0 1c@2.0"},
		{"ephemeral: the node breaks a tie", "1a@1.1 1b@1.2", "1b@1.2", "1a@1.1"},
		{"ephemeral: a healthy one wins", "1a@1.0 1b@2.0?", "1a@1.0", "1b@2.0"},
		{"one that is offline by its registration yields", "1a- 1b 2a@1.0 2b@2.0-", "1b 2a@1.0", "1a 2b@2.0"},
		{"one that is offline by an override does not", "1a= 1b 2a@1.0 2b@2.0=?", "1a 2b@2.0", "1b 2a@1.0"},
		{"persistent: the first wins", "1a 1b 1c 2a", "1a 2a", "1b 1c"},
		{"both kinds, mixed", "1a 1b@1.0 1b 1c@2.0 2a", "1a 1c@2.0 2a", "1b@1.0 1b"},
	} {
		var all []*Instance
		for f := range strings.FieldsSeq(tt.all) {
			in := &Instance{IP: f[:1], Cluster: f[1:2], Enabled: !strings.Contains(f, "-"), Healthy: !strings.HasSuffix(f, "?")}
			if _, version, found := strings.Cut(f, "@"); found {
				in.Ephemeral = true
				fmt.Sscanf(version, "%d.%d", &in.Version.Time, &in.Version.Node)
			}
			if strings.Contains(f, "=") {
				in = (&Override{}).Apply(in)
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
		v1 := &View{DataModel: V1}
		v1.SetInstances(slices.Clone(all))
		for _, v := range []*View{v1, v1.As(V2), v1.As(V2).As(V1)} {
			var hidden []*Instance
			for _, twins := range v.Twins() {
				hidden = append(hidden, twins.Hidden...)
			}
			want := map[DataModel]string{V1: format(all), V2: tt.listed}[v.DataModel]
			if format(v.Instances) != want || format(hidden) != tt.hidden || !slices.Equal(v.All(), all) {
				t.Errorf("%s: %v lists %q of %q, and 2.0 hides %q; want %q and %q",
					tt.name, v.DataModel, format(v.Instances), format(v.All()), format(hidden), want, tt.hidden)
			}
		}
	}
}
