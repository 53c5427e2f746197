package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"nactor/cluster/gossipport"
	"nactor/cmd/nactor/exit"
	"nactor/internal/dns"
	"nactor/internal/logging"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
	"nactor/internal/sys/socket"
	"nactor/internal/tlsport"
)

// ports are the listeners for clients.
type ports struct {
	http    net.Listener
	console net.Listener // nil without a console port
	grpc    net.Listener // nil when running as 1.x
	dns     *dns.Port    // nil unless DNS is turned on

	certificates []*tlsport.Certificates // of those with TLS
}

// expiry returns when the first of the certificates expires, or the zero time without TLS.
func (p *ports) expiry() (first time.Time) {
	for _, c := range p.certificates {
		if at := c.Expiry(); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}

// close may be called more than once, and after the servers have closed the listeners.
func (p *ports) close() {
	for _, ln := range []net.Listener{p.http, p.console, p.grpc} {
		if ln != nil {
			ln.Close()
		}
	}
	if p.dns != nil {
		p.dns.Close()
	}
}

func (p *ports) httpPort() int { return p.http.Addr().(*net.TCPAddr).Port }

// bindAddr returns the listen address, which server.address may give as a name. It is invalid if
// the node listens on all addresses.
func (p *ports) bindAddr() netip.Addr {
	if a := p.http.Addr().(*net.TCPAddr).AddrPort().Addr().Unmap(); !a.IsUnspecified() {
		return a
	}
	return netip.Addr{}
}

const (
	forHTTP = "HTTP"
	forGRPC = "2.x clients (gRPC)"
)

// bindClientPorts binds the HTTP port, and the gRPC port that clients derive from it. If the system
// picks the HTTP port, the gRPC port may be taken or out of range, and another pair is tried.
func (n *Node) bindClientPorts() (err error) {
	const maxAttempts = 100
	for range maxAttempts {
		n.ports.http, err = n.bind(forHTTP, "server.port", n.cfg.Port)
		if err != nil || switchover.Is1X(n.cfg.AsVersion) {
			return err
		}
		port := settings.GRPCPortOf(n.ports.httpPort())
		if n.cfg.Port != 0 {
			n.ports.grpc, err = n.bind(forGRPC, "server.port", port)
			return err
		}
		if port <= math.MaxUint16 {
			n.ports.grpc, err = n.env.Network.Listen(hostPort(n.cfg.BindAddress, port))
			if err == nil {
				return nil
			}
		}
		n.ports.http.Close()
	}
	return exit.With(exit.Bind, errors.New("found no free ports for HTTP and gRPC that are 1000 apart: set server.port"))
}

// listen binds a client port. Its errors name the setting to change.
func (n *Node) listen(purpose, setting string, port int, t settings.TLS) (net.Listener, error) {
	ln, err := n.bind(purpose, setting, port)
	if err != nil {
		return nil, err
	}
	return n.withTLS(purpose, ln, t)
}

// withTLS adds TLS to a client port, if that is turned on, and limits plaintext. It closes the port on an error.
func (n *Node) withTLS(purpose string, ln net.Listener, t settings.TLS) (net.Listener, error) {
	if !t.Enabled && t.AllowPlain {
		return ln, nil
	}
	var logLimit logging.Limiter
	allowPlain := func(from net.Addr) bool {
		allowed := t.AllowPlain || (t.AllowLocalPlain && n.isLocal(from))
		if !allowed && logLimit.Allow(time.Now(), time.Minute) {
			n.logs.Main.Warn("rejected a plaintext connection: see docs/authentication.md#tls", "port", purpose, "from", from)
		}
		return allowed
	}
	if !t.Enabled {
		return &tlsport.Listener{Listener: ln, AllowPlain: allowPlain}, nil
	}
	certificates, err := tlsport.Load(t.Files, n.logs.Main)
	if err != nil {
		ln.Close()
		return nil, exit.With(exit.Usage, fmt.Errorf("TLS for %s: %w", purpose, err))
	}
	n.background(every(tlsport.ReloadInterval, certificates.Refresh))
	n.ports.certificates = append(n.ports.certificates, certificates)
	return &tlsport.Listener{Listener: ln, Config: certificates.Config(), AllowPlain: allowPlain}, nil
}

// openProbePort opens the console port for health probes. Nobody has asked for it, so the node
// starts without it too.
func (n *Node) openProbePort() {
	var err error
	if n.ports.console, err = n.listen("the health probes of Nacos 3", "NACOS_CONSOLE_PORT", n.cfg.ProbePort, n.cfg.HTTP); err != nil {
		n.warn(err.Error() + ". If nothing probes it, set it to 0")
		return
	}
	n.logs.Main.Info("opened a port for the health probes of Nacos 3; NACOS_CONSOLE_PORT=0 prevents that", "port", n.cfg.ProbePort)
}

// warn logs a warning about the setup, and shows it to the operator.
func (n *Node) warn(text string) {
	n.logs.Main.Warn(text)
	n.opts.Print("Warning: " + text)
}

// httpClients makes an HTTP port leave a reserve of file descriptors. It may use some that 2.x clients
// may not, so that probes and operators still get through.
func (n *Node) httpClients(ln net.Listener) net.Listener {
	return &socket.ClientListener{
		Listener: ln, Logger: n.logs.Main, HalfReserve: true,
		Rejection: "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Type: text/plain\r\n\r\n" +
			"too many connections: the limit is the server's ulimit -n",
	}
}

// bind binds a TCP port, which it takes over from a node that has it as its gossip port.
func (n *Node) bind(purpose, setting string, port int) (net.Listener, error) {
	addr := hostPort(n.cfg.BindAddress, port)
	ln, err := n.env.Network.Listen(addr)
	if errno.Is(err, syscall.EADDRINUSE) && n.inUseForUDP(addr) {
		n.requestRelease(port)
		if ln, err = n.env.Network.Listen(addr); errno.Is(err, syscall.EADDRINUSE) {
			return nil, fmt.Errorf("listen for %s on port %d: %w; it seems to be the gossip port of the node on port %d, "+
				"which releases it only if it has the same nactor.cluster.key: "+
				"start this node before that node, or set another %s", purpose, port, err, settings.PortOfSerfPort(port), setting)
		}
	}
	if err != nil {
		return nil, n.listenError(purpose, setting, port, err)
	}
	return ln, nil
}

func (n *Node) inUseForUDP(addr string) bool {
	conn, err := n.env.Network.ListenUDP(addr)
	if err == nil {
		conn.Close()
	}
	return errno.Is(err, syscall.EADDRINUSE)
}

const releaseTimeout = 3 * time.Second

// requestRelease asks the node on this machine that has a port as its gossip port to release it.
func (n *Node) requestRelease(port int) {
	for _, host := range []string{cmp.Or(n.cfg.BindAddress, "127.0.0.1"), n.cfg.IP} {
		ctx, cancel := context.WithTimeout(n.stopping, releaseTimeout)
		err := gossipport.Release(ctx, hostPort(host, port), n.key)
		cancel()
		if err == nil {
			return
		}
		n.logs.Main.Info("no node has released the port", "address", hostPort(host, port), "err", err)
	}
}

// openGossipPort opens the gossip port. It also checks the actor port, because Proto.Actor panics
// if it cannot open that.
func (n *Node) openGossipPort() error {
	probe, err := n.bind("other nodes (actors)", "server.port", n.cfg.ActorPort())
	if err != nil {
		return err
	}
	probe.Close()
	host := ""
	if bind := n.ports.bindAddr(); bind.IsValid() {
		host = bind.String()
	}
	if err := n.gossip.Listen(host, n.cfg.SerfPort(), n.cfg.SerfPortReserved()); err != nil {
		return n.listenError("other nodes (gossip, UDP)", "server.port", n.cfg.SerfPort(), err)
	}
	return nil
}

func (n *Node) listenError(purpose, setting string, port int, err error) error {
	switch {
	case errno.Is(err, syscall.EADDRINUSE):
		derived := ""
		if offset := port - n.cfg.Port; setting == "server.port" && offset != 0 {
			derived = fmt.Sprintf(" (this port is server.port%+d, and nodes on one machine must be at least 2 apart)", offset)
		}
		return fmt.Errorf("listen for %s on port %d: %w; stop the process that uses it, or set another %s%s",
			purpose, port, err, setting, derived)
	case errno.Is(err, syscall.EACCES):
		return fmt.Errorf("listen for %s on port %d: %w; set another %s", purpose, port, err, setting)
	}
	return fmt.Errorf("listen for %s: %w; set server.address to an address of this machine, "+
		"or unset it to listen on all addresses", purpose, err)
}

// isLocal reports whether a connection comes from this machine. If the server is bound to one
// address, local CLI commands connect from that address.
func (n *Node) isLocal(from net.Addr) bool {
	tcp, ok := from.(*net.TCPAddr)
	return ok && (tcp.IP.IsLoopback() || tcp.IP.Equal(net.ParseIP(n.cfg.BindAddress)))
}

// ownNetworks returns the addresses of this machine and of the cluster's members, with this machine's IPv6 networks.
func (n *Node) ownNetworks() []netip.Prefix {
	all := network.Own(network.Interfaces())
	if !n.clustered {
		return all
	}
	nodes := n.java.MemberIPs()
	for _, m := range n.cluster.Membership().Members().All() {
		nodes = append(nodes, m.IP)
	}
	for _, ip := range nodes {
		all = append(all, netip.PrefixFrom(ip, ip.BitLen()))
	}
	return all
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
