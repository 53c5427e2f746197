package voters

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A node bootstraps only once all of the initial voters announce the same set. Gossip may be stale,
// so an announcement is a promise:
//
//   - It is on disk before it is gossiped.
//   - With --bootstrap-expect, each set contains the node's previous one.
//   - A node that has bootstrapped announces no further set.
//
// So if two sets have a node in common, one contains the other, and the larger cannot be announced
// by all its nodes once the smaller is bootstrapped. Nodes that join through the same address have
// that node in common.

// Intent is what a node announces until its store has had a leader.
type Intent struct {
	Expect int    // its --bootstrap-expect, 0 if it only joins, or [FromList]
	Set    string // [Digest] of its initial voters; "" if it has not chosen any
	Done   bool   // it has bootstrapped with them
}

// FromList is the Expect of a node whose initial voters are those of its member list.
const FromList = -1

// String is the inverse of [ParseIntent].
func (i Intent) String() string { return fmt.Sprintf("%d,%s,%t", i.Expect, i.Set, i.Done) }

// ParseIntent returns the zero Intent if a node announces none.
func ParseIntent(text string) Intent {
	fields := strings.Split(text, ",")
	if len(fields) < 3 {
		return Intent{}
	}
	expect, err := strconv.Atoi(fields[0])
	if err != nil {
		return Intent{}
	}
	return Intent{Expect: expect, Set: fields[1], Done: fields[2] == "true"}
}

// Digest identifies a set of voters by their ids. Gossip has no room for the set itself.
func Digest(set []Voter) string {
	var ids []string
	for _, v := range set {
		ids = append(ids, v.ID)
	}
	slices.Sort(ids)
	sum := sha256.Sum256([]byte(strings.Join(ids, "\n")))
	return hex.EncodeToString(sum[:8])
}

// Start is the state of a node that has no store yet.
type Start struct {
	Self      string
	Expect    int       // as in [Intent]
	List      []string  // the member list, with this node
	Seeds     int       // how many addresses it was given to join
	Unreached []string  // those at which no node responds
	Settled   bool      // it has run long enough for the nodes of an existing cluster to find it
	Promised  [][]Voter // the sets that it has announced, oldest first
}

// Step is what such a node does next. It waits if neither Promise nor Bootstrap is set.
type Step struct {
	Promise   []Voter // persist this set, then announce it
	Bootstrap []Voter // bootstrap with this set
	Waiting   string  // why it has no store yet, for operators
}

// WaitingToBeAdded is the [Step.Waiting] of a node that has found a cluster.
const WaitingToBeAdded = "waiting to be added to the raft cluster"

// WaitingFor returns the [Step.Waiting] of a node that misses listed members.
func WaitingFor(missing []string) string {
	return "the first start of a cluster requires all configured members: waiting for " + strings.Join(missing, ", ")
}

func waiting(format string, args ...any) Step { return Step{Waiting: fmt.Sprintf(format, args...)} }

// Next returns the next step of a node that has no store.
func (c *Cluster) Next(s Start) Step {
	if len(c.addresses(func(n *Node) bool { return n.Established && n.up() })) > 0 {
		return Step{Waiting: WaitingToBeAdded}
	}
	if down := c.addresses(func(n *Node) bool { return n.Established && !c.superseded(n.Voter) }); len(down) > 0 {
		return waiting("the cluster already has a store: waiting for %s", strings.Join(down, ", "))
	}
	var last []Voter
	if len(s.Promised) > 0 {
		last = c.relocated(s.Promised[len(s.Promised)-1])
		if set := c.agreed(s, last); set != nil && sharedAddress(set) == "" {
			return Step{Bootstrap: set, Waiting: WaitingToBeAdded}
		}
	}
	var step Step
	if s.Expect == FromList {
		step = c.chooseListed(s)
	} else {
		step = c.chooseExpected(s, last)
	}
	if addr := sharedAddress(step.Promise); addr != "" {
		return waiting("several nodes advertise %s: give each its own address in nacos.inetutils.ip-address, and restart it", c.Address(addr))
	}
	if step.Promise != nil {
		step.Waiting = c.disagreement(s, step.Promise)
		if last != nil && Digest(step.Promise) == Digest(last) {
			step.Promise = nil
		}
	}
	return step
}

// relocated returns a promised set with its nodes' current addresses. Only the ids were promised.
func (c *Cluster) relocated(set []Voter) []Voter {
	set = slices.Clone(set)
	for i, v := range set {
		if n := c.node(v.ID); n != nil {
			set[i] = n.Voter
		}
	}
	return set
}

// sharedAddress returns an address that two voters have, which raft rejects, or "".
func sharedAddress(set []Voter) string {
	for i, v := range set {
		if slices.ContainsFunc(set[:i], func(o Voter) bool { return o.Addr == v.Addr }) {
			return v.Addr
		}
	}
	return ""
}

// agreed returns the set to bootstrap with, or nil if there is none yet. last is this node's current
// promise.
func (c *Cluster) agreed(s Start, last []Voter) []Voter {
	digest, agree := Digest(last), 0
	for _, v := range last {
		switch n := c.node(v.ID); {
		case v.ID == s.Self:
			agree++
		case n == nil || n.Established:
		case n.Intent.Set == digest:
			agree++
		case n.Intent.Done: // it will never announce last, and may need this node's vote
			if i := slices.IndexFunc(s.Promised, func(set []Voter) bool { return Digest(set) == n.Intent.Set }); i >= 0 {
				return c.relocated(s.Promised[i])
			}
		}
	}
	if agree == len(last) {
		return last
	}
	return nil
}

// chooseListed chooses the listed nodes, once all of them are up.
func (c *Cluster) chooseListed(s Start) (step Step) {
	var missing []string
	for _, address := range s.List {
		if i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Address == address && n.up() }); i >= 0 {
			step.Promise = append(step.Promise, c.Nodes[i].Voter)
		} else {
			missing = append(missing, address)
		}
	}
	if len(missing) > 0 {
		return Step{Waiting: WaitingFor(missing)}
	}
	return step
}

// chooseExpected chooses the nodes that are up, once there are enough, and those of the last
// promise. A node that only joins goes by the --bootstrap-expect of the others.
func (c *Cluster) chooseExpected(s Start, last []Voter) (step Step) {
	expect, unreached := s.Expect, strings.Join(s.Unreached, ", ")
	var up []Voter
	for _, n := range c.Nodes {
		switch {
		case !n.up():
			continue
		case n.Intent.Expect == FromList:
			return waiting("waiting for %s to bootstrap the cluster from its member list: it has no --bootstrap-expect", n.Address)
		case expect == 0:
			expect = n.Intent.Expect
		case n.Intent.Expect != 0 && n.Intent.Expect != expect:
			return waiting("%s has --bootstrap-expect %d, and another node has %d: restart them with the same value",
				n.Address, n.Intent.Expect, expect)
		}
		up = append(up, n.Voter)
	}
	noSeed := s.Seeds > 0 && len(s.Unreached) == s.Seeds
	switch {
	case expect == 0 && noSeed:
		return waiting("cannot reach %s to join its cluster; to start a new cluster, give every node --bootstrap-expect", unreached)
	case expect == 0:
		return waiting("no node can bootstrap the cluster: restart them with --bootstrap-expect and the number of nodes, such as 3")
	case noSeed, len(s.Unreached) >= expect: // the nodes there may bootstrap without this one
		return waiting("the first start of a cluster requires the nodes to join: waiting for %s", unreached)
	case len(up) < expect:
		return waiting("waiting for more nodes to bootstrap the cluster: found %d of %d (--bootstrap-expect)", len(up), expect)
	case !s.Settled:
		return waiting("looking for an existing cluster before bootstrapping a new one")
	}
	for _, v := range last {
		if !contains(up, v.ID) && !c.superseded(v) {
			up = append(up, v)
		}
	}
	return Step{Promise: up}
}

// disagreement says what keeps the nodes of a set from bootstrapping.
func (c *Cluster) disagreement(s Start, set []Voter) string {
	digest := Digest(set)
	var others []string
	for _, v := range set {
		switch n := c.node(v.ID); {
		case v.ID == s.Self:
		case n == nil || !n.up():
			return fmt.Sprintf("%s stopped while the cluster was bootstrapping: start it again, "+
				"or stop all nodes, move their data directories away, and start them", c.Address(v.Addr))
		case n.Intent.Set == digest:
		case n.Intent.Done:
			return fmt.Sprintf("%s has bootstrapped with other nodes: waiting to be added; "+
				"if those are gone, stop it, move its data directory away, and start it", n.Address)
		default:
			others = append(others, n.Address)
		}
	}
	switch {
	case len(others) == 0:
		return WaitingToBeAdded
	case s.Expect == FromList:
		return fmt.Sprintf("waiting for %s to announce the same initial voters: "+
			"give all nodes the same member list, or the same --bootstrap-expect", strings.Join(others, ", "))
	}
	return fmt.Sprintf("waiting for %s to announce the same initial voters", strings.Join(others, ", "))
}

// superseded reports whether a node is down and a new one has its address, as after a wipe.
func (c *Cluster) superseded(v Voter) bool {
	n := c.node(v.ID)
	return (n == nil || !n.up()) && slices.ContainsFunc(c.Nodes, func(o Node) bool { return o.up() && o.Addr == v.Addr })
}

// addresses returns the addresses of the nodes that match.
func (c *Cluster) addresses(match func(*Node) bool) (out []string) {
	for i := range c.Nodes {
		if match(&c.Nodes[i]) {
			out = append(out, c.Nodes[i].Address)
		}
	}
	return out
}

func contains(set []Voter, id string) bool {
	return slices.ContainsFunc(set, func(v Voter) bool { return v.ID == id })
}
