package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"nactor/actors/clock"
	"nactor/cluster"
	server "nactor/cmd/nactor/node"
	"nactor/internal/logging"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
	"nactor/internal/sys/network"
	"nactor/persistence/file"
	"nactor/persistence/quorum"
	"nactor/test/harness/simnet"
)

// node is one incarnation of a server process: the node of nactor server, on a simulated machine.
type node struct {
	server.Parts
	w         *world
	name      string // also its ID, unless its home was wiped or copied
	version   string // the Nacos version that it advertises
	home      string
	flags     flags
	host      *simnet.Host
	raft      *quorum.Store
	clock     pausableClock
	startedAt time.Time

	ctx      context.Context // canceled when the process exits
	exit     context.CancelFunc
	signaled context.Context // canceled when it is told to stop
	signal   context.CancelFunc
	started  atomic.Bool           // it has been ready
	startErr atomic.Pointer[error] // also that of a failure which its flags allow

	gate     sync.Mutex     // orders inflight.Add and the write of closed
	inflight sync.WaitGroup // client requests
	closed   atomic.Bool    // its HTTP port
	offline  atomic.Bool    // clients cannot reach it

	// Guarded by the world's model lock.
	conns    []*conn // the open 2.x connections
	draining bool    // shutting down: every connection that ends is detached
	exitedAt time.Time
}

const (
	stopTimeout       = 30 * time.Second // as in nactor server
	snapshotThreshold = 64               // so that a node that was down sometimes needs a snapshot
)

// start starts a process on a host, and returns once it listens. It becomes ready in the background.
func (w *world) start(name string) *node {
	w.trace("start %s", name)
	time.Sleep(5 * time.Millisecond) // incarnations are distinguished by start time
	n := &node{w: w, name: name, version: w.version(name), home: w.home(name), host: w.net.Boot(name), startedAt: time.Now(), exitedAt: never}
	n.clock.base, n.flags = clock.New(), w.flags[name]
	n.ctx, n.exit = context.WithCancel(context.Background())
	n.signaled, n.signal = context.WithCancel(n.ctx)
	log, built := w.log(n), make(chan struct{})
	o := server.Options{
		Config: n.settings(), Replace: n.flags.replace,
		Logs: &logging.Logs{Main: log, Naming: log, Raft: log, Push: log, Audit: log, AuditFailures: log},
		Environment: server.Environment{
			Network: network.Network{Simulated: sockets{n.host, n}}, StartActorPort: n.host.StartActorPort, Arriving: n.host.Arriving,
			Clock: &n.clock, Wall: w.wallClock(), Fsync: n.fsync,
			Heap: func(bool) (int64, uint64) { return 0, 0 }, Yield: func() {},
			OnUnready: n.resetConnections, FaultPoint: n.onFaultPoint,
			OnBuilt: func(parts server.Parts) {
				n.Parts, n.raft = parts, parts.Directory.Raft
				w.add(n)
				close(built)
			},
		},
	}
	w.processes.Go(func() { n.run(o) })
	select {
	case <-built:
	case <-n.ctx.Done():
		if !n.flags.mayFail {
			w.t.Fatalf("%s failed to start: %v", name, *n.startErr.Load())
		}
		return n
	}
	w.processes.Go(n.monitor)
	return n
}

// home returns the home directory of a host's next process. A new one has the host's name as its ID.
func (w *world) home(name string) string {
	if home := w.homes[name]; home != "" {
		return home
	}
	if old := w.node(name); old != nil {
		return old.home
	}
	if home := w.flags[name].home; home != "" {
		return home
	}
	home, id := w.t.TempDir(), file.NewIdentity()
	id.Store = name
	dir := (&settings.Config{Home: home}).DataDir()
	if err := errors.Join(file.MakeDir(dir), file.CreateFile(dir, file.DatabaseFile, id, file.Buckets)); err != nil {
		w.t.Fatal(err)
	}
	return home
}

func (n *node) settings() *settings.Config {
	cfg, err := settings.Load(settings.Options{
		Home: n.home, Mode: "cluster", Storage: "embedded", AsVersion: n.version, Environ: []string{},
		Members: strings.Join(n.w.addressesOf(n.w.memberList(n.flags)), ","), Join: n.w.addressesOf(n.flags.join), Expect: n.flags.expect,
		Set: append([]string{
			"nacos.inetutils.ip-address=" + n.host.IP(),
			fmt.Sprint("nactor.store.snapshot-threshold=", snapshotThreshold),
			fmt.Sprint("nactor.cluster.remote=", n.flags.remote),
			"nactor.auth.trusted-networks=" + n.w.net.IP("application").String(),
		}, n.w.settings...),
	})
	if err != nil {
		n.w.t.Fatal(err)
	}
	return cfg
}

// address returns the address of a host's HTTP port.
func (w *world) address(name string) string {
	return fmt.Sprintf("%s:%d", w.net.IP(name), simnet.HTTPPort)
}

// addresses returns the member list.
func (w *world) addresses() []string { return w.addressesOf(w.memberList(flags{})) }

func (w *world) addressesOf(names []string) (list []string) {
	for _, name := range names {
		list = append(list, w.address(name))
	}
	return list
}

// run is the process.
func (n *node) run(o server.Options) {
	defer n.die()
	running, err := server.Start(n.signaled, o)
	if err != nil {
		n.startErr.Store(&err)
		n.w.trace("%s failed to start: %v", n.name, err)
		return
	}
	n.w.trace("%s is serving", n.name)
	n.started.Store(true)
	n.w.end(outage)
	n.w.operator.Load().checkStarted(n)
	n.w.upgradeCheck.checkAll() // its first state, which the periodic check may miss
	select {
	case <-n.signaled.Done():
	case <-running.Done():
		if n.flags.mayFail {
			n.startErr.Store(new(running.Err()))
		} else if n.host.Alive() {
			n.w.t.Errorf("%s failed: %v", n.name, running.Err())
		}
	}
	ctx, cancel := context.WithTimeout(n.ctx, stopTimeout)
	defer cancel()
	if err := running.Stop(ctx); err != nil && n.host.Alive() {
		n.w.t.Errorf("%s failed to stop: %v", n.name, err)
	}
}

// leave stops the node like SIGTERM.
func (n *node) leave() {
	n.drainConnections()
	n.signal()
	<-n.ctx.Done()
}

// kill stops the node like kill -9. Its goroutines cannot be killed, so they stop without a network,
// and the next process gets the files as they were. Only the script may call it.
func (n *node) kill() {
	synctest.Wait()
	copied := n.w.t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(n.home)); err != nil {
		n.w.t.Fatal(err)
	}
	n.home = copied
	n.die()
}

// die ends the process for everyone else.
func (n *node) die() {
	n.w.model.Lock()
	n.exitedAt = earliest(n.exitedAt, time.Now())
	n.w.model.Unlock()
	n.host.Kill()
	n.exit()
}

// dataFile returns the path of a file in the data directory.
func (n *node) dataFile(name string) string {
	return filepath.Join((&settings.Config{Home: n.home}).DataDir(), name)
}

func (n *node) members() *cluster.Members { return n.Directory.Members() }

// serving reports whether the node is ready. That may end and return while the process runs.
func (n *node) serving() bool { return n.listening() && n.State.Up() }

// accepting reports whether the node accepts writes, which it also does while it yields.
func (n *node) accepting() bool {
	return n.serving() || n.listening() && n.State.Status().State == nodestate.WriteOnly
}

func (n *node) listening() bool { return n.host.Alive() && !n.closed.Load() }

// reachable reports whether the node's machine responds to clients.
func (n *node) reachable() bool { return !n.offline.Load() && !n.w.net.Paused(n.name) }

var (
	errRefused = errors.New("connection refused")
	errUnknown = errors.New("connection reset")
)

// handle runs a client's request on this node, as its servers do.
func (n *node) handle(ctx context.Context, request func(context.Context) error) error {
	n.gate.Lock()
	if !n.accepting() {
		n.gate.Unlock()
		return errRefused
	}
	n.inflight.Add(1)
	n.gate.Unlock()
	defer n.inflight.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	err := request(ctx)
	if !n.host.Alive() {
		return errUnknown // the response was lost
	}
	return err
}

// sockets makes the node's shutdown wait for the requests of handle, as it does for those of HTTP.
type sockets struct {
	*simnet.Host
	n *node
}

func (s sockets) Listen(addr string) (net.Listener, error) {
	l, err := s.Host.Listen(addr)
	if err == nil && l.Addr().String() == s.n.w.address(s.n.name) {
		l = httpPort{l, s.n}
	}
	return l, err
}

type httpPort struct {
	net.Listener
	n *node
}

func (p httpPort) Close() error {
	p.n.gate.Lock()
	p.n.closed.Store(true)
	p.n.gate.Unlock()
	defer p.n.inflight.Wait()
	return p.Listener.Close()
}
