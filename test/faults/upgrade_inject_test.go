package faults

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// injectFault restarts a node with a fault, point=action. If the fault triggers during startup, it
// starts the node without it and returns false.
func (u *upgrade) injectFault(n *node, fault string) bool {
	u.t.Helper()
	u.since = time.Now()
	n.stop()
	n.fault = fault
	n.launch()
	n.fault = "" // the next process has none
	d := &faultyNode{n: n, action: fault[strings.IndexByte(fault, '=')+1:]}
	early := false
	proctest.Eventually(u.t, proctest.Timeout, fmt.Sprintf("%v is ready", n), func() error {
		if early = d.triggered(); early {
			return nil
		}
		return n.api.Do("GET", "/v1/console/health/readiness", nil, loadtest.ReadTimeout, nil)
	})
	if !early {
		u.runLoad(5 * checkInterval) // let the node finish its work after startup
		early = d.triggered()
	}
	if early {
		n.server.Kill()
		u.launch(n)
		return false
	}
	n.markUp()
	u.awaitMembers()
	return true
}

// faultyNode is a node that exits or pauses at its injected fault.
type faultyNode struct {
	u        *upgrade
	n        *node
	action   string
	endPause func() // records the end of the pause
	hit      bool
}

// expectFault records that a node's fault may trigger from now on.
func (u *upgrade) expectFault(n *node, action string) *faultyNode {
	d := &faultyNode{u: u, n: n, action: action, endPause: func() {}}
	if action == "stop" {
		d.endPause = u.history.Begin(loadtest.NetworkFault{Side: map[int]int{n.id: 1}, Settle: healLimit, Paused: true})
	}
	u.history.NodeDown(n.id, action != "stop")
	return d
}

// triggered reports whether the fault has triggered.
func (d *faultyNode) triggered() bool {
	if d.action != "stop" {
		return d.n.exited()
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", d.n.server.Pid()))
	// The format is "pid (name) state", and the name may contain any character.
	return err == nil && bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" T"))
}

// awaitFault waits until the fault has triggered.
func (d *faultyNode) awaitFault() time.Time {
	d.u.t.Helper()
	proctest.Eventually(d.u.t, proctest.Timeout, fmt.Sprintf("%v reaches its fault point", d.n), func() error {
		if !d.triggered() {
			return fmt.Errorf("end of its log:\n%s", d.n.tail(namingLog, 1000))
		}
		return nil
	})
	d.markHit()
	return time.Now()
}

func (d *faultyNode) markHit() { d.hit, d.n.up = true, false }

// revive resumes the node, or restarts it without a fault.
func (d *faultyNode) revive() {
	d.u.t.Helper()
	switch {
	case !d.hit:
		d.u.history.NodeUp(d.n.id)
	case d.action == "stop":
		d.n.server.Resume()
		d.n.awaitReady() // after a long pause it is unready until it has caught up
	default:
		d.u.launch(d.n)
	}
	d.endPause()
}
