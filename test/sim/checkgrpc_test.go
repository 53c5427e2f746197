package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"nactor/internal/naming"
)

// This file has the rules for 2.x clients.

const (
	keptFor       = naming.ConnectionGrace - time.Second    // at least, after a reset or the loss of a node
	lostNodeLimit = naming.ConnectionGrace + takeoverLimit  // at most, after the loss of a node
	detachLimit   = naming.ConnectionGrace + 10*time.Second // at most, after a reset: until the next sweep

	// A connection that closes within reconnectWindow of its node's pause, or of taking over an address,
	// keeps its instances for as long again, because its client is probably reconnecting.
	reconnectWindow = 10 * time.Second
)

// grpcMemory is what a node has listed of a client.
type grpcMemory struct {
	shown   publications
	newest  int // the highest generation so far, or -1
	dropped map[*request]time.Time
}

// publications is what a list shows of a client, by the request that asked for it.
type publications map[*request][]endpoint

func (c *grpcClient) describe() (string, []string) {
	return fmt.Sprintf("%s (%s)", c.name, c.ip), c.events
}

func endpointOf(in *naming.Instance) endpoint {
	protocol, _ := in.Metadata.Get(protocolKey)
	return endpoint{in.Port, in.Cluster, protocol}
}

func (k *checker) checkGRPC(s *sighting, c *grpcClient, m *grpcMemory) {
	shown, newest := publications{}, -1
	for _, in := range listed(s.view) {
		if in.IP != c.ip {
			continue
		}
		tag, _ := in.Metadata.Get(generationKey)
		generation, err := strconv.Atoi(tag)
		if err != nil || generation >= len(c.requests) {
			k.fail(s, c, "R3 unknown", "no request had the metadata %v", in.Metadata)
			continue
		}
		if !in.Healthy && !s.lossy {
			k.fail(s, c, "R1 unhealthy", "g%d", generation)
		}
		r := c.requests[generation]
		shown[r], newest = append(shown[r], endpointOf(in)), max(newest, generation)
	}
	for r := range m.shown {
		if shown[r] == nil && !s.faults.leaseRace(r.conn.node.name, s.now) {
			m.dropped[r] = s.now
		}
	}
	for r := range shown {
		k.checkWhole(s, r, shown)
		if !s.lossy {
			k.checkNotOver(s, r, m)
		}
		delete(m.dropped, r)
	}
	if r := s.required(c, m.newest); r != nil && newest < r.generation && !s.lossy {
		rule := "R1 missing"
		switch {
		case r.generation > m.newest:
		case len(shown) > 0:
			rule = "R1 reverted"
		default:
			rule = "R1 vanished"
		}
		k.fail(s, c, rule, "want g%d or a later one", r.generation)
	}
	m.shown, m.newest = shown, max(m.newest, newest)
}

// checkWhole checks R3: a publication is listed whole, except for the addresses that a later
// connection publishes, and never together with another one of its connection.
func (k *checker) checkWhole(s *sighting, r *request, shown publications) {
	want := slices.Clone(r.endpoints)
	for other := range shown {
		switch {
		case other.generation <= r.generation:
		case other.conn == r.conn:
			k.fail(s, r.conn.client, "R3 mixed", "g%d and g%d are of one connection", r.generation, other.generation)
			return
		default:
			want = slices.DeleteFunc(want, other.names)
		}
	}
	got := shown[r]
	if len(got) != len(want) || slices.ContainsFunc(want, func(e endpoint) bool { return !slices.Contains(got, e) }) {
		k.fail(s, r.conn.client, "R3 partial", "g%d is %v, want %v", r.generation, got, want)
	}
}

// checkNotOver checks R2 for a publication that is listed.
func (k *checker) checkNotOver(s *sighting, r *request, m *grpcMemory) {
	c := r.conn.client
	// Until it is over, a publication may return: after a partition, or from behind a later one.
	over := earliest(r.conn.endedAt, r.conn.node.exitedAt)
	if next := r.generation + 1; next < len(c.requests) && c.requests[next].conn == r.conn {
		over = earliest(over, c.requests[next].acked)
	}
	if at, ok := m.dropped[r]; ok && (!at.Before(over) || s.now.After(s.faults.due(r.conn.node.name, s.node.name, over))) {
		k.fail(s, c, "R2 returned", "g%d was dropped %v ago", r.generation, s.now.Sub(at))
	}
	if due, why := s.removalDue(r); s.now.After(due) {
		k.fail(s, c, "R2 overdue", "g%d had to be gone %v ago: %s", r.generation, s.now.Sub(due), why)
	}
}

// removalDue returns when the node must have dropped a publication, and why.
func (s *sighting) removalDue(r *request) (due time.Time, why string) {
	due = never
	bound := func(t time.Time, reason string) {
		if t.Before(due) {
			due, why = t, reason
		}
	}
	conn, origin, n := r.conn, r.conn.node, s.node.name

	lostAt := origin.exitedAt
	for _, d := range s.faults {
		if conn.abandoned && d.node == origin.name && d.node != n && d.during(s.now) {
			lostAt = earliest(lostAt, d.from)
		}
	}
	if lostAt != never {
		bound(s.faults.expiry(n, lostAt, lostNodeLimit), "its node was lost")
	}

	if conn.endedAt != never {
		t, reason := s.faults.due(origin.name, n, conn.endedAt), "its connection was closed"
		if conn.endedAt.Sub(conn.tookOverAt) <= reconnectWindow || s.faults.resumedWithin(origin.name, conn.endedAt, reconnectWindow) {
			t = s.faults.due(origin.name, n, conn.endedAt.Add(reconnectWindow))
		}
		if conn.detached {
			t, reason = s.faults.due(origin.name, n, conn.endedAt.Add(detachLimit)), "its connection was reset"
		}
		if t.Before(origin.exitedAt) { // or the removal may have been lost with the node
			bound(t, reason)
		}
	}

	orphanedAt := lostAt.Add(takeoverLimit) // until its node's loss is noticed, it counts as connected
	if conn.detached {
		orphanedAt = earliest(orphanedAt, s.faults.due(origin.name, n, conn.endedAt))
	}
	for _, later := range conn.client.requests[r.generation+1:] {
		switch {
		case later.acked == never, s.faults.discarded(later.conn.node.name, later.acked):
		case later.conn == conn:
			bound(s.faults.due(origin.name, n, later.acked), "it was replaced or withdrawn")
		case !later.sent.Before(orphanedAt) && slices.ContainsFunc(r.endpoints, later.names):
			bound(s.faults.due(later.conn.node.name, n, later.acked), "a new connection took over its address")
		}
	}
	return due, why
}

// required returns the oldest publication that satisfies R1, or nil if the node may list nothing.
// That is the last one that the node has listed or must have received, provided that the client has
// stayed registered ever since.
func (s *sighting) required(c *grpcClient, newestListed int) *request {
	successor := s.now // when a later connection's publication took over
	var next *request
	for _, r := range slices.Backward(c.requests) {
		if next != nil && next.conn != r.conn {
			successor = earliest(successor, s.tookOver(next.conn))
		}
		if len(r.endpoints) == 0 || s.lapsed(r.conn, successor) {
			return nil
		}
		if r.generation <= newestListed && !s.undone(r) || r.acked != never && !s.faults.discarded(r.conn.node.name, r.acked) && !s.now.Before(s.faults.ackDue(r.conn.node.name, s.node.name, r.acked)) {
			return r
		}
		next = r
	}
	return nil
}

// undone reports whether a request no longer counts, although it may have been listed: it has failed
// because its node's actor port was cut, and its connection has ended.
func (s *sighting) undone(r *request) bool {
	cut := func(d disturbance) bool { return d.kind == portCut && d.node == r.conn.node.name && d.during(r.sent) }
	return r.acked == never && r.conn.endedAt != never && slices.ContainsFunc(s.faults, cut)
}

// tookOver returns when a connection's first publication was acknowledged on the node's side.
func (s *sighting) tookOver(c *conn) time.Time {
	for _, r := range c.client.requests {
		unmerged := func(d disturbance) bool { return d.separates(c.node.name, s.node.name) && d.merging(r.acked) }
		if r.conn == c && r.acked != never && !slices.ContainsFunc(s.faults, unmerged) && !s.faults.undetected(r.acked) {
			return r.acked
		}
	}
	return never
}

// lapsed reports whether the node was free to drop a connection's instances before t.
func (s *sighting) lapsed(c *conn, t time.Time) bool {
	end := c.endedAt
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
	return end.Before(t) || end.Equal(s.now)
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
			k.fail(s, c.client, "R3 stale subscriber", "the last push was %s", render(sub.view))
		}
	}
}
