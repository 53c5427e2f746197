package transport

import (
	"time"

	"github.com/hashicorp/raft"
)

// SetHeartbeatHandler implements [raft.Transport], but does not use raft's handler, which changes
// the term concurrently with raft's main loop. A deposed leader could then append an entry with its
// successor's term. That passes the log matching check, and the replicas diverge permanently.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) { t.inner.SetHeartbeatHandler(t.heartbeat) }

// heartbeat queues a heartbeat for raft's main loop. One of the current term is acknowledged at
// once, so that a follower's slow fsync does not cost the leader its lease.
func (t *Transport) heartbeat(rpc raft.RPC) {
	if !t.check(rpc) {
		return
	}
	m, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if ok && m.Term >= t.node.Term() {
		t.lastHeartbeat.Store(new(time.Now()))
	}
	if ok && m.Term > t.node.Term() {
		t.newerLeader.Store(m)
	}
	if !ok || m.Term != t.node.Term() {
		t.deliver(rpc)
		return
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.node.ID)}
	rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: m.Term, Success: true}, nil)
	select {
	case t.heartbeats <- raft.RPC{Command: m, RespChan: make(chan raft.RPCResponse, 1)}:
	default: // one is already queued, and will reset the election timer
	}
}

// HeartbeatWithin reports whether a leader's heartbeat has arrived within d. Raft's main loop does not
// see it while it waits for the disk.
func (t *Transport) HeartbeatWithin(d time.Duration) bool {
	at := t.lastHeartbeat.Load()
	return at != nil && time.Since(*at) < d
}

// NewerLeader returns the leader of a term that raft has not reached yet, because its main loop is
// waiting for the disk.
func (t *Transport) NewerLeader() (raft.ServerID, bool) {
	if m := t.newerLeader.Load(); m != nil && m.Term > t.node.Term() {
		return raft.ServerID(m.ID), true
	}
	return "", false
}
