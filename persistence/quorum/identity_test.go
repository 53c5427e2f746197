package quorum

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// storeIDs stands in for gossip, which reports the store of each node.
type storeIDs struct{ sync.Map }

func (s *storeIDs) options(o *Options) {
	o.StoreOf = func(id string) string {
		store, _ := s.Load(id)
		text, _ := store.(string)
		return text
	}
}

// identify gives a cluster its id, and reports it.
func (s *storeIDs) identify(t *testing.T, c *testCluster) {
	t.Helper()
	c.leader()
	var all sync.WaitGroup
	for _, n := range c.nodes {
		all.Go(func() {
			if err := n.Identify(t.Context()); err != nil {
				t.Error(err)
			}
			s.Store(n.NodeID(), n.StoreID())
		})
	}
	all.Wait()
	for _, n := range c.nodes {
		if id := n.StoreID(); id == "" || id != c.nodes[0].StoreID() {
			t.Fatalf("two members have the ids %q and %q", id, c.nodes[0].StoreID())
		}
	}
}

// twoStores returns two clusters on one network. Each finds the nodes of the other.
func twoStores(t *testing.T, ids *storeIDs, size int) (a, b *testCluster) {
	a = newTestCluster(t, size, ids.options)
	b = (&testCluster{t: t, listen: a.listen, addrs: map[string]string{}}).bootstrap(1, ids.options)
	ids.identify(t, a)
	ids.identify(t, b)
	return a, b
}

func TestNodeOfAnotherStoreAtAMembersAddress(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var ids storeIDs
		a, b := twoStores(t, &ids, 3)
		leader, dead, foreign := a.leader(), a.follower(), b.nodes[0]
		for range 3 { // a higher term
			foreign.crash(t)
			b.start(foreign)
			b.leader()
		}
		storetest.MustCommit(t, foreign, storetest.Instance(storetest.Key, 1))
		want := storetest.ServicesOf(t, foreign)
		dead.crash(t)
		term := leader.term()
		a.mu.Lock()
		a.addrs[dead.NodeID()] = foreign.addr
		a.mu.Unlock()
		b.mu.Lock()
		b.addrs[leader.NodeID()] = leader.addr
		b.mu.Unlock()

		if err := foreign.AddVoter(t.Context(), leader.NodeID(), leader.addr); err == nil {
			t.Error("it has added a member of the other store")
		}
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 2))
		time.Sleep(5 * time.Second)
		if got := storetest.ServicesOf(t, foreign); !reflect.DeepEqual(got, want) || !foreign.IsLeader() {
			t.Errorf("it has %v, want %v; leads: %v", got, want, foreign.IsLeader())
		}
		if leader.term() != term {
			t.Errorf("the cluster went from term %d to %d", term, leader.term())
		}
	})
}

func TestEmptyNodeJoinsOneStore(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var ids storeIDs
		a, b := twoStores(t, &ids, 1)
		first, second := a.nodes[0], b.nodes[0]
		n := a.add(t.TempDir(), ids.options)
		ping := func(from *testNode) error { return from.ping(t.Context(), Server{n.NodeID(), n.addr}) }

		ids.Delete(first.NodeID())
		if ping(first) == nil {
			t.Error("it accepts a node that gossip has not reported")
		}
		ids.Store(first.NodeID(), first.StoreID())
		if err := ping(second); err != nil || ping(first) == nil || n.Bootstrap([]Server{{n.NodeID(), n.addr}}) == nil {
			t.Fatalf("it is not bound to the first store that asked: %v", err)
		}
		n.crash(t) // that store never added it
		a.start(n)
		if err := first.AddVoter(t.Context(), n.NodeID(), n.addr); err != nil {
			t.Fatal(err)
		}
		storetest.MustCommit(t, n, storetest.Instance(storetest.Key, 1))
		n.crash(t)
		a.start(n)
		if n.StoreID() != first.StoreID() || second.AddVoter(t.Context(), n.NodeID(), n.addr) == nil {
			t.Errorf("it belongs to %q, want only %q", n.StoreID(), first.StoreID())
		}
	})
}

// A node that was down when the store got its id announces none.
func TestFormerMembersAreKnown(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, func(o *Options) { o.TrailingEntries = 1 })
		leader, silent := c.leader(), c.follower()
		silent.crash(t)
		writer := c.follower()
		if err := errors.Join(leader.Identify(t.Context()), writer.Identify(t.Context())); err != nil {
			t.Fatal(err)
		}
		if err := leader.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*testNode{silent, writer} {
			if err := leader.Remove(t.Context(), n.NodeID()); err != nil {
				t.Fatal(err)
			}
		}
		leader.crash(t)
		c.start(leader)
		if !leader.Knows(silent.NodeID()) || leader.Knows("stranger") {
			t.Error("it ignores the members in the snapshot")
		}
		leader.known.Clear() // as after a compaction
		if !leader.Knows(writer.NodeID()) {
			t.Error("it ignores the records of writes")
		}
	})
}

// A log of 0.3.0 may have added whatever node its leader found.
func TestForgetsMemberThatDeniesIt(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var ids storeIDs
		c := newTestCluster(t, 1, ids.options)
		ids.identify(t, c)
		other, n := c.nodes[0], c.add(t.TempDir(), ids.options)
		added := []Server{{other.NodeID(), other.addr}}
		if err := n.Bootstrap(append(added, Server{n.NodeID(), n.addr})); err != nil || !n.Knows(other.NodeID()) {
			t.Fatalf("it does not know its voter: %v", err)
		}
		if n.CheckMembership(t.Context(), added); n.Knows(other.NodeID()) {
			t.Error("it takes the node of another store for a member")
		}
	})
}

// snapshotDisk copies a stopped node's files, and returns a function that puts the copy back.
func snapshotDisk(t *testing.T, n *testNode) (restore func()) {
	saved := filepath.Join(t.TempDir(), "saved")
	if err := os.CopyFS(saved, os.DirFS(n.dir)); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := errors.Join(os.RemoveAll(n.dir), os.Rename(saved, n.dir)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRestoredNodeWrites(t *testing.T) {
	t.Parallel()
	for name, clockAhead := range map[string]time.Duration{"steady clock": 0, "the clock went back": time.Hour} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newTestCluster(t, 3, nil)
				n := c.follower()
				n.crash(t)
				restore := snapshotDisk(t, n)
				c.start(n)
				n.start.Add(uint64(clockAhead.Milliseconds()))
				for i := range 3 {
					storetest.MustCommit(t, n, storetest.Instance(storetest.Key, i))
				}
				n.crash(t)
				restore()
				time.Sleep(time.Second)
				c.start(n)
				proctest.Eventually(t, waitTimeout, "it has caught up", n.CaughtUp)
				storetest.MustCommit(t, n, storetest.Instance(storetest.Key, 3))
				if s, _ := n.Saved(storetest.Key); len(s.Instances) != 4 {
					t.Errorf("it has %d of 4 instances", len(s.Instances))
				}
			})
		})
	}
}

// A restored node elects one that missed a write. The only node that has the write must keep it.
func TestAppliedEntriesAreNeverOverwritten(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		keeper, restored := c.leader(), c.follower()
		restored.crash(t)
		restore := snapshotDisk(t, restored)
		lagging := c.follower()
		c.start(restored)
		storetest.MustCommit(t, restored, storetest.Instance(storetest.Key, 1))
		lagging.crash(t)
		storetest.MustCommit(t, keeper, storetest.Instance(storetest.Key, 2))
		want := storetest.ServicesOf(t, keeper)
		keeper.crash(t)
		restored.crash(t)
		restore()
		c.start(restored)
		c.start(lagging)
		storetest.MustCommit(t, c.leader(), storetest.Instance(storetest.Key, 3))

		for range 2 {
			c.start(keeper)
			proctest.Eventually(t, waitTimeout, "it stops", func() bool { return errors.Is(keeper.Status().Err, ErrDiverged) })
			if got := storetest.ServicesOf(t, keeper); !reflect.DeepEqual(got, want) {
				t.Errorf("it has %v, want %v", got, want)
			}
			keeper.crash(t)
		}
	})
}
