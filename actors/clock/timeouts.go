package clock

import "time"

// The timeouts of replication and ownership. Each must be longer than those above it, which a test
// checks. docs/architecture.md explains them.
const (
	// BeatBatchDelay is how long heartbeats are batched before they are forwarded.
	BeatBatchDelay = 50 * time.Millisecond
	// AckDelay is how long a node delays an acknowledgement that no caller waits for.
	AckDelay = 100 * time.Millisecond
	// RetryInterval is how long a node waits for a response before it resends a message.
	RetryInterval = 500 * time.Millisecond
	// HandoverGrace is how long after a sync a new owner times out no instance: heartbeats that the
	// previous owner received may still be in flight.
	HandoverGrace = time.Second
	// MaxStall is the longest pause after which a process carries on without rejoining, and how
	// long an unresponsive node is waited for.
	MaxStall = 2500 * time.Millisecond
	// AckTimeout is how long a caller waits for a second node to have its change.
	AckTimeout = 3 * time.Second
)
