package simnet

import (
	"bytes"
	"net"
	"net/netip"
	"time"

	"nactor/internal/sys/network"
)

// maxPackets limits the packets buffered for a process, like a kernel. Excess packets are dropped.
const maxPackets = 1024

type udpConn struct {
	host    *Host
	port    Port
	packets chan packet
	closed  chan struct{}
}

type packet struct {
	from netip.AddrPort
	data []byte
}

// ListenUDP implements [network.Simulated].
func (h *Host) ListenUDP(addr string) (network.UDPConn, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	port, err := bind(h, h.udp, addr)
	if err != nil {
		return nil, err
	}
	h.udp[port] = &udpConn{h, port, make(chan packet, maxPackets), make(chan struct{})}
	return h.udp[port], nil
}

// WriteToUDPAddrPort blocks while the host is paused. That stops the loops that probe other nodes,
// which would otherwise take them for dead.
func (u *udpConn) WriteToUDPAddrPort(b []byte, addr netip.AddrPort) (int, error) {
	n, from := u.host.net, u.host
	n.mu.Lock()
	defer n.mu.Unlock()
	if resumed := n.paused[from.name]; resumed != nil {
		n.mu.Unlock()
		select {
		case <-resumed:
		case <-u.closed:
		}
		n.mu.Lock()
	}
	if to := n.hostAt(addr.Addr()); to != nil && from.udp[u.port] == u && !n.shouldDrop(from.name, to.name) {
		n.stats.Packets++
		p := packet{from.addr(u.port), bytes.Clone(b)}
		n.transmit(from.name, to.name, u, len(b), func() {
			time.AfterFunc(n.latency(from.name, to.name), func() { to.receivePacket(from.name, Port(addr.Port()), p) })
		})
	}
	return len(b), nil
}

func (h *Host) receivePacket(from string, port Port, p packet) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	switch u := h.udp[port]; {
	case u == nil || n.cut[route{from, h.name}] || n.action(from, h.name, port) != accept:
	case len(h.held) == maxPackets || len(u.packets) == maxPackets:
		n.stats.Lost++
	case n.eitherPaused(from, h.name):
		h.held = append(h.held, func() { h.receivePacket(from, port, p) })
	default:
		u.packets <- p
	}
}

func (u *udpConn) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	select {
	case p := <-u.packets:
		return copy(b, p.data), p.from, nil
	case <-u.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (u *udpConn) SetReadBuffer(int) error { return nil }
func (u *udpConn) LocalAddr() net.Addr     { return net.UDPAddrFromAddrPort(u.host.addr(u.port)) }

func (u *udpConn) Close() error {
	u.host.net.mu.Lock()
	defer u.host.net.mu.Unlock()
	u.close()
	return nil
}

// close is called with the lock held.
func (u *udpConn) close() {
	if u.host.udp[u.port] == u {
		delete(u.host.udp, u.port)
		close(u.closed)
	}
}
