// Package quorum is the store that the members of a cluster keep together, by raft.
package quorum

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/internal/document"
	"nactor/internal/files"
	"nactor/internal/naming"
	"nactor/internal/wake"
	"nactor/persistence"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/machine"
	"nactor/persistence/raftlog"
	"nactor/persistence/records"
	"nactor/persistence/transport"
)

// Options configure a [Store].
type Options struct {
	Dir     string       // made if it is missing
	Logger  *slog.Logger // naming-raft.log
	MinFree int64        // bytes of free space below which writes are refused; 0: 16 MiB
	// Fatal is called once when a write or fsync has failed, on a goroutine of raft: the
	// process must end. It must not block and not call Close.
	Fatal func(error)

	// Stream carries messages between members, and is closed by Close. Its address is what
	// the others connect to.
	Stream raft.StreamLayer
	// AddressOf returns where a member is now, "host:port", and false when that is not
	// known: then the address counts with which it became a member. A node that it knows may
	// speak to this one before this one has heard that it is a member. It must not block.
	// nil: nothing is known.
	AddressOf func(id string) (string, bool)
	// Apart returns why this node and another one must not speak to each other, nil if they may. It must not
	// block. nil: all may.
	Apart func(id string) error

	// OnApply is called with what each command wrote about services, in the log's order, after
	// this node has it and before whoever waits for the command is told. unasked: nobody on this
	// node waits. It runs on the goroutine that applies entries and must not block; it may be
	// called before OpenRaft returns.
	OnApply func(records []naming.Record, unasked bool)
	// OnRestore is called in its place after a snapshot, with all services there are or were.
	OnRestore func(keys []naming.Key)
	// OnMissed is called when this node had no room for what others have or are about to have. It must not block.
	OnMissed func()
	// OnLeader is called with the leader's id, "" when it is not known, after it changed:
	// one call at a time, the newest only. It may block others of its kind and nothing else.
	OnLeader func(id string)

	// Heartbeat is how long a follower waits for the leader before it asks for an election,
	// 0: 1 s; Lease how long a leader stays one without a majority, 0: half of it. They have to be
	// equal on all members: one that waits less would win every election, also with a full disk.
	Heartbeat, Lease time.Duration
	// Patience is how long a write waits for a leader and a majority, 0: 3 s.
	Patience time.Duration
	// SnapshotEntries and SnapshotBytes of the log lead to a snapshot, after which
	// TrailingEntries are kept for members that lag behind: fewer, if they take more than a
	// third of SnapshotBytes. 0: 8192, 32 MiB, 1024.
	SnapshotEntries, TrailingEntries uint64
	SnapshotBytes                    int64

	// OpenFile and FreeSpace replace the operating system's in tests. nil: its own.
	OpenFile  func(name string, flag int, perm os.FileMode) (*os.File, error)
	FreeSpace func(dir string) (int64, error)

	// Simulation replaces files and sockets. The database stays a file, without fsync. nil:
	// none of it.
	Simulation *Simulation
}

// Simulation is what a [Store] runs on in a test with virtual time. All fields are needed;
// the stores outlive Close, as a disk does.
type Simulation struct {
	Transport raft.Transport // also [raft.WithPreVote]; closed by Close if it is a [raft.WithClose]
	Forwarder transport.Forwarder
	Logs      raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
}

func (o *Options) setDefaults() {
	if o.MinFree == 0 {
		o.MinFree = file.MinFree
	}
	if o.Fatal == nil {
		o.Fatal = func(error) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.FreeSpace == nil {
		o.FreeSpace = files.Free
	}
	if o.AddressOf == nil {
		o.AddressOf = func(string) (string, bool) { return "", false }
	}
	if o.Apart == nil {
		o.Apart = func(string) error { return nil }
	}
	if o.OnApply == nil {
		o.OnApply = func([]naming.Record, bool) {}
	}
	if o.OnRestore == nil {
		o.OnRestore = func([]naming.Key) {}
	}
	if o.OnMissed == nil {
		o.OnMissed = func() {}
	}
	if o.OnLeader == nil {
		o.OnLeader = func(string) {}
	}
	setDefault(&o.Heartbeat, time.Second)
	setDefault(&o.Lease, o.Heartbeat/2)
	setDefault(&o.Patience, 3*time.Second)
	setDefault(&o.SnapshotEntries, 8192)
	setDefault(&o.TrailingEntries, 1024)
	setDefault(&o.SnapshotBytes, 32<<20)
}

func setDefault[T comparable](v *T, value T) {
	var zero T
	if *v == zero {
		*v = value
	}
}

// Store is a [persistence.Store] that the members of a cluster keep together: a write is acknowledged
// when a majority has it on disk and this node has applied it. Any member takes writes. It
// is this node's copy that is read. Safe for concurrent use.
type Store struct {
	opt       Options
	id        *file.Identity
	dir       *os.File // locked as long as the store is open
	machine   *machine.Machine
	log       *raftlog.Log // nil: the simulation's
	logs      raft.LogStore
	transport *transport.Transport
	raft      *raft.Raft

	jobs   chan raftJob
	mu     sync.RWMutex // guards closed against a Commit that is sending
	closed bool
	wrote  chan struct{} // closed when the writer has ended
	ended  chan struct{} // closed by Close, when all is

	life     context.Context // of everything that asks others
	stop     context.CancelFunc
	routines sync.WaitGroup
	calls    sync.WaitGroup // asks of others under way
	closeErr error

	start, number uint64 // of the newest command; number is the writer's
	waiter        waiter
	commits       commits
	visible       visible

	*records.DocumentLog
	followers followers
	records.ConfigFollowers
	catchUp  catchUp
	behind   behind
	contact  atomic.Pointer[time.Time] // when the leader last responded
	abstains atomic.Bool               // from elections, until a torn log is repaired
	failure  atomic.Pointer[error]
	broken   chan struct{} // closed with failure
	compact  wake.Signal
	nudge    wake.Signal
	handover wake.Signal
	leadership
}

var (
	_ persistence.Store = (*Store)(nil)
	_ document.Store    = (*Store)(nil)
	_ records.Log       = (*Store)(nil)
)

// Open opens this node's part of a cluster's store in o.Dir, or makes one in a
// directory that has none. It refuses as that of a server on its own does, and with [persistence.ErrMode] a database that a
// server on its own has filled. What is new knows no members: it waits until it is made one
// ([Store.Bootstrap] here, or [Store.AddVoter] on a member).
func Open(o Options) (*Store, error) {
	o.setDefaults()
	if (o.Stream == nil) == (o.Simulation == nil) {
		return nil, errors.New("open the store: it takes either a stream or a simulation")
	}
	if err := file.MakeDir(o.Dir); err != nil {
		return nil, fmt.Errorf("make the data directory: %w", err)
	}
	r := &Store{
		opt: o, jobs: make(chan raftJob, entries.MaxBatches), wrote: make(chan struct{}), ended: make(chan struct{}),
		broken: make(chan struct{}), compact: wake.New(), nudge: wake.New(), handover: wake.New(),
	}
	r.DocumentLog = records.NewDocuments(r)
	r.followers.signal = wake.New()
	r.life, r.stop = context.WithCancel(context.Background())
	if err := r.open(); err != nil {
		r.stop()
		return nil, errors.Join(err, r.closeFiles())
	}
	r.startRoutines()
	return r, nil
}

// adviseMember says what can be done about a refusal of one of a member's files.
func adviseMember(err error, path, dir string) error {
	if errors.Is(err, persistence.ErrCorrupt) || errors.Is(err, persistence.ErrLost) {
		err = fmt.Errorf("%w; if the other members of the cluster are well, start this one with --replace-node: it moves %s aside and joins them again as a new node; otherwise run nactor recover on it, or restore it from a backup", err, dir)
	}
	return fmt.Errorf("%s: %w", path, err)
}

// open reads what is on disk, and makes raft of it.
func (r *Store) open() (err error) {
	dir := r.opt.Dir
	database := filepath.Join(dir, file.DatabaseFile)
	named := func(path string, err error) error {
		if err != nil {
			return adviseMember(err, path, dir)
		}
		return nil
	}
	if r.dir, err = file.LockDir(dir); err != nil {
		return named(database, err)
	}
	if r.id, err = file.OpenIdentity(dir, r.opt.Logger); err != nil {
		return named(database, err)
	}
	sim := r.opt.Simulation
	o := machine.Options{
		Dir: dir, ID: r.id, OpenFile: r.opt.OpenFile, NoSync: sim != nil, Fatal: r.fail, Changed: r.applied, Logger: r.opt.Logger,
	}
	if r.machine, err = machine.Open(o); err != nil {
		return named(database, err)
	}
	r.visible.advance(r.machine.AppliedIndex())
	if err := r.machine.View(r.refuseStandalone); err != nil {
		return named(database, err)
	}
	logger := newRaftLogger(r.opt.Logger)
	var stable raft.StableStore
	var snapshots raft.SnapshotStore
	if sim != nil {
		r.logs, stable, snapshots = sim.Logs, sim.Stable, sim.Snapshots
		r.transport, err = transport.Wrap(sim.Transport, sim.Forwarder, r.node(logger))
	} else {
		if r.log, err = raftlog.Open(dir, r.id, r.opt.OpenFile, r.fail); err != nil {
			return named(filepath.Join(dir, raftlog.File), err)
		}
		if err := r.abstainIfTorn(); err != nil {
			return named(filepath.Join(dir, raftlog.File), err)
		}
		r.logs, stable = r.log, r.log
		if snapshots, err = r.machine.OpenSnapshots(logger); err != nil {
			return named(filepath.Join(dir, machine.SnapshotDir), err)
		}
		r.transport, err = transport.Open(r.opt.Stream, r.node(logger), logger)
	}
	if err != nil {
		return err
	}
	restore, err := r.machine.Settle(r.logs, snapshots, r.transport)
	if err != nil {
		return named(filepath.Join(dir, raftlog.File), err)
	}
	if r.start, err = nextStart(stable); err != nil {
		return named(filepath.Join(dir, raftlog.File), err)
	}
	return r.makeRaft(logger, stable, snapshots, restore)
}

// snapshotInterval is how often the length of the log is looked at; its bytes are at each write.
const snapshotInterval = 20 * time.Second

// node is this node for those it talks to.
func (r *Store) node(logger *raftLogger) transport.Node {
	return transport.Node{
		Member: r.mayspeak, Term: r.term, Leads: r.leads, Space: r.space, Contact: r.hearCommit, Missed: r.missed, Heard: r.heardFrom, Warn: logger.warn,
		Votes:     func() bool { return r.isMember(raft.ServerID(r.id.Store)) },
		Abstains:  r.Abstains,
		AddressOf: func(id raft.ServerID) (string, bool) { return r.opt.AddressOf(string(id)) },
		Apart:     func(id raft.ServerID) error { return r.opt.Apart(string(id)) },
		Answer:    func(request []byte) []byte { return r.Serve(r.life, request) },
	}
}

func (r *Store) makeRaft(logger *raftLogger, stable raft.StableStore, snapshots raft.SnapshotStore, restore bool) error {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.id.Store)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = r.opt.Heartbeat, r.opt.Heartbeat, r.opt.Lease
	c.SnapshotThreshold, c.TrailingLogs = r.opt.SnapshotEntries, r.opt.TrailingEntries
	c.SnapshotInterval = snapshotInterval
	c.MaxAppendEntries = 32
	c.ShutdownOnRemove = false // it may be added again, and can say what happened
	c.NoLegacyTelemetry = true
	c.NoSnapshotRestoreOnStart = !restore
	c.Logger = logger
	made, err := raft.NewRaft(c, r.machine, r.logs, stable, snapshots, r.transport)
	if err != nil {
		return fmt.Errorf("start raft in %s: %w", r.opt.Dir, err)
	}
	r.raft = made
	r.ready.Store(made)
	return nil
}

func (r *Store) startRoutines() {
	r.transport.Start()
	go r.write()
	r.routines.Go(r.observe)
	r.contact.Store(new(time.Now()))
	r.routines.Go(r.pingLeader)
	r.routines.Go(r.replaceCrashedLeader)
	r.routines.Go(r.tellFollowers)
	r.routines.Go(r.compactLog)
	r.routines.Go(r.nudgeMembers)
	r.routines.Go(r.handOver)
	r.routines.Go(r.awaitRepair)
}

// refuseStandalone refuses what a server on its own has written: the other members do not
// have it.
func (r *Store) refuseStandalone(tx *bbolt.Tx) error {
	books, err := file.OpenLedger(tx)
	if err != nil {
		return err
	}
	if !r.id.Member && books.Count > 0 && tx.Bucket(file.BucketSettings).Get(file.KeyApplied) == nil {
		return fmt.Errorf("%w: it holds %d records of a server on its own, which the other members of the cluster would not have; start the server in standalone mode, or run nactor recover on its home to make it the first node of a new cluster", persistence.ErrMode, books.Count)
	}
	return nil
}

var keyStart = []byte("nactor-start")

// nextStart counts the starts of this node.
func nextStart(stable raft.StableStore) (uint64, error) {
	n, err := stable.GetUint64(keyStart)
	if err != nil && err.Error() != "not found" { // as raft's own store for tests says
		return 0, err
	}
	return n + 1, stable.SetUint64(keyStart, n+1)
}

// fail ends this node's part: it must neither write nor lead.
func (r *Store) fail(err error) {
	if !r.failure.CompareAndSwap(nil, &err) {
		return
	}
	if r.transport != nil {
		r.transport.Cut()
	}
	close(r.broken)
	r.opt.Logger.Error("the store failed and takes no more writes", "err", err)
	r.opt.Fatal(err)
}

// Services implements [persistence.Store].
func (r *Store) Services() iter.Seq2[naming.Saved, error] {
	return records.Services(r.path(), r.machine.View)
}

// Saved implements [persistence.Store].
func (r *Store) Saved(key naming.Key) (naming.Saved, bool) {
	s, ok, err := records.ReadSaved(r.machine.View, key)
	if err != nil {
		r.opt.Logger.Error("a service cannot be read", "service", key, "file", r.path(), "err", err)
	}
	return s, ok
}

func (r *Store) path() string { return filepath.Join(r.opt.Dir, file.DatabaseFile) }

// NodeID implements [persistence.Store]. It is this node's id in the cluster.
func (r *Store) NodeID() string { return r.id.Store }

// Settings reads the settings. onChange is called with the switches that came into force,
// one call at a time, whichever node changed them; it must not change settings.
func (r *Store) Settings(onChange ...func(*naming.Switches)) (*records.Settings, error) {
	s, err := records.NewSettings(r, r.followers.add, onChange)
	if err != nil {
		return nil, fmt.Errorf("read the settings from %s: %w", r.path(), err)
	}
	return s, nil
}

// View implements [records.Log].
func (r *Store) View(f func(*bbolt.Tx) error) error { return r.machine.View(f) }

// space says why as many bytes more have no room on the disk.
func (r *Store) space(need int64) error {
	return file.Room(r.opt.Dir, r.opt.FreeSpace, max(need, 0)+r.opt.MinFree)
}

// Writable implements [persistence.Store].
func (r *Store) Writable() error { return r.space(0) }

// Close implements [persistence.Store]. What was accepted is written if that is possible within
// Patience, and a leader hands over to another member first.
func (r *Store) Close() error {
	r.mu.Lock()
	first := !r.closed
	r.closed = true
	if first {
		close(r.jobs)
	}
	r.mu.Unlock()
	if !first {
		<-r.ended
		return nil
	}
	defer close(r.ended)
	hurry := time.AfterFunc(r.opt.Patience, r.stop)
	<-r.wrote
	hurry.Stop()
	r.resign()
	r.stop()
	r.routines.Wait()
	r.closeErr = r.closeFiles()
	return r.closeErr
}

// closeFiles ends raft and closes what is open. Parts may be missing.
func (r *Store) closeFiles() error {
	var errs []error
	if r.log != nil {
		r.log.LetGo()
	}
	if r.raft != nil {
		errs = append(errs, r.raft.Shutdown().Error())
	}
	if r.transport != nil {
		errs = append(errs, r.transport.Close())
	} else if r.opt.Stream != nil {
		errs = append(errs, r.opt.Stream.Close())
	}
	r.calls.Wait()
	if r.log != nil {
		errs = append(errs, r.log.Close())
	}
	if r.machine != nil {
		errs = append(errs, r.machine.Close())
	}
	if r.dir != nil {
		errs = append(errs, r.dir.Close())
	}
	return errors.Join(errs...)
}

// Configurations returns the configurations in the store.
func (r *Store) Configurations() configs.Store { return records.NewConfigurations(r) }
