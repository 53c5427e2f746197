package replication

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/actors/clock"
	"nactor/internal/naming"
)

// feed is the log of what changed in the services of this node. Each link reads it at its own pace.
// Since merging is idempotent, what was not acknowledged is simply read again.
type feed struct {
	mu      sync.Mutex
	changes []change // the last of them is number head
	size    int      // registrations in changes
	head    uint64
	urgent  atomic.Uint64 // all nodes are to say at once that they have the changes up to this one
	readers map[*link]*progress
	minAcks int
	waiting []waiter // in the order of their places
	alone   uint64   // answers given with fewer copies than asked for
}

// change is what one step of a service's grain has changed.
type change struct {
	key naming.Key
	all []naming.Registration
	// encoded is the same for all nodes. nil: it is encoded for each, since it tells how long ago something
	// ended.
	encoded []byte
	awaited bool   // until another node has it
	told    string // the node that learns of it from the answer to its own command
}

// timeless reports whether a change says the same whenever it is told.
func (c *change) timeless() bool {
	return !slices.ContainsFunc(c.all, func(r naming.Registration) bool { return r.Health == naming.Expired })
}

// progress is how far a node has merged the changes.
type progress struct {
	from    uint64 // what came before, it learns by an exchange
	acked   uint64
	doubted bool // nobody waits for it
}

type waiter struct {
	place uint64
	have  int  // copies that the caller makes itself
	all   bool // it waits for every node that answers, not for a number of copies
	since time.Time
	done  func()
}

// maxBehind is how many registrations a node may be behind. One that is slower has to exchange digests.
const maxBehind = 1 << 16

func newFeed(minAcks int) *feed { return &feed{readers: map[*link]*progress{}, minAcks: minAcks} }

// append adds a change and returns its number.
func (f *feed) append(c change) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.head++
	if len(f.readers) > 0 {
		f.changes = append(f.changes, c)
		f.size += len(c.all)
	}
	return f.head
}

// read returns up to limit changes from number on. missed: some of them are no longer kept.
func (f *feed) read(number uint64, limit int) (out []change, missed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.head + 1 - uint64(len(f.changes))
	if number < first {
		return nil, true
	}
	all := f.changes[min(number-first, uint64(len(f.changes))):]
	return append(out, all[:min(limit, len(all))]...), false
}

// trim lets go of what all have merged, and of what nobody should be behind. The lock is held.
func (f *feed) trim() {
	least := f.head
	for _, p := range f.readers {
		least = min(least, max(p.acked, p.from-1))
	}
	first := f.head + 1 - uint64(len(f.changes))
	n := 0
	for ; n < len(f.changes) && (first+uint64(n) <= least || f.size > maxBehind); n++ {
		f.size -= len(f.changes[n].all)
	}
	clear(f.changes[:n])
	f.changes = f.changes[n:]
	if len(f.changes) == 0 {
		f.changes = nil
	}
}

// join adds a reader. It begins with the next change, and returns its number.
func (f *feed) join(l *link) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readers[l] = &progress{from: f.head + 1, acked: f.head}
	return f.head + 1
}

// skip has a reader that is too far behind go on with the next change, and returns its number.
func (f *feed) skip(l *link) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p := f.readers[l]; p != nil { // else the link has ended
		p.from, p.acked = f.head+1, f.head
	}
	return f.head + 1
}

// leave removes a reader.
func (f *feed) leave(l *link) {
	f.mu.Lock()
	delete(f.readers, l)
	f.release()
}

// doubt sets whether a reader is waited for.
func (f *feed) doubt(l *link, doubted bool) {
	f.mu.Lock()
	if p := f.readers[l]; p != nil {
		p.doubted = doubted
	}
	f.release()
}

// ack notes that a reader has merged all up to a number.
func (f *feed) ack(l *link, number uint64) {
	f.mu.Lock()
	if p := f.readers[l]; p != nil {
		p.acked = max(p.acked, min(number, f.head))
	}
	f.release()
}

// await calls done once enough nodes have merged all up to a place. have counts who merges it on being answered.
func (f *feed) await(place uint64, have int, done func()) {
	if f.minAcks > 1 {
		have = 0 // it is among the readers, and counts once
	}
	f.mu.Lock()
	w := waiter{place: place, have: have, since: time.Now(), done: done}
	if place > 0 && f.lacks(w) {
		f.waiting = append(f.waiting, w)
		f.mu.Unlock()
		return
	}
	if place > 0 && f.count(place)+have < f.minAcks {
		f.alone++
	}
	f.mu.Unlock()
	done()
}

// awaitAll calls done once every node that is waited for has merged all changes so far.
func (f *feed) awaitAll(done func()) {
	f.mu.Lock()
	f.urgent.Store(f.head)
	w := waiter{place: f.head, all: true, since: time.Now(), done: done}
	if f.lacks(w) {
		f.waiting = append(f.waiting, w)
		f.mu.Unlock()
		return
	}
	f.mu.Unlock()
	done()
}

// lacks reports whether a caller has to wait: there are not enough copies, and there is somebody who
// may still make one. The lock is held.
func (f *feed) lacks(w waiter) bool {
	live := 0
	for _, p := range f.readers {
		if p.doubted {
			continue
		}
		if live++; w.all && p.acked < w.place {
			return true
		}
	}
	return !w.all && f.count(w.place)+w.have < min(f.minAcks, live+w.have)
}

// count returns how many nodes have merged a change. The lock is held.
func (f *feed) count(place uint64) int {
	n := 0
	for _, p := range f.readers {
		if p.from <= place && place <= p.acked {
			n++
		}
	}
	return n
}

// sweep lets go of those who have waited too long.
func (f *feed) sweep() {
	f.mu.Lock()
	f.release()
}

// copied reports whether as many nodes have a change as callers wait for.
func (f *feed) copied(place uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.count(place) >= f.minAcks
}

// release answers whom it can. It unlocks.
func (f *feed) release() {
	f.trim()
	now := time.Now()
	var ready []waiter
	rest := f.waiting[:0]
	for _, w := range f.waiting {
		late := now.Sub(w.since) > clock.AckTime
		if !late && f.lacks(w) {
			rest = append(rest, w)
			continue
		}
		if !w.all && f.count(w.place)+w.have < f.minAcks {
			f.alone++
		}
		ready = append(ready, w)
	}
	clear(f.waiting[len(rest):])
	if f.waiting = rest; len(rest) == 0 {
		f.waiting = nil
	}
	f.mu.Unlock()
	for _, w := range ready {
		w.done()
	}
}

// last returns the number of the newest change.
func (f *feed) last() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.head
}
