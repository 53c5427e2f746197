package distrotest

import (
	"time"

	"nactor/internal/sys/wake"
)

// replay works through the log after a snapshot, until it has caught up.
//
// Nacos handles a service's deletion from a queue, and then deletes the instances that the service has by
// then, through raft. Until it knows the versions of all members, that goes to its legacy raft and fails.
// So only the deletions that are still queued at that point reach the other nodes.
func (n *Node) replay(snapshotSeq int, perEntry time.Duration) {
	defer n.replaying.Store(false)
	g := n.Raft
	g.mu.Lock()
	first := max(snapshotSeq, g.droppedSeq) + 1
	g.mu.Unlock()
	for seq := first; seq <= g.currentSeq() && wake.Sleep(n.ctx, perEntry) == nil; seq++ {
		if n.PersistentReady() {
			g.repeatDeletion(seq)
		}
	}
}

// Replaying reports whether the node is still working through the log; see [Quirks.ReplayTime].
func (n *Node) Replaying() bool { return n.replaying.Load() }

// repeatDeletion deletes the current instances of the service that a log entry has deleted, if any.
func (g *Raft) repeatDeletion(deletedSeq int) {
	for _, k := range g.keys() {
		if g.entry(k, deletedSeq).deletedSeq == deletedSeq {
			g.write(k, func(e *logged, seq int) {
				e.Instances = nil
				e.instancesSeq = seq
			})
		}
	}
}
