package grpc

import (
	"container/heap"
	"time"

	"nactor/internal/auth"
	"nactor/internal/naming"
	"nactor/internal/naming/pushhold"
)

const (
	ackTimeout = 5 * time.Second // for a push (Nacos: nacos.naming.push.pushTaskTimeout)
	retryDelay = time.Second     // after an ack timeout (Nacos: pushTaskRetryDelay)

	// The first change after a quiet period is pushed immediately. Changes that follow a push are
	// coalesced for as long as that push would take at pushRate, or all those of its service at
	// fanOutRate, but at least minCoalesceDelay and at most the push window. (Nacos always waits for the
	// whole window.) Small services are thus pushed quickly, and a large or popular one that changes
	// constantly saturates neither the network nor the CPU. Package pushhold has the lists that
	// wait for the whole window.
	minCoalesceDelay  = 10 * time.Millisecond
	pushRate          = 1 << 20  // bytes per second, per subscription
	fanOutRate        = 64 << 20 // bytes per second, per service
	pushCost          = 8 << 10  // the bytes that cost as much as an empty push and its ack
	defaultPushWindow = 500 * time.Millisecond
)

// coalesceDelay returns how long to coalesce changes to a service after fanOut pushes of size bytes.
func coalesceDelay(size, fanOut int, window time.Duration) time.Duration {
	one, all := time.Duration(size)*time.Second/pushRate, time.Duration(size+pushCost)*time.Second/fanOutRate*time.Duration(fanOut)
	return min(max(minCoalesceDelay, one, all), window)
}

// subscription is a client's push state for one service or config. Only the latest state is pushed,
// however many changes there were.
type subscription struct {
	config      *listenedConfig // nil for a service
	key         naming.Key
	clusters    string
	user        auth.Identity // the subscriber; empty if authentication is off
	dirty       bool          // changed since the last push
	fanOut      int           // subscribers of the service on this node, at its last change
	pendingID   string        // request ID of the unacknowledged push, if any
	sentAt      time.Time     // when that push was sent
	ackDeadline time.Time     // when that push times out
	notBefore   time.Time     // earliest time of the next push
	forceAt     time.Time     // when to push even without a change; zero if not scheduled
	settledAt   time.Time     // by when the client has processed the response to its subscription
	hold        pushhold.Hold // delays a list that has lost most of its instances
	backoff     time.Duration // delay before a config change is notified again
	lastRefTime int64         // last lastRefTime sent to the client, in ms
	index       int           // in the pushQueue; -1 if not queued
}

// dueAt returns when the subscription next needs attention.
func (s *subscription) dueAt() time.Time {
	if s.pendingID != "" {
		return s.ackDeadline
	}
	if !s.dirty {
		return s.forceAt
	}
	return s.notBefore
}

// pushQueue holds a client's subscriptions that have a push or an ack timeout pending, earliest
// first. It is a heap because a client may have thousands. It implements [heap.Interface].
type pushQueue []*subscription

func (q pushQueue) Len() int           { return len(q) }
func (q pushQueue) Less(i, j int) bool { return q[i].dueAt().Before(q[j].dueAt()) }
func (q pushQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *pushQueue) Push(s any) {
	sub := s.(*subscription)
	sub.index = len(*q)
	*q = append(*q, sub)
}

func (q *pushQueue) Pop() any {
	last := len(*q) - 1
	sub := (*q)[last]
	(*q)[last] = nil
	*q = (*q)[:last]
	sub.index = -1
	return sub
}

// update inserts, moves or removes s according to its current state.
func (q *pushQueue) update(s *subscription) {
	switch queued := s.pendingID != "" || s.dirty || !s.forceAt.IsZero(); {
	case queued && s.index < 0:
		heap.Push(q, s)
	case queued:
		heap.Fix(q, s.index)
	case s.index >= 0:
		heap.Remove(q, s.index)
	}
}

// delay returns how long it is until the first subscription is due.
func (q pushQueue) delay() time.Duration {
	if len(q) == 0 {
		return never
	}
	return time.Until(q[0].dueAt())
}
