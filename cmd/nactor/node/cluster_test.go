package node

import (
	"testing"

	"nactor/cluster"
)

// Whoever stood still believes what others have forgotten, also when it did not serve at that moment.
func TestJoinsAnewAfterAStandstill(t *testing.T) {
	for _, c := range []struct {
		state         cluster.State
		alone         bool
		joins, serves bool
	}{
		{cluster.Ready, false, true, true},
		{cluster.Joining, false, true, false}, // it starts, or has stepped back
		{cluster.Leaving, false, false, false},
		{cluster.Ready, true, false, false},
		{cluster.Joining, true, false, false},
	} {
		if joins, serves := joinsAnew(c.state, c.alone); joins != c.joins || serves != c.serves {
			t.Errorf("%s, alone %v: joins %v, serves %v", c.state, c.alone, joins, serves)
		}
	}
}

func TestMemberWithoutARelease(t *testing.T) {
	if got := member(&cluster.Member{Version: "2.0.3"}); got.Release != "0.1.0-dev" || got.Version != "2.0.3" {
		t.Errorf("got Nactor %q as Nacos %q", got.Release, got.Version)
	}
}
