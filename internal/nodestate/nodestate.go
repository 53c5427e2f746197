// Package nodestate defines the state of a node, as Nacos names it, and holds that of this node.
package nodestate

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"
)

// State is a node's state, as the node reports it or as another node sees it.
type State string

// The states. Only a node that is Up serves all requests.
const (
	Up         State = "UP"
	Starting   State = "STARTING"
	Down       State = "DOWN"
	WriteOnly  State = "WRITE_ONLY" // its data may be stale, but it forwards writes
	ReadOnly   State = "READ_ONLY"  // set only by an operator
	Paused     State = "PAUSED"     // likewise
	Suspicious State = "SUSPICIOUS" // it has failed to respond, and is not yet considered dead
	Isolation  State = "ISOLATION"  // it is alive, but incompatible with the node that reports it
)

// PollInterval is how often a node that is not up rechecks what it is waiting for.
const PollInterval = 100 * time.Millisecond

// Status is this node's state with its reason.
type Status struct {
	State  State
	Reason string // why it is not Up, or else why it is Isolated; may be empty
	// Isolated is set if the node may lack configs and accounts that other nodes have. It can still be
	// Up, since only a minority of the nodes may become unready.
	Isolated bool
}

// Tracker holds this node's status, and the error that ends the node. Package cluster/readiness
// decides the status; any part may read it or fail the node.
type Tracker struct {
	// OnSet, if not nil, gets each status that is set. It must not block, and cannot be changed once
	// the tracker is in use.
	OnSet func(Status)

	status    atomic.Pointer[Status]
	isolation atomic.Value // a string: why the node is isolated
	failed    chan struct{}
	failOnce  sync.Once
	err       error // valid once failed is closed
}

// NewTracker returns the tracker of a node that is starting.
func NewTracker() *Tracker {
	t := &Tracker{failed: make(chan struct{})}
	t.Set(Starting, "")
	return t
}

// Status returns the current status.
func (t *Tracker) Status() Status {
	if err := t.Err(); err != nil {
		return Status{State: Down, Reason: err.Error()}
	}
	status := *t.status.Load()
	if reason, _ := t.isolation.Load().(string); reason != "" {
		status.Isolated, status.Reason = true, cmp.Or(status.Reason, reason)
	}
	return status
}

// Up reports whether the node serves all requests.
func (t *Tracker) Up() bool { return t.Status().State == Up }

// Set changes the state.
func (t *Tracker) Set(state State, reason string) {
	status := Status{State: state, Reason: reason}
	t.status.Store(&status)
	if t.OnSet != nil {
		t.OnSet(status)
	}
}

// SetIfUp is like Set for a node that is up, and reports whether it was.
func (t *Tracker) SetIfUp(state State, reason string) bool {
	old, status := t.status.Load(), Status{State: state, Reason: reason}
	if old.State != Up || t.Err() != nil || !t.status.CompareAndSwap(old, &status) {
		return false
	}
	if t.OnSet != nil {
		t.OnSet(status)
	}
	return true
}

// SetIsolation records why the node is isolated, or with "" that it is not. It reports whether an
// isolation has begun.
func (t *Tracker) SetIsolation(reason string) (began bool) {
	old, _ := t.isolation.Swap(reason).(string)
	return old == "" && reason != ""
}

// Fail records a fatal error. Only the first call has an effect.
func (t *Tracker) Fail(err error) {
	t.failOnce.Do(func() {
		t.err = err
		close(t.failed)
	})
}

// Failed returns a channel that is closed when the node has failed.
func (t *Tracker) Failed() <-chan struct{} { return t.failed }

// Err returns the error that made the node fail, or nil.
func (t *Tracker) Err() error {
	select {
	case <-t.failed:
		return t.err
	default:
		return nil
	}
}
