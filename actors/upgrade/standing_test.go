package upgrade

import (
	"reflect"
	"testing"
	"time"

	"nactor/actors/actorpb"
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
		expect := func(when, process string, want switchover.Standing, wantShares bool) {
			t.Helper()
			if got, shares := a.standingOf("c", process); !reflect.DeepEqual(got, want) || shares != wantShares {
				t.Errorf("%s: got %+v and shares=%v, want %+v and %v", when, got, shares, want, wantShares)
			}
		}
		time.Sleep(2 * time.Second)
		expect("while c runs", c.process, inSync, true)
		expect("for its next process", "next", switchover.Standing{}, true)
		r.kill("c")
		time.Sleep(4 * time.Second)
		expect("once it is silent", c.process, switchover.Standing{}, true)
		a.receive("c", &actorpb.UpgradeInstallation{Home: "/opt/c"})
		expect("from the previous release", c.process, switchover.Standing{}, false)
	})
}

func TestStandingFromGossip(t *testing.T) {
	ready := cluster.Member{Status: cluster.Alive, State: cluster.Ready}
	for _, tt := range []struct {
		name                    string
		member                  cluster.Member
		shares, javaLeads, want bool
	}{
		{name: "ready", member: ready, want: true},
		{name: "ready beside Java", member: ready, javaLeads: true},
		{name: "ready, but its standing is missing", member: ready, shares: true},
		{name: "joining", member: cluster.Member{Status: cluster.Alive, State: cluster.Joining}},
		{name: "leaving", member: cluster.Member{Status: cluster.Alive, State: cluster.Leaving}},
		{name: "suspect", member: cluster.Member{Status: cluster.Suspect, State: cluster.Ready}},
		{name: "behind", member: cluster.Member{Status: cluster.Alive, State: cluster.Ready, Stall: nodestate.Behind}},
	} {
		s := withGossip(&tt.member, switchover.Standing{}, tt.shares, tt.javaLeads)
		if got := s.Registry == switchover.RegistryComplete && s.Pending == ""; got != tt.want {
			t.Errorf("%s: got %+v, want in sync: %v", tt.name, s, tt.want)
		}
	}
}
