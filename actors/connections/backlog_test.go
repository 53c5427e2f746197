package connections

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"nactor/internal/naming"
)

func TestRemovalsWaitAsData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t)
		var waiting atomic.Int64
		turn := make(chan struct{})
		n.cfg.Admit = func(context.Context, netip.Addr) func() {
			waiting.Add(1)
			<-turn
			return func() {}
		}
		publish := func(conn naming.Connection, service, i int) {
			t.Helper()
			if err := conn.Publish(t.Context(), key(service), []*naming.Instance{instance(i)}); err != nil {
				t.Fatal(err)
			}
		}
		const services = 4 * maxRemovals
		large, small := n.connect("large"), n.connect("small")
		for i := range services {
			publish(large, i, 2)
		}
		publish(small, 1, 1)
		large.Close()
		synctest.Wait()
		small.Close()
		publish(n.connect("open"), 1, 3)
		if synctest.Wait(); waiting.Load() != maxRemovals {
			t.Errorf("%d goroutines wait, want %d", waiting.Load(), maxRemovals)
		}
		for range maxRemovals + 2 {
			turn <- struct{}{}
			synctest.Wait()
		}
		if n.listed(1) != nil {
			t.Error("a small connection waits for all removals of a large one")
		}
		close(turn)
		synctest.Wait()
		for i := range services {
			if n.Listed(key(i), instance(2).Addr()) != nil {
				t.Fatalf("service %d still lists the instance", i)
			}
		}
	})
}
