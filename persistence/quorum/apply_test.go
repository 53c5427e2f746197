package quorum

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/persistence/storetest"
)

// A node holds the commands of others only while it awaits its own, for a bounded time, and never
// keeps them out of a snapshot.
func TestHeldEntries(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader, n := c.leader(), c.follower()
		writes := 0
		held := func() bool {
			writes++
			storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, writes))
			for n.raft.CommitIndex() < leader.Index() {
				time.Sleep(time.Millisecond)
			}
			synctest.Wait()
			return n.Index() < leader.Index()
		}
		if held() {
			t.Fatal("an idle node holds an entry")
		}
		n.waiter.expect(1) // of a command that is lost
		if !held() {
			t.Fatal("the entry is not held")
		}
		if time.Sleep(maxHold + 1); n.Index() != leader.Index() {
			t.Error("the entry is still held")
		}
		if !held() {
			t.Fatal("the next entry is not held")
		}
		snapshot, err := n.applier.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		if snapshot.Release(); n.Index() != leader.Index() {
			t.Error("the snapshot lacks the held entry")
		}
		began := time.Now()
		if storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 0)); time.Since(began) >= maxHold {
			t.Errorf("the own command took %v", time.Since(began))
		}
	})
}

// Many busy writers share each command, and a few never wait for each other.
func TestGroupDelay(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		n := c.leader()
		storetest.MustCommit(t, n, storetest.Instance(storetest.Key, 0))
		const rounds = 20
		commands := func(writers int) uint64 {
			before := n.Index()
			var all sync.WaitGroup
			for i := range writers {
				all.Go(func() {
					time.Sleep(time.Duration(i) * time.Millisecond)
					for range rounds {
						if err := storetest.Commit(n, storetest.Instance(storetest.Key, i)); err != nil {
							t.Error(err)
						}
						time.Sleep(time.Millisecond) // the way to the client and back
					}
				})
			}
			all.Wait()
			return n.Index() - before
		}
		if got := commands(2); got != 2*rounds {
			t.Errorf("two writers: %d commands for %d rounds, want them to take turns", got, rounds)
		}
		if got := commands(16); got > rounds+4 {
			t.Errorf("16 writers: %d commands for %d rounds", got, rounds)
		}
	})
}
