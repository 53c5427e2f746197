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
	Intent      Intent // zero if it is established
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
	Lists       map[string][]string          // member lists of the nodes that respond, by id; nil if unknown
	Expect      int                          // how many voters a stop must leave, or 0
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
	return contains(c.Voters, id)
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
// It returns one at a time, because each removal changes how many are left. Those that are down come
// first: until they are gone, the quorum may need a live one.
func (w *Tracker) Obsolete(c *Cluster, now time.Time) (v Voter, reason string) {
	unlisted := c.Unlisted()
	for _, voter := range c.Voters {
		m := w.observe(c, voter, now)
		m.dropped = contains(unlisted, voter.ID)
		if why := m.obsolete(len(c.Voters), c.Expect, c.GracePeriod); why != "" {
			if v, reason = voter, why; m.status != "alive" {
				break
			}
		}
	}
	return v, reason
}

// minVoters is the cluster size at or below which dead voters are kept, and which no stop alone shrinks,
// like Consul's min_quorum. A removed voter would not count toward the quorum when it comes back.
const minVoters = 3

// DropsOnStop reports whether a voter loses its vote when it stops.
func (c *Cluster) DropsOnStop(id, address string) bool {
	left := memberState{removed: c.Removed(id), status: "left", listed: c.Listed(address)}
	return c.isVoter(id) && left.obsolete(len(c.Voters), c.Expect, c.GracePeriod) != ""
}

// Stays returns what an operator should know about a voter that stops, if it is kept however long
// it is down. Otherwise it returns "".
func (c *Cluster) Stays(id, address string) string {
	switch n := len(c.Voters); {
	case !c.isVoter(id) || n == 1 || n > minVoters || c.DropsOnStop(id, address):
		return ""
	case n == 2:
		return address + " stays a voter, one of 2: persistent writes fail until it runs again"
	}
	return fmt.Sprintf("%s stays a voter, one of %d, until a replacement has joined, until the member lists drop it, "+
		"or until nactor members remove %[1]s",
		address, len(c.Voters))
}

// memberState is what is known about a voter.
type memberState struct {
	removed  bool          // an operator permanently removed it
	status   string        // empty if not seen since this node started
	downFor  time.Duration // how long it has been down
	replaced bool          // another node has its address
	listed   bool          // it is in the member list of a live node
	dropped  bool          // see [Cluster.Unlisted]
}

func (w *Tracker) observe(c *Cluster, v Voter, now time.Time) memberState {
	n := c.node(v.ID)
	out := memberState{removed: c.Removed(v.ID)}
	if n == nil {
		out.listed, out.downFor = c.listedByAny(c.Address(v.Addr)), now.Sub(c.Started)
		// After a full restart, voters may have swapped addresses among themselves.
		out.replaced = slices.ContainsFunc(c.Nodes, func(o Node) bool { return o.up() && o.Addr == v.Addr && !c.isVoter(o.ID) })
		out.replaced = out.replaced || slices.Contains(c.Foreign, c.Address(v.Addr))
		delete(w.downSince, v.ID)
		return out
	}
	out.listed, out.status = c.listedByAny(n.Address), n.Status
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

// NotListed is the reason for removing one of [Cluster.Unlisted].
const NotListed = "no member lists it"

// obsolete returns why this voter should be removed from a cluster of the given size, or "" if it
// should stay. A node that left is expected to return if it is listed, or one of expect nodes. It
// is removed after gracePeriod if enough other voters remain.
func (m memberState) obsolete(voters, expect int, gracePeriod time.Duration) string {
	switch {
	case m.removed:
		return "an operator removed it permanently"
	case m.status == "alive" || m.status == "suspect":
		return ""
	case m.replaced:
		return "another node has taken over its address"
	case m.dropped && (m.status == "left" || m.downFor > unlistedDelay):
		return NotListed
	case m.status == "left" && !m.listed && voters > expect && voters != minVoters: // two voters have no redundancy to lose
		return "it left and is not listed"
	case m.downFor <= gracePeriod || voters <= minVoters:
		return ""
	case m.status == "":
		return "it has not been seen since this node started"
	}
	return fmt.Sprintf("it has been %s for %v", m.status, m.downFor.Round(time.Second))
}
