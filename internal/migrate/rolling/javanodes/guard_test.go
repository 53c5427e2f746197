package javanodes

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

func newGuard(client *distro.Client, lead mixed.Lead) *Guard {
	g := &Guard{State: &mixed.State{}, Logger: slog.New(slog.DiscardHandler), Client: client}
	g.UpdateLead(lead)
	return g
}

// Until it knows all members, a Java node acknowledges no persistent write.
func TestReturningNodeIsPausedBeforeItStoresWrites(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		g := newGuard(t.Client(), mixed.Lead{Version: 2})
		members := t.Addresses(2)
		address := members[0]
		node := t.Start(address, members, distrotest.Options{Timing: distrotest.NoExpiry})
		introduced := func() bool {
			g.introduce(t.Context(), mixed.Peer{Address: address, UnknownVersions: members[1:]}, &guardedNode{})
			return !slices.ContainsFunc(node.Members(), func(m distro.Member) bool { return m.ExtendInfo.Version == "" })
		}
		if introduced() {
			t.Error("it was introduced while it served clients")
		}
		if err := g.Client.Node(address).Pause(t.Context(), distro.RejectUntilLead); err != nil {
			t.Fatal(err)
		}
		proctest.Eventually(t, time.Minute, "the paused node is introduced", introduced)
	})
}

func TestGuardResumesAbandonedNodes(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		g := newGuard(t.Client(), mixed.Lead{Version: 1, Java: true})
		nodes := t.Cluster(2, distrotest.Options{Timing: distrotest.NoExpiry})
		proctest.Eventually(t, time.Minute, "the Java node is ready", nodes[0].PersistentReady)
		node := g.Client.Node(nodes[0].Address)
		for _, tt := range []struct {
			name       string
			rejected   distro.Rejection
			settled    bool
			since      time.Duration
			wantPaused bool
		}{
			{"a recent pause", distro.RejectNothing, true, 0, true},
			{"a member is missing", distro.RejectNothing, false, time.Hour, true},
			{"it lacks data", distro.RejectInstances, true, time.Hour, true},
			{"abandoned", distro.RejectNothing, true, time.Hour, false},
			{"its failback was cut short", distro.RejectUntilLead, false, 0, false},
		} {
			g.SetPeers([]mixed.Peer{{Address: node.Address, Kind: mixed.Java}})
			if err := node.Pause(t.Context(), tt.rejected); err != nil {
				t.Fatal(err)
			}
			g.resumeIfAbandoned(t.Context(), mixed.Peer{Address: node.Address}, &guardedNode{pausedSince: time.Now().Add(-tt.since)}, tt.settled)
			if s, err := node.Switches(t.Context()); err != nil || distro.Paused(s) != tt.wantPaused {
				t.Errorf("%s: want paused to be %t, %v", tt.name, tt.wantPaused, err)
			}
		}
	})
}
