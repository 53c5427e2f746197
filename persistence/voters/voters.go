// Package voters decides which nodes are voters in the raft cluster, and so count toward its
// quorum. It does no I/O: it takes the gossip membership and returns the changes that the raft
// leader should make.
package voters

import (
	"fmt"
	"slices"
	"time"
)

// Voter is a member of the raft cluster.
type Voter struct {
	ID   string
	Addr string // raft address
}

// Node is a node as the gossip membership sees it.
type Node struct {
	Voter
	Address     string // the address that operators know it by
	Status      string // gossip status: alive, suspect, left, …
	Leaving     bool   // it is shutting down gracefully
	Established bool   // it has been in a raft cluster that had a leader
	Excluded    bool   // it must not become a voter
}

func (n *Node) up() bool { return n.Status == "alive" }

// mayBeAlive reports whether a node is alive, or suspect and perhaps only unreachable.
func (n *Node) mayBeAlive() bool { return n.up() || n.Status == "suspect" }

// Cluster is the raft leader's view of the cluster.
type Cluster struct {
	Nodes       []Node
	Voters      []Voter
	Listed      func(address string) bool    // whether it is in this node's member list
	HasList     bool                         // false for a node that only has --join
	Removed     func(id string) bool         // whether an operator permanently removed it
	Address     func(raftAddr string) string // maps a raft address to Node.Address
	Foreign     []string                     // addresses at which a Java node runs
	GracePeriod time.Duration                // how long to wait for a dead voter
	Started     time.Time                    // when this node started
}

func (c *Cluster) node(id string) *Node {
	if i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &c.Nodes[i]
	}
	return nil
}

func (c *Cluster) isVoter(id string) bool {
	return slices.ContainsFunc(c.Voters, func(v Voter) bool { return v.ID == id })
}

// Initial returns the voters to bootstrap a new raft cluster with: the listed nodes, once all of
// them are alive and none was in a cluster before. Every listed node computes the same result. A
// node that has just bootstrapped still counts as new until a quorum has done the same and elected
// a leader. Initial returns nil if it is too early or this node is not listed.
func Initial(list []string, nodes []Node, self string) []Voter {
	var out []Voter
	hasSelf := false
	for _, address := range list {
		i := slices.IndexFunc(nodes, func(n Node) bool { return n.Address == address && n.up() })
		if i < 0 || nodes[i].Established {
			return nil
		}
		hasSelf = hasSelf || nodes[i].ID == self
		out = append(out, nodes[i].Voter)
	}
	if !hasSelf { // the leader will add this node
		return nil
	}
	return out
}

// Missing returns the nodes that should become voters, or whose raft address has changed.
func (c *Cluster) Missing() (out []Node) {
	for _, n := range c.Nodes {
		if n.up() && !n.Leaving && !n.Excluded && !slices.Contains(c.Voters, n.Voter) {
			out = append(out, n)
		}
	}
	return out
}

// Tracker records how long voters have been down.
type Tracker struct{ downSince map[string]time.Time }

// Obsolete returns a voter that should be removed, and why. The reason is empty if there is none.
// It returns one at a time, because each removal changes how many are left.
func (w *Tracker) Obsolete(c *Cluster, now time.Time) (v Voter, reason string) {
	for _, v := range c.Voters {
		if reason := w.observe(c, v, now).obsolete(len(c.Voters), c.GracePeriod); reason != "" {
			return v, reason
		}
	}
	return v, ""
}

// minVoters is the cluster size at or below which dead voters are kept, unless the operator took
// them off the member list. A removed voter would not count toward the quorum when it comes back.
const minVoters = 3

// memberState is what is known about a voter.
type memberState struct {
	removed  bool          // an operator permanently removed it
	status   string        // empty if not seen since this node started
	downFor  time.Duration // how long it has been down
	replaced bool          // another node has its address
	listed   bool          // it is in this node's member list
	hasList  bool          // this node has a member list
}

func (w *Tracker) observe(c *Cluster, v Voter, now time.Time) memberState {
	n := c.node(v.ID)
	out := memberState{removed: c.Removed(v.ID), hasList: c.HasList}
	if n == nil {
		out.listed, out.downFor = c.Listed(c.Address(v.Addr)), now.Sub(c.Started)
		// After a full restart, voters may have swapped addresses among themselves.
		out.replaced = slices.ContainsFunc(c.Nodes, func(o Node) bool { return o.up() && o.Addr == v.Addr && !c.isVoter(o.ID) })
		out.replaced = out.replaced || slices.Contains(c.Foreign, c.Address(v.Addr))
		delete(w.downSince, v.ID)
		return out
	}
	out.listed, out.status = c.Listed(n.Address), n.Status
	out.replaced = slices.ContainsFunc(c.Nodes, func(o Node) bool { return o.ID != n.ID && o.up() && o.Address == n.Address })
	out.replaced = out.replaced || slices.Contains(c.Foreign, n.Address)
	if n.mayBeAlive() {
		delete(w.downSince, v.ID)
		return out
	}
	if w.downSince == nil {
		w.downSince = map[string]time.Time{}
	}
	if _, ok := w.downSince[v.ID]; !ok {
		w.downSince[v.ID] = now
	}
	out.downFor = now.Sub(w.downSince[v.ID])
	return out
}

// obsolete returns why this voter should be removed from a cluster of the given size, or "" if it
// should stay. A node that left but is still in the member list is expected to return, but is
// removed after gracePeriod if enough other voters remain.
func (m memberState) obsolete(voters int, gracePeriod time.Duration) string {
	switch {
	case m.removed:
		return "an operator removed it permanently"
	case m.status == "alive" || m.status == "suspect":
		return ""
	case m.replaced:
		return "another node has taken over its address"
	case m.status == "left" && !m.listed:
		return "it left and is not listed"
	case m.downFor <= gracePeriod || voters <= minVoters && (m.listed || !m.hasList):
		return ""
	case m.status == "":
		return "it has not been seen since this node started"
	}
	return fmt.Sprintf("it has been %s for %v", m.status, m.downFor.Round(time.Second))
}
