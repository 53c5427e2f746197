//go:build !race

package http

import "testing"

// Guards against new allocations on the hot routes. Only the names and the command, which the
// registry keeps, are allocated.
func TestAllocations(t *testing.T) {
	s, _ := benchServer(t)
	limits := map[string]float64{"light beat": 2, "full beat": 2, "list of 10": 0, "register": 3, "configuration": 0}
	for _, tt := range benchRequests {
		if n := testing.AllocsPerRun(1000, s.prepared(t, tt.raw)); n > limits[tt.name] {
			t.Errorf("%s: %v allocations, want at most %v", tt.name, n, limits[tt.name])
		}
	}
}
