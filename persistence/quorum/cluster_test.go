package quorum

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/persistence"
	"nactor/persistence/records"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

func (c *testCluster) follower() *testNode {
	c.t.Helper()
	for leader := c.leader(); ; {
		for _, n := range c.nodes {
			if n != leader && !n.isClosed() {
				return n
			}
		}
		c.t.Fatal("no follower")
	}
}

// crash stops a node without notifying the others.
func (n *testNode) crash(t testing.TB) {
	t.Helper()
	n.transport.Disconnect()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestLeaderDies(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		var acknowledged sync.Map
		var next atomic.Int64
		stop := make(chan struct{})
		var writers sync.WaitGroup
		for _, n := range c.nodes {
			writers.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
					}
					r := storetest.Instance(storetest.Key, int(next.Add(1)))
					switch err := storetest.Commit(n, r); {
					case err == nil:
						acknowledged.Store(r.Addr, true)
					case errdefs.KindOf(err) != errdefs.KindUnavailable:
						t.Error(err)
					case n.isClosed():
						return
					default:
						time.Sleep(time.Millisecond) // a closing node rejects at once: let virtual time advance
					}
				}
			})
		}
		proctest.Eventually(t, waitTimeout, "some writes", func() bool { return next.Load() > 50 })
		leader := c.leader()
		leader.crash(t)
		storetest.MustCommit(t, c.follower(), storetest.Service(storetest.Key, 1))
		close(stop)
		writers.Wait()
		c.start(leader)
		stored := map[naming.Addr]bool{}
		for _, n := range c.nodes {
			proctest.Eventually(t, waitTimeout, "caught up", n.CaughtUp)
			clear(stored)
			for _, in := range storetest.ServicesOf(t, n)[storetest.Key].Instances {
				stored[in.Addr()] = true
			}
			acknowledged.Range(func(a, _ any) bool {
				if !stored[a.(naming.Addr)] {
					t.Errorf("node %s lost %v", n.addr, a)
				}
				return true
			})
		}
		c.awaitState(storetest.ServicesOf(t, c.leader()))
	})
}

func TestMinorityRejectsWrites(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, func(o *Options) { o.Timeout = 2 * time.Second })
		last := c.leader()
		for _, n := range c.nodes {
			if n != last {
				n.crash(t)
			}
		}
		begin := time.Now()
		err := storetest.Commit(last, storetest.Instance(storetest.Key, 1))
		want := "no quorum: " + last.addr + " (raft address) sees 1 of 3 nodes"
		if errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), want) {
			t.Errorf("%v", err)
		}
		if d := time.Since(begin); d > waitTimeout/2 {
			t.Errorf("the write was rejected only after %v", d)
		}
		if _, ok := last.Saved(storetest.Key); ok {
			t.Error("the rejected write was applied")
		}
	})
}

// An election is no loss of quorum. After a loss, writes fail at once and name the remedy.
func TestLacksQuorum(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		last := c.follower()
		time.Sleep(last.opt.Heartbeat)
		last.lastSeen.Clear()
		last.lastContact.Store(new(time.Now().Add(-time.Minute)))
		if last.LacksQuorum() {
			t.Error("a node that has just resumed from a pause lacks a quorum")
		}
		time.Sleep(last.opt.Heartbeat)
		c.leader().crash(t)
		for range 200 {
			time.Sleep(last.opt.Heartbeat / 10)
			if last.LacksQuorum() {
				t.Fatal("two of three nodes lack a quorum")
			}
		}
		for _, n := range c.nodes {
			if n != last && !n.isClosed() {
				n.crash(t)
			}
		}
		time.Sleep(2 * electionRounds * last.opt.Heartbeat)
		if !last.LacksQuorum() {
			t.Error("one of three nodes has a quorum")
		}
		begin := time.Now()
		err := storetest.Commit(last, storetest.Instance(storetest.Key, 1))
		if errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.HasSuffix(err.Error(), nodestate.QuorumAdvice) || time.Since(begin) > 0 {
			t.Errorf("after %v: %v", time.Since(begin), err)
		}
	})
}

func TestAllRestart(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		for i := range 20 {
			storetest.MustCommit(t, c.nodes[i%3], storetest.Instance(storetest.Key, i), storetest.Override(storetest.Key, i))
		}
		want := storetest.ServicesOf(t, c.leader())
		c.awaitState(want)
		var ids []string
		for _, n := range c.nodes {
			ids = append(ids, n.NodeID())
			n.crash(t)
		}
		for i, n := range c.nodes { // at new addresses
			c.start(n)
			if n.NodeID() != ids[i] || !n.HasState() {
				t.Error("the node lost its id or state in the restart")
			}
			if err := n.Bootstrap([]Server{{n.NodeID(), n.addr}}); err == nil {
				t.Error("the cluster was bootstrapped twice")
			}
		}
		c.awaitState(want)
		storetest.MustCommit(t, c.follower(), storetest.Instance(storetest.Key, 99))
		for _, n := range c.nodes {
			proctest.Eventually(t, waitTimeout, "caught up", n.CaughtUp)
		}
	})
}

// The nodes of a new cluster do not all bootstrap at the same moment.
func TestClusterStartsOnceAQuorumHasBootstrapped(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := emptyCluster(t)
		var servers []Server
		for range 3 {
			n := c.add(t.TempDir(), nil)
			servers = append(servers, Server{n.NodeID(), n.addr})
		}
		if err := c.nodes[0].Bootstrap(servers); err != nil {
			t.Fatal(err)
		}
		if n := c.nodes[0]; !n.HasState() || n.EverHadLeader() {
			t.Errorf("one of three has bootstrapped: has state %v, had a leader %v", n.HasState(), n.EverHadLeader())
		}
		if err := c.nodes[1].Bootstrap(servers); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.nodes { // the third learns it from the leader
			proctest.Eventually(t, waitTimeout, "the cluster has a leader", n.EverHadLeader)
		}
	})
}

func TestMembers(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		ctx := t.Context()
		storetest.MustCommit(t, c.follower(), storetest.Batch(0, 100)...)
		fourth := c.add(t.TempDir(), nil)
		if fourth.HasState() {
			t.Error("a new node has raft state")
		}
		if err := c.follower().AddVoter(ctx, "nobody", "127.0.0.1:1"); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("a node that does not respond: %v", err)
		}
		if err := c.follower().AddVoter(ctx, fourth.NodeID(), fourth.addr); err != nil {
			t.Fatal(err)
		}
		c.awaitState(storetest.ServicesOf(t, c.nodes[0]))
		proctest.Eventually(t, waitTimeout, "caught up", fourth.CaughtUp)
		storetest.MustCommit(t, fourth, storetest.Instance(storetest.Key, 200))

		// The same node at a new address: raft finds it, and its address can be updated.
		fourth.crash(t)
		c.start(fourth)
		storetest.MustCommit(t, fourth, storetest.Instance(storetest.Key, 201))
		if err := c.nodes[0].AddVoter(ctx, fourth.NodeID(), fourth.addr); err != nil {
			t.Fatal(err)
		}
		proctest.Eventually(t, waitTimeout, "the new address", func() bool { return fourth.hasVoter(fourth.NodeID(), fourth.addr) })

		// A dead member can be removed, but not a live one that the quorum needs.
		leader := c.leader()
		var dead, alive []*testNode
		for _, n := range c.nodes {
			if n != leader && len(dead) < 1 {
				n.crash(t)
				dead = append(dead, n)
			} else if n != leader {
				alive = append(alive, n)
			}
		}
		if err := leader.Remove(ctx, dead[0].NodeID()); err != nil {
			t.Fatal(err)
		}
		alive[0].crash(t) // three members, two of them alive
		err := leader.Remove(ctx, alive[1].NodeID())
		if errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), "of the 2 nodes that would be left 1 respond") {
			t.Errorf("%v", err)
		}
		if err := c.leader().Remove(ctx, alive[0].NodeID()); err != nil {
			t.Fatal(err)
		}
		storetest.MustCommit(t, alive[1], storetest.Instance(storetest.Key, 202))
	})
}

// An empty node gets all data in a snapshot, and a node that was down learns of new members.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		small := func(o *Options) { o.SnapshotEntries, o.TrailingEntries, o.SnapshotBytes = 8, 4, 20_000 }
		c := newTestCluster(t, 3, small)
		c.leader()
		offline := c.follower()
		offline.crash(t)
		for i := range 60 {
			storetest.MustCommit(t, c.follower(), storetest.Batch(i*10, 10)...)
		}
		for _, n := range c.nodes {
			if n != offline {
				proctest.Eventually(t, waitTimeout, "the log is truncated", func() bool { first, _ := n.log.FirstIndex(); return first > 20 })
			}
		}
		c.start(offline)
		fresh := c.add(t.TempDir(), small)
		if err := c.leader().AddVoter(t.Context(), fresh.NodeID(), fresh.addr); err != nil {
			t.Fatal(err)
		}
		want := storetest.ServicesOf(t, c.leader())
		c.awaitState(want)
		for _, n := range []*testNode{offline, fresh} {
			n.mu.Lock()
			if len(n.applied) == 0 {
				t.Error("no callback for the data in the snapshot")
			}
			n.mu.Unlock()
		}
		for _, n := range c.nodes {
			n.crash(t)
		}
		for _, n := range c.nodes {
			c.start(n)
		}
		c.awaitState(want)
		storetest.MustCommit(t, offline, storetest.Instance(storetest.Key, 1000))
	})
}

// Nodes change different switches and namespaces concurrently, and no change is lost.
func TestClusterSettings(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		var all []*records.Settings
		var calls atomic.Int64
		for _, n := range c.nodes {
			s, err := n.Settings(func(*naming.Switches) { calls.Add(1) })
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, s)
		}
		ctx := t.Context()
		var changes sync.WaitGroup
		for i, entry := range []string{"check", "lightBeatEnabled", "defaultInstanceEphemeral"} {
			changes.Go(func() {
				if err := all[i].SetSwitch(ctx, entry, "false", false); err != nil {
					t.Error(err)
				}
				if ok, err := all[i].CreateNamespace(ctx, naming.Namespace{ID: "same", Name: fmt.Sprint(i)}); err != nil {
					t.Error(err)
				} else if ok {
					calls.Add(1000)
				}
				if _, err := all[i].CreateNamespace(ctx, naming.Namespace{ID: fmt.Sprint("own-", i)}); err != nil {
					t.Error(err)
				}
			})
		}
		changes.Wait()
		for _, s := range all {
			proctest.Eventually(t, waitTimeout, "all settings everywhere", func() bool {
				sw := s.Switches()
				return !sw.HealthCheckEnabled && !sw.LightBeatEnabled && !sw.DefaultInstanceEphemeral && len(s.Namespaces()) == 4 &&
					reflect.DeepEqual(s.Namespaces(), all[0].Namespaces())
			})
		}
		if n := calls.Load(); n/1000 != 1 || n%1000 < 7 {
			t.Errorf("the namespace was created %d times, %d calls", n/1000, n%1000)
		}
	})
}

func TestClusterDocuments(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		type seen struct {
			mu       sync.Mutex
			versions []uint64
			last     string
		}
		var all [3]seen
		for i, n := range c.nodes {
			n.OnDocument(func(name string, value []byte, version uint64) {
				s := &all[i]
				s.mu.Lock()
				defer s.mu.Unlock()
				if name != "upgrade" || len(s.versions) > 0 && version <= s.versions[len(s.versions)-1] {
					t.Errorf("%s %d after %v", name, version, s.versions)
				}
				s.versions, s.last = append(s.versions, version), string(value)
			})
		}
		var won atomic.Int64
		var wg sync.WaitGroup
		for i, n := range c.nodes {
			wg.Go(func() {
				v, err := n.PutDocument(t.Context(), "upgrade", 0, []byte(fmt.Sprint(i)))
				switch {
				case err == nil && v == 1:
					won.Add(1)
				case !errors.Is(err, persistence.ErrConflict):
					t.Error(v, err)
				}
				all[i].mu.Lock()
				defer all[i].mu.Unlock()
				if len(all[i].versions) != 1 {
					t.Errorf("node %d returned before its watchers were notified: %v", i, all[i].versions)
				}
			})
		}
		wg.Wait()
		if won.Load() != 1 {
			t.Errorf("%d of three nodes wrote the same version, want 1", won.Load())
		}
		if v, err := c.nodes[1].PutDocument(t.Context(), "upgrade", 1, []byte("end")); v != 2 || err != nil {
			t.Fatal(v, err)
		}
		for i := range all {
			proctest.Eventually(t, waitTimeout, "all watchers are notified", func() bool {
				all[i].mu.Lock()
				defer all[i].mu.Unlock()
				return all[i].last == "end"
			})
		}
	})
}

// A full disk rejects writes before they do harm, and a leader with one transfers leadership.
func TestLeaderDiskFull(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var full sync.Map
		c := newTestCluster(t, 3, func(o *Options) {
			dir := o.Dir
			o.Fatal = func(err error) { t.Errorf("fatal: %v", err) }
			o.FreeSpace = func(string) (int64, error) {
				if _, ok := full.Load(dir); ok {
					return 1, nil
				}
				return 1 << 40, nil
			}
		})
		leader, follower := c.leader(), c.follower()
		storetest.MustCommit(t, follower, storetest.Instance(storetest.Key, 1))
		full.Store(leader.dir, true)
		if err := storetest.Commit(leader, storetest.Instance(storetest.Key, 2)); errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), "disk is full") {
			t.Errorf("%v", err)
		}
		storetest.MustCommit(t, follower, storetest.Instance(storetest.Key, 3))
		if c.leader() == leader {
			t.Error("the node with the full disk is still the leader")
		}
		full.Delete(leader.dir)
		proctest.Eventually(t, waitTimeout, "writes resume once there is free space", func() bool { return storetest.Commit(leader, storetest.Instance(storetest.Key, 4)) == nil })
		c.awaitState(storetest.ServicesOf(t, leader))
	})
}

func TestCloseLeader(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader, follower := c.leader(), c.follower()
		if err := leader.Close(); err != nil { // transfers leadership
			t.Fatal(err)
		}
		storetest.MustCommit(t, follower, storetest.Instance(storetest.Key, 1))
		if err := storetest.Commit(leader, storetest.Instance(storetest.Key, 2)); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Error(err)
		}
		if err := leader.AddVoter(context.Background(), "x", "y:1"); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Error(err)
		}
	})
}

func TestLeaderIsRemoved(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"itself", "another"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			inVirtualTime(t, func(t *testing.T) {
				c := newTestCluster(t, 3, func(o *Options) { o.Timeout = 2 * time.Second })
				leader, receiver := c.leader(), c.follower()
				if by == "itself" {
					receiver = leader
				}
				if err := receiver.Remove(t.Context(), leader.NodeID()); err != nil {
					t.Fatal(err)
				}
				rest := c.nodes[0]
				if rest == leader {
					rest = c.nodes[1]
				}
				storetest.MustCommit(t, rest, storetest.Instance(storetest.Key, 1))
				if len(rest.Peers()) != 2 {
					t.Errorf("members: %v", rest.Peers())
				}
				if err := storetest.Commit(leader, storetest.Instance(storetest.Key, 2)); errdefs.KindOf(err) != errdefs.KindUnavailable {
					t.Error(err)
				}
				if err := rest.AddVoter(t.Context(), leader.NodeID(), leader.addr); err != nil {
					t.Fatal(err)
				}
				proctest.Eventually(t, waitTimeout, "the re-added node accepts writes", func() bool { return storetest.Commit(leader, storetest.Instance(storetest.Key, 3)) == nil })
			})
		})
	}
}
