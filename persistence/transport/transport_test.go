package transport

import (
	"bytes"
	"errors"
	"io"
	"math"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/test/bufconn"
)

// A response with an implausible term is rejected, whether from a member or another node at its
// address.
func TestImplausibleResponseTerm(t *testing.T) {
	g := &Transport{node: Node{
		Term: func() uint64 { return 7 }, AddressOf: func(raft.ServerID) (string, bool) { return "", false }, CheckPeer: func(raft.ServerID) error { return nil },
		OnContact: func(raft.ServerID) {}, Warn: func(string, ...any) {},
	}}
	for term, ok := range map[uint64]bool{3: true, 8: true, 7 + maxTermJump: true, 8 + maxTermJump: false, math.MaxUint64: false} {
		if err := g.send("a", "b", new(raft.RPCHeader), &term, func(raft.ServerAddress) error { return nil }); (err == nil) != ok {
			t.Errorf("%d: %v", term, err)
		}
	}
}

// A snapshot makes its receiver discard its log, so it must not go to another node at a member's address.
func TestSnapshotOnlyToItsMember(t *testing.T) {
	for responder, want := range map[string]int{"member": 1, "other": 0} {
		peer := &snapshotPeer{id: responder}
		g := &Transport{inner: peer, node: Node{
			Term: func() uint64 { return 7 }, AddressOf: func(raft.ServerID) (string, bool) { return "", false }, CheckPeer: func(raft.ServerID) error { return nil },
			OnContact: func(raft.ServerID) {}, Leads: func(raft.ServerID, uint64) bool { return false },
		}}
		err := g.InstallSnapshot("member", "address", &raft.InstallSnapshotRequest{Term: 7}, &raft.InstallSnapshotResponse{}, nil)
		if peer.snapshots != want || (err == nil) != (want == 1) {
			t.Errorf("%s responds: it got %d snapshots, want %d: %v", responder, peer.snapshots, want, err)
		}
	}
}

type snapshotPeer struct {
	raft.Transport
	id        string
	snapshots int
}

func (p *snapshotPeer) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	r.ID = []byte(p.id)
	return nil
}

func (p *snapshotPeer) InstallSnapshot(raft.ServerID, raft.ServerAddress, *raft.InstallSnapshotRequest, *raft.InstallSnapshotResponse, io.Reader) error {
	p.snapshots++
	return nil
}

// A lagging member is sent no more at a time than it can store before the timeout.
func TestLimitEntries(t *testing.T) {
	entries := func(sizes ...int) *raft.AppendEntriesRequest {
		m := &raft.AppendEntriesRequest{}
		for i, n := range sizes {
			m.Entries = append(m.Entries, &raft.Log{Index: uint64(i + 1), Data: make([]byte, n)})
		}
		return m
	}
	for _, tt := range []struct {
		sizes []int
		sent  int
	}{
		{nil, 0},
		{[]int{10, 10}, 2},
		{[]int{maxSendBytes, 1}, 1},
		{[]int{maxSendBytes + 1, 1}, 1},
		{[]int{maxSendBytes / 2, maxSendBytes / 2, 1}, 2},
	} {
		m := entries(tt.sizes...)
		if limitEntries(m); len(m.Entries) != tt.sent {
			t.Errorf("%v: %d entries", tt.sizes, len(m.Entries))
		}
	}
}

func TestForwardFrames(t *testing.T) {
	var b bytes.Buffer
	body := []byte("a request")
	if err := writeFrame(&b, body); err != nil {
		t.Fatal(err)
	}
	intact := slices.Clone(b.Bytes())
	if got, err := readFrame(bytes.NewReader(intact), 100); err != nil || !bytes.Equal(got, body) {
		t.Errorf("%q %v", got, err)
	}
	for i := range intact {
		if _, err := readFrame(bytes.NewReader(intact[:i]), 100); err == nil {
			t.Errorf("a frame truncated to %d bytes was accepted", i)
		}
		bad := slices.Clone(intact)
		bad[i] ^= 1
		if _, err := readFrame(bytes.NewReader(bad), 100); err == nil {
			t.Errorf("a frame with byte %d corrupted was accepted", i)
		}
	}
	if _, err := readFrame(bytes.NewReader(intact), 5); err == nil {
		t.Error("a frame over the limit was accepted")
	}
}

// The number of connections that send nothing is bounded: the oldest are evicted.
func TestPendingConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := bufconn.Listen(1)
		m := newMux(listenOnly{l}, nil, func(string, ...any) {})
		m.start()
		defer m.Close()
		first, err := l.Dial()
		if err != nil {
			t.Fatal(err)
		}
		defer first.Close()
		for range maxPending {
			c, err := l.Dial()
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		begin := time.Now()
		if _, err := first.Read(make([]byte, 1)); err == nil || time.Since(begin) > 0 {
			t.Errorf("the oldest connection is still open: %v", err)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if n := len(m.pending); n > maxPending {
			t.Errorf("%d connections are pending", n)
		}
	})
}

// listenOnly is a stream that cannot dial.
type listenOnly struct{ net.Listener }

func (listenOnly) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, errors.New("dialing is disabled")
}

// After a timeout the pooled connections to a peer are closed, but not one that is in use, or that
// has worked meanwhile.
func TestTimeoutClosesIdleConnections(t *testing.T) {
	m := newMux(nil, nil, nil)
	conn := func(idle bool) *muxConn {
		local, _ := net.Pipe()
		c := &muxConn{Conn: local, m: m, to: "peer"}
		c.idle.Store(idle)
		m.open[0][c] = true
		return c
	}
	stalled, pooled, busy := conn(false), conn(true), conn(false)
	working := conn(true)
	working.touch()
	_ = stalled.SetDeadline(time.Now())
	_, _ = stalled.Read(make([]byte, 1))
	if m.open[0][pooled] || !m.open[0][busy] || !m.open[0][working] {
		t.Errorf("open: the pooled connection %v, the busy one %v, the working one %v", m.open[0][pooled], m.open[0][busy], m.open[0][working])
	}
}

// alertingConn writes before it closes, as TLS does.
type alertingConn struct{ net.Conn }

func (c alertingConn) NetConn() net.Conn { return c.Conn }

func (c alertingConn) Close() error {
	_ = c.SetWriteDeadline(time.Now().Add(5 * time.Second))
	_, _ = c.Write([]byte("alert"))
	return c.Conn.Close()
}

func TestAbortDoesNotWaitForAFullBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full, _ := net.Pipe()
		began := time.Now()
		abort(alertingConn{full})
		if took := time.Since(began); took > 0 {
			t.Errorf("abort took %v", took)
		}
	})
}
