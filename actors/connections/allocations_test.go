//go:build !race

package connections

import (
	"testing"
	"testing/synctest"

	"nactor/internal/naming"
)

// A repeated registration needs no command, goroutine or timer.
func TestAllocations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, instances, key := start(t).connect("c1"), []*naming.Instance{instance(1)}, key(1)
		const limit = 5
		if n := testing.AllocsPerRun(1000, func() {
			if err := conn.Publish(t.Context(), key, instances); err != nil {
				t.Fatal(err)
			}
		}); n > limit {
			t.Errorf("%v allocations, want at most %v", n, limit)
		}
	})
}
