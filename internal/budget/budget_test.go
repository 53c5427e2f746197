package budget

import (
	"sync"
	"testing"
)

func TestBudget(t *testing.T) {
	b := New(100)
	if !b.Take(1000) || b.Take(1) {
		t.Error("an oversized request must get the budget exclusively")
	}
	if !b.TakeMore(1000, 1000) || b.TakeMore(1000, 1) {
		t.Error("only the sole holder may grow past the limit")
	}
	b.Give(2000)
	if !b.Take(60) || b.Take(60) || !b.Take(40) {
		t.Error("a request must succeed exactly if it fits")
	}
	if b.Used() != 100 || b.Refused() != 3 {
		t.Errorf("%d used, %d rejected", b.Used(), b.Refused())
	}
	if none := (*Budget)(nil); !none.Take(1 << 60) {
		t.Error("without a budget there is no limit")
	}
}

// Concurrent requests never exceed the budget.
func TestBudgetConcurrent(t *testing.T) {
	b := New(10)
	var all sync.WaitGroup
	for range 128 {
		all.Go(func() {
			for range 100 {
				if !b.Take(3) {
					continue
				}
				if n := b.Used(); n > 10 {
					t.Errorf("%d of 10 used", n)
				}
				b.Give(3)
			}
		})
	}
	all.Wait()
	if b.Used() != 0 {
		t.Errorf("%d stay used", b.Used())
	}
}
