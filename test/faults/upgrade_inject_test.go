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
		u.traffic(5 * checkEvery) // what a node does once it is there
		early = d.triggered()
	}
	if early {
		n.server.Kill()
		u.launch(n)
		return false
	}
	n.served()
	u.await()
	return true
}

// faultyNode is a node that exits or pauses at its injected fault.
type faultyNode struct {
	u      *upgrade
	n      *node
	action string
	over   func() // ends the pause
	hit    bool
}

// expectFault records that a node's fault may trigger from now on.
func (u *upgrade) expectFault(n *node, action string) *faultyNode {
	d := &faultyNode{u: u, n: n, action: action, over: func() {}}
	if action == "stop" {
		d.over = u.history.Begin(loadtest.NetworkFault{Side: map[int]int{n.id: 1}, Settle: healed, Paused: true})
	}
	u.history.NodeDown(n.id, action != "stop")
	return d
}

// triggered reports whether the fault has triggered.
func (d *faultyNode) triggered() bool {
	if d.action != "stop" {
		return d.n.ended()
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", d.n.server.Pid()))
	// pid (name) state; the name may hold anything.
	return err == nil && bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" T"))
}

// awaitFault waits until the fault has triggered.
func (d *faultyNode) awaitFault() time.Time {
	d.u.t.Helper()
	proctest.Eventually(d.u.t, proctest.Timeout, fmt.Sprintf("%v meets its fault", d.n), func() error {
		if !d.triggered() {
			return fmt.Errorf("end of its log:\n%s", d.n.tail(namingLog, 1000))
		}
		return nil
	})
	d.fell()
	return time.Now()
}

func (d *faultyNode) fell() { d.hit, d.n.up = true, false }

// revive resumes the node, or restarts it without a fault.
func (d *faultyNode) revive() {
	d.u.t.Helper()
	switch {
	case !d.hit:
		d.u.history.NodeUp(d.n.id)
	case d.action == "stop":
		d.n.server.Resume()
		d.n.ready() // after a long pause it is unready until it has caught up
	default:
		d.u.launch(d.n)
	}
	d.over()
}
