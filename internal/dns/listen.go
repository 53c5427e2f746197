package dns

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sync/errgroup"

	"nactor/internal/sys/ipaddr"
)

const (
	// These limits bound the memory. Beyond them, queries and connections wait in the kernel.
	maxWaiting     = 512 // forwarded UDP queries
	maxConnections = 512

	// tcpTimeout is how long a client may take to send its next query, or to read a response.
	tcpTimeout = 5 * time.Second
	// readBuffer holds a burst of about a thousand queries, if the kernel allows that size.
	readBuffer = 1 << 20
	// errorPause follows an error of a socket, such as a lack of file descriptors.
	errorPause = 10 * time.Millisecond
)

// Port is a UDP socket and a TCP listener at the same address.
type Port struct {
	UDP *net.UDPConn
	TCP net.Listener
}

// Listen opens a port. For 0, it picks a port that is free for both protocols.
func Listen(host string, port int) (*Port, error) {
	const maxAttempts = 20
	for attempt := 1; ; attempt++ {
		p, err := listen(ipaddr.JoinHostPort(host, port))
		if err == nil || port != 0 || attempt == maxAttempts {
			return p, err
		}
	}
}

func listen(address string) (*Port, error) {
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(tcp.Addr().(*net.TCPAddr).AddrPort()))
	if err != nil {
		tcp.Close()
		return nil, err
	}
	// A response must come from the address that was queried, so a socket on all addresses must report
	// that address. Not every system and address family has these options.
	if udp.LocalAddr().(*net.UDPAddr).IP.IsUnspecified() {
		_ = ipv4.NewPacketConn(udp).SetControlMessage(ipv4.FlagDst, true)
		_ = ipv6.NewPacketConn(udp).SetControlMessage(ipv6.FlagDst, true)
	}
	_ = udp.SetReadBuffer(readBuffer)
	return &Port{udp, tcp}, nil
}

// Close may be called more than once.
func (p *Port) Close() {
	p.UDP.Close()
	p.TCP.Close()
}

// Serve answers the queries on a port until ctx is done, and then closes the port.
func (s *Server) Serve(ctx context.Context, p *Port) {
	context.AfterFunc(ctx, p.Close)
	var wg sync.WaitGroup
	wg.Go(func() { s.serveUDP(ctx, p.UDP) })
	wg.Go(func() { s.serveTCP(ctx, p.TCP) })
	wg.Wait()
}

func (s *Server) serveUDP(ctx context.Context, conn *net.UDPConn) {
	var forwards errgroup.Group
	forwards.SetLimit(maxWaiting)
	defer forwards.Wait()
	cpu := &share{admission: s.admission}
	in, out := make([]byte, maxQuery), &response{packed: make([]byte, 2*maxDatagram)} // packing needs the uncompressed size
	for {
		n, session, err := dns.ReadFromSessionUDP(conn, in)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // on Windows, a datagram that is too large
			continue
		}
		reply := func(q *query, buf *response) []byte {
			resp := s.respond(ctx, q, buf)
			_, _ = dns.WriteToSessionUDP(conn, resp, session) // the client retries
			return resp
		}
		cpu.run(ctx, func() []byte {
			switch q := s.parse(in[:n], session.RemoteAddr().(*net.UDPAddr).AddrPort().Addr(), false); {
			case q == nil:
			case q.forward:
				forwards.Go(func() error {
					reply(q, new(response))
					return nil
				})
			default:
				return reply(q, out)
			}
			return nil
		})
	}
}

func (s *Server) serveTCP(ctx context.Context, ln net.Listener) {
	var connections errgroup.Group
	connections.SetLimit(maxConnections)
	defer connections.Wait()
	cpu := &share{admission: s.admission}
	for {
		conn, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(errorPause)
			continue
		}
		connections.Go(func() error {
			s.serveConn(ctx, conn, cpu)
			return nil
		})
	}
}

func (s *Server) serveConn(ctx context.Context, conn net.Conn, cpu *share) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	messages, in := &dns.Conn{Conn: conn}, make([]byte, maxQuery)
	from := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()
	for {
		_ = conn.SetReadDeadline(time.Now().Add(tcpTimeout)) // if that fails, so does Read
		n, err := messages.Read(in)
		if err != nil {
			return
		}
		var resp []byte
		switch q := s.parse(in[:n], from, true); {
		case q == nil:
		case q.forward:
			resp = s.respond(ctx, q, new(response))
		default:
			resp = cpu.run(ctx, func() []byte { return s.respond(ctx, q, new(response)) })
		}
		if resp == nil {
			return
		}
		_ = conn.SetWriteDeadline(time.Now().Add(tcpTimeout))
		if _, err := messages.Write(resp); err != nil {
			return
		}
	}
}
