package sim

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"nactor/actors/upgrade"
	"nactor/internal/errdefs"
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
	latest  document // latest version of the shared document
	consent document
	rand    *rand.Rand // decides which responses are lost
}

type entry struct {
	by       string
	from     *node // the writer's incarnation; nil for a document
	records  []naming.Record
	document *document
}

// document is the replicated state other than services. The ledger holds only one.
type document struct {
	name    string
	value   []byte
	version uint64
}

// disk is the part of the ledger that one host has applied. It outlives the host's processes.
type disk struct {
	applied  int
	state    namingtest.Ledger
	document document
}

const (
	commitTime    = 2 * time.Millisecond
	commitTimeout = time.Second
	readInterval  = 250 * time.Millisecond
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
		if !s.w.hasQuorum(s.n.name) {
			time.AfterFunc(commitTimeout, func() { done(errdefs.Unavailable("the store has no leader; try again later")) })
			return
		}
		err := s.append(batch)
		s.catchUp()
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
		s.w.trace("%s persists %s %s, deleted: %v", s.n.name, r.Key.Name, r.Addr.IP, r.Delete)
	}
	return nil
}

// disk returns the node's disk. The caller must hold s.mu.
func (s store) disk() *disk {
	d := s.disks[s.n.name]
	if d == nil {
		d = &disk{state: namingtest.Ledger{}}
		s.disks[s.n.name] = d
	}
	return d
}

// catchUp applies the new entries, if the node is alive and reaches a quorum.
func (s store) catchUp() {
	if !s.n.host.Alive() || !s.w.hasQuorum(s.n.name) {
		return
	}
	changed := false
	s.mu.Lock()
	d := s.disk()
	for _, e := range s.batches[d.applied:] {
		d.state.Write(e.records)
		if e.document != nil {
			d.document, changed = *e.document, true
		}
		d.applied++
		s.n.services.Applied(e.records, e.by != s.n.name || e.from != s.n)
	}
	doc := d.document
	s.mu.Unlock()
	if notify := s.n.onDocument.Load(); changed && notify != nil {
		(*notify)(doc.name, doc.value, doc.version)
	}
}

// AwaitIndex implements actors.Log.
func (s store) AwaitIndex(ctx context.Context, index uint64) error {
	t := time.NewTicker(commitTime)
	defer t.Stop()
	for s.catchUp(); s.Index() < index; s.catchUp() {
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

// behind reports whether the node has entries left to apply.
func (s store) behind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disk().applied < len(s.batches)
}

// Document implements upgrade.Store.
func (s store) Document(name string) ([]byte, uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.disk().document
	if name == upgrade.ConsentDocument {
		d = s.consent
	}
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
	if !s.n.host.Alive() || !s.w.hasQuorum(s.n.name) {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	if name == upgrade.ConsentDocument {
		return s.putConsent(version, value)
	}
	s.mu.Lock()
	if s.latest.version != version {
		s.mu.Unlock()
		return 0, errConflict
	}
	s.latest = document{name, slices.Clone(value), version + 1}
	s.w.upgradeCheck.checkDecision(s.n, s.latest)
	d := s.latest
	s.batches = append(s.batches, entry{by: s.n.name, document: &d})
	lost := s.rand.IntN(8) == 0
	s.mu.Unlock()
	s.catchUp()
	if lost {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	return version + 1, nil
}

// putConsent writes the document that nodes only poll, and so need not be sent.
func (s store) putConsent(version uint64, value []byte) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.consent.version != version {
		return 0, errConflict
	}
	s.consent = document{upgrade.ConsentDocument, slices.Clone(value), version + 1}
	return version + 1, nil
}

// applyLoop applies new entries until the node stops.
func (s store) applyLoop() {
	t := time.NewTicker(readInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			s.catchUp()
		case <-s.n.ctx.Done():
			return
		}
	}
}

// saved returns a service's state on the node's disk.
func (s store) saved(key naming.Key) (naming.Saved, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sv := s.disk().state.Saved(key)
	return sv, sv.Meta != nil || len(sv.Instances) > 0 || len(sv.Overrides) > 0
}

// persistedIPs returns the IPs of a service's persistent instances on the node's disk.
func (s store) persistedIPs(key naming.Key) []string {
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
