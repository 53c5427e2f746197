package sim

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

// ledger is a fake of the replicated store: a log of batches that a node may append to while it
// reaches a quorum, and that every node reads in order.
type ledger struct {
	w  *world
	mu sync.Mutex

	batches []entry
	stored  map[int]*naming.Revision // by slot
	disks   map[string]*disk
	newest  document   // version of what the nodes share
	rand    *rand.Rand // of responses that are lost
}

type entry struct {
	by       string
	from     *node // this start of it; nil: a document
	records  []naming.Record
	document *document
}

// document is what the nodes share besides services; there is one.
type document struct {
	name    string
	value   []byte
	version uint64
}

// disk is what one host has read of the ledger. It outlives the host's processes.
type disk struct {
	applied  int
	state    namingtest.Ledger
	document document
}

const (
	commitTime     = 2 * time.Millisecond
	commitPatience = time.Second
	readEvery      = 250 * time.Millisecond
)

func newLedger(w *world) *ledger {
	return &ledger{w: w, stored: map[int]*naming.Revision{}, disks: map[string]*disk{}, rand: rand.New(rand.NewPCG(w.seed, 600))}
}

// store is the ledger as one node sees it. It implements actors.Committer.
type store struct {
	*ledger
	n *node
}

// Commit implements actors.Committer.
func (s store) Commit(batch []naming.Record, done func(error)) {
	time.AfterFunc(commitTime, func() {
		if !s.n.host.Alive() {
			return
		}
		if !s.w.majority(s.n.name) {
			time.AfterFunc(commitPatience, func() { done(naming.Unavailable("the store has no leader; try again later")) })
			return
		}
		err := s.append(batch)
		s.read()
		done(err)
	})
}

// append adds a batch to the ledger, unless it is stale.
func (s store) append(batch []naming.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := batch[len(batch)-1]
	if last.Precondition.Revision != s.stored[last.Revision.Slot].Version() {
		return naming.ErrStale
	}
	s.stored[last.Revision.Slot] = last.Revision
	s.batches = append(s.batches, entry{by: s.n.name, from: s.n, records: slices.Clone(batch)})
	for _, r := range batch[:len(batch)-1] {
		s.w.trace("%s writes down %s %s, gone: %v", s.n.name, r.Key.Name, r.Addr.IP, r.Delete)
	}
	return nil
}

// disk returns the disk of the node. The lock is held.
func (s store) disk() *disk {
	d := s.disks[s.n.name]
	if d == nil {
		d = &disk{state: namingtest.Ledger{}}
		s.disks[s.n.name] = d
	}
	return d
}

// read takes over what was written since, when the node can know of it.
func (s store) read() {
	if !s.n.host.Alive() || !s.w.majority(s.n.name) {
		return
	}
	news := false
	s.mu.Lock()
	d := s.disk()
	for _, e := range s.batches[d.applied:] {
		d.state.Write(e.records)
		if e.document != nil {
			d.document, news = *e.document, true
		}
		d.applied++
		s.n.services.Applied(e.records, e.by != s.n.name || e.from != s.n)
	}
	now := d.document
	s.mu.Unlock()
	if tell := s.n.onDocument.Load(); news && tell != nil {
		(*tell)(now.name, now.value, now.version)
	}
}

// AwaitIndex implements actors.Log.
func (s store) AwaitIndex(ctx context.Context, index uint64) error {
	t := time.NewTicker(commitTime)
	defer t.Stop()
	for s.read(); s.Index() < index; s.read() {
		select {
		case <-t.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Revisions implements actors.Log.
func (s store) Revisions() (all []naming.Record, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.batches[:s.disk().applied] {
		if n := len(e.records); n > 0 {
			all = append(all, e.records[n-1])
		}
	}
	return all, nil
}

// Index implements actors.Log.
func (s store) Index() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return uint64(s.disk().applied)
}

// behind reports whether there is more to read.
func (s store) behind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disk().applied < len(s.batches)
}

// Document implements upgrade.Store.
func (s store) Document(string) ([]byte, uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.disk().document
	return d.value, d.version, nil
}

// OnDocument implements upgrade.Store.
func (s store) OnDocument(f func(name string, value []byte, version uint64)) {
	s.n.onDocument.Store(&f)
}

var errConflict = errors.New("the document has another version")

// PutDocument implements upgrade.Store. It sometimes applies the write but reports an unknown
// outcome.
func (s store) PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error) {
	time.Sleep(commitTime)
	if !s.n.host.Alive() || !s.w.majority(s.n.name) {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	s.mu.Lock()
	if s.newest.version != version {
		s.mu.Unlock()
		return 0, errConflict
	}
	s.newest = document{name, slices.Clone(value), version + 1}
	s.w.upgradeCheck.decided(s.n, s.newest)
	d := s.newest
	s.batches = append(s.batches, entry{by: s.n.name, document: &d})
	lost := s.rand.IntN(8) == 0
	s.mu.Unlock()
	s.read()
	if lost {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	return version + 1, nil
}

// follow applies new entries until the node stops.
func (s store) follow() {
	t := time.NewTicker(readEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			s.read()
		case <-s.n.life.Done():
			return
		}
	}
}

// saved returns what the node's disk holds of a service.
func (s store) saved(key naming.Key) (naming.Saved, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sv := s.disk().state.Saved(key)
	return sv, sv.Meta != nil || len(sv.Instances) > 0 || len(sv.Overrides) > 0
}

// written lists the persistent instances of a service on the node's disk.
func (s store) written(key naming.Key) []string {
	sv, _ := s.saved(key)
	var out []string
	for _, in := range sv.Instances {
		out = append(out, in.IP)
	}
	return out
}

// all returns everything that the node's disk holds.
func (s store) all() iter.Seq2[naming.Saved, error] {
	s.mu.Lock()
	var keys []naming.Key
	for key := range s.disk().state {
		keys = append(keys, key)
	}
	s.mu.Unlock()
	slices.SortFunc(keys, naming.Key.Compare)
	return func(yield func(naming.Saved, error) bool) {
		for _, key := range keys {
			if sv, ok := s.saved(key); ok && !yield(sv, nil) {
				return
			}
		}
	}
}
