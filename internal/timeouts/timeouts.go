// Package timeouts declares the timeouts of a cluster, in increasing order. A test checks that order,
// and docs/adr/0017-time.md explains it.
package timeouts

import "time"

const (
	// BeatBatchDelay is how long heartbeats are batched before they are forwarded.
	BeatBatchDelay = 50 * time.Millisecond
	// AckDelay is how long a node delays the acknowledgement of changes if no client is waiting for
	// it.
	AckDelay = 100 * time.Millisecond
	// RetryInterval is how long a node waits for a response before it resends a message.
	RetryInterval = 500 * time.Millisecond
	// LinkTimeout is how long a link may be silent before messages take a route around it. It
	// leaves time for a retry within MaxPause.
	LinkTimeout = time.Second
	// NewOwnerGrace is how long a new owner suspends heartbeat timeouts after it has synced.
	// Heartbeats that the previous owner received may still be in flight.
	NewOwnerGrace = time.Second
	// MaxPause is the longest pause after which a process may continue without rejoining the
	// cluster. It is also how long a peer may leave messages unacknowledged before it is reported
	// as unresponsive.
	MaxPause = 2500 * time.Millisecond
	// AckTimeout is how long a write waits for a second node to acknowledge it.
	AckTimeout = 3 * time.Second
	// Request is the timeout of every command and every write. After it, the caller gets an error of
	// kind Unavailable.
	Request = 5 * time.Second
)
