package budget

import (
	"sync"
	"testing"
)

func TestBudget(t *testing.T) {
	b := New(100)
	if !b.Take(1000) || b.Take(1) {
		t.Error("a large request has the budget alone")
	}
	if !b.TakeMore(1000, 1000) || b.TakeMore(1000, 1) {
		t.Error("a large request that has the budget alone may take more, and others may not")
	}
	b.Give(2000)
	if !b.Take(60) || b.Take(60) || !b.Take(40) {
		t.Error("what fits is taken, what does not is refused")
	}
	if b.Used() != 100 || b.Refused() != 3 {
		t.Errorf("%d used, %d refused", b.Used(), b.Refused())
	}
	if none := (*Budget)(nil); !none.Take(1 << 60) {
		t.Error("without a budget there is no limit")
	}
}

// However many ask at once, no more is given than there is.
func TestBudgetAtOnce(t *testing.T) {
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
