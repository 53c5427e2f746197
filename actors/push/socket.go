package push

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/valyala/fastjson"

	"nactor/internal/sys/egress"
	"nactor/internal/sys/network"
)

// Sizes of the queues between the socket's goroutines and the push actor. Overflow is dropped and
// counted: a lost packet or acknowledgement only costs a retry. The retry comes 10 s later, so the
// queues have room for a service to which all clients of a node subscribe.
const (
	sendQueue = 16_384
	ackQueue  = 16_384
)

// ack identifies an acknowledgement by its sender and packet.
type ack struct {
	from netip.AddrPort
	ref  int64
}

type datagram struct {
	to   netip.AddrPort
	data []byte
}

// socket is the UDP socket with a goroutine for each direction, so that the actor never
// waits for the kernel.
type socket struct {
	conn    network.UDPConn
	out     chan datagram
	acks    chan ack
	waiting atomic.Bool // the actor has been notified of queued acks
	wake    func()
	done    chan struct{}
	wg      sync.WaitGroup
	dropped atomic.Int64
}

// openSocket opens a socket on an ephemeral port of addr. Call run to start it.
func openSocket(n network.Network, addr string) (*socket, error) {
	conn, err := n.ListenUDP((&net.UDPAddr{IP: net.ParseIP(addr)}).String())
	if err != nil {
		return nil, fmt.Errorf("open the UDP socket for pushes: %w", err)
	}
	return &socket{
		conn: conn, out: make(chan datagram, sendQueue), acks: make(chan ack, ackQueue), done: make(chan struct{}),
	}, nil
}

// run starts the goroutines; close stops them. wake is called when acknowledgements are ready for
// drain.
func (s *socket) run(wake func()) {
	s.wake = wake
	s.wg.Go(s.write)
	s.wg.Go(s.read)
}

func (s *socket) send(to netip.AddrPort, data []byte) {
	select {
	case s.out <- datagram{to, data}:
	default:
		s.dropped.Add(1)
	}
}

// drain calls each for every queued acknowledgement.
func (s *socket) drain(each func(ack)) {
	s.waiting.Store(false)
	for {
		select {
		case a := <-s.acks:
			each(a)
		default:
			return
		}
	}
}

func (s *socket) close() {
	close(s.done)
	s.conn.Close()
	s.wg.Wait()
}

func (s *socket) write() {
	for {
		select {
		case d := <-s.out:
			if egress.Check(d.to) == nil {
				// An unreachable client shows as a missing acknowledgement.
				s.conn.WriteToUDPAddrPort(d.data, d.to)
			}
		case <-s.done:
			return
		}
	}
}

func (s *socket) read() {
	buf := make([]byte, 2048)
	var parser fastjson.Parser
	for {
		n, from, err := s.conn.ReadFromUDPAddrPort(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue // an ICMP error of an earlier datagram
		}
		ref, ok := parseAck(&parser, buf[:n])
		if !ok {
			s.dropped.Add(1)
			continue
		}
		select {
		case s.acks <- ack{netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port()), ref}:
			if !s.waiting.Swap(true) {
				s.wake()
			}
		default:
			s.dropped.Add(1)
		}
	}
}

// parseAck reads a client's acknowledgement: {"type":"push-ack","lastRefTime":N,…} with N
// as a string (Java, Go) or a number (Node).
func parseAck(p *fastjson.Parser, b []byte) (ref int64, ok bool) {
	v, err := p.ParseBytes(b)
	if err != nil || string(v.GetStringBytes("type")) != "push-ack" {
		return 0, false
	}
	if s := v.GetStringBytes("lastRefTime"); s != nil {
		ref, err = strconv.ParseInt(string(s), 10, 64)
		return ref, err == nil
	}
	n := v.Get("lastRefTime")
	if n == nil {
		return 0, false
	}
	ref, err = n.Int64()
	return ref, err == nil
}
