package node

import (
	"cmp"
	"slices"

	"nactor/cluster"
	"nactor/internal/backup"
)

// age reports whether this node's data may be stale, and how old it is.
func (rd *readiness) age() (a backup.Age) {
	if rd.storage.raft == nil {
		return a
	}
	a.Stale = rd.storage.notReadyReason()
	if rd.storage.raft.Leaderless() > 0 {
		a.Stale = cmp.Or(a.Stale, "it has no contact with the raft leader")
		a.LastResort = rd.lastResort()
	}
	if st := rd.Status(); st.State != "UP" {
		a.Stale = cmp.Or(a.Stale, st.Reason, "it is not ready")
	}
	if a.Stale != "" && rd.storage.raft.Index() > 1 { // the first entry is only the raft configuration
		a.LastChange, a.Unapplied = rd.storage.raft.LastChange()
	}
	return a
}

// lastResort reports whether neither this node nor any other ready node has a leader. If one does,
// it is a better source for a backup: this node's data may be far from complete, and may include
// users that have been deleted.
func (rd *readiness) lastResort() bool {
	m := rd.membership.gossip()
	if _, hasLeader := rd.storage.raft.Leader(); hasLeader || m == nil {
		return false
	}
	return !slices.ContainsFunc(m.Members().All(), func(o *cluster.Member) bool {
		return o.ID != rd.storage.id() && o.Present() && o.State == cluster.Ready && !o.Leaderless
	})
}
