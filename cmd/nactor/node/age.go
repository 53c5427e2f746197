package node

import (
	"cmp"
	"slices"

	"nactor/cluster"
	"nactor/internal/backup"
)

// age says how old this node's data may be.
func (rd *readiness) age() (a backup.Age) {
	if rd.storage.raft == nil {
		return a
	}
	a.Stale = rd.storage.storeReady()
	if rd.storage.raft.Leaderless() > 0 {
		a.Stale = cmp.Or(a.Stale, "it has no contact with the raft leader")
		a.LastResort = rd.lastResort()
	}
	if st := rd.Status(); st.State != "UP" {
		a.Stale = cmp.Or(a.Stale, st.Reason, "it is not ready")
	}
	if a.Stale != "" && rd.storage.raft.Index() > 1 { // the first entry only names the members
		a.LastChange, a.Unapplied = rd.storage.raft.LastChange()
	}
	return a
}

// lastResort reports whether this node has no leader to catch up with, and no other node serves
// with one. Otherwise its data may be far from complete, and its users may have been deleted.
func (rd *readiness) lastResort() bool {
	m := rd.membership.gossip()
	if _, led := rd.storage.raft.Leader(); led || m == nil {
		return false
	}
	return !slices.ContainsFunc(m.Members().All(), func(o *cluster.Member) bool {
		return o.ID != rd.storage.id() && o.Present() && o.State == cluster.Ready && !o.Leaderless
	})
}
