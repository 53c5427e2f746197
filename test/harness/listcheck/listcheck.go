// Package listcheck judges lists and pushes by the rules for ephemeral instances in
// docs/consistency.md. It is pure. A suite records what a client has written and what an observer has
// seen, and says how far its faults extend the limits of each write.
//
// The manual rounds the bounds after a failure. Exactly, a client's instances are gone
//
//   - within 11 s (Python SDK 3: 31 s) if it closes its connection within 10 s of a reconnect or of a
//     pause of its node, because it is probably reconnecting again. A deregistration still takes 1 s.
//   - 30 s after the loss of its node is detected, which takes up to 8 s, whatever the changes of owner.
//   - within 40 s of the old connection's end if it was asked to reconnect, or 11 s after a pause of its node.
//   - 30 s after its last heartbeat, plus the grace period of a new owner unless it was already missing
//     heartbeats, plus 30 s during a backlog.
//
// If the new connection of a client ends before the old one is known to be lost, the old one's instances
// can be listed again. After a partition, an instance that only some nodes still had can return for the
// rest of its timeout.
package listcheck

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// Rule is a way to break the rule of the manual that has its number.
type Rule string

// The rules.
const (
	Missing     Rule = "R1: a live instance is missing"
	Unhealthy   Rule = "R1: a live instance is unhealthy"
	Overdue     Rule = "R2: the removal of an instance is overdue"
	Returned    Rule = "R2: a removed instance has returned"
	Unrequested Rule = "R3: an unrequested state is listed" // no write had these instances, or only a part or a mixture is listed
	Outdated    Rule = "R3: an outdated write is listed"    // in place of one that is due
)

// The limits of the manual, and the tolerances of all suites.
const (
	Visible  = time.Second      // from an acknowledgment until every node lists it
	Relay    = 4 * time.Second  // from the cut of a link until a third node relays
	Failover = 8 * time.Second  // from the loss of an owner until a failover
	Merge    = 10 * time.Second // from a heal until every node has everything

	AfterNodeLoss = naming.ConnectionGrace + Failover       // until its connections' instances are gone
	AfterReset    = naming.ConnectionGrace + 10*time.Second // the same for one that was asked to reconnect
	AfterOutage   = naming.ConnectionGrace + Visible        // the same once a node is ready after a restart of all

	Margin         = time.Second                    // how much too early a timeout may end
	LostBeatMargin = 7 * time.Second                // the same if the last heartbeat may have been lost
	ExpirySlack    = 5 * time.Second                // from a timeout until every node has dropped the instance
	LateApply      = timeouts.Request + time.Second // how long a node may work on an abandoned request
)

// Instant is the time since the start of a run.
type Instant = time.Duration

// Never is later than anything in a run.
const Never = Instant(1<<62 - 1)

// Instance is one of a client's instances, which share an IP address.
type Instance struct {
	Port              int
	Cluster, Protocol string
	Generation        int // tells writes apart, if the suite puts it into the metadata
}

func (in Instance) String() string {
	return fmt.Sprintf("%d/%s/%s=g%d", in.Port, in.Cluster, in.Protocol, in.Generation)
}

// Write is a registration, batch or heartbeat, whatever its outcome. One without instances is a
// deregistration, or the client's death.
type Write struct {
	Instances []Instance
	Call      Instant
	Conn      any // writes of different connections may be listed side by side
}

// Client is what a client has written in one service, and the limits of the i-th write at one observer.
type Client struct {
	Writes []Write
	Due    func(i int) Instant // from when it or a later one must be listed; Never unless acknowledged
	Kept   func(i int) Instant // until when, if no later one follows
	Gone   func(i int) Instant // after when it must not be listed

	// Healthy is until when the write keeps the instance healthy. Nil means always, as a connection does.
	Healthy func(i int) Instant
	// Return, if set, is until when the write may be listed again after the observer has dropped it.
	Return func(i int, dropped Instant) Instant
	// Final, if set, is the same for all writes, after a list without the client that follows its removal.
	Final func(empty Instant) Instant
}

// Observation is what a list or push showed of one client, at some time between From and To.
type Observation struct {
	From, To  Instant
	Instances []Instance
	Unhealthy bool
}

// Memory is what one observer has shown of one client. The zero value is nothing.
type Memory struct {
	Listed int // the number of writes up to the latest that it has shown

	shown   []int
	dropped map[int]Instant
	removal int // the number of writes when final was set
	final   Instant
}

// Judge returns the rule that an observation breaks and the write concerned, or "" and -1.
// Observations that share a memory must be judged in order.
func (c *Client) Judge(o Observation, m *Memory) (rule Rule, write int) {
	called := c.called(o)
	shown, timely := c.explain(o.Instances, called, nil, o.From)
	if !timely {
		var ok bool
		shown, ok = c.explain(o.Instances, called, nil, -Never)
		if !ok {
			return Unrequested, -1
		}
	}
	returned := c.remember(o, shown, m)
	newest := -1
	if len(shown) > 0 {
		newest = shown[0]
	}
	if returned >= 0 {
		return Returned, returned
	}
	if i := c.binding(o, newest, c.Kept); i >= 0 && newest < 0 {
		return Missing, i
	} else if i >= 0 {
		return Outdated, i
	}
	if !timely {
		return Overdue, shown[slices.IndexFunc(shown, func(i int) bool { return o.From > c.Gone(i) })]
	}
	if o.Unhealthy && c.Healthy == nil {
		return Unhealthy, newest
	} else if o.Unhealthy {
		if i := c.binding(o, -1, c.Healthy); i >= 0 {
			return Unhealthy, i
		}
	}
	return "", -1
}

// Decided reports whether the writes leave no doubt that the client is listed, or that it is not.
func (c *Client) Decided(o Observation) bool {
	called := c.called(o)
	return c.binding(o, -1, c.Kept) >= 0 || called > 0 && o.From > c.Gone(called-1)
}

// called returns how many writes had begun by the end of an observation.
func (c *Client) called(o Observation) int {
	n := len(c.Writes)
	for n > 0 && c.Writes[n-1].Call > o.To {
		n--
	}
	return n
}

// binding returns the latest write after the given one that is in force throughout an observation,
// or -1. The client must have stayed registered ever since.
func (c *Client) binding(o Observation, after int, until func(int) Instant) int {
	for i := c.called(o) - 1; i > after && len(c.Writes[i].Instances) > 0 && o.To <= c.Kept(i); i-- {
		if o.From >= c.Due(i) && o.To <= until(i) {
			return i
		}
	}
	return -1
}

// explain extends later by those of the first n writes that make up a list, latest first, and that
// need not be gone at an instant. Each is listed whole, except for the addresses of later ones, and
// no two are of one connection.
func (c *Client) explain(list []Instance, n int, later []int, at Instant) ([]int, bool) {
	if len(list) == 0 {
		return later, true
	}
	for i := n - 1; i >= 0; i-- {
		if rest, ok := c.subtract(list, c.Writes[i], later); ok && at <= c.Gone(i) {
			if all, ok := c.explain(rest, i, append(later, i), at); ok {
				return all, true
			}
		}
	}
	return nil, false
}

// subtract returns a list without a write's instances, and whether it shows the write beside later ones.
func (c *Client) subtract(list []Instance, w Write, later []int) (rest []Instance, ok bool) {
	rest = list
	for _, in := range w.Instances {
		sameAddr := func(o Instance) bool { return o.Port == in.Port && o.Cluster == in.Cluster }
		if slices.ContainsFunc(later, func(i int) bool { return slices.ContainsFunc(c.Writes[i].Instances, sameAddr) }) {
			continue
		}
		at := slices.Index(rest, in)
		if at < 0 {
			return nil, false
		}
		rest = slices.Concat(rest[:at], rest[at+1:])
	}
	return rest, len(rest) < len(list) && !slices.ContainsFunc(later, func(i int) bool { return c.Writes[i].Conn == w.Conn })
}

// remember records the writes that an observation shows. It returns one that has returned, or -1.
func (c *Client) remember(o Observation, shown []int, m *Memory) (returned int) {
	returned = -1
	called := c.called(o)
	removed := c.Final != nil && called > 0 && len(c.Writes[called-1].Instances) == 0
	if !removed || m.removal != called {
		m.removal, m.final = called, Never
	}
	if removed && len(shown) == 0 && m.final == Never {
		m.final = c.Final(o.To)
	}
	for _, i := range m.shown {
		if c.Return != nil && !slices.Contains(shown, i) {
			if m.dropped == nil {
				m.dropped = map[int]Instant{}
			}
			m.dropped[i] = o.To
		}
	}
	for _, i := range shown {
		if at, ok := m.dropped[i]; o.From > m.final || ok && o.From > c.Return(i, at) {
			returned = i
		}
		delete(m.dropped, i)
		m.Listed = max(m.Listed, i+1)
	}
	m.shown = shown
	return returned
}
