package bench

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"nactor/internal/sys/network"
	"nactor/test/harness/simnet"
)

// generateFrom puts the load generator on a simulated machine, and returns the context to run it with.
func generateFrom(t *testing.T, host *simnet.Host) context.Context {
	ctx := network.With(t.Context(), host.Network())
	newPoller = func() (poller, error) { return &simPoller{ctx: ctx, arrivals: make(chan arrival)}, nil }
	t.Cleanup(func() {
		newPoller = newEpoller
		host.Kill()
		time.Sleep(time.Second) // virtual: the servers notice
	})
	return ctx
}

// simPoller is a [poller] on a simulated network.
type simPoller struct {
	ctx      context.Context
	arrivals chan arrival
	ticks    <-chan time.Time
}

// arrival is the result of one read.
type arrival struct {
	socket *simSocket
	data   []byte
	err    error
}

func (p *simPoller) dial(to *net.TCPAddr, id int) (socket, error) {
	conn, err := network.DialContext(p.ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	s := &simSocket{conn: conn, id: id}
	go p.receive(s)
	return s, nil
}

func (p *simPoller) startDial(to *net.TCPAddr, id int) (socket, error) { return p.dial(to, id) }

func (p *simPoller) receive(s *simSocket) {
	buf := make([]byte, 4096)
	for {
		n, err := s.conn.Read(buf)
		select {
		case p.arrivals <- arrival{s, slices.Clone(buf[:n]), err}:
		case <-p.ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

func (p *simPoller) tick(interval time.Duration) error {
	p.ticks = time.Tick(interval)
	return nil
}

func (p *simPoller) wait(timeout time.Duration, readable func(id int) error) error {
	select {
	case a := <-p.arrivals:
		a.socket.unread = a
		return readable(a.socket.id)
	case <-p.ticks:
	case <-time.After(timeout):
	}
	return nil
}

func (p *simPoller) close() {}

type simSocket struct {
	conn   net.Conn
	id     int
	unread arrival
}

func (s *simSocket) read(b []byte) (int, error) {
	a := s.unread
	s.unread = arrival{}
	return copy(b, a.data), a.err
}

func (s *simSocket) write(b []byte) error {
	_, err := s.conn.Write(b)
	return err
}

func (s *simSocket) close() { s.conn.Close() }

func (*simSocket) enableTimestamps() error { return errors.ErrUnsupported }

func (*simSocket) readStamped([]byte) (int, time.Time, error) {
	return 0, time.Time{}, errors.ErrUnsupported
}
