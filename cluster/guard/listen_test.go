package guard

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func listen(t testing.TB, key Key, filter Filter) *Listener {
	t.Helper()
	l, err := Listen("127.0.0.1:0", key, filter)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	return l
}

// serveEcho echoes on every connection of l, until l is closed.
func serveEcho(t testing.TB, l net.Listener) {
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				if !errors.Is(err, net.ErrClosed) {
					t.Errorf("accept: %v", err)
				}
				return
			}
			wg.Go(func() {
				defer c.Close()
				io.Copy(c, c)
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		wg.Wait()
	})
}

const ping = "longer than the head of a TLS record"

// checkEcho returns an error unless the peer on c echoes.
func checkEcho(c net.Conn) error {
	if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	if _, err := c.Write([]byte(ping)); err != nil {
		return err
	}
	got := make([]byte, len(ping))
	if _, err := io.ReadFull(c, got); err != nil {
		return err
	}
	if string(got) != ping {
		return errors.New("unexpected response: " + string(got))
	}
	return nil
}

func dialAndEcho(addr string, key Key) error {
	c, err := Dial(context.Background(), addr, key)
	if err != nil {
		return err
	}
	defer c.Close()
	return checkEcho(c)
}

func TestPeersReachEachOther(t *testing.T) {
	for name, key := range map[string]Key{"plain": {}, "with a key": keyA()} {
		t.Run(name, func(t *testing.T) {
			l := listen(t, key, Filter{})
			serveEcho(t, l)
			for range 3 {
				if err := dialAndEcho(l.Addr().String(), key); err != nil {
					t.Error(err)
				}
			}
			if r := l.Rejected(); len(r) > 0 {
				t.Errorf("rejected %v", r)
			}
		})
	}
}

func TestUnauthenticatedClients(t *testing.T) {
	var log logBuffer
	l := listen(t, keyA(), Filter{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	serveEcho(t, l)
	addr := l.Addr().String()

	t.Run("another key", func(t *testing.T) {
		err := dialAndEcho(addr, keyB())
		if !errors.Is(err, ErrKeyMismatch) || !strings.Contains(err.Error(), addr) ||
			!strings.Contains(err.Error(), "the cluster key differs: set nactor.cluster.key to the same secret on every node") {
			t.Error(err)
		}
		eventually(t, "counted", func() bool { return l.Rejected()[ReasonKey] == 1 })
	})
	t.Run("another key, without verifying the server", func(t *testing.T) {
		cfg := keyB().ClientTLS()
		cfg.VerifyConnection = nil
		if err := dialTLSAndEcho(t, addr, cfg); err == nil {
			t.Error("the connection was accepted")
		}
		eventually(t, "counted", func() bool { return l.Rejected()[ReasonKey] == 2 })
	})
	t.Run("TLS without a certificate", func(t *testing.T) {
		if err := dialTLSAndEcho(t, addr, &tls.Config{InsecureSkipVerify: true}); err == nil {
			t.Error("the connection was accepted")
		}
		eventually(t, "counted", func() bool { return l.Rejected()[ReasonKey] == 3 })
	})
	t.Run("our certificate without its private key", func(t *testing.T) {
		cfg := keyB().ClientTLS()
		cfg.VerifyConnection = nil
		cfg.Certificates[0].Certificate = keyA().s.cert.Certificate
		if err := dialTLSAndEcho(t, addr, cfg); err == nil {
			t.Error("the connection was accepted")
		}
		eventually(t, "counted", func() bool { return total(l.Rejected()) == 4 })
	})
	t.Run("TLS 1.2", func(t *testing.T) {
		cfg := keyA().ClientTLS()
		cfg.MinVersion, cfg.MaxVersion = 0, tls.VersionTLS12
		if err := dialTLSAndEcho(t, addr, cfg); err == nil {
			t.Error("the connection was accepted")
		}
		eventually(t, "counted", func() bool { return total(l.Rejected()) == 5 })
	})
	t.Run("plain", func(t *testing.T) {
		if err := dialAndEcho(addr, Key{}); err == nil {
			t.Error("the connection was accepted")
		}
		eventually(t, "counted", func() bool { return l.Rejected()[ReasonPlaintext] == 1 })
	})
	t.Run("a probe", func(t *testing.T) {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		eventually(t, "counted", func() bool { return l.Rejected()[ReasonClosed] == 1 })
	})
	t.Run("peers are still accepted", func(t *testing.T) {
		if err := dialAndEcho(addr, keyA()); err != nil {
			t.Error(err)
		}
	})
	if n := strings.Count(log.String(), "\n"); n != 1 || !strings.Contains(log.String(), "the cluster key differs") {
		t.Errorf("%d lines:\n%s", n, log.String())
	}
}

func total(counts map[string]uint64) (n uint64) {
	for _, c := range counts {
		n += c
	}
	return n
}

func dialTLSAndEcho(t *testing.T, addr string, cfg *tls.Config) error {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return checkEcho(tls.Client(c, cfg))
}

func TestWrongListeners(t *testing.T) {
	t.Run("a peer without a key", func(t *testing.T) {
		l := listen(t, Key{}, Filter{})
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() {
			if c, err := l.Accept(); err == nil {
				c.Write([]byte("I never heard of TLS"))
				io.Copy(io.Discard, c)
				c.Close()
			}
		})
		if err := dialAndEcho(l.Addr().String(), keyA()); err == nil || !strings.Contains(err.Error(), "set nactor.cluster.key on that node too") {
			t.Error(err)
		}
	})
	t.Run("a peer that hangs up", func(t *testing.T) {
		l := listen(t, keyA(), Filter{Allowed: func(netip.Addr) bool { return false }})
		if err := dialAndEcho(l.Addr().String(), keyA()); err == nil || !strings.Contains(err.Error(), "is this node one of its members?") {
			t.Error(err)
		}
	})
	t.Run("a peer that never responds", func(t *testing.T) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		if c, err := Dial(ctx, l.Addr().String(), keyA()); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(c, err)
		}
	})
}

func TestAddresses(t *testing.T) {
	t.Run("filter", func(t *testing.T) {
		var allow atomic.Bool
		l := listen(t, keyA(), Filter{Allowed: func(a netip.Addr) bool { return allow.Load() && a == netip.MustParseAddr("127.0.0.1") }})
		serveEcho(t, l)
		if err := dialAndEcho(l.Addr().String(), keyA()); err == nil || l.Rejected()[ReasonAddress] != 1 {
			t.Error(err, l.Rejected())
		}
		allow.Store(true)
		if err := dialAndEcho(l.Addr().String(), keyA()); err != nil {
			t.Error(err)
		}
	})
	t.Run("no key, another machine", func(t *testing.T) {
		inner := newFakeListener()
		l := NewListener(inner, Key{}, Filter{})
		defer l.Close()
		local, remote := net.Pipe()
		defer remote.Close()
		inner.push(connFrom{local, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 7}})
		if _, err := remote.Read(make([]byte, 1)); err != io.EOF {
			t.Error(err)
		}
		if l.Rejected()[ReasonAddress] != 1 {
			t.Error(l.Rejected())
		}
	})
	t.Run("no key, to another machine", func(t *testing.T) {
		host := proctest.OwnAddress(t)
		inner, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			t.Fatal(err)
		}
		defer inner.Close()
		if c, err := Dial(context.Background(), inner.Addr().String(), Key{}); !errors.Is(err, ErrNoKey) {
			t.Error(c, err)
		}
	})
}

// 500 idle connections do not lock out a peer, hold a bounded number of goroutines, and are closed
// with the listener.
func TestHalfOpen(t *testing.T) {
	tier.CI(t)
	l := listen(t, keyA(), Filter{})
	serveEcho(t, l)
	const n = 500
	var idle [n]net.Conn
	for i := range idle {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		idle[i] = c
	}
	if err := dialAndEcho(l.Addr().String(), keyA()); err != nil {
		t.Error(err)
	}
	// The peer's connection is no longer pending. Of 501 connections, at most 256 remain.
	eventually(t, "the oldest are evicted", func() bool { return l.Rejected()[ReasonEvicted] == n+1-maxPending })
	idle[0].SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := idle[0].Read(make([]byte, 1)); err != io.EOF && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the oldest connection: %v", err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	idle[n-1].SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := idle[n-1].Read(make([]byte, 1)); err == nil || errors.Is(err, syscall.ETIMEDOUT) {
		t.Errorf("the newest connection: %v", err)
	}
}

// Connections that nobody accepts are bounded too.
func TestNobodyAccepts(t *testing.T) {
	tier.CI(t)
	for name, key := range map[string]Key{"plain": {}, "with a key": keyA()} {
		t.Run(name, func(t *testing.T) {
			l := listen(t, key, Filter{})
			for range maxPending + 10 {
				c, err := Dial(t.Context(), l.Addr().String(), key)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
			}
			eventually(t, "the oldest are evicted", func() bool { return l.Rejected()[ReasonEvicted] == 10 })
			c, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			c.Close()
		})
	}
}

// fakeListener accepts the connections and errors pushed to it.
type fakeListener struct {
	next   chan any
	closed chan struct{}
	once   sync.Once
}

func newFakeListener() *fakeListener {
	return &fakeListener{next: make(chan any), closed: make(chan struct{})}
}

func (f *fakeListener) push(x any) { f.next <- x }

func (f *fakeListener) Accept() (net.Conn, error) {
	select {
	case x := <-f.next:
		if err, ok := x.(error); ok {
			return nil, &net.OpError{Op: "accept", Net: "tcp", Err: err}
		}
		return x.(net.Conn), nil
	case <-f.closed:
		return nil, net.ErrClosed
	}
}

func (f *fakeListener) Close() error {
	f.once.Do(func() { close(f.closed) })
	return nil
}

func (f *fakeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

// connFrom is a connection with a given remote address.
type connFrom struct {
	net.Conn
	addr net.Addr
}

func (c connFrom) RemoteAddr() net.Addr { return c.addr }

func TestTemporaryAcceptErrors(t *testing.T) {
	inner := newFakeListener()
	l := NewListener(inner, Key{}, Filter{})
	for _, err := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ECONNABORTED, syscall.EMFILE, syscall.ENOBUFS, syscall.ENOMEM} {
		inner.push(err)
	}
	local, remote := net.Pipe()
	defer remote.Close()
	inner.push(connFrom{local, &net.TCPAddr{IP: net.IPv6loopback}})
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	if n := l.Rejected()[ReasonResources]; n != 6 {
		t.Errorf("counted %d", n)
	}
	inner.push(syscall.EMFILE) // Close interrupts the backoff
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
}

func TestPermanentAcceptError(t *testing.T) {
	inner := newFakeListener()
	l := NewListener(inner, Key{}, Filter{})
	defer l.Close()
	inner.push(syscall.EBADF)
	for range 2 {
		if _, err := l.Accept(); !errors.Is(err, syscall.EBADF) {
			t.Error(err)
		}
	}
}

// Packets from an unauthenticated client must not change a raft node's term.
func TestRaftStream(t *testing.T) {
	stream := func(key Key) (*Stream, *raft.NetworkTransport) {
		s, err := NewStream(listen(t, key, Filter{}), "node-1.example:7850")
		if err != nil {
			t.Fatal(err)
		}
		nt := raft.NewNetworkTransport(s, 1, time.Minute, io.Discard)
		t.Cleanup(func() {
			nt.CloseStreams() // Close leaves the pooled connections to the garbage collector
			nt.Close()
		})
		return s, nt
	}
	server, transport := stream(keyA())
	if a := transport.LocalAddr(); a != "node-1.example:7850" {
		t.Errorf("advertises %s", a)
	}
	var received atomic.Int32
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case rpc := <-transport.Consumer():
				received.Add(1)
				rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
			case <-done:
				return
			}
		}
	})
	defer wg.Wait()
	defer close(done)

	at := raft.ServerAddress(server.Listener.Addr().String())
	request := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("x"), Addr: []byte("x")}, Term: 1<<64 - 1}
	for name, key := range map[string]Key{"without a key": {}, "with another key": keyB()} {
		_, outsider := stream(key)
		var response raft.AppendEntriesResponse
		if err := outsider.AppendEntries("x", at, request, &response); err == nil {
			t.Errorf("%s: got the response %v", name, response)
		}
	}
	if n := received.Load(); n != 0 {
		t.Errorf("raft received %d unauthenticated requests", n)
	}
	_, peer := stream(keyA())
	var response raft.AppendEntriesResponse
	if err := peer.AppendEntries("x", at, request, &response); err != nil || !response.Success {
		t.Errorf("a peer: %v, %v", response, err)
	}

	for _, bad := range []string{"", "7850", ":7850", "node-1"} {
		if _, err := NewStream(server.Listener, bad); err == nil {
			t.Errorf("advertises %q", bad)
		}
	}
}

// logBuffer is a log destination that is safe for concurrent use.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func (l *logBuffer) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.b.Reset()
}
