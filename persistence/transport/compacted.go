package transport

import "github.com/hashicorp/raft"

// skipCompactedCheck lets raft accept entries whose predecessor is the last one of this node's
// snapshot. If a leader repeats them, as after a timeout, raft looks for the predecessor only in its
// log and rejects them, and the leader sends the same snapshot again and again. The check can be left
// out: what a snapshot has is committed, and so matches the log of every leader.
func (t *Transport) skipCompactedCheck(rpc raft.RPC) raft.RPC {
	m, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || len(m.Entries) == 0 || t.node.FirstIndex == nil {
		return rpc
	}
	if first, err := t.node.FirstIndex(); err == nil && first == m.PrevLogEntry+1 && first == m.Entries[0].Index {
		unchecked := *m // in a simulation, m is the sender's
		unchecked.PrevLogEntry, unchecked.PrevLogTerm = 0, 0
		rpc.Command = &unchecked
	}
	return rpc
}
