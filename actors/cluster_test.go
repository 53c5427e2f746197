package actors_test

import (
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorpb"
	"nactor/actors/actorstest"
	"nactor/actors/partitions"
	"nactor/actors/replica"
	"nactor/actors/replication"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// nodes is a set of nodes that run only the services, with a latency of 1 ms. See test/sim for
// whole clusters.
type nodes map[string]*actorstest.Node

// startNodes starts nodes that do not know each other yet. drop reports whether to drop a message.
func startNodes(t *testing.T, drop func(from, to string, m proto.Message) bool, ids ...string) nodes {
	all, receiving := nodes{}, make(chan struct{}, 1)
	for _, from := range ids {
		all[from] = actorstest.Start(t, actors.Config{Self: from, MinAcks: 1, Store: all}, func(to, inbox string, m proto.Message) {
			if drop(from, to, m) {
				return
			}
			time.AfterFunc(time.Millisecond, func() {
				receiving <- struct{}{}
				defer func() { <-receiving }()
				all[to].Inboxes(nil)[inbox](from, proto.Clone(m))
			})
		})
	}
	return all
}

// Commit implements service.Committer. The store is faster than any message between the nodes.
func (all nodes) Commit(batch []naming.Record, done func(error)) {
	for _, n := range all {
		n.Applied(batch, false)
	}
	done(nil)
}

// setTopology gives the nodes in ids a topology in which they are alive and owner owns every
// partition.
func (all nodes) setTopology(owner string, ids ...string) {
	for _, self := range ids {
		t := partitions.Topology{Process: self + "1", Owner: func(int) string { return owner }}
		for _, id := range ids {
			if id != self {
				t.Peers = append(t.Peers, replication.Peer{ID: id, Process: id + "1"})
			}
		}
		all[self].SetTopology(t)
	}
}

// After the owner dies, a repeated registration gets its response as fast as any other, on any
// node.
func TestRepeatedRegistrationAfterTheOwnerDied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dead atomic.Bool
		all := startNodes(t, func(from, to string, _ proto.Message) bool {
			return dead.Load() && (from == "c" || to == "c")
		}, "a", "b", "c")
		all.setTopology("c", "a", "b", "c")
		time.Sleep(10 * time.Second)
		register := func(id string) {
			t.Helper()
			started := time.Now()
			if _, err := all[id].Do(t.Context(), key, naming.Register{Instance: instance(1, true)}); err != nil {
				t.Fatal(err)
			}
			if d := time.Since(started); d > 10*time.Millisecond {
				t.Errorf("%s responds after %v", id, d)
			}
			if all[id].Listed(key, instance(1, true).Addr()) == nil {
				t.Errorf("%s does not list what it has registered", id)
			}
		}
		register("a")
		dead.Store(true)
		all.setTopology("a", "a", "b")
		for range 50 {
			register("a")
			register("b")
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// An idle node detects an unresponsive owner equally fast, wherever between two pings a command
// arrives.
func TestPeerTimeoutStartsWithAWaitingCommand(t *testing.T) {
	for phase := time.Duration(0); phase < 2*timeouts.RetryInterval; phase += timeouts.RetryInterval / 5 {
		synctest.Test(t, func(t *testing.T) {
			unresponsive := make(chan time.Time, 1)
			var a *actorstest.Node
			var cut atomic.Bool
			a = actorstest.Start(t, actors.Config{OnUnresponsive: func(string, bool) {
				unresponsive <- time.Now()
			}}, func(_, _ string, m proto.Message) {
				if m, ok := m.(*actorpb.Changes); ok && !cut.Load() {
					a.Inboxes(nil)[replication.InboxMerged]("b", &actorpb.Merged{Process: m.Process, From: m.From, To: m.To})
				}
			})
			a.SetTopology(actorstest.OwnedBy("b", "b"))
			time.Sleep(10*time.Second + phase)
			cut.Store(true)
			started := time.Now()
			if _, err := a.Do(t.Context(), key, naming.UpdateService{}); err == nil {
				t.Error("an unresponsive owner responded")
			}
			if d := (<-unresponsive).Sub(started); d > timeouts.MaxPause+5*timeouts.AckDelay/2 {
				t.Errorf("noticed after %v", d)
			}
		})
	}
}

// The node that forwarded a registration gets it only in the response, the others from the feed.
func TestEachNodeGetsAChangeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		received := map[string]int{}
		all := startNodes(t, func(_, to string, m proto.Message) bool {
			mu.Lock()
			defer mu.Unlock()
			switch m := m.(type) {
			case *actorpb.Changes:
				received[to+" by the feed"] += len(m.Services)
				if m.To >= m.From && len(m.Services) == 0 {
					received[to+" in empty messages"]++
				}
			case *actorpb.Replies:
				received[to+" in a response"] += len(m.Replies[0].Changes)
			}
			return false
		}, "a", "b", "c")
		all.setTopology("c", "a", "b", "c")
		time.Sleep(10*time.Second + 50*time.Millisecond) // between two ticks of the links
		if _, err := all["a"].Do(t.Context(), key, naming.Register{Instance: instance(1, true)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
		mu.Lock()
		defer mu.Unlock()
		if want := map[string]int{"a in a response": 1, "a by the feed": 0, "b by the feed": 1, "c by the feed": 0}; !maps.Equal(received, want) {
			t.Errorf("received %v, want %v", received, want)
		}
	})
}

// An owner may die after replicating a change only to the node that forwarded the command, and
// before responding. That node takes over, and responds only once another node has the change too.
func TestOwnerDiesBeforeResponding(t *testing.T) {
	in := instance(1, true)
	for name, tt := range map[string]struct {
		before, cmd naming.Command
		listed      bool // afterwards
	}{
		"a registration":   {naming.Beat{Addr: in.Addr()}, naming.Register{Instance: in}, true},
		"a deregistration": {naming.Register{Instance: in}, naming.Deregister{Addr: in.Addr(), Ephemeral: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var dying, dead atomic.Bool
				all := startNodes(t, func(from, to string, m proto.Message) bool {
					_, reply := m.(*actorpb.Replies)
					return from == "c" && (dead.Load() || dying.Load() && (reply || to == "b"))
				}, "a", "b", "c")
				all.setTopology("c", "a", "b", "c")
				if _, err := all["a"].Do(t.Context(), key, tt.before); err != nil {
					t.Fatal(err)
				}
				time.Sleep(100 * time.Millisecond)
				dying.Store(true)
				done := make(chan error)
				go func() {
					_, err := all["a"].Do(t.Context(), key, tt.cmd)
					done <- err
				}()
				time.Sleep(20 * time.Millisecond)
				latest, _ := all["c"].Views.Lookup(key, in.Addr())
				all["a"].Views.Merge(key, []naming.Registration{latest}, replica.FromOwner, nil) // as if batched with changes for other nodes
				hasChange := func(id string) bool { return (all[id].Listed(key, in.Addr()) != nil) == tt.listed }
				if !hasChange("a") || hasChange("b") {
					t.Fatal("want the change on a only")
				}
				dead.Store(true)
				all.setTopology("a", "a", "b")
				if err := <-done; err != nil {
					t.Error(err)
				}
				if !hasChange("b") {
					t.Error("acknowledged while only one node has the change")
				}
			})
		})
	}
}

// After a downgrade to 1.x, an update of an instance replaces the override that an operator set in
// 2.0. Meanwhile no node may expose the instance beneath it, which the operator has disabled.
func TestOverriddenInstanceStaysHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := startNodes(t, func(string, string, proto.Message) bool { return false }, "a", "b", "c")
		all.setTopology("c", "a", "b", "c")
		addr := instance(1, true).Addr()
		do := func(cmd naming.Command) {
			if _, err := all["a"].Do(t.Context(), key, cmd); err != nil {
				t.Error(err)
			}
		}
		do(naming.Register{Instance: instance(1, true)})
		do(naming.Update{Addr: addr, Ephemeral: true, Override: naming.Override{Weight: 2}})
		time.Sleep(time.Second)
		for _, n := range all {
			n.Host.SetLayout(naming.Layout{Serves: naming.V1, DoubleWrite: true})
		}

		go do(naming.Update{Addr: addr, Ephemeral: true, Override: naming.Override{Weight: 3}})
		for range 20 { // shorter than the batch delay, which awaited changes skip
			time.Sleep(time.Millisecond)
			for id, n := range all {
				if in := n.Listed(key, addr); in.Enabled {
					t.Fatalf("%s lists the instance without the override, with weight %v", id, in.Weight)
				}
			}
		}
		for id, n := range all {
			if in := n.Listed(key, addr); in.Weight != 3 || len(n.Views.View(key).Overrides) > 0 {
				t.Errorf("%s lists weight %v, and has the overrides %v", id, in.Weight, n.Views.View(key).Overrides)
			}
		}
	})
}
