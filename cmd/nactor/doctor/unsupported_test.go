package doctor

import (
	"slices"
	"testing"
)

func TestUnsupportedIsReportedOnce(t *testing.T) {
	everywhere, local := newFinding("selectors", Note, "ignored", ""), newFinding("plugins", Note, "not loaded", "")
	node := func(address string, listed bool, findings ...Finding) member {
		return member{address: address, listed: listed, serverState: serverState{Unsupported: findings}}
	}
	got := checkUnsupported([]member{node("a", true, everywhere), node("b", true, everywhere, local), node("old", true), node("lb", false, local)})
	if want := []Finding{everywhere, newFinding("plugins", Note, "on b: not loaded", "")}; !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
	if got := checkUnsupported([]member{node("a", true), node("loopback", false, local)}); !slices.Equal(got, []Finding{local}) {
		t.Errorf("only loopback is trusted: %+v", got)
	}
}
