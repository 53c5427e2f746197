package quorum

import (
	"sync"
	"testing"
	"time"

	"nactor/persistence/storetest"
)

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
