package readiness

import (
	"cmp"

	"nactor/internal/backup"
	"nactor/internal/nodestate"
)

// Age reports whether this node's data may be stale, and how old it is.
func (rd *Controller) Age() (a backup.Age) {
	if !rd.dir.Clustered() {
		return a
	}
	a.Stale = rd.cfg.Peers.NotReadyReason()
	if rd.dir.Raft.Leaderless() > 0 {
		a.Stale = cmp.Or(a.Stale, "it has no contact with the raft leader")
		a.LastResort = rd.lastResort()
	}
	if st := rd.cfg.State.Status(); st.State != nodestate.Up {
		a.Stale = cmp.Or(a.Stale, st.Reason, "it is not ready")
	}
	if a.Stale != "" && rd.dir.Raft.Index() > 1 { // the first entry is only the raft configuration
		a.LastChange, a.Unapplied = rd.dir.Raft.LastChange()
	}
	return a
}

// lastResort reports whether neither this node nor any other ready node has a leader. If one does,
// it is a better source for a backup: this node's data may be far from complete, and may include
// users that have been deleted.
func (rd *Controller) lastResort() bool {
	_, hasLeader := rd.dir.Raft.Leader()
	return !hasLeader && rd.dir.Gossip() != nil && !rd.dir.AnyOtherHasLeader()
}
