// Package mesh routes messages around a broken link between two nodes, through a third.
//
// Without it each of the two would take the other's services over, while the rest of the cluster,
// which reaches both, would not. With it all nodes that are connected by at most one hop agree on
// the owners, and the layers above need not know.
package mesh

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Inbox receives probes, and the messages that this node is asked to relay.
const Inbox = "mesh"

// Links are checked every probeInterval. Any message shows that one works, and replication pings an
// idle peer, so while nothing is broken or changing a probe is sent only at every quietTicks-th check.
const (
	probeInterval = timeouts.LinkTimeout / 4
	quietTicks    = 8
)

// Mesh is this node's view of the links between the nodes.
type Mesh struct {
	send     func(to, inbox string, message proto.Message)
	arriving func(from string) bool
	now      func() naming.Instant
	routes   atomic.Pointer[map[string]string] // for each peer without a working link: the relay, or ""

	mu        sync.Mutex
	peers     []string // sorted
	links     map[string]*link
	quiet     int              // checks in a row at which all links worked
	resumedAt naming.Instant   // see [Mesh.AnnounceResumed]
	memory    nodestate.Memory // see [Mesh.ExchangeMemory]
}

// link is what this node has heard from another.
type link struct {
	probe     *actorpb.Probe // the latest, or nil
	heardAt   naming.Instant // when a message, or a part of one, last came directly
	relayedAt naming.Instant // when a message last came through a relay

	probedAt   naming.Instant  // when probe came
	roundTrips []time.Duration // the latest samples
}

// assumeWorking is called while a message is arriving slowly. The peer's probes wait behind it, so the
// last one may be from before the peer had heard this node.
func (l *link) assumeWorking(now naming.Instant) {
	l.heardAt = now
	if !l.probe.GetHeard() {
		assumed := &actorpb.Probe{Heard: true}
		proto.Merge(assumed, l.probe)
		l.probe = assumed
	}
}

// New returns a mesh without peers. send sends a message over the direct link. arriving, which may
// be nil, reports whether one is arriving slowly on it.
func New(send func(to, inbox string, message proto.Message), arriving func(from string) bool, now func() naming.Instant) *Mesh {
	m := &Mesh{send: send, arriving: arriving, now: now, links: map[string]*link{}}
	m.routes.Store(new(map[string]string))
	return m
}

// SetPeers sets the nodes to probe. Messages to any other node take the direct link.
func (m *Mesh) SetPeers(ids []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peers, m.quiet = slices.Sorted(slices.Values(ids)), 0
	m.route()
}

// Send sends a message to an inbox of another node. It does not block. The message may be lost, or
// be overtaken when the route changes.
func (m *Mesh) Send(to, inbox string, message proto.Message) {
	via := (*m.routes.Load())[to]
	if via == "" {
		m.send(to, inbox, message)
		return
	}
	if b, err := proto.Marshal(message); err == nil { // the direct link would drop it too
		m.send(via, Inbox, &actorpb.Relayed{To: to, Inbox: inbox, Type: string(proto.MessageName(message)), Message: b})
	}
}

// Broken reports whether the direct link to a peer does not work, in either direction.
func (m *Mesh) Broken(id string) bool {
	_, broken := (*m.routes.Load())[id]
	return broken
}

// Reachable reports whether a peer has a working link to this node, or to one that can relay.
func (m *Mesh) Reachable(id string) bool {
	via, broken := (*m.routes.Load())[id]
	return !broken || via != ""
}

// Arriving reports whether a node's messages wait behind one that is arriving slowly, from it or from
// its relay.
func (m *Mesh) Arriving(id string) bool {
	if m.arriving == nil {
		return false
	}
	relay := (*m.routes.Load())[id]
	return m.arriving(id) || (relay != "" && m.arriving(relay))
}

// Relayed reports whether a node's messages are arriving through a relay, which proves that it is
// alive whatever has happened to the direct link.
func (m *Mesh) Relayed(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.links[id]
	return l != nil && m.now().Since(l.relayedAt) < 2*timeouts.LinkTimeout
}

// Reach returns how many nodes another node can exchange messages with, including itself. It returns
// 0 if its probes do not arrive.
func (m *Mesh) Reach(id string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return int(m.heard(id).GetReach())
}

// resumedTime is how long the end of a pause is announced.
const resumedTime = 10 * time.Second

// AnnounceResumed makes the next probes say that this node has come out of a long pause.
func (m *Mesh) AnnounceResumed() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.resumedAt = m.now()
}

// AllResumed reports whether some nodes' probes arrive, and all say that they were paused too.
func (m *Mesh) AllResumed() (all bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id := range m.links {
		if p := m.heard(id); p != nil {
			if all = p.Resumed; !all {
				break
			}
		}
	}
	return all
}

// ExchangeMemory puts this node's report into its probes, and returns those of the other nodes. While its usage
// is not 0, a probe is sent at every check.
func (m *Mesh) ExchangeMemory(own nodestate.Memory) (others []nodestate.Memory) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.memory = own
	for _, id := range m.peers {
		if l := m.links[id]; l != nil && l.probe != nil { // also if it is silent for a moment, as a full node may be
			others = append(others, nodestate.Memory{
				Usage: float64(l.probe.MemoryPercent) / 100, Connections: float64(l.probe.ConnectionsPercent) / 100,
				Room: int(m.heard(id).GetRoom()),
			})
		}
	}
	return others
}

// heard returns a node's latest probe, or nil if its link is silent. m.mu is held.
func (m *Mesh) heard(id string) *actorpb.Probe {
	if l := m.links[id]; l != nil && m.now().Since(l.heardAt) < timeouts.LinkTimeout {
		return l.probe
	}
	return nil
}

// route updates the routes, and returns the peers with a working link. m.mu is held.
func (m *Mesh) route() (working []string) {
	var routes map[string]string
	for _, id := range m.peers {
		if m.heard(id).GetHeard() {
			working = append(working, id)
		} else if routes == nil {
			routes = map[string]string{id: ""}
		} else {
			routes[id] = ""
		}
	}
	for to := range routes {
		if i := slices.IndexFunc(working, func(via string) bool { return slices.Contains(m.heard(via).GetLinks(), to) }); i >= 0 {
			routes[to] = working[i]
		}
	}
	m.routes.Store(&routes)
	return working
}

// Run probes the links until ctx is done.
func (m *Mesh) Run(ctx context.Context) {
	t := wake.NewTicker(probeInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			for id, p := range m.probes() {
				m.send(id, Inbox, p)
			}
		case <-ctx.Done():
			return
		}
	}
}

// probes returns a probe for each peer, and for each other node whose probes arrive. Gossip may have
// declared that one dead because only the gossip port is blocked.
func (m *Mesh) probes() map[string]*actorpb.Probe {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	for _, id := range m.peers {
		if m.arriving != nil && m.arriving(id) {
			m.link(id).assumeWorking(now)
		}
	}
	maps.DeleteFunc(m.links, func(_ string, l *link) bool { return now.Since(max(l.heardAt, l.relayedAt)) > 2*timeouts.LinkTimeout })
	working, reach := m.route(), uint32(1)
	for _, id := range m.peers {
		if m.Reachable(id) {
			reach++
		}
	}
	resumed := now.Since(m.resumedAt) < resumedTime
	if m.quiet++; resumed || m.memory.Usage > 0 || len(working) < max(len(m.peers), len(m.links)) {
		m.quiet = 0
	}
	if m.quiet > quietTicks && m.quiet%quietTicks != 0 {
		return nil
	}
	out := map[string]*actorpb.Probe{}
	for _, id := range slices.AppendSeq(slices.Clone(m.peers), maps.Keys(m.links)) {
		if _, peer := slices.BinarySearch(m.peers, id); peer || m.heard(id) != nil {
			out[id] = &actorpb.Probe{
				Heard: m.heard(id) != nil, Links: working, Reach: reach, Resumed: resumed, Sent: int64(now), Echo: m.echo(id, now),
				MemoryPercent: uint32(100 * m.memory.Usage), ConnectionsPercent: uint32(100 * m.memory.Connections), Room: uint32(m.memory.Room),
			}
		}
	}
	return out
}

// link returns the link to a node. m.mu is held.
func (m *Mesh) link(id string) *link {
	if m.links[id] == nil {
		m.links[id] = &link{}
	}
	return m.links[id]
}
