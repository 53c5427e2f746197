package simnet

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Network connects hosts. Faults are stored per direction; methods that take two hosts a and b
// apply to both directions.
type Network struct {
	mu         sync.Mutex
	rand       *rand.Rand
	hosts      map[string]*Host // the latest run of each host
	names      []string         // in the order of their addresses
	cut        map[route]bool
	firewall   map[rule]Action
	paused     map[string]chan struct{} // closed by Resume
	bufferCuts bool                     // a cut delays messages instead of dropping them
	links      map[linkKey]*link
	delay      time.Duration
	jitter     time.Duration
	distance   map[route]time.Duration // added to delay
	uplinks    map[string]*pipe        // of the hosts whose bandwidth was set
	downlinks  map[string]*pipe
	drop       float64
	stats      Stats
}

// route is one direction between two hosts.
type route struct{ from, to string }

// Stats holds the network's traffic counters.
type Stats struct{ Packets, Streams, Messages, Bytes, Lost int }

// New returns an empty network whose random faults are determined by seed.
func New(seed uint64) *Network {
	return &Network{
		rand:      rand.New(rand.NewPCG(seed, 0)),
		hosts:     map[string]*Host{},
		cut:       map[route]bool{},
		firewall:  map[rule]Action{},
		paused:    map[string]chan struct{}{},
		links:     map[linkKey]*link{},
		distance:  map[route]time.Duration{},
		uplinks:   map[string]*pipe{},
		downlinks: map[string]*pipe{},
		delay:     200 * time.Microsecond,
	}
}

// Boot starts a process on the named host, which must not have a running one.
func (n *Network) Boot(name string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	if old := n.hosts[name]; old != nil && !old.dead {
		panic(fmt.Sprintf("%s is running", name))
	}
	n.unpause(name)
	h := newHost(n, name, n.ip(name))
	n.hosts[name] = h
	return h
}

// IP returns the address of a host, which need not have been booted yet.
func (n *Network) IP(name string) netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ip(name)
}

func (n *Network) ip(name string) netip.Addr {
	i := slices.Index(n.names, name)
	if i < 0 {
		i = len(n.names)
		n.names = append(n.names, name)
	}
	return netip.AddrFrom4([4]byte{127, 1, 0, byte(i + 1)})
}

// hostAt returns the latest run of the host at an address, or nil. The caller holds the lock.
func (n *Network) hostAt(ip netip.Addr) *Host {
	for _, h := range n.hosts {
		if h.ip == ip {
			return h
		}
	}
	return nil
}

// BufferDuringCuts sets what happens to messages during a cut. If true, they are delivered when it
// ends, as by TCP retransmission; otherwise they are lost, and a connection that had any
// is reset, as when TCP gives up.
func (n *Network) BufferDuringCuts(buffer bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.bufferCuts = buffer
}

// Cut blocks all traffic between two hosts. Traffic in flight is lost, except for buffered
// messages; see BufferDuringCuts.
func (n *Network) Cut(a, b string) {
	n.CutOneWay(a, b)
	n.CutOneWay(b, a)
}

// CutOneWay blocks all traffic from one host to another.
func (n *Network) CutOneWay(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[route{from, to}] = true
}

// Restore undoes Cut.
func (n *Network) Restore(a, b string) {
	n.release(func() {
		delete(n.cut, route{a, b})
		delete(n.cut, route{b, a})
	})
}

// release ends a fault, and delivers the traffic that it has delayed.
func (n *Network) release(end func()) {
	n.mu.Lock()
	end()
	var pending []func()
	for _, name := range n.names {
		if h := n.hosts[name]; h != nil {
			pending, h.held = append(pending, h.held...), nil
			for c := range h.conns {
				c.rearm()
			}
		}
	}
	for _, l := range n.links {
		pending = append(pending, l.deliver)
	}
	n.mu.Unlock()
	for _, deliver := range pending {
		deliver()
	}
}

// Partition cuts the hosts of each group from those of all other groups.
func (n *Network) Partition(groups ...[]string) {
	for i, g := range groups {
		for _, other := range groups[i+1:] {
			for _, a := range g {
				for _, b := range other {
					n.Cut(a, b)
				}
			}
		}
	}
}

// Heal undoes every Cut, Block and Drop.
func (n *Network) Heal() {
	n.release(func() {
		clear(n.cut)
		clear(n.firewall)
		n.drop = 0
	})
}

// Drop makes the network lose a fraction of all packets and messages. Connections retransmit.
func (n *Network) Drop(rate float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drop = rate
}

// Delay sets the latency to base plus a random duration of up to jitter.
func (n *Network) Delay(base, jitter time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay, n.jitter = base, jitter
}

// Pause delays all traffic to and from a host, like SIGSTOP. Unlike with SIGSTOP, its goroutines
// keep running until they send a UDP packet.
func (n *Network) Pause(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.paused[name] = make(chan struct{})
}

// Resume undoes Pause.
func (n *Network) Resume(name string) { n.release(func() { n.unpause(name) }) }

func (n *Network) unpause(name string) {
	if resumed := n.paused[name]; resumed != nil {
		close(resumed)
		delete(n.paused, name)
	}
}

// Break resets the connections between two live hosts: messages in flight are lost, and both hosts
// are notified.
func (n *Network) Break(a, b string) {
	n.mu.Lock()
	x, y := n.hosts[a], n.hosts[b]
	for key, l := range n.links {
		if key.from == x && key.to == y || key.from == y && key.to == x {
			n.stats.Lost += len(l.queue)
			l.queue = nil
			n.discard(l)
		}
	}
	for c := range x.conns {
		if c.peer.host == y {
			c.reset()
			c.peer.reset()
		}
	}
	n.mu.Unlock()
	x.notifyLost(y)
	y.notifyLost(x)
}

// Paused reports whether a host is paused.
func (n *Network) Paused(name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.paused[name] != nil
}

// Connected reports whether two hosts are alive and can reach each other.
func (n *Network) Connected(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.alive(a) && n.alive(b) && n.reachable(a, b) && n.reachable(b, a)
}

// Stats returns the current counters.
func (n *Network) Stats() Stats {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stats
}

func (n *Network) alive(name string) bool {
	h := n.hosts[name]
	return h != nil && !h.dead
}

// reachable reports whether traffic currently gets from one host to another. The caller holds the
// lock.
func (n *Network) reachable(from, to string) bool {
	return !n.cut[route{from, to}] && !n.eitherPaused(from, to)
}

// eitherPaused reports whether one of two hosts is paused. The caller holds the lock.
func (n *Network) eitherPaused(from, to string) bool {
	return n.paused[from] != nil || n.paused[to] != nil
}

// buffered reports whether a cut delays the messages from one host to another. The caller holds the
// lock.
func (n *Network) buffered(from, to string) bool {
	return n.bufferCuts && (n.cut[route{from, to}] || n.action(from, to, ActorPort) == Discard)
}

// shouldDrop decides whether one packet or message is lost, and counts it if so. The caller holds
// the lock.
func (n *Network) shouldDrop(from, to string) bool {
	if n.cut[route{from, to}] || n.loses(from, to) {
		n.stats.Lost++
		return true
	}
	return false
}

// Distance adds to the round trip between two hosts.
func (n *Network) Distance(a, b string, roundTrip time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.distance[route{a, b}] = roundTrip / 2
	n.distance[route{b, a}] = roundTrip / 2
}

// loses draws for Drop, which spares what a host sends to itself. The caller holds the lock.
func (n *Network) loses(from, to string) bool {
	return from != to && n.drop > 0 && n.rand.Float64() < n.drop
}

// latency returns the delay of one packet or message. The caller holds the lock.
func (n *Network) latency(from, to string) time.Duration {
	d := n.delay + n.distance[route{from, to}]
	if n.jitter > 0 {
		d += time.Duration(n.rand.Int64N(int64(n.jitter)))
	}
	return d
}
