package partitions_test

import (
	"context"
	"testing"
	"testing/synctest"

	"nactor/actors/partitions"
	"nactor/actors/replication"
	"nactor/internal/naming"
)

// services records the calls that it receives.
type services struct {
	active map[int]bool
	done   []func()      // callbacks of pending releases
	wait   chan struct{} // if set, Adopt blocks on it
}

func (s *services) Adopt(p int) {
	if s.wait != nil {
		<-s.wait
	}
	s.active[p] = true
}

func (s *services) Release(p int, done func()) {
	delete(s.active, p)
	s.done = append(s.done, done)
}

// ownedBy is a topology of two nodes, a and b, in which one owns everything.
func ownedBy(owner string) partitions.Topology {
	return partitions.Topology{Process: "a1", Owner: func(int) string { return owner }, Peers: []replication.Peer{{ID: "b", Process: "b1"}}}
}

func TestAdoptAndRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &services{active: map[int]bool{}}
		table := partitions.NewTable("a", s)
		if table.Owner(7) != "" {
			t.Error("an empty table has an owner")
		}
		owning := make(chan error, 1)
		go func() { owning <- table.Await(t.Context(), table.InService) }()
		if !table.SetTopology(ownedBy("a")) || table.SetTopology(ownedBy("a")) {
			t.Error("want a gain reported for the first topology only")
		}
		synctest.Wait()
		if len(s.active) != naming.Partitions || !table.InService() || len(owning) == 0 {
			t.Errorf("%d partitions are active, in service: %t; %d waiters woke up", len(s.active), table.InService(), len(owning))
		}
		if table.Owner(7) != "a" {
			t.Error("wrong owner")
		}

		if table.SetTopology(ownedBy("b")) {
			t.Error("a gain is reported after losing all partitions")
		}
		synctest.Wait()
		if len(s.active) != 0 || len(s.done) != naming.Partitions || table.InService() || !table.Leaving() {
			t.Errorf("%d partitions are active, %d are being released", len(s.active), len(s.done))
		}
		left := make(chan error, 1)
		go func() { left <- table.Await(t.Context(), func() bool { return !table.Leaving() }) }()
		for _, done := range s.done {
			done()
		}
		if err := <-left; err != nil {
			t.Error(err)
		}
		table.Stop()
	})
}

// A partition that moves back before it was released stays.
func TestPartitionMovesAwayAndBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &services{active: map[int]bool{}, wait: make(chan struct{})}
		table := partitions.NewTable("a", s)
		table.SetTopology(ownedBy("a"))
		synctest.Wait() // the first partition is being activated
		table.SetTopology(ownedBy("b"))
		table.SetTopology(ownedBy("a"))
		close(s.wait)
		synctest.Wait()
		if len(s.active) != naming.Partitions || len(s.done) != 0 || table.Leaving() {
			t.Errorf("%d partitions are active, %d have left; leaving: %v", len(s.active), len(s.done), table.Leaving())
		}
		// The reverse: a partition that has moved back to b is not activated.
		s.active, s.wait = map[int]bool{}, make(chan struct{})
		table.SetTopology(ownedBy("b"))
		synctest.Wait()
		for _, done := range s.done {
			done()
		}
		table.SetTopology(ownedBy("a"))
		synctest.Wait()
		table.SetTopology(ownedBy("b"))
		close(s.wait)
		synctest.Wait()
		if len(s.active) != 0 {
			t.Errorf("%d partitions of b are active", len(s.active))
		}
		table.Stop()
	})
}

func TestAwaitIsCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := partitions.NewTable("a", nil).Await(ctx, func() bool { return false }); err == nil {
		t.Error("Await returns nil after cancellation")
	}
}
