package node

import (
	"slices"
	"time"

	"nactor/cluster"
	"nactor/persistence/records"
)

// isolationTime is for how long a node without a leader must keep reaching a node that has one
// before it becomes unready. After a partition, gossip may recover before raft does.
const isolationTime = 3 * time.Second

// isolation decides whether a node is isolated: cut off from the leader, but not from other nodes
// that have one. A node that is cut off from all of those is the best that its clients have.
type isolation struct {
	since    time.Time // of the first of the consecutive probes that succeeded
	isolated bool
}

// look is given the nodes that have a leader while this one has none. Gossip takes seconds to
// notice a partition, so they count only if they respond to a probe.
func (i *isolation) look(now time.Time, better []*cluster.Member, responds func(*cluster.Member) bool) bool {
	switch {
	case len(better) == 0, !i.isolated && !slices.ContainsFunc(better, responds):
		*i = isolation{}
	case i.since.IsZero():
		i.since = now
	case now.Sub(i.since) >= isolationTime:
		i.isolated = true
	}
	return i.isolated
}

// withLeader returns the other nodes that serve and have a leader.
func (mb *membership) withLeader() []*cluster.Member {
	return mb.gossip().Members().WithLeader(mb.storage.id(), mb.storage.voterIDs())
}

// current reports whether this node has applied all that was committed before the call, by passing
// an empty write through the log. It takes as long as a write.
func (rd *readiness) current() bool {
	return records.Barrier(rd.tasks.ctx, rd.storage.raft) == nil
}
