package simnet

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
	"google.golang.org/protobuf/proto"
)

// Host is one run of a simulated process. It implements memberlist.Transport and sends messages to
// the actors of other hosts.
type Host struct {
	net  *Network
	name string
	ip   netip.Addr

	packets chan *memberlist.Packet
	accept  chan net.Conn
	gone    chan struct{} // closed by Kill

	// The rest is guarded by the network's lock.
	dead          bool
	gossipStopped bool // set by Shutdown
	conns         map[*stream]bool
	inboxes       map[string]*inbox
	onLost        func(name string)
	notifiedAt    map[string]time.Time
	held          []func() // packets delayed by a pause
}

var _ memberlist.Transport = (*Host)(nil)

// Limits on the packets buffered for a process, like a kernel's. Excess packets are dropped.
const (
	packetBuffer = 1024
	maxHeld      = 1024
)

func newHost(n *Network, name string, ip netip.Addr) *Host {
	return &Host{
		net: n, name: name, ip: ip,
		packets: make(chan *memberlist.Packet, packetBuffer), accept: make(chan net.Conn, 64), gone: make(chan struct{}),
		conns: map[*stream]bool{}, inboxes: map[string]*inbox{}, notifiedAt: map[string]time.Time{},
	}
}

// Name returns the name of the host.
func (h *Host) Name() string { return h.name }

// IP returns the address of the host.
func (h *Host) IP() string { return h.ip.String() }

// Alive reports whether the process has not been killed.
func (h *Host) Alive() bool {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return !h.dead
}

// Gone returns a channel that is closed when the process is killed.
func (h *Host) Gone() <-chan struct{} { return h.gone }

// Kill simulates the death of the process: its ports refuse connections and its open connections
// break. Messages already sent still arrive; later ones do not.
func (h *Host) Kill() { h.end(false) }

// Crash simulates the loss of the whole machine: like Kill, but messages in flight are lost too.
func (h *Host) Crash() { h.end(true) }

func (h *Host) end(crash bool) {
	h.net.mu.Lock()
	if h.dead {
		h.net.mu.Unlock()
		return
	}
	h.dead = true
	close(h.gone)
	conns := h.conns
	h.conns = map[*stream]bool{}
	h.held = nil
	var peers []*Host
	for key, l := range h.net.links {
		switch {
		case key.from == h && crash:
			h.net.stats.Lost += len(l.queue)
			l.queue = nil
		case key.to == h:
			h.net.stats.Lost += len(l.queue)
			l.queue = nil
			if h.net.reachable(h.name, key.from.name) {
				peers = append(peers, key.from)
			}
			delete(h.net.links, key)
		}
	}
	delay := h.net.latency()
	h.net.mu.Unlock()
	for c := range conns {
		c.Close()
	}
	for _, other := range peers {
		time.AfterFunc(delay, func() { other.notifyLost(h.name) })
	}
}

// OnLost sets the callback for a broken connection to another host.
func (h *Host) OnLost(f func(name string)) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.onLost = f
}

// notifyLost calls the OnLost callback.
func (h *Host) notifyLost(name string) {
	h.net.mu.Lock()
	f := h.onLost
	if h.dead {
		f = nil
	}
	h.net.mu.Unlock()
	if f != nil {
		f(name)
	}
}

// dialTimeout is how long a dial to an unreachable host takes.
const dialTimeout = 500 * time.Millisecond

// Refused reports whether a host's actor port refuses connections. A dial to an unreachable host
// times out instead, so it returns false.
func (h *Host) Refused(name string) bool {
	h.net.mu.Lock()
	reachable := h.net.reachable(h.name, name) && h.net.reachable(name, h.name)
	alive, action := h.net.alive(name), h.net.action(h.name, name, ActorPort)
	h.net.mu.Unlock()
	if !reachable || action == Discard {
		h.sleep(dialTimeout)
		return false
	}
	return !alive || action == Refuse
}

// sleep waits for d, or until the process is killed.
func (h *Host) sleep(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-h.gone:
	}
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (h *Host) FinalAdvertiseAddr(_ string, port int) (net.IP, int, error) {
	return h.ip.AsSlice(), port, nil
}

// PacketCh implements memberlist.Transport.
func (h *Host) PacketCh() <-chan *memberlist.Packet { return h.packets }

// StreamCh implements memberlist.Transport.
func (h *Host) StreamCh() <-chan net.Conn { return h.accept }

// Shutdown implements memberlist.Transport. The process keeps running without gossip.
func (h *Host) Shutdown() error {
	h.net.mu.Lock()
	h.gossipStopped = true
	conns := h.conns
	h.conns = map[*stream]bool{}
	h.net.mu.Unlock()
	for c := range conns {
		c.Close()
	}
	return nil
}

// hostAt returns the host at addr, ip:port, or nil. The caller holds the lock.
func (n *Network) hostAt(addr string) *Host {
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil
	}
	if i := int(ap.Addr().As4()[3]) - 1; i < len(n.names) {
		return n.hosts[n.names[i]]
	}
	return nil
}

// WriteTo implements memberlist.Transport.
func (h *Host) WriteTo(b []byte, addr string) (time.Time, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	to := n.hostAt(addr)
	if to == nil || h.dead || h.gossipStopped || n.shouldDrop(h.name, to.name) {
		return now, nil
	}
	n.stats.Packets++
	p := &memberlist.Packet{Buf: append([]byte(nil), b...), From: tcpAddr(h.ip)}
	time.AfterFunc(n.latency(), func() { to.receivePacket(h.name, p) })
	return now, nil
}

func (h *Host) receivePacket(from string, p *memberlist.Packet) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case h.dead || h.gossipStopped || n.cut[route{from, h.name}] || n.action(from, h.name, GossipPort) != accept:
		return
	case n.eitherPaused(from, h.name):
		if len(h.held) < maxHeld {
			h.held = append(h.held, func() { h.receivePacket(from, p) })
		}
		return
	}
	p.Timestamp = time.Now()
	select {
	case h.packets <- p:
	default:
		n.stats.Lost++
	}
}

func tcpAddr(ip netip.Addr) net.Addr { return &net.TCPAddr{IP: ip.AsSlice()} }

// DialTimeout implements memberlist.Transport.
func (h *Host) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	n := h.net
	n.mu.Lock()
	to := n.hostAt(addr)
	if to == nil || h.dead || h.gossipStopped || !n.reachable(h.name, to.name) || !n.reachable(to.name, h.name) ||
		n.action(h.name, to.name, GossipPort) == Discard {
		n.mu.Unlock()
		h.sleep(timeout)
		return nil, fmt.Errorf("dial %s: %w", addr, errTimeout)
	}
	delay := 2 * n.latency()
	n.mu.Unlock()
	h.sleep(delay)
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.dead || h.gossipStopped {
		return nil, net.ErrClosed
	}
	if to.dead || to.gossipStopped || n.action(h.name, to.name, GossipPort) == Refuse {
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ECONNREFUSED)
	}
	near, far := newStream(h, to)
	select {
	case to.accept <- far:
		n.stats.Streams++
		return near, nil
	default:
		near.closeLocked()
		far.closeLocked()
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ECONNREFUSED)
	}
}

var errTimeout = errors.New("timed out")

// Open registers an inbox for messages from other hosts. receive is called with one message at a
// time.
func (h *Host) Open(name string, receive func(from string, message proto.Message)) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.inboxes[name] = &inbox{receive: receive}
}
