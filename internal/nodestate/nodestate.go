// Package nodestate defines the state of a node, as Nacos names it, and holds that of this node.
package nodestate

import (
	"sync"
	"sync/atomic"
	"time"
)

// State is a node's state, as the node reports it or as another node sees it.
type State string

// The states. Only a node that is Up serves all requests.
const (
	Up           State = "UP"
	Starting     State = "STARTING"
	Down         State = "DOWN"
	WriteOnly    State = "WRITE_ONLY" // its data may be stale, but it forwards writes
	ReadOnly     State = "READ_ONLY"  // set only by an operator
	Paused       State = "PAUSED"     // likewise
	Suspicious   State = "SUSPICIOUS" // it has failed to respond, and is not yet considered dead
	Incompatible State = "ISOLATION"  // it is alive, but incompatible with the node that reports it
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
	// Discovery is set if the node is WriteOnly, but lacks only the raft leader or the database. Its ephemeral
	// instances are current, and some clients may reach no other node.
	Discovery bool
}

// ServesDiscovery reports whether the node serves all requests of the naming API.
func (s Status) ServesDiscovery() bool { return s.State == Up || s.Discovery }

// Tracker holds this node's status, and the error that ends the node. Package cluster/readiness
// decides the status; any part may read it or fail the node.
type Tracker struct {
	// OnSet, if not nil, gets each status that is set. It must not block, and cannot be changed once
	// the tracker is in use.
	OnSet func(Status)

	status   atomic.Pointer[Status]
	failed   chan struct{}
	failOnce sync.Once
	err      error // valid once failed is closed
}

// NewTracker returns the tracker of a node that is starting.
func NewTracker() *Tracker {
	t := &Tracker{failed: make(chan struct{})}
	t.Set(Status{State: Starting})
	return t
}

// Status returns the current status.
func (t *Tracker) Status() Status {
	if err := t.Err(); err != nil {
		return Status{State: Down, Reason: err.Error()}
	}
	return *t.status.Load()
}

// Up reports whether the node serves all requests.
func (t *Tracker) Up() bool { return t.Status().State == Up }

// Set changes the status.
func (t *Tracker) Set(status Status) {
	t.status.Store(&status)
	if t.OnSet != nil {
		t.OnSet(status)
	}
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
