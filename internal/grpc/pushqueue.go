package grpc

import (
	"time"

	"github.com/tidwall/btree"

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
	queuedFor   time.Time     // its place in the pushQueue: dueAt at the last update
	ticket      uint64        // orders the subscriptions that are due at once; 0 if not queued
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
// first. A client may have thousands. The zero value is ready to use.
type pushQueue struct {
	tree    *btree.BTreeG[*subscription] // nil until a subscription is queued
	tickets uint64                       // the last that was given out
}

func queuedEarlier(a, b *subscription) bool {
	order := a.queuedFor.Compare(b.queuedFor)
	return order < 0 || (order == 0 && a.ticket < b.ticket)
}

// update inserts, moves or removes s according to its current state.
func (q *pushQueue) update(s *subscription) {
	if s.ticket != 0 {
		q.tree.Delete(s)
		s.ticket = 0
	}
	needsAttention := s.pendingID != "" || s.dirty || !s.forceAt.IsZero()
	if !needsAttention {
		return
	}
	if q.tree == nil {
		q.tree = btree.NewBTreeGOptions(queuedEarlier, btree.Options{NoLocks: true})
	}
	q.tickets++
	s.queuedFor = s.dueAt()
	s.ticket = q.tickets
	q.tree.Set(s)
}

// first returns the subscription that is due first, or nil.
func (q *pushQueue) first() *subscription {
	if q.tree == nil {
		return nil
	}
	s, _ := q.tree.Min()
	return s
}

// delay returns how long it is until the first subscription is due.
func (q *pushQueue) delay() time.Duration {
	if s := q.first(); s != nil {
		return time.Until(s.dueAt())
	}
	return never
}
