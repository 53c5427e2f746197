package node

import (
	"cmp"

	"nactor/contents"
)

// age says how old this node's data may be.
func (n *Node) age() (a contents.Age) {
	if n.raft == nil {
		return a
	}
	a.Stale = n.storeReady()
	if n.raft.Leaderless() > 0 {
		a.Stale = cmp.Or(a.Stale, "it has no contact with the raft leader")
	}
	if st := n.Status(); st.State != "UP" {
		a.Stale = cmp.Or(a.Stale, st.Reason, "it is not ready")
	}
	if a.Stale != "" && n.raft.Index() > 1 { // the first entry only names the members
		a.LastChange, a.Unapplied = n.raft.LastChange()
	}
	return a
}
