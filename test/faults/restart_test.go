package faults

import (
	"testing"
	"time"
)

// F5: each node in turn is asked to end and started again, under load.
func TestRollingRestart(t *testing.T) {
	long(t)
	r := begin(t, "F5 rolling restart", loopback{}, 3, defaultPlan)
	r.alwaysAvailable = true
	var drains, starts []lap
	for _, n := range r.nodes {
		drains = append(drains, last(n.stop()))
		n.launch()
		starts = append(starts, last(n.ready()))
		r.await()
		r.traffic(2 * time.Second)
	}
	r.within("SIGTERM → exit 0", 5*time.Second, drains...)
	r.within("start → ready", 15*time.Second, starts...)
	r.end()
}
