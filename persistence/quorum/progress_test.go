package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/nodestate"
	"nactor/persistence/storetest"
)

func inSim(t *testing.T, test func(*testing.T, *simNet)) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		net := startSim(t, root)
		defer net.close(t)
		defer func() {
			for _, n := range net.nodes {
				n.disk.SetLatency(0)
			}
		}()
		test(t, net)
	})
}

func expectStall(t *testing.T, n *simNode, after time.Duration, want nodestate.Stall) {
	t.Helper()
	time.Sleep(after)
	if got := n.Stall(); got != want {
		t.Fatalf("stall %d after %v, want %d", got, after, want)
	}
}

// The cluster is idle, so only the probe can find the stall.
func TestSlowDiskIsAStall(t *testing.T) {
	inSim(t, func(t *testing.T, net *simNet) {
		_, n := net.follower()
		n.disk.SetLatency(600 * time.Millisecond)
		expectStall(t, n, 20*time.Second, nodestate.NoStall)
		for _, latency := range []time.Duration{1100 * time.Millisecond, storetest.Hang} {
			n.disk.SetLatency(latency)
			expectStall(t, n, 5*time.Second, nodestate.SlowDisk)
			expectStall(t, n, 5*time.Second, nodestate.SlowDisk)
			n.disk.SetLatency(0)
			expectStall(t, n, 4*time.Second, nodestate.SlowDisk) // it may fail again
			expectStall(t, n, 3*time.Second, nodestate.NoStall)
		}
	})
}

func TestLargeWritesGetMoreTime(t *testing.T) {
	for size, want := range map[int]bool{0: true, 8 * bytesPerTick: false} {
		var d diskMeter
		stalled := false
		for range 5 {
			_ = d.measure(size, func() error {
				for range 8 {
					now, _ := d.tick()
					stalled = stalled || now
				}
				return nil
			})
		}
		if stalled != want {
			t.Errorf("writes of %d bytes that take 2 s: stalled %v, want %v", size, stalled, want)
		}
	}
}

// Contact with the leader is not enough: the node may have missed the deletion of a user.
func TestStallLastsUntilCaughtUp(t *testing.T) {
	inSim(t, func(t *testing.T, net *simNet) {
		name, n := net.follower()
		net.isolate(name, true)
		missed := storetest.Instance(storetest.Key, 1)
		storetest.MustCommit(t, net.leader(), missed)
		expectStall(t, n, 10*time.Second, nodestate.NoLeader)
		n.disk.SetLatency(700 * time.Millisecond)
		net.isolate(name, false)
		for deadline := time.Now().Add(20 * time.Second); n.Stall() != nodestate.NoStall; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the stall does not end")
			}
		}
		if n.reportFor(missed.Addr) == "" {
			t.Error("the stall has ended before the node caught up")
		}
	})
}

func TestNameSuccessorWhileTheDiskHangs(t *testing.T) {
	inSim(t, func(t *testing.T, net *simNet) {
		old := net.leader()
		_, successor := net.follower()
		storetest.MustCommit(t, old, storetest.Instance(storetest.Key, 1))
		old.disk.SetLatency(storetest.Hang)
		if storetest.Commit(successor, storetest.Instance(storetest.Key, 2)) == nil {
			t.Fatal("a write was committed through a leader whose disk hangs")
		}
		term := old.Status().Term
		for range 3 { // the old leader cannot learn of its successor, and must not depose it
			if err := old.NameSuccessor([]string{successor.NodeID()}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if s := successor.Status(); !successor.IsLeader() || s.Term != term+1 {
			t.Fatalf("the successor is %s in term %d, want the leader of term %d", s.State, s.Term, term+1)
		}
		storetest.MustCommit(t, successor, storetest.Instance(storetest.Key, 3))
	})
}

// The leader repeats entries whose acknowledgement a slow disk has delayed. If they are the first after
// a snapshot, their predecessor is not in the follower's log.
func TestRepeatedEntriesAfterASnapshot(t *testing.T) {
	inSim(t, func(t *testing.T, net *simNet) {
		leader := net.leader()
		name, n := net.follower()
		net.isolate(name, true)
		for i := range 40 {
			storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, i))
		}
		if err := leader.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 40))
		n.disk.SetLatency(700 * time.Millisecond) // longer than the timeout of an RPC
		net.isolate(name, false)
		time.Sleep(10 * time.Second)
		n.disk.SetLatency(0)
		last := storetest.Instance(storetest.Key, 41)
		storetest.MustCommit(t, n, last)
	})
}
