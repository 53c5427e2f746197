package service

import (
	"sync"
	"sync/atomic"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
)

// maxPending bounds the calls that wait for one service. More are rejected, so that a flooded
// service costs a bounded amount of memory.
const maxPending = 10_000

// entry is a service in this node's directory, whether its grain is active or passivated.
type entry struct {
	key       naming.Key
	partition int32

	// pending counts the reserved mailbox slots. A message has one from before it is sent until it
	// is processed, so that a grain never stops with a message in flight. It is negative once the
	// entry is closed.
	pending  atomic.Int64
	reminder atomic.Int64 // when it is due, or 0; written by [reminders]
	nextTurn atomic.Int64 // no reminder is delivered before; see pacing.go

	mu         sync.Mutex
	owned      bool        // an ownership check has succeeded
	active     *activation // nil while passivated
	recovering *beats      // of unhealthy instances, until their turn; usually nil
	// checkpoint belongs to the grain while it is active, and is guarded by mu otherwise.
	checkpoint fsm.Checkpoint

	// For inspection.
	restarts   atomic.Uint32
	handled    atomic.Uint64
	lastActive atomic.Int64
}

const closed = -1 << 40

// reserveSlot reserves a mailbox slot for a message that is about to be sent, which keeps the grain
// from stopping. ok is false if the entry is closed.
func (e *entry) reserveSlot() (pending int64, ok bool) {
	if pending = e.pending.Add(1); pending <= 0 {
		e.pending.Add(-1)
	}
	return pending, pending > 0
}

// close closes the entry if no message is pending, and reports whether it did. No slot can be
// reserved afterwards.
func (e *entry) close() bool { return e.pending.CompareAndSwap(0, closed) }

// countMessage records a handled message.
func (e *entry) countMessage(now naming.Instant) {
	e.handled.Add(1)
	e.lastActive.Store(int64(now))
}

// directory has an entry for each service that this node hosts.
type directory struct {
	shards [64]shard
	count  atomic.Int64
}

type shard struct {
	sync.RWMutex
	entries   map[naming.Key]*entry
	first     []*entry // by identity; [shard.head] fills it on demand, and a change cuts it at its key
	reminders *reminders
}

func (d *directory) shard(partition int) *shard { return &d.shards[partition%len(d.shards)] }

// find returns the entry of a service, or nil.
func (d *directory) find(key naming.Key) *entry {
	sh := d.shard(key.Partition())
	sh.RLock()
	defer sh.RUnlock()
	return sh.entries[key]
}

// add returns the entry of a service, and creates it if there is none.
func (d *directory) add(key naming.Key) *entry {
	p := key.Partition()
	sh := d.shard(p)
	sh.Lock()
	defer sh.Unlock()
	e := sh.entries[key]
	if e == nil {
		if sh.entries == nil {
			sh.entries = map[naming.Key]*entry{}
		}
		e = &entry{key: key, partition: int32(p)}
		sh.entries[key], sh.first = e, sh.first[:sh.rank(key)]
		d.count.Add(1)
	}
	return e
}

// drop removes a closed entry.
func (d *directory) drop(e *entry) {
	sh := d.shard(int(e.partition))
	sh.Lock()
	defer sh.Unlock()
	if sh.entries[e.key] == e {
		delete(sh.entries, e.key)
		sh.first = sh.first[:sh.rank(e.key)]
		d.count.Add(-1)
	}
}

// partition returns the entries of one partition.
func (d *directory) partition(p int) []*entry {
	sh := d.shard(p)
	sh.RLock()
	defer sh.RUnlock()
	var out []*entry
	for _, e := range sh.entries {
		if int(e.partition) == p {
			out = append(out, e)
		}
	}
	return out
}

// all returns every entry.
func (d *directory) all() []*entry {
	out := make([]*entry, 0, d.count.Load())
	for i := range d.shards {
		sh := &d.shards[i]
		sh.RLock()
		for _, e := range sh.entries {
			out = append(out, e)
		}
		sh.RUnlock()
	}
	return out
}
