package sim

import (
	"context"
	"errors"
	"maps"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pacluster "github.com/asynkron/protoactor-go/cluster"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/partitions"
	"nactor/actors/replica"
	"nactor/actors/replication"
	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/cluster/simnet"
	"nactor/internal/naming"
)

// node is one incarnation of a server process, wired as in package node but on the simulated
// network.
type node struct {
	w    *world
	name string
	host *simnet.Host
	born time.Time
	life context.Context // ends when the process does
	die  context.CancelFunc

	clock      *clock.Steady
	views      *replica.Views
	services   *actors.Services
	version    string           // of Nacos, as it presents itself
	upgrade    *upgrade.Upgrade // nil if the world has no upgrade
	begun      atomic.Bool      // it has applied the cluster's decision
	onDocument atomic.Pointer[func(string, []byte, uint64)]
	refusal    atomic.Pointer[error]
	place      *placement
	store      store
	raft       *raftNode // nil: the world has the ledger
	membership atomic.Pointer[cluster.Membership]

	wg       sync.WaitGroup // of what runs while the process lives
	running  context.Context
	halt     context.CancelFunc
	inflight sync.WaitGroup // requests of clients
	serving  atomic.Bool
}

const serfPort = 7946

// boot starts a process on a host. It is not ready when boot returns.
func (w *world) boot(name string) *node {
	time.Sleep(5 * time.Millisecond) // incarnations are distinguished by start time
	n := &node{w: w, name: name, host: w.net.Boot(name), born: time.Now(), clock: clock.NewSteady(nil), version: w.version(name)}
	n.life, n.die = context.WithCancel(context.Background())
	n.views = replica.New(n.clock.Now, n.shown)
	n.subscribe()
	n.store = store{w.ledger, n}
	rules := naming.DefaultRules()
	config := actors.Config{
		Logger: w.log(name), Clock: n.clock, Store: n.store, Views: n.views, Rules: &rules,
		Self: name, Wall: w.wall(name), Peers: n, MinAcks: w.minAcks, Saved: n.store.saved, Log: n.store, OnUnresponsive: n.suspect,
	}
	if w.upgrades {
		n.upgrade, config.InitialLayout = upgrade.New(), n.initialMode()
	}
	if w.raft != nil {
		n.openRaft(&config)
	}
	n.services = actors.NewServices(config)
	var kinds []*pacluster.Kind
	inboxes := n.services.Inboxes()
	if w.upgrades {
		kinds = n.upgrade.Kinds()
		maps.Copy(inboxes, n.upgrade.Inboxes())
	}
	n.place = newPlace(kinds, n.owns, w.quiet())
	n.services.Host.SetSystem(n.place.System())
	for inbox, receive := range inboxes {
		n.host.Open(inbox, receive)
	}
	n.host.OnLost(n.connectionLost)
	running, halt := context.WithCancel(context.Background())
	n.running, n.halt = running, halt
	n.wg.Go(func() { n.services.Run(running) })
	n.wg.Go(n.store.follow)
	n.wg.Go(n.observe)
	m, err := cluster.Join(cluster.Gossip{
		Self: cluster.Member{
			ID: name, Host: n.host.IP(), HTTPPort: 8848, RemotePort: 9849, RaftPort: 7848, SerfPort: serfPort, Version: n.version,
		},
		Logger: w.quiet(), Bind: n.host.IP(), Seeds: w.seeds(), Transport: n.host, Changed: n.changed,
		Refused: func(m *cluster.Member) bool { return n.host.Refused(m.ID) },
	})
	if err != nil {
		w.t.Fatalf("%s does not start: %v", name, err)
	}
	n.membership.Store(m)
	if w.upgrades {
		n.configureUpgrade()
	}
	saved := n.store.all()
	if n.raft != nil {
		n.raft.services.Store(n.services)
		saved = n.raft.Services()
	}
	if err := n.services.Load(n.life, saved); err != nil {
		w.t.Fatalf("%s does not load: %v", name, err)
	}
	w.add(n)
	return n
}

// observe keeps the clock going while the process is not paused.
func (n *node) observe() {
	t := time.NewTicker(clock.ObserveEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			if !n.w.net.Paused(n.name) {
				n.clock.Observe()
			}
		case <-n.life.Done():
			return
		}
	}
}

// seeds returns the gossip addresses of all hosts.
func (w *world) seeds() []string {
	var out []string
	for _, name := range w.names {
		out = append(out, net.JoinHostPort(w.net.IP(name).String(), strconv.Itoa(serfPort)))
	}
	return out
}

// Send implements actors.Peers.
func (n *node) Send(to, inbox string, message proto.Message) {
	if ms := n.members(); ms != nil {
		if m := ms.Find(to); m != nil && (m.Up() || m.Status == cluster.Suspect) {
			n.host.Send(to, inbox, message)
		}
	}
}

// Protocol implements actors.Peers.
func (n *node) Protocol() int {
	if ms := n.members(); ms != nil {
		return ms.Protocol()
	}
	return 1
}

func (n *node) members() *cluster.Members {
	if m := n.membership.Load(); m != nil {
		return m.Members()
	}
	return nil
}

// owns reports whether the ring gives an identity to this node.
func (n *node) owns(identity string) bool {
	ms := n.members()
	return ms != nil && ms.Ring().Owner(naming.PartitionOf(identity)) == n.name
}

// suspect reports a link failure to the membership.
func (n *node) suspect(id string, silent bool) {
	if m := n.membership.Load(); m != nil {
		m.SetUnresponsive(id, silent)
	}
}

// connectionLost is called when a connection breaks.
func (n *node) connectionLost(id string) {
	if m := n.membership.Load(); m != nil {
		m.Suspect(id)
	}
	n.services.Router.ConnectionLost(id)
}

// changed acts on a new state of the membership.
func (n *node) changed(ms *cluster.Members) {
	ring := ms.Ring()
	t := partitions.Topology{Owner: ring.Owner}
	for _, m := range ms.All() {
		if m.ID == n.name {
			t.Process = m.Process
		}
		if m.ID != n.name && (m.Up() || m.Status == cluster.Suspect) {
			t.Peers = append(t.Peers, replication.Peer{ID: m.ID, Process: m.Process, Suspect: !m.Up()})
		}
	}
	n.w.trace("%s sees ring %x of %v", n.name, ring.ID()>>48, ring.Owners())
	n.services.SetTopology(t)
	if n.upgrade != nil {
		n.upgrade.Changed()
	}
}

// becomeReady makes the node ready once it has synced with its peers.
func (n *node) becomeReady() error {
	for {
		wait, cancel := context.WithTimeout(n.life, time.Second)
		err := n.inSync(wait)
		cancel()
		if n.life.Err() != nil {
			return n.life.Err()
		}
		if n.raft != nil && !n.raft.ready() {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		if n.upgrade != nil {
			if late := n.tooLate(); late != nil {
				return late
			}
			if err == nil && n.storeReady() != "" {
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
	n.announce(cluster.Ready)
	if err := n.services.AwaitOwnership(n.life); err != nil {
		return err
	}
	n.serving.Store(true)
	return nil
}

func (n *node) announce(state cluster.State) {
	n.membership.Load().Announce(func(self *cluster.Member) { self.State = state })
}

func (n *node) inSync(ctx context.Context) error {
	return n.services.AwaitSync(ctx, func() ([]string, bool) {
		here := n.up(func(*cluster.Member) bool { return true })
		return n.up(func(m *cluster.Member) bool { return m.State == cluster.Ready }), len(here) > 0 || len(n.w.names) == 1
	})
}

// up returns the other nodes that are here and that ok takes.
func (n *node) up(ok func(*cluster.Member) bool) []string {
	var ids []string
	for _, m := range n.members().All() {
		if m.ID != n.name && m.Up() && ok(m) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// leave hands over what the node owns and ends it.
func (n *node) leave() {
	n.announce(cluster.Leaving)
	var err error
	if len(n.up(func(*cluster.Member) bool { return true })) > 0 {
		ctx, cancel := context.WithTimeout(n.life, 10*time.Second)
		err = n.services.AwaitReleased(ctx)
		cancel()
	}
	if n.life.Err() != nil {
		return // killed meanwhile
	}
	n.w.trace("%s has handed over: %v", n.name, err)
	n.serving.Store(false)
	n.inflight.Wait()
	n.end(func(m *cluster.Membership) error { return m.Leave(context.Background()) })
}

// kill ends the node as kill -9 does.
func (n *node) kill() {
	n.serving.Store(false)
	n.host.Kill()
	n.end((*cluster.Membership).Stop)
}

// end stops everything in the process.
func (n *node) end(leave func(*cluster.Membership) error) {
	if n.life.Err() != nil {
		return
	}
	n.die()
	n.halt()
	n.wg.Wait()
	if n.raft != nil {
		if err := n.raft.Close(); err != nil {
			n.w.t.Errorf("%s does not close its store: %v", n.name, err)
		}
	}
	if err := leave(n.membership.Load()); err != nil {
		n.w.trace("%s ends: %v", n.name, err)
	}
	n.host.Kill()
	n.inflight.Wait()
	n.place.stop()
}

var errGone = errors.New("connection refused")

// handle runs a client's request on this node.
func (n *node) handle(ctx context.Context, request func(context.Context) error) error {
	if !n.serving.Load() || n.life.Err() != nil {
		return errGone
	}
	n.inflight.Add(1)
	defer n.inflight.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.life, cancel)()
	err := request(ctx)
	if !n.host.Alive() {
		return errUnknown // the response did not get out
	}
	return err
}

var errUnknown = errors.New("connection reset")
