package node

import (
	"cmp"
	"slices"

	"nactor/cluster"
	"nactor/internal/backup"
)

// age says how old this node's data may be.
func (n *Node) age() (a backup.Age) {
	if n.raft == nil {
		return a
	}
	a.Stale = n.storeReady()
	if n.raft.Leaderless() > 0 {
		a.Stale = cmp.Or(a.Stale, "it has no contact with the raft leader")
		a.LastResort = n.lastResort()
	}
	if st := n.Status(); st.State != "UP" {
		a.Stale = cmp.Or(a.Stale, st.Reason, "it is not ready")
	}
	if a.Stale != "" && n.raft.Index() > 1 { // the first entry only names the members
		a.LastChange, a.Unapplied = n.raft.LastChange()
	}
	return a
}

// lastResort reports whether this node has no leader to catch up with, and no other node serves
// with one. Otherwise its data may be far from complete, and its users may have been deleted.
func (n *Node) lastResort() bool {
	m := n.membership()
	if _, led := n.raft.Leader(); led || m == nil {
		return false
	}
	return !slices.ContainsFunc(m.Members().All(), func(o *cluster.Member) bool {
		return o.ID != n.store.NodeID() && o.Present() && o.State == cluster.Ready && !o.Leaderless
	})
}
