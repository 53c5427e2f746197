package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/listcheck"
)

// This file has the limits for 2.x clients.

const (
	keptFor       = naming.ConnectionGrace - time.Second // at least, after a reset or the loss of a node
	lostNodeLimit = listcheck.AfterNodeLoss
	detachLimit   = listcheck.AfterReset

	// A connection that closes within reconnectWindow of its node's pause, or of taking over an address,
	// keeps its instances for as long again, because its client is probably reconnecting.
	reconnectWindow = 10 * time.Second
)

func (c *grpcClient) describe() (string, []string) {
	return fmt.Sprintf("%s (%s)", c.name, c.ip), c.events
}

func endpointOf(in *naming.Instance) endpoint {
	protocol, _ := in.Metadata.Get(protocolKey)
	return endpoint{in.Port, in.Cluster, protocol}
}

// write returns a request as package listcheck sees it.
func (r *request) write() listcheck.Write {
	w := listcheck.Write{Conn: r.conn}
	for _, e := range r.endpoints {
		w.Instances = append(w.Instances, listcheck.Instance{Port: e.port, Cluster: e.cluster, Protocol: e.protocol, Generation: r.generation})
	}
	return w
}

func (k *checker) checkGRPC(s *sighting, c *grpcClient, m *listcheck.Memory) {
	o := listcheck.Observation{From: instant(s.now), To: instant(s.now)}
	for _, in := range listed(s.view) {
		if in.IP == c.ip {
			tag, _ := in.Metadata.Get(generationKey)
			generation, err := strconv.Atoi(tag)
			if err != nil {
				generation = -1
			}
			o.Instances = append(o.Instances, listcheck.Instance{Port: in.Port, Cluster: in.Cluster, Protocol: endpointOf(in).protocol, Generation: generation})
			o.Unhealthy = o.Unhealthy || !in.Healthy
		}
	}
	limits := listcheck.Client{
		Writes: c.writes,
		Due:    func(i int) listcheck.Instant { return instant(s.requestDue(c.requests[i], i < m.Listed)) },
		Kept:   func(i int) listcheck.Instant { return instant(s.keptUntil(c.requests[i])) },
		Gone:   func(i int) listcheck.Instant { return instant(s.removalDue(c.requests[i])) },
		Return: func(i int, dropped listcheck.Instant) listcheck.Instant {
			return instant(s.mayReturnUntil(c.requests[i], s.now.Add(dropped-o.To)))
		},
	}
	if rule, i := limits.Judge(o, m); rule == listcheck.Unrequested {
		k.fail(s, c, string(rule), "%v", o.Instances)
	} else if rule != "" && !s.lossy {
		k.fail(s, c, string(rule), "g%d; the latest ever listed is g%d", i, m.Listed-1)
	}
}

// mayReturnUntil returns until when a publication that the node has dropped may be listed again. Until
// it is over it may: after a partition, or from behind a later one.
func (s *sighting) mayReturnUntil(r *request, dropped time.Time) time.Time {
	c, origin := r.conn.client, r.conn.node
	over := earliest(r.conn.endedAt, origin.exitedAt)
	if next := r.generation + 1; next < len(c.requests) && c.requests[next].conn == r.conn {
		over = earliest(over, c.requests[next].acked)
	}
	hidden := slices.ContainsFunc(c.requests[r.generation+1:], func(later *request) bool { return later.conn != r.conn && !later.sent.After(dropped) })
	// The request that hid it may itself be replaced before it is over. Connections are not ordered within an instant.
	uncovered := slices.ContainsFunc(c.requests[min(r.generation+2, len(c.requests)):], func(later *request) bool {
		return later.conn != r.conn && !later.sent.After(over)
	})
	switch {
	case s.faults.leaseRace(origin.name, dropped):
		return never
	case dropped.Before(over), hidden && uncovered, hidden && s.faults.undetected(over): // the cut has delayed its end
		return s.faults.due(origin.name, s.node.name, over)
	}
	return dropped.Add(-1)
}

// removalDue returns when the node must have dropped a publication.
func (s *sighting) removalDue(r *request) time.Time {
	due := never
	conn, origin, n := r.conn, r.conn.node, s.node.name

	lostAt := origin.exitedAt
	for _, d := range s.faults {
		if conn.abandoned && d.node == origin.name && d.node != n && d.during(s.now) {
			lostAt = earliest(lostAt, d.from)
		}
	}
	if lostAt != never {
		due = s.faults.expiry(n, lostAt, lostNodeLimit)
	}

	if conn.endedAt != never {
		end := conn.endedAt
		switch {
		case conn.detached:
			end = s.faults.afterPause(origin.name, end, end.Add(detachLimit))
		case end.Sub(conn.displacedAt) <= reconnectWindow || s.faults.resumedWithin(origin.name, end, reconnectWindow):
			end = s.faults.afterPause(origin.name, end, end.Add(reconnectWindow))
		}
		t := s.faults.due(origin.name, n, end)
		if t.Before(origin.exitedAt) { // or the removal may have been lost with the node
			due = earliest(due, t)
		}
	}

	orphanedAt := lostAt.Add(ownerLossLimit) // until its node's loss is noticed, it counts as connected
	if conn.detached {
		orphanedAt = earliest(orphanedAt, s.faults.due(origin.name, n, conn.endedAt))
	}
	for _, later := range conn.client.requests[r.generation+1:] {
		switch {
		case later.acked == never, s.faults.discarded(later.conn.node.name, later.acked):
		case later.conn == conn:
			due = earliest(due, s.faults.due(origin.name, n, later.acked)) // replaced or withdrawn
		case !later.sent.Before(orphanedAt) && slices.ContainsFunc(r.endpoints, later.names):
			due = earliest(due, s.faults.due(later.conn.node.name, n, later.acked)) // its address was taken over
		}
	}
	return due
}

// requestDue returns from when the node must list a request or a later one: once it has, or must have
// received it.
func (s *sighting) requestDue(r *request, listed bool) time.Time {
	switch {
	case listed && !s.undone(r):
		return r.sent
	case r.acked == never || s.faults.discarded(r.conn.node.name, r.acked):
		return never
	}
	return s.faults.ackDue(r.conn.node.name, s.node.name, r.acked)
}

// undone reports whether a request no longer counts, although it may have been listed: it has failed
// because its node's actor port was cut, and its connection has ended.
func (s *sighting) undone(r *request) bool {
	cut := func(d disturbance) bool { return d.kind == portCut && d.node == r.conn.node.name && d.during(r.sent) }
	return r.acked == never && r.conn.endedAt != never && slices.ContainsFunc(s.faults, cut)
}

// displaced returns when a connection's first publication was acknowledged on the node's side.
func (s *sighting) displaced(c *conn) time.Time {
	for _, r := range c.client.requests {
		unmerged := func(d disturbance) bool { return d.separates(c.node.name, s.node.name) && d.merging(r.acked) }
		if r.conn == c && r.acked != never && !slices.ContainsFunc(s.faults, unmerged) && !s.faults.undetected(r.acked) {
			return r.acked
		}
	}
	return never
}

// keptUntil returns until when the node must keep a publication. If a later connection's has taken over
// by then, the client has stayed registered.
func (s *sighting) keptUntil(r *request) time.Time {
	c, end := r.conn, r.conn.endedAt
	switch {
	case c.detached:
		end = s.faults.served(end, keptFor)
	case c.reconnecting:
		end = end.Add(reconnectWindow)
	}
	end = earliest(end, s.faults.served(c.node.exitedAt, keptFor))
	for _, d := range s.faults {
		// A node that was paused or cut off adopts what the others have decided about its own connections.
		lost := d.separates(c.node.name, s.node.name)
		if d.kind == paused || d.kind == portCut {
			lost = d.node == c.node.name
		}
		if lost && d.merging(s.now) && d.merging(d.from.Add(keptFor)) {
			end = earliest(end, d.from.Add(keptFor))
		}
	}
	for _, later := range c.client.requests[r.generation+1:] {
		if later.conn != c && end.Before(s.now) && !end.Before(s.displaced(later.conn)) {
			return never
		}
	}
	return end.Add(-1)
}

// checkSubscriber checks that the last push over a connection was the node's current list.
func (k *checker) checkSubscriber(c *conn) {
	for key, sub := range c.subs {
		v := c.node.Views.View(key)
		switch {
		case c.abandoned || v == sub.view || render(v) == render(sub.view):
			sub.view, sub.staleSince = v, time.Time{}
		case sub.staleSince.IsZero():
			sub.staleSince = time.Now()
		case time.Since(sub.staleSince) >= visibilityLimit:
			s := &sighting{node: c.node, key: key, how: "pushes to " + c.id, now: time.Now(), faults: k.w.disturbances()}
			k.fail(s, c.client, "R3: a subscriber is left with a stale list", "the last push was %s", render(sub.view))
		}
	}
}
