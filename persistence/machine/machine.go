// Package machine is raft's state machine: the database of a member, changed by log entries, and its snapshots.
package machine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"nactor/internal/configs"
	"nactor/internal/files"
	"nactor/internal/naming"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/records"
)

// Machine is the state machine: the database, changed by log entries. How far it is stands
// in it, so an entry that comes a second time is known. Raft calls it from one goroutine.
//
// Its records are in the bucket of settings:
//
//	raft/applied          index and term of the last entry, 8 bytes big endian each
//	raft/configuration    index of its entry, 8 bytes; raft's encoding of the members
//	raft/origin/<node>    the node's last command: start and number, 8 bytes each; a bit for
//	                      each batch, set when it conflicted
type Machine struct {
	Options
	path string

	db      atomic.Pointer[bbolt.DB]
	index   atomic.Uint64 // of the last entry
	failed  atomic.Pointer[error]
	old     sync.WaitGroup
	damaged bool // a snapshot was, or the log: they may end before the database
}

var _ raft.BatchingFSM = (*Machine)(nil)

// Options configure a [Machine].
type Options struct {
	Dir      string // locked, and has a database
	ID       *file.Identity
	OpenFile file.OpenFunc
	NoSync   bool          // in a simulation
	Fatal    func(error)   // called once, when a write has failed
	Changed  func(Applied) // called after each transaction
	Logger   *slog.Logger
}

// Applied tells what a transaction did.
type Applied struct {
	Commands  []Outcome
	Restored  bool // by a snapshot: Commands tells nothing
	Members   bool
	Services  []naming.Key // after a snapshot: all that there are, or were
	Settings  bool
	Documents []string
	Configs   []configs.Key
}

// Outcome is what became of a command's batches.
type Outcome struct {
	Origin  entries.Origin
	Results []error
	Records []naming.Record // what was written about services
}

// entry is a place in the log.
type entry struct{ index, term uint64 }

// mapped is how much of the database may be mapped before a writer has to wait for readers:
// address space, not memory. A snapshot may read for long, and raft's main loop wait for it.
const mapped = 8 << 30

// Open opens the database.
func Open(o Options) (*Machine, error) {
	m := &Machine{Options: o, path: filepath.Join(o.Dir, file.DatabaseFile)}
	if err := removeIfThere(filepath.Join(o.Dir, RestoreFile)); err != nil { // of a restore that was interrupted
		return nil, err
	}
	db, err := m.openDatabase(m.path)
	if err != nil {
		return nil, err
	}
	m.db.Store(db)
	if err := m.View(func(tx *bbolt.Tx) error {
		at, err := readApplied(tx)
		m.index.Store(at.index)
		return err
	}); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return m, nil
}

func (m *Machine) openDatabase(path string) (*bbolt.DB, error) {
	o := &bbolt.Options{OpenFile: m.OpenFile, NoSync: m.NoSync}
	if !m.NoSync {
		o.InitialMmapSize = mapped
	}
	return file.OpenWith(path, o)
}

// LastOf returns what became of a node's last command.
func (m *Machine) LastOf(node string) (o Outcome, err error) {
	err = m.View(func(tx *bbolt.Tx) (err error) { o, err = readOutcome(tx, node); return err })
	return o, err
}

// AppliedIndex returns the place in the log of the last entry that changed the database.
func (m *Machine) AppliedIndex() uint64 { return m.index.Load() }

func readApplied(tx *bbolt.Tx) (e entry, err error) {
	v := tx.Bucket(file.BucketSettings).Get(file.KeyApplied)
	if v == nil {
		return e, nil
	}
	b, err := file.Unseal(file.BucketSettings, file.KeyApplied, v)
	if err != nil {
		return e, err
	}
	if len(b) != 16 {
		return e, file.Damaged("record %s/%s is %d bytes long instead of 16", file.BucketSettings, file.KeyApplied, len(b))
	}
	return entry{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
}

func originKey(node string) []byte { return append(bytes.Clone(file.OriginPrefix), node...) }

// readOutcome returns what became of a node's last command.
func readOutcome(tx *bbolt.Tx, node string) (o Outcome, err error) {
	o.Origin.Node = node
	key := originKey(node)
	v := tx.Bucket(file.BucketSettings).Get(key)
	if v == nil {
		return o, nil
	}
	b, err := file.Unseal(file.BucketSettings, key, v)
	if err != nil {
		return o, err
	}
	r := entries.Reader{Rest: b}
	if h := r.Take(16); h != nil {
		o.Origin.Start, o.Origin.Number = binary.BigEndian.Uint64(h), binary.BigEndian.Uint64(h[8:])
	}
	if n := r.Number(); n <= uint64(len(r.Rest))*8 {
		o.Results = make([]error, n)
	} else {
		r.Fail("%d results in %d bytes", n, len(r.Rest))
	}
	for i := range o.Results {
		if i/8 >= len(r.Rest) {
			r.Fail("cut short")
			break
		}
		if r.Rest[i/8]&(1<<(i%8)) != 0 {
			o.Results[i] = file.ErrConflict
		}
	}
	if r.Err != nil {
		return o, file.Damaged("record %s/%q: %w", file.BucketSettings, key, r.Err)
	}
	return o, nil
}

func (o Outcome) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, o.Origin.Start)
	b = binary.BigEndian.AppendUint64(b, o.Origin.Number)
	b = binary.AppendUvarint(b, uint64(len(o.Results)))
	bits := make([]byte, (len(o.Results)+7)/8)
	for i, err := range o.Results {
		if err != nil {
			bits[i/8] |= 1 << (i % 8)
		}
	}
	return append(b, bits...)
}

// Apply implements [raft.FSM].
func (m *Machine) Apply(e *raft.Log) any { return m.ApplyBatch([]*raft.Log{e})[0] }

// ApplyBatch implements [raft.BatchingFSM]: one transaction for all. An answer is nil, or
// the error that keeps this node from working.
func (m *Machine) ApplyBatch(entries []*raft.Log) []any {
	answers := make([]any, len(entries))
	if err := m.applyAll(entries); err != nil {
		for i := range answers {
			answers[i] = err
		}
	}
	return answers
}

func (m *Machine) applyAll(entries []*raft.Log) error {
	// After a failure nothing is applied: a later entry without an earlier one would make
	// another database of it.
	if err := m.failed.Load(); err != nil {
		return *err
	}
	if last := entries[len(entries)-1].Index; last <= m.index.Load() {
		return nil // known from before the restart
	}
	var did Applied
	err := file.Update(m.db.Load(), func(tx *bbolt.Tx) error {
		did = Applied{}
		books, err := file.OpenLedger(tx)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if e.Index <= m.index.Load() {
				continue
			}
			if err := m.applyEntry(books, e, &did); err != nil {
				return fmt.Errorf("entry %d: %w", e.Index, err)
			}
		}
		last := entries[len(entries)-1]
		b := binary.BigEndian.AppendUint64(nil, last.Index)
		if err := books.Put(file.BucketSettings, file.KeyApplied, binary.BigEndian.AppendUint64(b, last.Term)); err != nil {
			return err
		}
		return books.Close()
	})
	if err != nil {
		return m.fail(fmt.Errorf("write to the database %s: %w", m.path, err))
	}
	m.index.Store(entries[len(entries)-1].Index)
	m.Changed(did)
	return nil
}

func (m *Machine) applyEntry(books *file.Ledger, e *raft.Log, did *Applied) error {
	switch e.Type {
	case raft.LogConfiguration:
		did.Members = true
		return books.Put(file.BucketSettings, file.KeyConfiguration, append(binary.BigEndian.AppendUint64(nil, e.Index), e.Data...))
	case raft.LogCommand:
	default:
		return nil
	}
	c, err := entries.Decode(e.Data)
	var newer entries.NewerError
	switch {
	case errors.As(err, &newer):
		return err
	case err != nil:
		// Nobody lets such an entry into the log. All nodes read it alike, so all skip it.
		m.Logger.Error("a log entry cannot be read and is skipped", "index", e.Index, "err", err)
		return nil
	}
	last, err := readOutcome(books.Tx, c.Origin.Node)
	if err != nil {
		return err
	}
	if !c.Origin.After(last.Origin) {
		return nil // it was sent twice
	}
	o := Outcome{Origin: c.Origin, Results: make([]error, len(c.Batches))}
	for i, b := range c.Batches {
		if o.Results[i], err = books.Apply(b); err != nil {
			return err
		}
		if o.Results[i] == nil {
			if err := did.note(b.Changes, &o); err != nil {
				return err
			}
		}
	}
	did.Commands = append(did.Commands, o)
	return books.Put(file.BucketSettings, originKey(c.Origin.Node), o.encode())
}

// note takes down what changes were about.
func (a *Applied) note(changes []file.Change, o *Outcome) error {
	for _, c := range changes {
		r, ok, err := records.RecordOf(c)
		switch {
		case err != nil:
			return err
		case ok:
			o.Records = append(o.Records, r)
		default:
			a.noteSetting(c)
		}
	}
	return nil
}

// noteSetting takes down a change that is about no service.
func (a *Applied) noteSetting(c file.Change) {
	if k, ok := records.ChangedConfig(c); ok {
		a.Configs = append(a.Configs, k)
		return
	}
	if string(c.Bucket) == string(file.BucketSettings) {
		if name, ok := bytes.CutPrefix(c.Key, []byte(records.DocumentPrefix)); ok {
			a.Documents = append(a.Documents, string(name))
			return
		}
		if bytes.HasPrefix(c.Key, []byte(records.HistoryPrefix)) || bytes.HasPrefix(c.Key, []byte(records.RevisionPrefix)) {
			return // nobody waits for it
		}
	}
	a.Settings = true
}

// fail latches the first failure, and returns it.
func (m *Machine) fail(err error) error {
	if m.failed.CompareAndSwap(nil, &err) {
		m.Fatal(err)
	}
	return *m.failed.Load()
}

// View reads. A snapshot may replace the database meanwhile: then the new one is read.
func (m *Machine) View(f func(*bbolt.Tx) error) error {
	for {
		db := m.db.Load()
		err := db.View(f)
		switch {
		case !errors.Is(err, berrors.ErrDatabaseNotOpen):
			return err
		case db == m.db.Load():
			return file.ErrClosed()
		}
	}
}

// Snapshot implements [raft.FSM].
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	if err := m.failed.Load(); err != nil {
		return nil, *err
	}
	tx, err := m.db.Load().Begin(false)
	if err != nil {
		return nil, fmt.Errorf("read %s for a snapshot: %w", m.path, err)
	}
	return &snapshot{tx}, nil
}

// Restore implements [raft.FSM]: another database takes the place of this one. Until it
// has done so, in one step, the old one stays.
func (m *Machine) Restore(from io.ReadCloser) error {
	defer from.Close() // it was only read
	if err := m.failed.Load(); err != nil {
		return *err
	}
	if err := m.restore(from); err != nil {
		return fmt.Errorf("restore %s from a snapshot: %w", m.path, err)
	}
	return nil
}

func (m *Machine) restore(from io.Reader) error {
	path, err := buildFromSnapshot(from, m.Dir, m.ID)
	if err != nil {
		return err // the old database is as it was
	}
	db, err := m.openDatabase(path)
	if err != nil {
		return err
	}
	if err := errors.Join(os.Rename(path, m.path), files.SyncDir(filepath.Dir(m.path))); err != nil {
		// Which one the next start would find is not known.
		return m.fail(errors.Join(err, db.Close()))
	}
	before := m.db.Swap(db)
	keys := map[naming.Key]bool{} // also those that are no more
	for _, d := range []*bbolt.DB{before, db} {
		if err := d.View(func(tx *bbolt.Tx) error { return collectKeys(tx, keys) }); err != nil {
			return m.fail(err)
		}
	}
	var at entry
	if err := db.View(func(tx *bbolt.Tx) error { at, err = readApplied(tx); return err }); err != nil {
		return m.fail(err)
	}
	// Who reads the old one does so to the end. A snapshot among them may wait for raft's
	// main loop, which waits for this call.
	m.old.Go(func() { _ = before.Close() })
	m.index.Store(at.index)
	did := Applied{Restored: true, Settings: true}
	for k := range keys {
		did.Services = append(did.Services, k)
	}
	slices.SortFunc(did.Services, naming.Key.Compare)
	if err := m.View(func(tx *bbolt.Tx) error {
		return records.EachWith(tx.Bucket(file.BucketSettings), []byte(records.DocumentPrefix), func(k, _ []byte) error {
			did.Documents = append(did.Documents, string(k[len(records.DocumentPrefix):]))
			return nil
		})
	}); err != nil {
		return m.fail(err)
	}
	m.Changed(did)
	return nil
}

// collectKeys gathers the services that have records.
func collectKeys(tx *bbolt.Tx, into map[naming.Key]bool) error {
	for _, bucket := range [][]byte{file.BucketServices, file.BucketInstances, file.BucketOverlays} {
		if err := tx.Bucket(bucket).ForEach(func(k, _ []byte) error {
			key, _, err := records.ServiceOf(bucket, k)
			into[key] = true
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

func (m *Machine) Close() error {
	err := m.db.Load().Close()
	m.old.Wait()
	if err != nil {
		return fmt.Errorf("close the database %s: %w", m.path, err)
	}
	return nil
}
