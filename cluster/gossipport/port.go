// Package gossipport is the network under gossip. Packets always use UDP on the gossip port, and
// streams use TCP on it if they can. Nacos has no such port, so another node on the machine may
// need that TCP port, as 8850 needs 9850 for gRPC. Then the streams are tunneled through the raft
// port, and a node that already holds the TCP port releases it on request.
package gossipport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"nactor/cluster/guard"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// Config configures a [Port].
type Config struct {
	Logger  *slog.Logger
	Key     guard.Key
	Network network.Network
	// Tunneled reports whether streams to the process with a serf name take its raft port.
	Tunneled func(name string) bool
}

// Port is the gossip port of a node.
type Port struct {
	cfg     Config
	packets chan *memberlist.Packet
	streams chan net.Conn
	ctx     context.Context // canceled by Shutdown
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu  sync.Mutex
	udp network.UDPConn // nil before Listen
	tcp net.Listener    // nil while streams are tunneled
}

var _ memberlist.NodeAwareTransport = (*Port)(nil)

// New returns a port that is not open yet.
func New(cfg Config) *Port {
	p := &Port{cfg: cfg, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	p.ctx, p.cancel = context.WithCancel(network.With(context.Background(), cfg.Network))
	return p
}

const (
	maxPacket  = 64 << 10
	readBuffer = 2 << 20 // for bursts of packets
	retryDelay = 100 * time.Millisecond
)

// Listen opens the port. It leaves TCP alone if that is in use, or reserved for another node.
func (p *Port) Listen(host string, port int, reserved bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	addr := net.JoinHostPort(host, strconv.Itoa(port))
	udp, err := p.cfg.Network.ListenUDP(addr)
	if err != nil {
		return err
	}
	p.udp = udp
	_ = p.udp.SetReadBuffer(readBuffer) // the default works too
	p.wg.Go(p.readPackets)
	if !reserved {
		tcp, err := p.cfg.Network.Listen(addr)
		if err == nil {
			p.tcp = tcp
			p.wg.Go(func() { p.accept(tcp) })
			return nil
		}
		if !errno.Is(err, syscall.EADDRINUSE) {
			return err
		}
	}
	p.logTunneled()
	return nil
}

func (p *Port) logTunneled() {
	p.cfg.Logger.Info("another process needs the gossip port for TCP; gossip uses it for UDP only, and the raft port for TCP",
		"port", p.udp.LocalAddr().(*net.UDPAddr).Port)
}

// Tunneled reports whether streams to this node have to take its raft port.
func (p *Port) Tunneled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.udp != nil && p.tcp == nil
}

// release closes the TCP port for the rest of this run, and reports whether it was open.
func (p *Port) release() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tcp == nil {
		return false
	}
	p.tcp.Close()
	p.tcp = nil
	p.logTunneled()
	return true
}

func (p *Port) readPackets() {
	buf := make([]byte, maxPacket)
	for {
		n, from, err := p.udp.ReadFromUDPAddrPort(buf)
		if err != nil && !p.retry(err) {
			return
		}
		if n == 0 {
			continue
		}
		select {
		case p.packets <- &memberlist.Packet{Buf: append([]byte(nil), buf[:n]...), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}:
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *Port) accept(tcp net.Listener) {
	for {
		conn, err := tcp.Accept()
		if err == nil {
			p.deliver(conn)
		} else if !p.retry(err) {
			return
		}
	}
}

// retry pauses after an error such as a lack of file descriptors. It returns false if the socket
// is closed.
func (p *Port) retry(err error) bool {
	if errors.Is(err, net.ErrClosed) {
		return false
	}
	p.cfg.Logger.Debug("cannot receive gossip", "err", err)
	return wake.Sleep(p.ctx, retryDelay) == nil
}

func (p *Port) deliver(conn net.Conn) {
	select {
	case p.streams <- conn:
	case <-p.ctx.Done():
		conn.Close()
	}
}

// Serve takes over a gossip connection to the raft port, which has authenticated the peer.
func (p *Port) Serve(conn net.Conn) {
	request := make([]byte, 1)
	_, err := io.ReadFull(conn, request) // the raft port has received this byte already
	// While the TCP port is open, a peer that cannot reach it has a firewall in its way, and UDP is
	// likely to fail too. A tunnel would hide that.
	ok := err == nil && (request[0] == opStream && p.Tunneled() || request[0] == opRelease && p.release())
	if ok {
		_, err = conn.Write([]byte{accepted})
	}
	if ok && err == nil && request[0] == opStream {
		p.deliver(conn)
		return
	}
	conn.Close()
}

// FinalAdvertiseAddr implements [memberlist.Transport].
func (p *Port) FinalAdvertiseAddr(host string, port int) (net.IP, int, error) {
	ip := net.ParseIP(host)
	if ip == nil {
		return nil, 0, fmt.Errorf("cannot advertise %q: it is not an IP address", host)
	}
	if v4 := ip.To4(); v4 != nil {
		ip = v4
	}
	return ip, port, nil
}

// WriteTo implements [memberlist.Transport].
func (p *Port) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr) // memberlist knows only IP addresses
	if err == nil {
		_, err = p.udp.WriteToUDPAddrPort(b, to)
	}
	return time.Now(), err
}

// WriteToAddress implements [memberlist.NodeAwareTransport].
func (p *Port) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	return p.WriteTo(b, to.Addr)
}

// DialTimeout implements [memberlist.Transport].
func (p *Port) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return p.cfg.Network.Dial(p.ctx, addr, timeout)
}

// DialAddressTimeout implements [memberlist.NodeAwareTransport].
func (p *Port) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if to.Name == tunnelName {
		timeout = min(timeout, guessTimeout)
	} else if !p.cfg.Tunneled(to.Name) {
		return p.DialTimeout(to.Addr, timeout)
	}
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	return DialTunnel(ctx, to.Addr, p.cfg.Key)
}

// PacketCh implements [memberlist.Transport].
func (p *Port) PacketCh() <-chan *memberlist.Packet { return p.packets }

// StreamCh implements [memberlist.Transport].
func (p *Port) StreamCh() <-chan net.Conn { return p.streams }

// Shutdown implements [memberlist.Transport]. It may be called more than once, and without Listen.
func (p *Port) Shutdown() error {
	p.cancel()
	p.mu.Lock()
	if p.udp != nil {
		p.udp.Close()
	}
	if p.tcp != nil {
		p.tcp.Close()
	}
	p.mu.Unlock()
	p.wg.Wait()
	return nil
}
