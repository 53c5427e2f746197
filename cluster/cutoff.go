package cluster

import (
	"fmt"
	"slices"
	"time"
)

// Routes says which nodes the actors of this one can reach. Package actors/mesh implements it.
type Routes interface {
	// Reachable reports whether messages reach a member that gossip lists, directly or by a relay.
	Reachable(id string) bool
	// Reach returns how many nodes another node says that it reaches, or 0 if that is not known.
	Reach(id string) int
}

// Cutoff detects that this node is on the smaller side of a split that is not a full partition: the
// other side is alive, but only one of the gossip and actor ports leads there. Such a node cannot
// serve, and can know that others do. The zero value is ready to use.
type Cutoff struct {
	splitSince time.Time // when some member became unreachable; zero if all are reachable
	rivalSince time.Time // when a larger side was first seen; zero if there is none
	openSince  time.Time // when the split ended, while some members are still suspect
	reason     string
}

// How long a split must last. Together with the link timeout, the first two stay below the heartbeat
// interval, so a client loses at most one heartbeat to a node that is cut off.
const (
	announceAfter = 500 * time.Millisecond // until this node gossips its reach
	yieldAfter    = time.Second            // until it yields to a larger side
	// rejoinTime replaces yieldAfter if gossip is what fails: after a partition it recovers later
	// than the actor port.
	rejoinTime = 5 * time.Second
)

// Update returns why this node is cut off, or "". It also gossips this node's reach, by which the
// other side decides. Call it a few times a second.
func (c *Cutoff) Update(m *Membership, routes Routes) string {
	self := m.Self()
	reach, first, unreachable := 0, self.ID, []*Member(nil)
	for _, o := range m.Members().All() {
		switch {
		case o.Status == Left, o.Status == Incompatible, o.Status == Failed && routes.Reach(o.ID) == 0:
		case o.ID == self.ID, o.Status != Failed && routes.Reachable(o.ID):
			reach, first = reach+1, min(first, o.ID)
		default:
			unreachable = append(unreachable, o)
		}
	}
	announced := 0
	if lasted(&c.splitSince, len(unreachable) > 0, announceAfter) {
		announced = reach
	}
	if announced != self.Reach {
		m.Announce(func(self *Member) { self.Reach = announced })
	}
	for _, o := range unreachable {
		theirs, port, wait := o.Reach, o.ActorPort, yieldAfter
		if o.Status == Failed {
			theirs, port, wait = routes.Reach(o.ID), o.SerfPort, rejoinTime
		}
		if o.State != Ready || theirs < reach || theirs == reach && first < o.ID {
			continue
		}
		// Gossip takes seconds to notice a dead or paused node, so a ping must show it alive.
		if o.Status != Failed && self.State == Ready && !m.Ping(o) {
			continue
		}
		if !lasted(&c.rivalSince, true, wait) {
			return ""
		}
		c.reason = fmt.Sprintf("%s cannot reach port %d of %s, directly or through another node: "+
			"open that port between the nodes", self.Addr(), port, o.Addr())
		c.openSince = time.Time{}
		return c.reason
	}
	// Wait for all of the other side, or this node would be ready without the clients of some.
	mayReturn := func(o *Member) bool {
		return o.Status == Suspect || o.Status == Failed && routes.Reach(o.ID) > 0
	}
	recovering := c.reason != "" && slices.ContainsFunc(m.Members().All(), mayReturn)
	if !recovering || lasted(&c.openSince, true, rejoinTime) {
		c.rivalSince, c.reason = time.Time{}, ""
	}
	return c.reason
}

// lasted reports whether a condition has held for d. since keeps track of that.
func lasted(since *time.Time, holds bool, d time.Duration) bool {
	if !holds {
		*since = time.Time{}
	} else if since.IsZero() {
		*since = time.Now()
	}
	return holds && time.Since(*since) >= d
}
