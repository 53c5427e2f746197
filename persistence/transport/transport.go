// Package transport carries the traffic between members of the raft cluster on one port: raft's
// messages, each of which it validates, and forwarded requests.
package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nactor/persistence/entries"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// maxTermJump is how far a message's term may be ahead of this node's. An election adds one, so
// even a member that was down for years is not that far behind. Without a limit, a single message
// could raise the term to its maximum. No election could follow, even after a restart, since terms
// are persisted.
const maxTermJump = 1_000_000

// Size limits of incoming messages.
const (
	maxEntries  = 1024
	maxEntry    = entries.MaxSize + 4096
	maxAppend   = 256 << 20 // all entries of a message
	maxSnapshot = 64 << 30
)

// Transport sits between raft and the network, and validates messages in both directions. Raft
// obeys any message regardless of its sender, and panics on some malformed ones.
type Transport struct {
	Forwarder
	node    Node
	inner   raft.Transport
	preVote raft.WithPreVote
	mux     *mux    // nil in a simulation
	router  *router // nil without [Node.Relays]

	responses  responses
	progress   progress
	heartbeats chan raft.RPC // acknowledged, and queued for raft

	newerLeader   atomic.Pointer[raft.AppendEntriesRequest] // the last heartbeat of a later term
	lastHeartbeat atomic.Pointer[time.Time]

	out          chan raft.RPC
	disconnected atomic.Bool // all traffic is blocked
	closed       chan struct{}
	once         sync.Once
	done         sync.WaitGroup

	mu       sync.Mutex // guards closing and inFlight.Add
	closing  bool
	inFlight sync.WaitGroup // outgoing RPCs that await a response
}

// Node has the callbacks through which a [Transport] queries and notifies its node. They must not
// block.
type Node struct {
	ID          raft.ServerID
	Member      func(raft.ServerID) bool // whether to accept its messages
	MayVoteFor  func(candidate raft.ServerID) bool
	Abstains    func() bool // optional: this node must neither vote nor campaign
	MayCampaign func() bool // optional: if false, this node votes but asks for no votes
	Term        func() uint64
	FirstIndex  func() (uint64, error)                         // optional: of the log
	Leads       func(follower raft.ServerID, term uint64) bool // whether this node is its leader in that term
	CheckSpace  func(need int64) error                         // fails if the disk has no room for need bytes
	MakeRoom    func(snapshot int64) error                     // likewise for installing a snapshot of that size
	OnCommit    func(commit uint64)                            // a leader reported its commit index
	OnMissed    func(index uint64)                             // there was no space for the entries up to index
	OnContact   func(raft.ServerID)
	AddressOf   func(raft.ServerID) (string, bool)     // where to dial it
	CheckPeer   func(raft.ServerID) error              // fails if this node must not communicate with it
	CheckLog    func(*raft.AppendEntriesRequest) error // optional: fails if the entries must not be stored
	Serve       func(request []byte) []byte
	Gossip      func(net.Conn)                    // optional: takes over a connection of [KindGossip], and may block
	Relays      *Relays                           // optional
	Warn        func(message string, args ...any) // for events that any peer can trigger
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// rpcTimeout is how long an RPC may make no progress, as during the peer's fsync.
const rpcTimeout = 5 * time.Second

// maxPool is the number of idle connections that raft, or the forwarder, keeps to a member.
const maxPool = 3

// Open returns a transport over stream. It accepts connections after [Transport.Start].
func Open(stream raft.StreamLayer, n Node, logger hclog.Logger) (*Transport, error) {
	m := newMux(stream, n.Serve, n.Warn)
	m.gossip = n.Gossip
	if n.Relays != nil {
		m.router = newRouter(n.Relays, m)
	}
	t, err := Wrap(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: m, MaxPool: maxPool, MaxRPCsInFlight: 1, Timeout: rpcTimeout, Logger: logger,
	}), &streamForwarder{m: m}, n)
	if err == nil {
		t.mux = m
		t.router = m.router
	}
	return t, err
}

// Wrap returns a transport on top of inner. Tests with virtual time use it directly.
func Wrap(inner raft.Transport, f Forwarder, n Node) (*Transport, error) {
	preVote, ok := inner.(raft.WithPreVote)
	if !ok {
		return nil, errors.New("the transport does not support pre-vote")
	}
	return &Transport{
		Forwarder: f, node: n, inner: inner, preVote: preVote,
		heartbeats: make(chan raft.RPC, 1), out: make(chan raft.RPC), closed: make(chan struct{}),
	}, nil
}

// Disconnect blocks all further traffic. It is called when this node has failed.
func (t *Transport) Disconnect() { t.disconnected.Store(true) }

// Disconnected reports whether [Transport.Disconnect] was called.
func (t *Transport) Disconnected() bool { return t.disconnected.Load() }

// Start begins to pass incoming messages to raft, until Close.
func (t *Transport) Start() {
	if t.mux != nil {
		t.mux.start()
	}
	t.done.Go(func() {
		for {
			select {
			case rpc := <-t.inner.Consumer():
				if t.check(rpc) {
					t.deliver(t.skipCompactedCheck(rpc))
				}
			case rpc := <-t.heartbeats:
				t.deliver(rpc)
			case <-t.closed:
				return
			}
		}
	})
}

// deliver hands a message to raft's main loop.
func (t *Transport) deliver(rpc raft.RPC) {
	select {
	case t.out <- rpc:
	case <-t.closed:
		rpc.Respond(nil, raft.ErrTransportShutdown)
	}
}

// Campaign makes the local raft start an election immediately, as in a leadership transfer.
func (t *Transport) Campaign(self raft.ServerID) {
	if t.disconnected.Load() || t.abstains() {
		return
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(self), Addr: []byte(self)}
	select {
	case t.out <- raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}, RespChan: make(chan raft.RPCResponse, 1)}:
	case <-t.closed:
	case <-time.After(rpcTimeout): // raft has stopped
	}
}

// check reports whether a message may reach raft. If not, it responds with an error.
func (t *Transport) check(rpc raft.RPC) bool {
	from, kind, err := t.inspect(rpc.Command)
	if err == nil {
		return true
	}
	t.logRejected(from, kind, err)
	rpc.Respond(nil, fmt.Errorf("rejected by the node: %w", err))
	return false
}

func (t *Transport) logRejected(from raft.ServerID, kind string, err error) {
	t.node.Warn("rejected a raft message", "what", kind, "from", fmt.Sprintf("%.64q", string(from)), "err", err)
}

func (t *Transport) inspect(c any) (from raft.ServerID, kind string, err error) {
	if h, ok := c.(raft.WithRPCHeader); ok {
		from = raft.ServerID(h.GetRPCHeader().ID)
	}
	term, commit, last, need := uint64(0), uint64(0), uint64(0), int64(0)
	checkSpace := t.node.CheckSpace
	switch m := c.(type) {
	case *raft.AppendEntriesRequest:
		kind, term, commit = "AppendEntries", m.Term, m.LeaderCommitIndex
		last = m.PrevLogEntry + uint64(len(m.Entries))
		need, err = inspectEntries(m)
	case *raft.RequestVoteRequest:
		kind, term = "RequestVote", m.Term
	case *raft.RequestPreVoteRequest:
		kind, term = "RequestPreVote", m.Term
	case *raft.InstallSnapshotRequest:
		kind, term, last, need, err = "InstallSnapshot", m.Term, m.LastLogIndex, m.Size, inspectSnapshot(m)
		checkSpace = t.node.MakeRoom
	case *raft.TimeoutNowRequest:
		kind = "TimeoutNow"
	default:
		return from, fmt.Sprintf("%T", c), errors.New("not a raft message")
	}
	switch {
	case t.disconnected.Load():
		return from, kind, errors.New("this node has failed")
	case len(from) == 0 || len(from) > entries.MaxNodeID || !t.node.Member(from):
		return from, kind, errors.New("the sender is not a member of the cluster")
	case from == t.node.ID:
		return from, kind, errors.New("the sender has this node's id: it may have reached itself at another member's old address")
	case err != nil:
		return from, kind, err
	case strings.HasSuffix(kind, "Vote") && !t.node.MayVoteFor(from):
		// An empty node at a dead member's address would vote on that member's behalf, and could
		// elect a leader that lacks acknowledged writes.
		return from, kind, errors.New("this node is not a member of the cluster")
	case (strings.HasSuffix(kind, "Vote") || kind == "TimeoutNow") && t.abstains():
		return from, kind, errAbstains
	}
	if err := t.checkTerm(term); err != nil {
		return from, kind, err
	}
	if err := t.node.CheckPeer(from); err != nil {
		return from, kind, err
	}
	if m, ok := c.(*raft.AppendEntriesRequest); ok && t.node.CheckLog != nil {
		if err := t.node.CheckLog(m); err != nil {
			return from, kind, err
		}
	}
	t.node.OnContact(from)
	if commit > 0 {
		t.node.OnCommit(commit)
	}
	if need > 0 { // check before raft deletes the entries that it will replace
		if err = checkSpace(need); err != nil {
			t.node.OnMissed(last)
		}
	}
	return from, kind, err
}

var errAbstains = errors.New("this node stays out of elections until its log is repaired")

func (t *Transport) abstains() bool { return t.node.Abstains != nil && t.node.Abstains() }

// checkCampaign returns an error if this node must not ask for votes.
func (t *Transport) checkCampaign() error {
	switch {
	case t.abstains():
		return errAbstains
	case t.node.MayCampaign != nil && !t.node.MayCampaign():
		return errors.New("this node asks for no votes until it knows that no other node has its id")
	}
	return nil
}

// checkTerm rejects a term that is too high to result from elections.
func (t *Transport) checkTerm(term uint64) error {
	if current := t.node.Term(); term > current && term-current > maxTermJump {
		return fmt.Errorf("term %d is too far from this node's, %d", term, current)
	}
	return nil
}

// inspectEntries rejects entries that would make raft panic, and returns the number of bytes to
// store.
func inspectEntries(m *raft.AppendEntriesRequest) (size int64, err error) {
	if len(m.Entries) > maxEntries {
		return 0, fmt.Errorf("too many entries in one message: %d", len(m.Entries))
	}
	for i, e := range m.Entries {
		switch {
		case e == nil:
			return 0, errors.New("an entry is missing")
		case e.Index == 0 || e.Index != m.Entries[0].Index+uint64(i) || e.Index <= m.PrevLogEntry:
			return 0, fmt.Errorf("entry %d is out of order", e.Index)
		case e.Term > m.Term:
			return 0, fmt.Errorf("entry %d is of term %d, the leader's is %d", e.Index, e.Term, m.Term)
		case len(e.Data)+len(e.Extensions) > maxEntry:
			return 0, fmt.Errorf("entry %d is too large: %d bytes", e.Index, len(e.Data)+len(e.Extensions))
		}
		switch e.Type {
		case raft.LogCommand, raft.LogNoop, raft.LogBarrier:
		case raft.LogConfiguration:
			if _, err := entries.DecodeConfiguration(e.Data); err != nil {
				return 0, fmt.Errorf("entry %d: %w", e.Index, err)
			}
		default:
			return 0, fmt.Errorf("entry %d is of an unknown type %d", e.Index, e.Type)
		}
		size += int64(len(e.Data)) + 1 // so that empty entries count too
	}
	if size > maxAppend {
		return 0, fmt.Errorf("message is too large: %d bytes", size)
	}
	return size, nil
}

func inspectSnapshot(m *raft.InstallSnapshotRequest) error {
	if m.Size < 0 || m.Size > maxSnapshot {
		return fmt.Errorf("invalid snapshot size %d", m.Size)
	}
	if m.SnapshotVersion != 1 {
		return fmt.Errorf("unsupported snapshot version %d", m.SnapshotVersion)
	}
	_, err := entries.DecodeConfiguration(m.Configuration)
	return err
}

// Consumer implements [raft.Transport].
func (t *Transport) Consumer() <-chan raft.RPC { return t.out }

// LocalAddr implements [raft.Transport].
func (t *Transport) LocalAddr() raft.ServerAddress { return t.inner.LocalAddr() }

// EncodePeer implements [raft.Transport]. Raft identifies nodes by the result, also in votes, so it
// returns the id: addresses can be reused, ids cannot.
func (t *Transport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte { return []byte(id) }

// DecodePeer implements [raft.Transport].
func (t *Transport) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// AppendEntriesPipeline implements [raft.Transport]. A pipeline would need its own validation, and
// gains little because writes are already batched.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// send calls a node at its current address. It rejects a response with an implausible term, which
// raft would adopt, and one from another node, which raft would count toward the quorum. header and
// term are those of the response.
func (t *Transport) send(
	id raft.ServerID, at raft.ServerAddress, header *raft.RPCHeader, term *uint64, call func(raft.ServerAddress) error,
) error {
	if t.disconnected.Load() {
		return errors.New("this node has failed")
	}
	if err := t.node.CheckPeer(id); err != nil {
		return err
	}
	if !t.begin() {
		return raft.ErrTransportShutdown
	}
	defer t.inFlight.Done()
	if current, ok := t.node.AddressOf(id); ok {
		at = raft.ServerAddress(current)
	}
	if err := t.router.watch(context.Background(), string(at), func() error { return call(at) }); err != nil {
		return err
	}
	if len(header.ID) > 0 && raft.ServerID(header.ID) != id { // raft's response to TimeoutNow has no id
		return fmt.Errorf("another node, %.64q, is at %s", header.ID, at)
	}
	t.node.OnContact(id)
	t.responses.of(id).Notify()
	if term == nil {
		return nil
	}
	if err := t.checkTerm(*term); err != nil {
		t.logRejected(id, "response", err)
		*term = 0
		return err
	}
	return nil
}

// Call implements [Forwarder]. It calls a node at its current address.
func (t *Transport) Call(ctx context.Context, id, address string, request []byte) (response []byte, err error) {
	if current, ok := t.node.AddressOf(raft.ServerID(id)); ok {
		address = current
	}
	err = t.router.watch(ctx, address, func() (err error) {
		response, err = t.Forwarder.Call(ctx, id, address, request)
		return err
	})
	return response, err
}

// begin registers an outgoing RPC, or returns false after Close. Raft does not wait for all its
// RPCs when it shuts down.
func (t *Transport) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closing {
		t.inFlight.Add(1)
	}
	return !t.closing
}

// maxSendBytes limits the entries in an outgoing message, unless a single one is larger. A member
// that was down gets many at a time. It holds them in memory, and must store them within rpcTimeout.
const maxSendBytes = entries.MaxSize

// limitEntries drops the entries that exceed maxSendBytes. Raft looks at what was sent and sends
// the rest next, as it does with its own limit on the number of entries. The commit index stays
// unchanged, so that the follower knows how far behind it is.
func limitEntries(m *raft.AppendEntriesRequest) {
	size := 0
	for i, e := range m.Entries {
		size += len(e.Data)
		if size > maxSendBytes && i > 0 {
			m.Entries = m.Entries[:i]
			return
		}
	}
}

// AppendEntries implements [raft.Transport].
func (t *Transport) AppendEntries(
	id raft.ServerID, at raft.ServerAddress, m *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	limitEntries(m)
	err := t.send(id, at, &resp.RPCHeader, &resp.Term, func(at raft.ServerAddress) error {
		return t.inner.AppendEntries(id, at, m, resp)
	})
	switch {
	case isHeartbeat(m):
	case err != nil:
		t.awaitPeer(id, m.Term)
	case resp.Success:
		t.progress.record(id, m.PrevLogEntry+uint64(len(m.Entries)))
	}
	return err
}

// pastBrokenConnections repeats a request for a vote that fails at once. Followers do not use their
// connections to each other between elections, so any of them may have broken unnoticed, and raft
// asks only once in a term.
func pastBrokenConnections(ask func() error) (err error) {
	began := time.Now()
	for range maxPool + 1 {
		if err = ask(); err == nil || time.Since(began) >= time.Second {
			break
		}
	}
	return err
}

// RequestVote implements [raft.Transport].
func (t *Transport) RequestVote(id raft.ServerID, at raft.ServerAddress, m *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.checkCampaign(); err != nil {
		return err
	}
	return t.send(id, at, &resp.RPCHeader, &resp.Term, func(at raft.ServerAddress) error {
		return pastBrokenConnections(func() error { return t.inner.RequestVote(id, at, m, resp) })
	})
}

// RequestPreVote implements [raft.WithPreVote].
func (t *Transport) RequestPreVote(
	id raft.ServerID, at raft.ServerAddress, m *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if err := t.checkCampaign(); err != nil {
		return err
	}
	return t.send(id, at, &resp.RPCHeader, &resp.Term, func(at raft.ServerAddress) error {
		return pastBrokenConnections(func() error { return t.preVote.RequestPreVote(id, at, m, resp) })
	})
}

// InstallSnapshot implements [raft.Transport].
func (t *Transport) InstallSnapshot(
	id raft.ServerID,
	at raft.ServerAddress,
	m *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	// The response to a snapshot names no sender, and another node at that address would discard its log.
	probe := &raft.AppendEntriesRequest{RPCHeader: m.RPCHeader, Term: m.Term, PrevLogEntry: m.LastLogIndex, PrevLogTerm: m.LastLogTerm}
	var probed raft.AppendEntriesResponse
	err := t.send(id, at, &probed.RPCHeader, &probed.Term, func(at raft.ServerAddress) error {
		return t.inner.AppendEntries(id, at, probe, &probed)
	})
	if err == nil {
		err = t.send(id, at, &resp.RPCHeader, &resp.Term, func(at raft.ServerAddress) error {
			return t.inner.InstallSnapshot(id, at, m, resp, data)
		})
	}
	if err != nil {
		t.awaitPeer(id, m.Term)
	}
	return err
}

// TimeoutNow implements [raft.Transport].
func (t *Transport) TimeoutNow(id raft.ServerID, at raft.ServerAddress, m *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.send(id, at, &resp.RPCHeader, nil, func(at raft.ServerAddress) error { return t.inner.TimeoutNow(id, at, m, resp) })
}

// Close implements [raft.WithClose]. It stops all traffic and closes the listener.
func (t *Transport) Close() (err error) {
	t.once.Do(func() {
		close(t.closed)
		t.mu.Lock()
		t.closing = true
		t.mu.Unlock()
		if c, ok := t.inner.(raft.WithClose); ok {
			err = c.Close()
		}
		if n, ok := t.inner.(*raft.NetworkTransport); ok {
			n.CloseStreams()
		}
		t.done.Wait()
		t.inFlight.Wait() // these have been aborted, or soon will be
		if t.mux != nil {
			err = errors.Join(ignoreClosed(err), ignoreClosed(t.mux.Close()))
		}
	})
	return err
}
