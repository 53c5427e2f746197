package distro

import (
	"strings"
	"testing"

	"nactor/internal/naming"
)

// The expected checksums come from a Java node.
func TestChecksum(t *testing.T) {
	one := Instance{IP: "10.0.0.1", Port: 8080, Weight: 1, Healthy: true, Enabled: true, Cluster: "DEFAULT"}
	two := Instance{IP: "10.0.0.2", Port: 8080, Weight: 0.5, Enabled: true, Cluster: "DEFAULT"}
	tagged := one
	tagged.Metadata = map[string]string{"b": "2", "a": "1"}
	for _, c := range []struct {
		name string
		list []Instance
		want string
	}{
		{"nothing", nil, "d41d8cd98f00b204e9800998ecf8427e"},
		{"one", []Instance{one}, "a8bd8a5b886bc4841c963bb91c13915e"},
		{"two, unsorted, with metadata", []Instance{two, tagged}, "67e7aa4552b1ebcd430d858fbeed7abd"},
	} {
		if got := Checksum(c.list); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestHashCode(t *testing.T) {
	for name, want := range map[string]int32{
		"":                            0,
		"DEFAULT_GROUP@@demo":         -1251993628,
		"DEFAULT_GROUP@@user-service": 49554356,
		"polygenelubricants":          -1 << 31,
		"𝄞":                           55348*31 + 56606, // a surrogate pair
	} {
		if got := hashCode(name); got != want {
			t.Errorf("%q: %d, want %d", name, got, want)
		}
	}
}

func TestRing(t *testing.T) {
	r := NewRing("10.0.0.2:8848", "10.0.0.10:8848", "10.0.0.1:8848")
	if r[0] != "10.0.0.10:8848" {
		t.Errorf("the ring is not sorted as strings: %v", r)
	}
	demo := naming.Key{Namespace: "any", Group: "DEFAULT_GROUP", Name: "demo"}
	if got, want := r.Owner(demo), r[1251993628%3]; got != want {
		t.Errorf("owner %s, want %s", got, want)
	}
	if got := (Ring{}).Owner(demo); got != "" {
		t.Errorf("an empty ring has the owner %s", got)
	}
}

func TestMerge(t *testing.T) {
	list := func(ips string) (l []Instance) {
		for ip := range strings.FieldsSeq(ips) { // a star means a different weight
			ip, heavy := strings.CutSuffix(ip, "*")
			in := Instance{IP: ip, Weight: 1}
			if heavy {
				in.Weight = 2
			}
			l = append(l, in)
		}
		return l
	}
	for _, c := range []struct{ before, a, b, want string }{
		{"", "", "", ""},
		{"1 2", "1 2 3", "1 2", "1 2 3"},
		{"1 2", "1", "1 2", "1"},
		{"1 2", "1 3", "2 4", "4 3"},
		{"1", "1 2", "1 2", "1 2"},
		{"1 2", "1* 2", "1 2", "2 1*"},
		{"1 2", "1 2", "1* 2", "1* 2"},
	} {
		got := ""
		for _, in := range Merge(list(c.before), list(c.a), list(c.b)) {
			got += " " + in.IP + strings.Repeat("*", int(in.Weight)-1)
		}
		if strings.TrimSpace(got) != c.want {
			t.Errorf("%q became %q and %q: merged to %q, want %q", c.before, c.a, c.b, got, c.want)
		}
	}
}
