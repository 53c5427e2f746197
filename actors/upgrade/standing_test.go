package upgrade

import (
	"reflect"
	"testing"
	"time"

	"nactor/cluster"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
)

// inSync is the standing of every node in a rig.
var inSync = switchover.Standing{Registry: switchover.RegistryComplete, Counts: &switchover.Counts{Services: 2, Instances: 5}, RejectedClients: 1}

func TestStandingIsSharedAndExpires(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		c := r.start("c", v1x) // first, so that the cluster stays in 1.x mode
		a := r.start("a", v2x)
		r.start("b", v2x)
		expect := func(when, process string, want switchover.Standing) {
			t.Helper()
			if got := a.standingOf("c", process); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, want %+v", when, got, want)
			}
		}
		time.Sleep(2 * time.Second)
		expect("while c runs", c.process, inSync)
		expect("for its next process", "next", switchover.Standing{})
		r.kill("c")
		time.Sleep(4 * time.Second)
		expect("once it is silent", c.process, switchover.Standing{})
	})
}

func TestStandingFromGossip(t *testing.T) {
	ready := cluster.Member{Status: cluster.Alive, State: cluster.Ready}
	for _, tt := range []struct {
		name       string
		member     cluster.Member
		open, want bool
	}{
		{name: "ready", member: ready, want: true},
		{name: "ready, but its standing is missing", member: ready, open: true},
		{name: "joining", member: cluster.Member{Status: cluster.Alive, State: cluster.Joining}},
		{name: "leaving", member: cluster.Member{Status: cluster.Alive, State: cluster.Leaving}},
		{name: "suspect", member: cluster.Member{Status: cluster.Suspect, State: cluster.Ready}},
		{name: "behind", member: cluster.Member{Status: cluster.Alive, State: cluster.Ready, Stall: nodestate.Behind}},
	} {
		s := withGossip(&tt.member, switchover.Standing{}, !tt.open)
		if got := s.Registry == switchover.RegistryComplete && s.Pending == ""; got != tt.want {
			t.Errorf("%s: got %+v, want in sync: %v", tt.name, s, tt.want)
		}
	}
}
