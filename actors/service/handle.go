package service

import (
	"sync"
	"sync/atomic"

	"nactor/internal/naming"
)

// maxPending bounds how many unanswered calls a service may have; more are refused, so
// that a flooded service costs a bounded amount of memory.
const maxPending = 10_000

// handle is a service that lives on this node: the way to its grain, and what the grain keeps while it sleeps. It counts
// the messages under way, so that a grain never falls asleep or retires with one in its mailbox.
type handle struct {
	key     naming.Key
	part    int          // partition of key
	number  uint64       // tells it from the handles that the service had before
	pending atomic.Int64 // messages not worked off; retired: a large negative number
	writing int          // of them, calls that wait for a commit; the grain's

	mu     sync.Mutex
	placed bool   // it was found to be this node's
	awake  *grain // nil: it sleeps

	memory // the grain's
}

const retired = -1 << 40

// acquire announces a message. busy: too many are under way; gone: the grain has retired, ask
// for the handle again.
func (h *handle) acquire() (ok, busy bool) {
	switch n := h.pending.Add(1); {
	case n <= 0:
		h.pending.Add(-1)
		return false, false
	case n > maxPending:
		h.pending.Add(-1)
		return false, true
	}
	return true, false
}

// retire reports whether no message is under way and none will come any more.
func (h *handle) retire() bool { return h.pending.CompareAndSwap(0, retired) }

// handles finds the handles of the services that are active here.
type handles struct {
	shards [64]handleShard
	count  atomic.Int64
	made   atomic.Uint64
}

type handleShard struct {
	sync.RWMutex
	by     map[naming.Key]*handle
	alarms *alarms
}

func (hs *handles) shard(partition int) *handleShard { return &hs.shards[partition%len(hs.shards)] }

// find returns the handle of an active service, or nil.
func (hs *handles) find(key naming.Key) *handle {
	sh := hs.shard(key.Partition())
	sh.RLock()
	defer sh.RUnlock()
	return sh.by[key]
}

// partition returns the handles of the active services of a partition.
func (hs *handles) partition(p int) []*handle {
	sh := hs.shard(p)
	sh.RLock()
	defer sh.RUnlock()
	var out []*handle
	for _, h := range sh.by {
		if h.part == p {
			out = append(out, h)
		}
	}
	return out
}

// add makes the handle of a service, unless somebody was faster.
func (hs *handles) add(key naming.Key) *handle {
	p := key.Partition()
	sh := hs.shard(p)
	sh.Lock()
	defer sh.Unlock()
	h := sh.by[key]
	if h == nil {
		if sh.by == nil {
			sh.by = map[naming.Key]*handle{}
		}
		h = &handle{key: key, part: p, number: hs.made.Add(1)}
		sh.by[key] = h
		hs.count.Add(1)
	}
	return h
}

// drop removes a retired handle.
func (hs *handles) drop(h *handle) {
	sh := hs.shard(h.part)
	sh.Lock()
	defer sh.Unlock()
	if sh.by[h.key] == h {
		delete(sh.by, h.key)
		hs.count.Add(-1)
	}
}

// all returns the handles of all active services.
func (hs *handles) all() []*handle {
	out := make([]*handle, 0, hs.count.Load())
	for i := range hs.shards {
		sh := &hs.shards[i]
		sh.RLock()
		for _, h := range sh.by {
			out = append(out, h)
		}
		sh.RUnlock()
	}
	return out
}
