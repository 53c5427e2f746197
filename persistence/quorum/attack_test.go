package quorum

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"nactor/persistence/storetest"
)

// rogueNode sends raft messages to the nodes without being a member.
type rogueNode struct {
	*raft.NetworkTransport
	id string
}

type rogueStream struct{ stream }

func (s rogueStream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	c, err := s.stream.Dial(to, timeout)
	if err == nil {
		_, err = c.Write([]byte{'A'})
	}
	return c, err
}

func (c *testCluster) rogueNode(id string) rogueNode {
	t := c.t
	t.Helper()
	l, err := c.listen()
	if err != nil {
		t.Fatal(err)
	}
	n := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: rogueStream{l}, MaxPool: 1, MaxRPCsInFlight: 1, Timeout: 2 * time.Second, Logger: hclog.NewNullLogger(),
	})
	t.Cleanup(func() { n.Close(); n.CloseStreams() })
	return rogueNode{n, id}
}

func (s rogueNode) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: 3, ID: []byte(s.id), Addr: []byte(s.id)}
}

// A few packets must not raise the term so far that no election can follow, depose a leader, or
// crash a process.
func TestRogueMessagesAreRejected(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader := c.leader()
		storetest.MustCommit(t, c.follower(), storetest.Instance(storetest.Key, 1))
		term := leader.raft.CurrentTerm()
		wantRejected := func(what string, err error) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), "rejected by the node") {
				t.Errorf("%s: %v", what, err)
			}
		}
		nonMember, member := c.rogueNode("stranger"), c.rogueNode(c.nodes[0].NodeID())
		entry := func(change func(*raft.Log)) []*raft.Log {
			e := &raft.Log{Index: 1000, Term: term, Data: []byte("x")}
			change(e)
			return []*raft.Log{e}
		}
		for i, n := range c.nodes {
			at, id := raft.ServerAddress(n.addr), raft.ServerID(n.NodeID())
			for _, claimedTerm := range []uint64{1, 1 << 40, math.MaxUint64} {
				wantRejected("AppendEntries", nonMember.AppendEntries(id, at, &raft.AppendEntriesRequest{RPCHeader: nonMember.header(), Term: claimedTerm}, &raft.AppendEntriesResponse{}))
				wantRejected("AppendEntries with an entry", nonMember.AppendEntries(id, at, &raft.AppendEntriesRequest{RPCHeader: nonMember.header(), Term: claimedTerm, Entries: entry(func(*raft.Log) {})}, &raft.AppendEntriesResponse{}))
				wantRejected("RequestVote", nonMember.RequestVote(id, at, &raft.RequestVoteRequest{RPCHeader: nonMember.header(), Term: claimedTerm, LeadershipTransfer: true}, &raft.RequestVoteResponse{}))
				wantRejected("RequestPreVote", nonMember.RequestPreVote(id, at, &raft.RequestPreVoteRequest{RPCHeader: nonMember.header(), Term: claimedTerm}, &raft.RequestPreVoteResponse{}))
				wantRejected("InstallSnapshot", nonMember.InstallSnapshot(id, at, &raft.InstallSnapshotRequest{RPCHeader: nonMember.header(), Term: claimedTerm, SnapshotVersion: 1, Size: 3}, &raft.InstallSnapshotResponse{}, bytes.NewReader([]byte("abc"))))
			}
			wantRejected("TimeoutNow", nonMember.TimeoutNow(id, at, &raft.TimeoutNowRequest{RPCHeader: nonMember.header()}, &raft.TimeoutNowResponse{}))
			wantRejected("no id", nonMember.TimeoutNow(id, at, &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3}}, &raft.TimeoutNowResponse{}))
			if i == 0 {
				continue
			}
			// With a member's id.
			for _, claimedTerm := range []uint64{1 << 40, math.MaxUint64} {
				wantRejected("implausible term", member.AppendEntries(id, at, &raft.AppendEntriesRequest{RPCHeader: member.header(), Term: claimedTerm}, &raft.AppendEntriesResponse{}))
				wantRejected("implausible term", member.RequestVote(id, at, &raft.RequestVoteRequest{RPCHeader: member.header(), Term: claimedTerm, LeadershipTransfer: true}, &raft.RequestVoteResponse{}))
			}
			for what, e := range map[string][]*raft.Log{
				"malformed configuration": entry(func(e *raft.Log) { e.Type = raft.LogConfiguration }),
				"unknown type":            entry(func(e *raft.Log) { e.Type = 77 }),
				"future term":             entry(func(e *raft.Log) { e.Term = term + 5 }),
				"index 0":                 entry(func(e *raft.Log) { e.Index = 0 }),
				"nothing":                 {nil},
			} {
				wantRejected(what, member.AppendEntries(id, at, &raft.AppendEntriesRequest{RPCHeader: member.header(), Term: term, Entries: e}, &raft.AppendEntriesResponse{}))
			}
			for what, q := range map[string]raft.InstallSnapshotRequest{
				"size":          {SnapshotVersion: 1, Size: -1},
				"version":       {SnapshotVersion: 9},
				"configuration": {SnapshotVersion: 1, Configuration: []byte("\xff\xff")},
			} {
				q.RPCHeader, q.Term = member.header(), term
				wantRejected(what, member.InstallSnapshot(id, at, &q, &raft.InstallSnapshotResponse{}, bytes.NewReader(nil)))
			}
		}
		storetest.MustCommit(t, c.nodes[1], storetest.Instance(storetest.Key, 2))
		for _, n := range c.nodes {
			if current := n.raft.CurrentTerm(); current != term {
				t.Errorf("term %d, was %d", current, term)
			}
		}
	})
}

// Any input costs a bounded amount of memory, and does not block other connections.
func TestGarbageOnThePort(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		victim := c.leader()
		storetest.MustCommit(t, c.follower(), storetest.Instance(storetest.Key, 1))
		term := victim.raft.CurrentTerm()
		client, err := c.listen()
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		send := func(b []byte) {
			conn, err := client.Dial(raft.ServerAddress(victim.addr), waitTimeout)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(300 * time.Millisecond))
			if _, err := conn.Write(b); err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, conn)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		huge := func(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
		for _, b := range [][]byte{
			{}, {0}, {'X', 1, 2}, {'A'}, {'F'}, []byte("GET / HTTP/1.1\r\n\r\n"),
			{'A', 255, 255, 255},
			append([]byte{'A', 0, 0xdf}, huge(math.MaxUint32)...),                                                       // a map of 2³² fields
			append(append([]byte{'A', 0, 0x81, 0xa7}, "Entries"...), append([]byte{0xdd}, huge(math.MaxUint32)...)...),  // an array of 2³² entries
			append(append([]byte{'A', 0, 0x81, 0xa6}, "Leader"...), append([]byte{0xc6}, huge(math.MaxUint32-1)...)...), // 4 GiB of bytes
			append(append([]byte{'A', 0, 0x81, 0xa6}, "Leader"...), append([]byte{0xdb}, huge(math.MaxInt32)...)...),
			append(append([]byte{'A', 2, 0x81, 0xa4}, "Size"...), append([]byte{0xd3}, bytes.Repeat([]byte{0x7f}, 8)...)...),
			append([]byte{'F'}, append(huge(math.MaxUint32), 0, 0, 0, 0)...),
			append([]byte{'F'}, append(huge(8<<20), 1, 2, 3, 4, 5, 6)...),
			append([]byte{'F'}, append(huge(3), 0, 0, 0, 0, 1, 1, 1)...),
		} {
			send(b)
		}
		rng := rand.New(rand.NewPCG(1, 2))
		for range 30 {
			b := make([]byte, 1+rng.IntN(4000))
			for i := range b {
				b[i] = byte(rng.Uint32())
			}
			b[0] = []byte{'A', 'F'}[rng.IntN(2)]
			if len(b) > 1 && rng.IntN(2) == 0 {
				b[1] = byte(rng.IntN(6))
			}
			send(b)
		}
		runtime.ReadMemStats(&after)
		if grown := (after.TotalAlloc - before.TotalAlloc) >> 20; grown > 200 {
			t.Errorf("%d MiB were allocated", grown)
		}

		// Connections that send nothing, or only a byte or two.
		var open []net.Conn
		for i := range 1000 {
			conn, err := client.Dial(raft.ServerAddress(victim.addr), waitTimeout)
			if err != nil {
				t.Fatal(err)
			}
			open = append(open, conn)
			_, _ = conn.Write([][]byte{{}, {'A'}, {'A', 0}, {'F', 0}}[i%4])
		}
		other := c.follower()
		other.crash(t)
		c.start(other)
		storetest.MustCommit(t, other, storetest.Instance(storetest.Key, 4)) // over new connections
		storetest.MustCommit(t, c.follower(), storetest.Instance(storetest.Key, 2))
		for _, conn := range open {
			conn.Close()
		}
		storetest.MustCommit(t, victim, storetest.Instance(storetest.Key, 3))
		for _, n := range c.nodes {
			if n.raft.CurrentTerm() != term {
				t.Error("there was an election")
			}
		}
	})
}
