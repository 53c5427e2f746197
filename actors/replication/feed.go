package replication

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// feed is the log of changes to this node's services. Each link reads it at its own pace. Merging
// is idempotent, so unacknowledged changes are simply read again.
type feed struct {
	mu              sync.Mutex
	changes         []change // the last one has sequence number head
	size            int      // registrations in changes
	head            uint64
	churn           atomic.Uint64 // registrations in all changes so far
	urgent          atomic.Uint64 // all nodes must acknowledge changes up to this one without delay
	readers         map[*link]*progress
	minAcks         int
	waiting         []waiter // in sequence order
	underReplicated uint64   // responses sent with fewer copies than configured
}

// change is what one step of a service's grain has changed.
type change struct {
	key           naming.Key
	registrations []naming.Registration
	// encoded is shared by all links. It is nil if the change has a tombstone, whose age must be
	// encoded at send time.
	encoded  []byte
	awaited  bool   // a caller waits until another node has it
	skipNode string // the node that gets it in the response to its own command
}

// cacheable reports whether the encoding of a change is independent of the time.
func (c *change) cacheable() bool {
	return !slices.ContainsFunc(c.registrations, func(r naming.Registration) bool { return r.Health == naming.Expired })
}

// progress tracks how far a node has merged the feed.
type progress struct {
	from    uint64 // it gets earlier changes through anti-entropy
	acked   uint64
	suspect bool // callers do not wait for it
}

type waiter struct {
	seq    uint64
	copies int  // copies that exist without replication; see await
	all    bool // wait for every responsive node, not for a number of copies
	since  time.Time
	done   func()
}

// maxLag is how many registrations a node may fall behind. A slower node must catch up through
// anti-entropy.
const maxLag = 1 << 16

func newFeed(minAcks int) *feed { return &feed{readers: map[*link]*progress{}, minAcks: minAcks} }

// append adds a change and returns its sequence number.
func (f *feed) append(c change) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.head++
	f.churn.Add(uint64(len(c.registrations)))
	if len(f.readers) > 0 {
		f.changes = append(f.changes, c)
		f.size += len(c.registrations)
	}
	return f.head
}

// read appends up to limit changes to out, starting at seq. missed means that some were already trimmed.
func (f *feed) read(out []change, seq uint64, limit int) (_ []change, missed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.head + 1 - uint64(len(f.changes))
	if seq < first {
		return out, true
	}
	all := f.changes[min(seq-first, uint64(len(f.changes))):]
	return append(out, all[:min(limit, len(all))]...), false
}

// trim drops the changes that all readers have merged, and those beyond maxLag. f.mu is held.
func (f *feed) trim() {
	minAcked := f.head
	for _, p := range f.readers {
		minAcked = min(minAcked, max(p.acked, p.from-1))
	}
	first := f.head + 1 - uint64(len(f.changes))
	n := 0
	for ; n < len(f.changes) && (first+uint64(n) <= minAcked || f.size > maxLag); n++ {
		f.size -= len(f.changes[n].registrations)
	}
	switch rest := len(f.changes) - n; {
	case rest == 0 && cap(f.changes) > maxChanges:
		f.changes = nil // a burst does not keep its memory
	case rest <= n: // cheaper than a new array at the next append
		f.changes = slices.Delete(f.changes, 0, n)
	default:
		clear(f.changes[:n])
		f.changes = f.changes[n:]
	}
}

// join adds a reader that starts at the next change, and returns that change's sequence number.
func (f *feed) join(l *link) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readers[l] = &progress{from: f.head + 1, acked: f.head}
	return f.head + 1
}

// skip moves a reader that is too far behind to the next change, and returns that change's sequence
// number.
func (f *feed) skip(l *link) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p := f.readers[l]; p != nil { // otherwise the link is closed
		p.from, p.acked = f.head+1, f.head
	}
	return f.head + 1
}

// leave removes a reader.
func (f *feed) leave(l *link) {
	f.mu.Lock()
	delete(f.readers, l)
	f.releaseAndUnlock()
}

// setSuspect sets whether a reader is suspect. Callers do not wait for a suspect reader.
func (f *feed) setSuspect(l *link, suspect bool) {
	f.mu.Lock()
	if p := f.readers[l]; p != nil {
		p.suspect = suspect
	}
	f.releaseAndUnlock()
}

// ack records that a reader has merged all changes up to seq.
func (f *feed) ack(l *link, seq uint64) {
	f.mu.Lock()
	if p := f.readers[l]; p != nil {
		p.acked = max(p.acked, min(seq, f.head))
	}
	f.releaseAndUnlock()
}

// await calls done once enough nodes have merged all changes up to seq. copies is 1 if the command
// was forwarded, because the forwarding node merges the changes from the response, and otherwise 0.
func (f *feed) await(seq uint64, copies int, done func()) {
	if f.minAcks > 1 {
		copies = 0 // that node is also a reader, and must not count twice
	}
	f.mu.Lock()
	w := waiter{seq: seq, copies: copies, since: time.Now(), done: done}
	if seq > 0 && f.mustWait(w) {
		f.waiting = append(f.waiting, w)
		f.mu.Unlock()
		return
	}
	if seq > 0 && f.count(seq)+copies < f.minAcks {
		f.underReplicated++
	}
	f.mu.Unlock()
	done()
}

// awaitAll calls done once every reader that is not suspect has merged all changes so far.
func (f *feed) awaitAll(done func()) {
	f.mu.Lock()
	f.urgent.Store(f.head)
	w := waiter{seq: f.head, all: true, since: time.Now(), done: done}
	if f.mustWait(w) {
		f.waiting = append(f.waiting, w)
		f.mu.Unlock()
		return
	}
	f.mu.Unlock()
	done()
}

// mustWait reports whether there are too few copies, and a live node could still make one. f.mu is
// held.
func (f *feed) mustWait(w waiter) bool {
	live := 0
	for _, p := range f.readers {
		if p.suspect {
			continue
		}
		if live++; w.all && p.acked < w.seq {
			return true
		}
	}
	return !w.all && f.count(w.seq)+w.copies < min(f.minAcks, live+w.copies)
}

// count returns how many nodes have merged a change. f.mu is held.
func (f *feed) count(seq uint64) int {
	n := 0
	for _, p := range f.readers {
		if p.from <= seq && seq <= p.acked {
			n++
		}
	}
	return n
}

// sweep releases the waiters that have timed out.
func (f *feed) sweep() {
	f.mu.Lock()
	f.releaseAndUnlock()
}

// replicated reports whether at least minAcks nodes have a change.
func (f *feed) replicated(seq uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.count(seq) >= f.minAcks
}

// releaseAndUnlock unlocks f.mu, and calls the waiters that are satisfied or have timed out.
func (f *feed) releaseAndUnlock() {
	f.trim()
	now := time.Now()
	var ready []waiter
	rest := f.waiting[:0]
	for _, w := range f.waiting {
		timedOut := now.Sub(w.since) > timeouts.AckTimeout
		if !timedOut && f.mustWait(w) {
			rest = append(rest, w)
			continue
		}
		if !w.all && f.count(w.seq)+w.copies < f.minAcks {
			f.underReplicated++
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

// last returns the sequence number of the latest change.
func (f *feed) last() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.head
}
