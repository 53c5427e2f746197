package naming

import "testing"

// FuzzIdentity checks that a parsed identity formats to the same string, so that no two identities
// name the same service.
func FuzzIdentity(f *testing.F) {
	for _, s := range []string{"public@@DEFAULT_GROUP@@s", "@@@@", "a@@b", "a@@@b@@@c", "@@@", "a@@b@@c@@d", "é@@\x00@@\xff"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		k, ok := ParseIdentity(s)
		if ok && k.String() != s {
			t.Fatalf("%q parses to %#v, which formats as %q", s, k, k.String())
		}
	})
}

// FuzzKeyIsStable checks that a key survives a round trip through request parameters.
func FuzzKeyIsStable(f *testing.F) {
	f.Add("", "", "s")
	f.Add("ns", "g", "h@@s")
	f.Add("ns", "@g", "s@")
	f.Add(" ", "g@", "@s")
	f.Fuzz(func(t *testing.T, ns, group, name string) {
		k, err := NewKey(ns, group, name)
		if err != nil {
			return
		}
		if again, err := NewKey(k.Namespace, "", k.Grouped()); err != nil || again != k {
			t.Fatalf("%#v, grouped: %#v, %v", k, again, err)
		}
	})
}
