// Package transport carries what the members of the store say to each other: raft's messages, each of them checked, and
// requests beside them. Both come in at one port.
package transport

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nactor/persistence/entries"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// maxTermJump is by how much a message may be ahead of this node's term. An election adds
// one; a member that was away for years is not that far behind. Without a bound a single
// message takes the term to where no election can follow, for good: terms are on disk.
const maxTermJump = 1_000_000

// Bounds of what a message may carry.
const (
	maxEntries  = 1024
	maxEntry    = entries.MaxSize + 4096
	maxAppend   = 256 << 20 // all entries of a message
	maxSnapshot = 64 << 30
)

// Transport carries what members of the store say to each other. It stands between raft and the network, in both
// directions: raft does what a message says whoever sent it, and panics on some that cannot be read.
type Transport struct {
	Forwarder
	node    Node
	inner   raft.Transport
	preVote raft.WithPreVote
	mux     *mux // nil: simulated

	responses  responses
	heartbeats chan raft.RPC // acknowledged, on their way to raft

	out    chan raft.RPC
	cut    atomic.Bool // nothing in, nothing out
	closed chan struct{}
	once   sync.Once
	done   sync.WaitGroup

	mu    sync.Mutex // guards ended, and an asks that begins
	ended bool
	asks  sync.WaitGroup // messages that wait for an answer
}

// Node is what a [Transport] has to know of its node and of others, and what it tells. No function may block.
type Node struct {
	Member    func(raft.ServerID) bool // may speak to us
	Votes     func() bool              // this node is a member itself
	Abstains  func() bool              // it must neither vote nor stand for election; nil: never
	Term      func() uint64
	Leads     func(follower raft.ServerID, term uint64) bool // this node is its leader in that term
	Space     func(need int64) error                         // why there is no room for as many bytes
	Contact   func(commit uint64)                            // a leader's word
	Missed    func(index uint64)                             // there was no room for the entries up to index
	Heard     func(raft.ServerID)
	AddressOf func(raft.ServerID) (string, bool)
	Apart     func(raft.ServerID) error // why this node and another one must not speak
	Answer    func(request []byte) []byte
	Warn      func(message string, args ...any) // of what anybody may cause
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// timeout bounds a message, fsync of the other side included.
const timeout = 5 * time.Second

// Open returns a transport over a listener. It takes connections when it is started.
func Open(stream raft.StreamLayer, n Node, logger hclog.Logger) (*Transport, error) {
	m := newMux(stream, n.Answer, n.Warn)
	t, err := Wrap(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: m, MaxPool: 3, MaxRPCsInFlight: 1, Timeout: timeout, Logger: logger,
	}), &streamForwarder{m: m}, n)
	if err == nil {
		t.mux = m
	}
	return t, err
}

// Wrap returns a transport over another one, as tests with virtual time have it.
func Wrap(inner raft.Transport, f Forwarder, n Node) (*Transport, error) {
	preVote, ok := inner.(raft.WithPreVote)
	if !ok {
		return nil, errors.New("the transport knows no pre-vote")
	}
	return &Transport{
		Forwarder: f, node: n, inner: inner, preVote: preVote,
		heartbeats: make(chan raft.RPC, 1), out: make(chan raft.RPC), closed: make(chan struct{}),
	}, nil
}

// Cut ends all talk: this node has failed.
func (t *Transport) Cut() { t.cut.Store(true) }

// IsCut tells whether it was ended by [Transport.Cut].
func (t *Transport) IsCut() bool { return t.cut.Load() }

// Start passes messages on, until Close.
func (t *Transport) Start() {
	if t.mux != nil {
		t.mux.start()
	}
	t.done.Go(func() {
		for {
			select {
			case rpc := <-t.inner.Consumer():
				if t.check(rpc) {
					t.deliver(rpc)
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

// Campaign has this node's raft start an election at once, as a leader would ask it to when it
// hands over.
func (t *Transport) Campaign(self raft.ServerID) {
	if t.cut.Load() || t.abstains() {
		return
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(self), Addr: []byte(self)}
	select {
	case t.out <- raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}, RespChan: make(chan raft.RPCResponse, 1)}:
	case <-t.closed:
	case <-time.After(timeout): // raft has stopped
	}
}

// check answers what must not reach raft, and returns whether it may.
func (t *Transport) check(rpc raft.RPC) bool {
	from, what, err := t.inspect(rpc.Command)
	if err == nil {
		return true
	}
	t.refuse(from, what, err)
	rpc.Respond(nil, fmt.Errorf("refused by the node: %w", err))
	return false
}

func (t *Transport) refuse(from raft.ServerID, what string, err error) {
	t.node.Warn("a message was refused", "what", what, "from", fmt.Sprintf("%.64q", string(from)), "err", err)
}

func (t *Transport) inspect(c any) (from raft.ServerID, what string, err error) {
	if h, ok := c.(raft.WithRPCHeader); ok {
		from = raft.ServerID(h.GetRPCHeader().ID)
	}
	term, commit, last, need := uint64(0), uint64(0), uint64(0), int64(0)
	switch m := c.(type) {
	case *raft.AppendEntriesRequest:
		what, term, commit = "AppendEntries", m.Term, m.LeaderCommitIndex
		last = m.PrevLogEntry + uint64(len(m.Entries))
		need, err = inspectEntries(m)
	case *raft.RequestVoteRequest:
		what, term = "RequestVote", m.Term
	case *raft.RequestPreVoteRequest:
		what, term = "RequestPreVote", m.Term
	case *raft.InstallSnapshotRequest:
		what, term, last, need, err = "InstallSnapshot", m.Term, m.LastLogIndex, 4*m.Size, inspectSnapshot(m) // the file, and the database made of it
	case *raft.TimeoutNowRequest:
		what = "TimeoutNow"
	default:
		return from, fmt.Sprintf("%T", c), errors.New("it is no message of raft")
	}
	switch {
	case t.cut.Load():
		return from, what, errors.New("this node has failed")
	case len(from) == 0 || len(from) > entries.MaxNodeID || !t.node.Member(from):
		return from, what, errors.New("the sender is no member of the cluster")
	case err != nil:
		return from, what, err
	case t.node.Apart(from) != nil:
		return from, what, t.node.Apart(from)
	case strings.HasSuffix(what, "Vote") && !t.node.Votes():
		// An empty node at a dead member's address would vote in that one's name, and elect
		// somebody who has less than was acknowledged.
		return from, what, errors.New("this node is no member of the cluster")
	case (strings.HasSuffix(what, "Vote") || what == "TimeoutNow") && t.abstains():
		return from, what, errAbstains
	}
	if err := t.plausible(term); err != nil {
		return from, what, err
	}
	t.node.Heard(from)
	if commit > 0 {
		t.node.Contact(commit)
	}
	if need > 0 { // looked for before raft deletes what it means to replace
		if err = t.node.Space(need); err != nil {
			t.node.Missed(last)
		}
	}
	return from, what, err
}

var errAbstains = errors.New("this node stays out of elections until its log is repaired")

func (t *Transport) abstains() bool { return t.node.Abstains != nil && t.node.Abstains() }

// plausible refuses terms that no election can have led to.
func (t *Transport) plausible(term uint64) error {
	if now := t.node.Term(); term > now && term-now > maxTermJump {
		return fmt.Errorf("term %d is too far from this node's, %d", term, now)
	}
	return nil
}

// inspectEntries finds what raft would panic on, and returns how many bytes there are to keep.
func inspectEntries(m *raft.AppendEntriesRequest) (size int64, err error) {
	if len(m.Entries) > maxEntries {
		return 0, fmt.Errorf("%d entries in one message", len(m.Entries))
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
			return 0, fmt.Errorf("entry %d has %d bytes", e.Index, len(e.Data)+len(e.Extensions))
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
		size += int64(len(e.Data)) + 1 // a little for those without content
	}
	if size > maxAppend {
		return 0, fmt.Errorf("%d bytes in one message", size)
	}
	return size, nil
}

func inspectSnapshot(m *raft.InstallSnapshotRequest) error {
	if m.Size < 0 || m.Size > maxSnapshot {
		return fmt.Errorf("a snapshot of %d bytes", m.Size)
	}
	if m.SnapshotVersion != 1 {
		return fmt.Errorf("a snapshot of version %d", m.SnapshotVersion)
	}
	_, err := entries.DecodeConfiguration(m.Configuration)
	return err
}

// Consumer implements [raft.Transport].
func (t *Transport) Consumer() <-chan raft.RPC { return t.out }

// LocalAddr implements [raft.Transport].
func (t *Transport) LocalAddr() raft.ServerAddress { return t.inner.LocalAddr() }

// EncodePeer implements [raft.Transport]. Raft tells nodes apart by what this returns, in
// its votes too. Addresses change hands, ids do not.
func (t *Transport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte { return []byte(id) }

// DecodePeer implements [raft.Transport].
func (t *Transport) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// AppendEntriesPipeline implements [raft.Transport]. A pipeline would need a check of its
// own, and gains little when entries are gathered before.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// send calls a node where it is now, and does not believe an answer of an absurd term: raft
// would take it over.
func (t *Transport) send(id raft.ServerID, at raft.ServerAddress, term *uint64, call func(raft.ServerAddress) error) error {
	if t.cut.Load() {
		return errors.New("this node has failed")
	}
	if err := t.node.Apart(id); err != nil {
		return err
	}
	if !t.begin() {
		return raft.ErrTransportShutdown
	}
	defer t.asks.Done()
	if now, ok := t.node.AddressOf(id); ok {
		at = raft.ServerAddress(now)
	}
	if err := call(at); err != nil {
		return err
	}
	t.node.Heard(id)
	t.responses.of(id).Tell()
	if term == nil {
		return nil
	}
	if err := t.plausible(*term); err != nil {
		t.refuse(id, "an answer", err)
		*term = 0
		return err
	}
	return nil
}

// begin counts a message. Raft does not wait for all of its own when it ends.
func (t *Transport) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.ended {
		t.asks.Add(1)
	}
	return !t.ended
}

// maxSent bounds the entries of a message that is sent, unless one alone has more: a member that was
// away gets many at a time, and has to have them within timeout also over a slow network.
const maxSent = entries.MaxSize

// shorten leaves out entries that are too many for one message. Raft looks at what was sent, and sends
// the rest next, as it does behind the number of entries that it sends at most. How much is committed stays:
// a member knows by it what it has yet to get.
func shorten(m *raft.AppendEntriesRequest) {
	size := 0
	for i, e := range m.Entries {
		if size += len(e.Data); size > maxSent && i > 0 {
			m.Entries = m.Entries[:i]
			return
		}
	}
}

// AppendEntries implements [raft.Transport].
func (t *Transport) AppendEntries(id raft.ServerID, at raft.ServerAddress, m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	shorten(m)
	err := t.send(id, at, &answer.Term, func(at raft.ServerAddress) error { return t.inner.AppendEntries(id, at, m, answer) })
	if err != nil && !isHeartbeat(m) {
		t.awaitPeer(id, m.Term)
	}
	return err
}

// RequestVote implements [raft.Transport].
func (t *Transport) RequestVote(id raft.ServerID, at raft.ServerAddress, m *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) error {
	if t.abstains() {
		return errAbstains
	}
	return t.send(id, at, &answer.Term, func(at raft.ServerAddress) error { return t.inner.RequestVote(id, at, m, answer) })
}

// RequestPreVote implements [raft.WithPreVote].
func (t *Transport) RequestPreVote(id raft.ServerID, at raft.ServerAddress, m *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	if t.abstains() {
		return errAbstains
	}
	return t.send(id, at, &answer.Term, func(at raft.ServerAddress) error { return t.preVote.RequestPreVote(id, at, m, answer) })
}

// InstallSnapshot implements [raft.Transport].
func (t *Transport) InstallSnapshot(id raft.ServerID, at raft.ServerAddress, m *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.send(id, at, &answer.Term, func(at raft.ServerAddress) error { return t.inner.InstallSnapshot(id, at, m, answer, data) })
	if err != nil {
		t.awaitPeer(id, m.Term)
	}
	return err
}

// TimeoutNow implements [raft.Transport].
func (t *Transport) TimeoutNow(id raft.ServerID, at raft.ServerAddress, m *raft.TimeoutNowRequest, answer *raft.TimeoutNowResponse) error {
	return t.send(id, at, nil, func(at raft.ServerAddress) error { return t.inner.TimeoutNow(id, at, m, answer) })
}

// Close implements [raft.WithClose]: it ends what this node says and hears, and its listener.
func (t *Transport) Close() (err error) {
	t.once.Do(func() {
		close(t.closed)
		t.mu.Lock()
		t.ended = true
		t.mu.Unlock()
		if c, ok := t.inner.(raft.WithClose); ok {
			err = c.Close()
		}
		if n, ok := t.inner.(*raft.NetworkTransport); ok {
			n.CloseStreams()
		}
		t.done.Wait()
		t.asks.Wait() // the transport has ended what it waits for, or soon will
		if t.mux != nil {
			err = errors.Join(ignoreClosed(err), ignoreClosed(t.mux.Close()))
		}
	})
	return err
}
