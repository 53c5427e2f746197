package admission

import (
	"sync"
	"testing"
)

func TestBudget(t *testing.T) {
	b := New(Options{Memory: 200})
	if !b.TryAcquire(1000) || b.TryAcquire(1) {
		t.Error("an oversized request must get the budget exclusively")
	}
	if !b.TryGrow(1000, 1000) || b.TryGrow(1000, 1) {
		t.Error("only the sole holder may grow past the limit")
	}
	b.Release(2000)
	if !b.TryAcquire(60) || b.TryAcquire(60) || !b.TryAcquire(40) {
		t.Error("a request must succeed exactly if it fits")
	}
	if b.Status().LargeRequests != 100 || b.Status().LargeRejected != 3 {
		t.Errorf("%d used, %d rejected", b.Status().LargeRequests, b.Status().LargeRejected)
	}
	if none := (*Controller)(nil); !none.TryAcquire(1 << 60) {
		t.Error("without a budget there is no limit")
	}
}

// Concurrent requests never exceed the budget.
func TestBudgetConcurrent(t *testing.T) {
	b := New(Options{Memory: 20})
	var all sync.WaitGroup
	for range 128 {
		all.Go(func() {
			for range 100 {
				if !b.TryAcquire(3) {
					continue
				}
				if n := b.Status().LargeRequests; n > 10 {
					t.Errorf("%d of 10 used", n)
				}
				b.Release(3)
			}
		})
	}
	all.Wait()
	if b.Status().LargeRequests != 0 {
		t.Errorf("%d stay used", b.Status().LargeRequests)
	}
}
