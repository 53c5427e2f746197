package simnet

import (
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/internal/sys/network"
)

// Host is one run of a simulated process, with its sockets.
type Host struct {
	net  *Network
	name string
	ip   netip.Addr
	gone chan struct{} // closed by Kill

	// The rest is guarded by the network's lock.
	dead       bool
	listeners  map[Port]*listener
	udp        map[Port]*udpConn
	conns      map[*conn]bool
	lastPort   Port               // of the ephemeral ones
	system     *actor.ActorSystem // nil before StartActorPort
	notifiedAt map[string]time.Time
	held       []func() // packets delayed by a pause
}

var _ network.Simulated = (*Host)(nil)

func newHost(n *Network, name string, ip netip.Addr) *Host {
	return &Host{
		net: n, name: name, ip: ip, gone: make(chan struct{}),
		listeners: map[Port]*listener{}, udp: map[Port]*udpConn{}, conns: map[*conn]bool{}, notifiedAt: map[string]time.Time{},
	}
}

// IP returns the address of the host.
func (h *Host) IP() string { return h.ip.String() }

// Network returns the network as this process sees it.
func (h *Host) Network() network.Network { return network.Network{Simulated: h} }

// Alive reports whether the process has not been killed.
func (h *Host) Alive() bool {
	select {
	case <-h.gone:
		return false
	default:
		return true
	}
}

// Kill simulates the death of the process: its ports refuse connections and its open connections
// close. What it has already sent still arrives; nothing later does.
func (h *Host) Kill() { h.end(false) }

// Crash simulates the loss of the whole machine: like Kill, but what is in flight is lost too.
func (h *Host) Crash() { h.end(true) }

func (h *Host) end(crash bool) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.dead {
		return
	}
	h.dead, h.held = true, nil
	close(h.gone)
	for _, l := range h.listeners {
		l.close()
	}
	for _, u := range h.udp {
		u.close()
	}
	for c := range h.conns {
		c.close(crash)
	}
	for key, l := range n.links {
		if key.to == h || key.from == h && crash {
			n.stats.Lost += len(l.queue)
			l.queue = nil
			n.discard(l)
			delete(n.links, key)
		}
		if key.to == h && n.reachable(h.name, key.from.name) {
			time.AfterFunc(n.latency(h.name, key.from.name), func() { key.from.notifyLost(h) })
		}
	}
}

// bind returns the port of a listen address, or an ephemeral one. The caller holds the lock.
func bind[T any](h *Host, open map[Port]*T, addr string) (Port, error) {
	_, text, _ := net.SplitHostPort(addr)
	port, err := strconv.ParseUint(text, 10, 16)
	switch {
	case err != nil:
		return 0, err
	case h.dead:
		return 0, net.ErrClosed
	case port == 0:
		return h.ephemeralPort(), nil
	case open[Port(port)] != nil:
		return 0, &net.OpError{Op: "listen", Err: syscall.EADDRINUSE}
	}
	return Port(port), nil
}

func (h *Host) ephemeralPort() Port {
	h.lastPort++
	return 32768 | h.lastPort
}

func (h *Host) addr(port Port) netip.AddrPort { return netip.AddrPortFrom(h.ip, uint16(port)) }
