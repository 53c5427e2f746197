package faults

import (
	"testing"
	"time"
)

// F5: each node in turn is stopped gracefully and restarted, under load.
func TestRollingRestart(t *testing.T) {
	long(t)
	r := beginRun(t, "F5 rolling restart", loopback{}, 3, defaultPlan)
	r.alwaysAvailable = true
	var drains, starts []interval
	for _, n := range r.nodes {
		drains = append(drains, justEnded(n.stop()))
		n.launch()
		starts = append(starts, justEnded(n.awaitReady()))
		r.awaitMembers()
		r.runLoad(2 * time.Second)
	}
	r.within("SIGTERM → exit 0", 5*time.Second, drains...)
	r.within("start → ready", 15*time.Second, starts...)
	r.end()
}
