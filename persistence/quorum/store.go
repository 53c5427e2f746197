// Package quorum is the store of a cluster, replicated with raft.
package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/internal/document"
	"nactor/internal/naming"
	"nactor/internal/sys/files"
	"nactor/internal/sys/wake"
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
	Dir     string       // created if missing
	Logger  *slog.Logger // naming-raft.log
	MinFree int64        // free bytes below which writes are rejected; default 16 MiB
	// Fatal is called once, on one of the store's goroutines, when a write or fsync has failed, or with
	// [ErrDiverged]. The process must then exit. Fatal must not block or call Close.
	Fatal func(error)

	// Stream carries messages between members, and is closed by Close. Other members connect to its
	// address.
	Stream raft.StreamLayer
	// Gossip, if set, takes over the gossip connections that arrive on Stream.
	Gossip func(net.Conn)
	// AddressOf, if set, returns a node's current raft address ("host:port"). If it returns false,
	// the address in the raft configuration is used. Messages from a node that it knows are
	// accepted even before this node's log lists it as a member. It must not block.
	AddressOf func(id string) (string, bool)
	// EndpointOf, if set, replaces AddressOf for dialing, as with an IP address in place of a name.
	EndpointOf func(id string) (string, bool)
	// CheckPeer, if set, returns an error if this node must not communicate with another one. It
	// must not block.
	CheckPeer func(id string) error
	// StoreOf, if set, restricts this node to the members that it knows, and the nodes for which it
	// returns this store's id. It must not block.
	StoreOf func(id string) string
	// MemberList, if set, returns the addresses that this node reports to [Store.MemberLists].
	MemberList func() []string
	// MayCampaign, if set, reports whether this node may ask others for votes. It must not block.
	MayCampaign func() bool
	// IsRemote, if set, reports whether a member is the last choice as a leader. It must not block.
	IsRemote func(id string) bool
	// Relays, if set, lets messages on Stream take a route around a broken link.
	Relays *transport.Relays

	// OnApply is called with the service records of each command, in log order, after this node has
	// applied the command and before its callbacks run. unsolicited is true if no caller on this
	// node is waiting for the command. Calls of OnApply do not overlap, and must
	// not block. It may be called before Open returns.
	OnApply func(records []naming.Record, unsolicited bool)
	// OnRestore is called instead of OnApply after a snapshot is restored, with all services of the
	// old and the new state.
	OnRestore func(keys []naming.Key)
	// OnIdentity is called when [Store.StoreID] or [Store.Knows] may have changed. It must not block.
	OnIdentity func()
	// OnStall is called when [Store.Stall] changes. It must not block.
	OnStall func()
	// OnLeader is called after the leader has changed, with its id, or "" if it is unknown. Calls
	// are serialized and may skip intermediate leaders. If it blocks, it delays only later calls.
	OnLeader func(id string)

	// Heartbeat is how long a member may be silent before it counts as out of contact (default 1 s). It
	// paces heartbeats, pings and campaigns. All members must use the same value.
	Heartbeat time.Duration
	// ElectionTimeout is how long a follower waits for a silent leader, and a leader for a quorum. It is
	// at least Heartbeat. Members may differ: a leader is replaced once a majority has given it up.
	ElectionTimeout time.Duration
	// Timeout is how long a write waits for a leader and a quorum (default 3 s).
	Timeout time.Duration
	// A snapshot is taken when the log reaches SnapshotEntries (default 8192) or SnapshotBytes
	// (default 32 MiB). TrailingEntries (default 1024) are then kept for lagging members, or fewer
	// if they take more than a third of SnapshotBytes.
	SnapshotEntries, TrailingEntries uint64
	SnapshotBytes                    int64

	// OpenFile and FreeSpace, if set, replace the operating system's functions in tests.
	OpenFile  func(name string, flag int, perm os.FileMode) (*os.File, error)
	FreeSpace func(dir string) (int64, error)
	// Fsync, if set, replaces the fsync of the log in a test with virtual time. The database then has none.
	Fsync func()

	// Simulation, if set, replaces the network and raft's files. The database stays a file, without
	// fsync.
	Simulation *Simulation
}

// Simulation is the network and storage of a [Store] in a test with virtual time. All fields are
// required. The stores outlive Close, as a disk does.
type Simulation struct {
	Transport raft.Transport // must be a [raft.WithPreVote]; Close closes it if it is a [raft.WithClose]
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
	if o.EndpointOf == nil {
		o.EndpointOf = o.AddressOf
	}
	if o.CheckPeer == nil {
		o.CheckPeer = func(string) error { return nil }
	}
	if o.IsRemote == nil {
		o.IsRemote = func(string) bool { return false }
	}
	if o.OnApply == nil {
		o.OnApply = func([]naming.Record, bool) {}
	}
	if o.OnRestore == nil {
		o.OnRestore = func([]naming.Key) {}
	}
	if o.OnStall == nil {
		o.OnStall = func() {}
	}
	if o.OnIdentity == nil {
		o.OnIdentity = func() {}
	}
	if o.OnLeader == nil {
		o.OnLeader = func(string) {}
	}
	setDefault(&o.Heartbeat, time.Second)
	o.ElectionTimeout = max(o.ElectionTimeout, o.Heartbeat)
	setDefault(&o.Timeout, 3*time.Second)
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

// Store is a [persistence.Store] that is replicated with raft. A write is acknowledged once a
// quorum has it on disk and this node has applied it. Any member accepts writes. Reads use the
// local replica. It is safe for concurrent use.
type Store struct {
	opt       Options
	id        *file.Identity
	dir       *os.File // locked while the store is open
	machine   *machine.Machine
	applier   applier
	log       *raftlog.Log // nil in a simulation
	logs      raft.LogStore
	transport *transport.Transport
	raft      *raft.Raft

	reconfiguring sync.Mutex // guards changes of raft's reloadable configuration

	jobs       chan raftJob
	mu         sync.RWMutex // keeps Close from closing jobs during a send
	closed     bool
	writerDone chan struct{} // closed when the writer has exited
	stopped    chan struct{} // closed when Close has finished

	ctx      context.Context // canceled by Close
	cancel   context.CancelFunc
	routines sync.WaitGroup
	calls    sync.WaitGroup // requests to other members in flight
	futures  futures
	closeErr error

	start   atomic.Uint64 // with seq, the origin of the latest command
	seq     uint64        // only the writer uses it
	waiter  waiter
	commits commitWaiters
	visible visible

	*records.DocumentLog
	watchers watchers
	records.ConfigWatchers
	catchUp        catchUp
	lag            lagTracker
	progress       progress
	shortage       shortage
	inviter        atomic.Pointer[string]    // see [Store.mayVoteFor]
	lastContact    atomic.Pointer[time.Time] // when the leader last responded
	missedPings    atomic.Int32              // ticks of [Store.pingLeader] since then
	abstains       atomic.Bool               // stays out of elections until a torn log is repaired
	leaving        atomic.Bool               // see [Store.Leave]
	failure        atomic.Pointer[error]
	failed         chan struct{} // closed when failure is set
	compact        wake.Signal
	commitAdvanced wake.Signal
	diskFull       wake.Signal
	leadership
	identity
}

var (
	_ persistence.Store = (*Store)(nil)
	_ document.Store    = (*Store)(nil)
	_ records.Log       = (*Store)(nil)
)

// Open opens this node's replica in o.Dir, or creates one if there is none. It fails for the same
// reasons as the standalone store, and with [persistence.ErrMode] if the database has a standalone
// server's data. A new replica knows no members, and waits for [Store.Bootstrap] on this node or
// [Store.AddVoter] on a member.
func Open(o Options) (*Store, error) {
	o.setDefaults()
	if (o.Stream == nil) == (o.Simulation == nil) {
		return nil, errors.New("open the store: exactly one of Stream and Simulation must be set")
	}
	if err := file.MakeDir(o.Dir); err != nil {
		return nil, fmt.Errorf("create the data directory: %w", err)
	}
	r := &Store{
		opt: o, jobs: make(chan raftJob, entries.MaxBatches), writerDone: make(chan struct{}), stopped: make(chan struct{}),
		failed: make(chan struct{}), compact: wake.New(), commitAdvanced: wake.New(), diskFull: wake.New(),
	}
	r.DocumentLog = records.NewDocuments(r)
	r.changingMembers = make(chan struct{}, 1)
	r.watchers.signal = wake.New()
	r.ctx, r.cancel = context.WithCancel(context.Background())
	if err := r.open(); err != nil {
		r.cancel()
		return nil, errors.Join(err, r.closeFiles())
	}
	r.startRoutines()
	return r, nil
}

// withAdvice adds the path and recovery advice to an error from opening one of a member's files.
func withAdvice(err error, path, dir string) error {
	if errors.Is(err, persistence.ErrCorrupt) || errors.Is(err, persistence.ErrLost) {
		err = fmt.Errorf("%w; if the other cluster members are healthy, start this one with --replace-node, "+
			"which moves %s aside and rejoins as a new node; otherwise run nactor recover on it, or restore a backup to a new cluster", err, dir)
	}
	return fmt.Errorf("%s: %w", path, err)
}

// open opens and verifies the files, and starts raft on them.
func (r *Store) open() (err error) {
	dir := r.opt.Dir
	database := filepath.Join(dir, file.DatabaseFile)
	wrap := func(path string, err error) error {
		if err != nil {
			return withAdvice(err, path, dir)
		}
		return nil
	}
	if r.dir, err = file.LockDir(dir); err != nil {
		return wrap(database, err)
	}
	if r.id, err = file.OpenIdentity(dir, r.opt.Logger); err != nil {
		return wrap(database, err)
	}
	sim := r.opt.Simulation
	o := machine.Options{
		Dir: dir, ID: r.id, OpenFile: r.opt.OpenFile, NoSync: sim != nil || r.opt.Fsync != nil,
		Fatal: r.fail, Changed: r.onApplied, Logger: r.opt.Logger, CheckSpace: r.checkSpace,
	}
	if r.machine, err = machine.Open(o); err != nil {
		return wrap(database, err)
	}
	r.visible.advance(r.machine.AppliedIndex())
	if err := r.machine.View(r.rejectStandalone); err != nil {
		return wrap(database, err)
	}
	logger := newRaftLogger(r.opt.Logger)
	var stable raft.StableStore
	var snapshots raft.SnapshotStore
	if sim != nil {
		r.logs, stable, snapshots = sim.Logs, sim.Stable, sim.Snapshots
		r.transport, err = transport.Wrap(sim.Transport, sim.Forwarder, r.transportNode(logger))
	} else {
		if r.log, err = raftlog.Open(dir, r.id, r.opt.OpenFile, r.fail); err != nil {
			return wrap(filepath.Join(dir, raftlog.File), err)
		}
		r.log.ReplaceFsync(r.opt.Fsync)
		if err := r.abstainIfTorn(); err != nil {
			return wrap(filepath.Join(dir, raftlog.File), err)
		}
		r.logs, stable = r.log, r.log
		if snapshots, err = r.machine.OpenSnapshots(logger); err != nil {
			return wrap(filepath.Join(dir, machine.SnapshotDir), err)
		}
		r.transport, err = transport.Open(r.opt.Stream, r.transportNode(logger), logger)
	}
	if err != nil {
		return err
	}
	restore, err := r.machine.Reconcile(r.logs, snapshots, r.transport)
	if err != nil {
		return wrap(filepath.Join(dir, raftlog.File), err)
	}
	start, err := nextStart(stable, 0)
	if err != nil {
		return wrap(filepath.Join(dir, raftlog.File), err)
	}
	r.start.Store(start)
	if err := r.startRaft(logger, stable, snapshots, restore); err != nil {
		return err
	}
	return wrap(dir, r.loadIdentity(stable, snapshots))
}

// snapshotInterval is how often raft checks the number of log entries. The size in bytes is checked
// on each write.
const snapshotInterval = 20 * time.Second

// transportNode returns the callbacks that the transport needs.
func (r *Store) transportNode(logger *raftLogger) transport.Node {
	return transport.Node{
		ID:          raft.ServerID(r.id.Store),
		Member:      r.acceptsMessagesFrom,
		Term:        r.term,
		FirstIndex:  r.logs.FirstIndex,
		Leads:       r.leads,
		CheckSpace:  r.checkSpace,
		MakeRoom:    r.makeRoomToInstall,
		OnCommit:    r.recordLeaderCommit,
		OnMissed:    r.recordMissed,
		OnContact:   r.recordContact,
		Warn:        logger.warn,
		MayVoteFor:  r.mayVoteFor,
		Abstains:    r.Abstains,
		MayCampaign: r.opt.MayCampaign,
		Gossip:      r.opt.Gossip,
		Relays:      r.opt.Relays,
		AddressOf:   func(id raft.ServerID) (string, bool) { return r.opt.EndpointOf(string(id)) },
		CheckPeer:   func(id raft.ServerID) error { return r.admit(string(id)) },
		CheckLog:    r.checkHistory,
		Serve:       func(request []byte) []byte { return r.Serve(r.ctx, request) },
	}
}

func (r *Store) startRaft(logger *raftLogger, stable raft.StableStore, snapshots raft.SnapshotStore, restore bool) error {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.id.Store)
	c.HeartbeatTimeout = r.opt.ElectionTimeout
	c.LeaderLeaseTimeout = r.opt.ElectionTimeout
	c.ElectionTimeout = r.opt.ElectionTimeout + 1 // the limit of HeartbeatTimeout; see expireFollowerTimer
	c.SnapshotThreshold, c.TrailingLogs = r.opt.SnapshotEntries, r.opt.TrailingEntries
	c.SnapshotInterval = snapshotInterval
	c.MaxAppendEntries = 32
	c.ShutdownOnRemove = false // a removed node may be added again, and can report its state
	c.NoLegacyTelemetry = true
	c.NoSnapshotRestoreOnStart = !restore
	c.Logger = logger
	r.applier.store = r
	network := &campaigner{Transport: r.transport, store: r}
	node, err := raft.NewRaft(c, &r.applier, meteredLog{r.logs, &r.progress.disk}, stable, snapshots, network)
	if err != nil {
		return fmt.Errorf("start raft in %s: %w", r.opt.Dir, cmp.Or(r.applier.noRoomAtStart, err))
	}
	r.raft = node
	r.ready.Store(node)
	return nil
}

func (r *Store) startRoutines() {
	r.transport.Start()
	go r.runWriter()
	r.routines.Go(r.observe)
	r.lastContact.Store(new(time.Now()))
	r.routines.Go(r.pingLeader)
	r.routines.Go(r.watchProgress)
	r.routines.Go(r.replaceCrashedLeader)
	r.routines.Go(r.replaceSilentLeader)
	r.routines.Go(r.sendHeartbeats)
	r.routines.Go(r.notifyWatchers)
	r.routines.Go(r.compactLog)
	r.routines.Go(r.broadcastCommit)
	r.routines.Go(r.stepDownWhenDiskFull)
	r.routines.Go(r.awaitRepair)
}

// rejectStandalone rejects a database with a standalone server's data, which the other members do
// not have.
func (r *Store) rejectStandalone(tx *bbolt.Tx) error {
	ledger, err := file.OpenLedger(tx)
	if err != nil {
		return err
	}
	if !r.id.Member && ledger.Count > 0 && tx.Bucket(file.BucketSettings).Get(file.KeyApplied) == nil {
		return fmt.Errorf("%w: it holds %d records of a standalone server, "+
			"which the other members of the cluster would not have; "+
			"start the server in standalone mode, or run nactor recover on its home to make it the first node of a new cluster",
			persistence.ErrMode, ledger.Count)
	}
	return nil
}

// fail takes this node out of service after a fatal error: it must neither write nor lead.
func (r *Store) fail(err error) {
	if !r.failure.CompareAndSwap(nil, &err) {
		return
	}
	if r.transport != nil {
		r.transport.Disconnect()
	}
	close(r.failed)
	r.opt.Logger.Error("the store failed and accepts no more writes", "err", err)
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
		r.opt.Logger.Error("cannot read a service from the store", "service", key, "file", r.path(), "err", err)
	}
	return s, ok
}

func (r *Store) path() string { return filepath.Join(r.opt.Dir, file.DatabaseFile) }

// NodeID implements [persistence.Store]. It is this node's id in the cluster.
func (r *Store) NodeID() string { return r.id.Store }

// Settings reads the settings. onChange is called with the new switches, one call at a time,
// whichever node changed them. It must not change settings.
func (r *Store) Settings(onChange ...func(*naming.Switches)) (*records.Settings, error) {
	s, err := records.NewSettings(r, r.watchers.add, onChange)
	if err != nil {
		return nil, fmt.Errorf("read the settings from %s: %w", r.path(), err)
	}
	return s, nil
}

// View implements [records.Log].
func (r *Store) View(f func(*bbolt.Tx) error) error { return r.machine.View(f) }

// checkSpace returns an error if the disk has no room for need more bytes.
func (r *Store) checkSpace(need int64) error {
	return file.CheckSpace(r.opt.Dir, r.opt.FreeSpace, max(need, 0)+r.opt.MinFree)
}

// Writable implements [persistence.Store].
func (r *Store) Writable() error { return r.checkSpace(0) }

// Close implements [persistence.Store]. Accepted batches are written if that is possible within
// Options.Timeout, and a leader transfers leadership before it stops.
func (r *Store) Close() error {
	r.mu.Lock()
	first := !r.closed
	r.closed = true
	if first {
		close(r.jobs)
	}
	r.mu.Unlock()
	if !first {
		<-r.stopped
		return nil
	}
	defer close(r.stopped)
	deadline := time.AfterFunc(r.opt.Timeout, r.cancel)
	<-r.writerDone
	deadline.Stop()
	r.TransferLeadership()
	r.cancel()
	r.routines.Wait()
	r.closeErr = r.closeFiles()
	return r.closeErr
}

// closeFiles shuts down raft and closes whatever is open. It also handles a partially opened store.
func (r *Store) closeFiles() error {
	var errs []error
	if r.log != nil {
		r.log.Release()
	}
	if r.raft != nil {
		r.futures.drain(r.opt.Timeout)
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

// Configurations returns the config store.
func (r *Store) Configurations() configs.Store { return records.NewConfigStore(r) }
