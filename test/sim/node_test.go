package sim

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pacluster "github.com/asynkron/protoactor-go/cluster"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/connections"
	"nactor/actors/replica"
	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/cluster/protocol"
	"nactor/cluster/simnet"
	"nactor/internal/naming"
)

// node is one incarnation of a server process, wired as in package node but on the simulated
// network.
type node struct {
	w         *world
	name      string
	host      *simnet.Host
	startedAt time.Time
	ctx       context.Context // canceled when the process exits
	cancel    context.CancelFunc

	clock           *clock.Steady
	views           *replica.Views
	services        *actors.Services
	clients         *connections.Clients
	version         string           // the Nacos version that it advertises
	upgrade         *upgrade.Upgrade // nil if the world has no upgrade
	decisionApplied atomic.Bool      // the node has applied the cluster's decision
	onDocument      atomic.Pointer[func(string, []byte, uint64)]
	startErr        atomic.Pointer[error]
	placement       *placement
	store           store
	raft            *raftNode // nil if the world uses the ledger
	membership      atomic.Pointer[cluster.Membership]

	wg          sync.WaitGroup // the process's background goroutines
	running     context.Context
	stopRunning context.CancelFunc
	inflight    sync.WaitGroup // client requests
	serving     atomic.Bool    // ready; it may end and return while the process runs
	offline     atomic.Bool    // clients cannot reach it
	process     pausableClock

	// Guarded by the world's model lock.
	conns    []*conn // the open 2.x connections
	draining bool    // shutting down: every connection that ends is detached
	exitedAt time.Time
}

const serfPort = 7946

// boot starts a process on a host. It is not ready when boot returns.
func (w *world) boot(name string) *node {
	time.Sleep(5 * time.Millisecond) // incarnations are distinguished by start time
	n := &node{w: w, name: name, host: w.net.Boot(name), startedAt: time.Now(), exitedAt: never, version: w.version(name)}
	n.process.base = clock.New()
	n.clock = clock.NewSteady(&n.process)
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.views = replica.New(n.clock.Now, n.onVisible)
	n.subscribe()
	n.store = store{w.ledger, n}
	rules := naming.DefaultRules()
	config := actors.Config{
		Logger: w.log(name), Clock: n.clock, Store: n.store, Views: n.views, Rules: &rules,
		Self: name, Wall: w.wallClock(name), Peers: n, MinAcks: w.minAcks, Saved: n.store.saved, Log: n.store, OnUnresponsive: n.suspect,
		OnStall: n.onStall,
	}
	if w.upgrades {
		n.upgrade, config.InitialLayout = upgrade.New(&upgrade.Decision{}), n.initialLayout()
	}
	if w.raft != nil {
		n.openRaft(&config)
	}
	n.services = actors.NewServices(config)
	var kinds []*pacluster.Kind
	var inboxes map[string]func(string, proto.Message)
	if w.upgrades {
		kinds, inboxes = n.upgrade.Kinds(), n.upgrade.Inboxes()
	}
	n.placement = newPlacement(kinds, n.owns, w.discardLogger())
	n.services.Host.SetSystem(n.placement.System())
	n.clients = n.newClients()
	n.restoreSnapshot()
	for inbox, receive := range n.services.Inboxes(inboxes) {
		n.host.Open(inbox, receive)
	}
	n.host.OnLost(n.connectionLost)
	running, halt := context.WithCancel(context.Background())
	n.running, n.stopRunning = running, halt
	n.wg.Go(func() { n.services.Run(running) })
	n.wg.Go(n.store.applyLoop)
	n.wg.Go(n.observeClock)
	n.wg.Go(func() { n.clients.Run(running) })
	n.wg.Go(n.monitor)
	seeds := w.seeds()
	m, err := cluster.Join(cluster.Gossip{
		Self: cluster.Member{
			ID: name, Host: n.host.IP(), HTTPPort: 8848, RemotePort: 9849, RaftPort: 7848, SerfPort: serfPort, Version: n.version,
		},
		Logger: w.discardLogger(), Bind: n.host.IP(), Seeds: func() []cluster.Seed { return seeds }, Transport: n.host, Changed: n.membershipChanged,
		Refused: func(m *cluster.Member) bool { return n.host.Refused(m.ID) }, Relayed: n.services.Mesh.Relayed,
	})
	if err != nil {
		w.t.Fatalf("%s failed to start: %v", name, err)
	}
	n.membership.Store(m)
	if w.stalls {
		n.w.wg.Go(n.watchRoutes)
	}
	if w.upgrades {
		n.configureUpgrade()
	}
	saved := n.store.all()
	if n.raft != nil {
		n.raft.services.Store(n.services)
		saved = n.raft.Services()
	}
	if err := n.services.Load(n.ctx, saved); err != nil {
		w.t.Fatalf("%s failed to load its services: %v", name, err)
	}
	if n.raft != nil {
		n.wg.Go(n.watchProgress)
	}
	w.add(n)
	return n
}

// newClients wires the connection actors as package node does.
func (n *node) newClients() *connections.Clients {
	return connections.New(connections.Config{
		Self: n.name, System: n.placement.System(), Registry: n.services.Router, Views: n.views, Clock: n.clock,
		Querier: n.services.Querier, Process: n.services.Table.Process, Version: n.services.NewVersion,
	})
}

// onVisible is called for each change that subscribers can see.
func (n *node) onVisible(notice replica.Notice) {
	if notice.New == nil {
		n.checkUpgrade(notice.Key)
		n.clients.Notify(notice.Key)
	}
}

// reachable reports whether the node's machine responds to clients.
func (n *node) reachable() bool { return !n.offline.Load() && !n.w.net.Paused(n.name) }

// observeClock ticks the node's steady clock, except while the process is paused.
func (n *node) observeClock() {
	t := time.NewTicker(clock.ObserveEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			if !n.w.net.Paused(n.name) {
				n.clock.Observe()
			}
		case <-n.ctx.Done():
			return
		}
	}
}

// seeds returns the gossip addresses of all hosts.
func (w *world) seeds() []cluster.Seed {
	var out []cluster.Seed
	for _, name := range w.names {
		out = append(out, cluster.Seed{net.JoinHostPort(w.net.IP(name).String(), strconv.Itoa(serfPort))})
	}
	return out
}

// Send implements actors.Peers.
func (n *node) Send(to, inbox string, message proto.Message) {
	if ms := n.members(); ms != nil {
		if m := ms.Find(to); m != nil && m.Status != cluster.Left && m.Status != cluster.Incompatible {
			n.host.Send(to, inbox, message)
		}
	}
}

// Protocol implements actors.Peers.
func (n *node) Protocol() int {
	if ms := n.members(); ms != nil {
		return ms.Protocol()
	}
	return protocol.Supported().First
}

func (n *node) members() *cluster.Members {
	if m := n.membership.Load(); m != nil {
		return m.Members()
	}
	return nil
}

// owns reports whether the ring assigns an identity to this node.
func (n *node) owns(identity string) bool {
	ms := n.members()
	return ms != nil && ms.Ring().Owner(naming.PartitionOf(identity)) == n.name
}

// suspect reports a link failure to the membership.
func (n *node) suspect(id string, unresponsive bool) {
	if m := n.membership.Load(); m != nil {
		m.SetUnresponsive(id, unresponsive)
	}
}

// connectionLost is called when a connection breaks.
func (n *node) connectionLost(id string) {
	if m := n.membership.Load(); m != nil {
		m.Suspect(id)
	}
	n.services.ConnectionLost(id)
}

// membershipChanged applies a new member list.
func (n *node) membershipChanged(ms *cluster.Members) {
	ring := ms.Ring()
	n.w.trace("%s sees ring %x of %v", n.name, ring.ID()>>48, ring.Owners())
	n.services.SetTopology(actors.TopologyOf(ms, n.name))
	if n.upgrade != nil {
		n.upgrade.Changed()
	}
}

// becomeReady makes the node ready once it has synced with its peers.
func (n *node) becomeReady() error {
	for {
		wait, cancel := context.WithTimeout(n.ctx, time.Second)
		err := n.awaitSync(wait)
		cancel()
		if n.ctx.Err() != nil {
			return n.ctx.Err()
		}
		if n.raft != nil && (!n.raft.ready() || n.mustYield()) {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		if n.upgrade != nil {
			if rejected := n.checkJoinAllowed(); rejected != nil {
				return rejected
			}
			if err == nil && n.storeBlocker() != "" {
				time.Sleep(100 * time.Millisecond)
				continue
			}
		}
		if err == nil {
			break
		}
	}
	if n.upgrade != nil {
		if err := n.applyDecision(); err != nil {
			return err
		}
	}
	return n.startServing()
}

// startServing makes the node an owner of services and marks it ready.
func (n *node) startServing() error {
	n.membership.Load().Announce(func(self *cluster.Member) {
		if self.State == cluster.Joining { // it may already be leaving
			self.State = cluster.Ready
		}
	})
	if err := n.services.AwaitOwnership(n.ctx); err != nil {
		return err
	}
	n.w.endOutage()
	n.serving.Store(true)
	return nil
}

func (n *node) announce(state cluster.State) {
	n.membership.Load().Announce(func(self *cluster.Member) { self.State = state })
}

func (n *node) awaitSync(ctx context.Context) error {
	return n.services.AwaitSync(ctx, func() ([]string, bool) {
		peers := n.upPeers(func(*cluster.Member) bool { return true })
		return n.upPeers(func(m *cluster.Member) bool { return m.State == cluster.Ready }), len(peers) > 0 || len(n.w.names) == 1
	})
}

// upPeers returns the IDs of the other members that are up and pass filter.
func (n *node) upPeers(filter func(*cluster.Member) bool) []string {
	var ids []string
	for _, m := range n.members().All() {
		if m.ID != n.name && m.Up() && filter(m) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// leave hands off the node's services and shuts it down gracefully.
func (n *node) leave() {
	n.drainConnections()
	n.announce(cluster.Leaving)
	var err error
	if len(n.upPeers(func(*cluster.Member) bool { return true })) > 0 {
		ctx, cancel := context.WithTimeout(n.ctx, 10*time.Second)
		err = n.services.AwaitReleased(ctx)
		cancel()
	}
	if n.ctx.Err() != nil {
		return // killed meanwhile
	}
	n.w.trace("%s has handed off its services: %v", n.name, err)
	n.serving.Store(false)
	n.inflight.Wait()
	n.shutdown(func(m *cluster.Membership) error { return m.Leave(context.Background()) })
}

// kill stops the node like kill -9.
func (n *node) kill() {
	n.serving.Store(false)
	n.host.Kill()
	n.shutdown((*cluster.Membership).Stop)
}

// shutdown stops everything in the process.
func (n *node) shutdown(leave func(*cluster.Membership) error) {
	if n.ctx.Err() != nil {
		return
	}
	n.w.model.Lock()
	n.exitedAt = time.Now()
	n.w.model.Unlock()
	n.saveSnapshot()
	n.cancel()
	n.stopRunning()
	n.wg.Wait()
	if n.raft != nil {
		if err := n.raft.Close(); err != nil {
			n.w.t.Errorf("%s failed to close its store: %v", n.name, err)
		}
	}
	if err := leave(n.membership.Load()); err != nil {
		n.w.trace("%s failed to leave: %v", n.name, err)
	}
	n.host.Kill()
	n.inflight.Wait()
	n.placement.stop()
}

var errRefused = errors.New("connection refused")

// handle runs a client's request on this node.
func (n *node) handle(ctx context.Context, request func(context.Context) error) error {
	if !n.serving.Load() || n.ctx.Err() != nil {
		return errRefused
	}
	n.inflight.Add(1)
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

var errUnknown = errors.New("connection reset")
