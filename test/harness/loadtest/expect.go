package loadtest

import (
	"cmp"
	"slices"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/listcheck"
)

// Time limits that the checker enforces.
const (
	// ListedAfter is how soon after its acknowledgment a write must be visible on every node.
	ListedAfter = listcheck.Visible
	// javaListedAfter is the same among Java nodes, which need up to 2 s.
	javaListedAfter = 4 * time.Second
	// failoverDelay is how long after an owner is cut off the new owner may take to replicate its
	// writes. A write is acknowledged once one other node has it.
	failoverDelay = 4 * time.Second
	// Margin is the tolerance before a timeout expires.
	Margin = listcheck.Margin
	// unhealthyGrace is how long a new owner keeps an instance that was already unhealthy.
	unhealthyGrace = naming.DefaultDeleteTimeout / 2
	// failoverGrace is what a new owner adds to the timeouts of instances taken over from a dead
	// one: the failure detection time plus one heartbeat interval.
	failoverGrace = 10 * time.Second
)

// limit is when a write binds one node; see [listcheck.Client].
type limit struct {
	due, kept, healthy Instant
	removed            Instant // by a deregistration
	own                Instant // until then, it is due only because this node accepted it
}

// expectation is what one node must list of one instance.
type expectation struct {
	listcheck.Client
	limits []limit
}

// itself is what a write registers. Its content is checked apart, by [History.leastEdit].
var itself = make([]listcheck.Instance, 1)

// MaxStall caps what a busy machine adds to a deadline, so that every limit can fail on any
// machine.
const MaxStall = 3 * time.Second

// After returns the deadline d after an instant, extended by the stalls of the machine.
func (h *History) After(at Instant, d time.Duration) Instant {
	return at + d + min(MaxStall, h.stalls(at, at+d+MaxStall))
}

func (h *History) stalls(from, to Instant) time.Duration {
	if h.stalled == nil {
		return 0
	}
	return h.stalled(h.began.Add(from), h.began.Add(to))
}

// replicationDelay returns how long a write may take to reach all nodes.
func (h *History) replicationDelay() time.Duration {
	if h.Java {
		return javaListedAfter
	}
	return ListedAfter
}

// visibleAt returns the time by which an acknowledged write must be visible on a node.
func (h *History) visibleAt(w write, node int) Instant {
	at := h.After(w.ret, h.replicationDelay())
	if h.Java {
		return at
	}
	if w.node == node && w.op == Register {
		at = w.ret // read-your-writes
	}
	if w.node == node {
		return at
	}
	begin := w.call
	for i := range h.NetworkFaults {
		// Partitions are ordered by start time; one may begin before the previous one has settled.
		fault := &h.NetworkFaults[i]
		if fault.separates(w.node, node) && fault.From <= at && fault.To >= begin {
			at = max(at, h.After(fault.To, fault.Settle))
		}
		if fault.effective >= begin && fault.From <= h.After(w.ret, ListedAfter) {
			at = max(at, h.After(fault.effective, failoverDelay)) // the owner may be on the other side
		}
	}
	return at
}

// expect returns what a node must list for an instance, and when.
func (h *History) expect(in *Instance, node int, source Source) *expectation {
	e := &expectation{}
	add := func(w listcheck.Write, l limit) { e.Writes, e.limits = append(e.Writes, w), append(e.limits, l) }
	for i, w := range in.writes {
		if w.op == edit || in.Disabled {
			continue
		}
		l := limit{due: forever, kept: forever, removed: forever}
		binds := w.outcome == Acked && (w.op == Deregister || !h.maybeUndone(in, i)) && !h.diedWithNode(w)
		if binds {
			l.due = h.visibleAt(w, node)
		}
		if w.op == Deregister {
			add(listcheck.Write{Call: w.call}, l)
			if binds {
				removed := h.removedBy(in, i, l.due)
				for earlier := range e.limits {
					e.limits[earlier].removed = min(e.limits[earlier].removed, removed)
				}
			}
			continue
		}
		if w.node == node && binds {
			l.own = w.ret + ListedAfter
		}
		switch {
		case in.managed:
			l.healthy = forever
		case !in.Persistent:
			l.kept, l.healthy = w.call+naming.DefaultDeleteTimeout-Margin, w.call+naming.DefaultBeatTimeout-h.margin(w)
			if at := slices.IndexFunc(h.wipes, func(wipe Instant) bool { return wipe >= w.call }); at >= 0 {
				l.kept = min(l.kept, h.wipes[at])
			}
		}
		// Among Java nodes, a Nactor node still lists what it has acknowledged. Known gap: if Java has
		// not listed the deregistration before it yet, the node cannot tell the new state from the old.
		if binds && h.Java && source == Nactor && w.op == Register && w.node == node && !h.followsDeregistration(in, i) && !isConfig(in.Service) && !h.excused(read{node: node, call: w.call, ret: l.due}) {
			add(listcheck.Write{Instances: itself, Call: w.call}, limit{due: w.ret, kept: l.kept, removed: forever, own: forever})
		}
		add(listcheck.Write{Instances: itself, Call: w.call}, l)
	}
	expired := h.expired(in)
	e.Due = func(i int) Instant { return e.limits[i].due }
	e.Kept = func(i int) Instant { return e.limits[i].kept }
	e.Healthy = func(i int) Instant { return e.limits[i].healthy }
	e.Gone = func(i int) Instant { return min(e.limits[i].removed, expired) }
	return e
}

// followsDeregistration reports whether a deregistration may not have been visible at the i-th write.
func (h *History) followsDeregistration(in *Instance, i int) bool {
	return slices.ContainsFunc(in.writes[:i], func(w write) bool { return w.op == Deregister && h.After(w.ret, javaListedAfter) > in.writes[i].call })
}

// leastEdit returns the oldest edit that a read may show. A write with an unknown outcome may be
// applied late and overwrite a newer edit. A deregistration with an unknown outcome may have
// removed the stored attributes but not the instance.
func (h *History) leastEdit(in *Instance, r read) (least int) {
	late := Instant(0)
	for _, w := range in.writes {
		switch {
		case w.call >= r.ret:
		case w.outcome == maybe && w.op == Deregister:
			least = 0
		case w.outcome == maybe:
			late = max(late, h.applyDeadline(w))
		case w.op == edit && w.call > late && r.call >= h.visibleAt(w, r.node):
			least = w.edit
		}
	}
	return least
}

// margin returns how long before its timeout an instance may turn unhealthy. A heartbeat accepted
// around a network partition may not have reached the owner; later ones do.
func (h *History) margin(w write) time.Duration {
	for i := range h.NetworkFaults {
		if fault := &h.NetworkFaults[i]; w.ret >= fault.From-Margin && w.call <= fault.To+fault.Settle {
			return listcheck.LostBeatMargin
		}
	}
	return Margin
}

// diedWithNode reports whether a node was killed so soon after a heartbeat that no other may know
// of it. Unlike a registration, a heartbeat is acknowledged before it is replicated.
func (h *History) diedWithNode(w write) bool {
	return w.op == beat && slices.ContainsFunc(h.Downtimes, func(a Downtime) bool {
		return a.sudden && a.Node == w.node && a.From >= w.call && a.From <= h.After(w.ret, ListedAfter)
	})
}

// settling reports whether a read overlaps the convergence period after a network partition.
func (h *History) settling(r read) bool {
	return slices.ContainsFunc(h.NetworkFaults, func(fault NetworkFault) bool { return r.call <= fault.To+fault.Settle && r.ret >= fault.To })
}

// applyDeadline returns the latest time at which an abandoned write may be applied. A paused node
// finds the request still queued when it resumes.
func (h *History) applyDeadline(w write) Instant {
	end := w.ret
	for i := range h.NetworkFaults {
		if fault := &h.NetworkFaults[i]; fault.Paused && fault.Side[w.node] != 0 && fault.From <= w.ret && fault.To >= w.call {
			end = max(end, fault.To)
		}
	}
	return end + listcheck.LateApply
}

// maybeUndone reports whether an earlier deregistration may have been applied after the i-th write.
func (h *History) maybeUndone(in *Instance, i int) bool {
	for _, w := range in.writes[:i] {
		if w.op == Deregister && w.outcome == maybe && h.applyDeadline(w) >= in.writes[i].call {
			return true
		}
	}
	return false
}

// Indeterminate reports whether an abandoned request may have permanently undone a later one. For
// an ephemeral instance the next heartbeat, or its absence, settles the state.
func (h *History) Indeterminate(in *Instance) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.Persistent {
		return false
	}
	uncertain := false
	for i, w := range in.writes {
		switch {
		case w.op == edit:
		case w.outcome == Acked:
			// A write sent after the deadlines of all abandoned ones settles the state.
			uncertain = slices.ContainsFunc(in.writes[:i], func(before write) bool {
				return before.op != edit && before.outcome == maybe && h.applyDeadline(before) >= w.call
			})
		default:
			uncertain = true
		}
	}
	return uncertain
}

// removedBy returns when the instance deregistered by the i-th write must be gone, given that the
// write is visible at from. If an earlier abandoned request may have been applied after it, the
// instance only has to expire.
func (h *History) removedBy(in *Instance, i int, from Instant) Instant {
	for _, w := range in.writes[:i] {
		if w.outcome != maybe || w.op == Deregister || w.op == edit && !isConfig(in.Service) || h.applyDeadline(w) < in.writes[i].call {
			continue
		}
		if in.Persistent || in.managed {
			return forever
		}
		from = max(from, h.expiry(h.applyDeadline(w)))
	}
	return from
}

// expired returns when an ephemeral instance must have expired, because its heartbeats stopped or its
// deregistration was never acknowledged.
func (h *History) expired(in *Instance) Instant {
	if in.Persistent || in.managed || h.Java || len(in.writes) == 0 {
		return forever
	}
	if last := in.writes[len(in.writes)-1]; last.op == Deregister && last.outcome == Acked {
		return forever
	}
	var at Instant
	for _, w := range in.writes {
		end := w.ret
		if w.outcome == maybe {
			end = h.applyDeadline(w)
		}
		if w.op != Deregister && w.op != edit {
			at = max(at, end)
		}
	}
	return h.expiry(at)
}

// timeoutStart returns when the timeout of an instance may last have begun, given its last
// heartbeat. A new owner restarts it unless the instance is already unhealthy or late
// (docs/consistency.md). The checker does not know the owner, so any node may have been it.
func (h *History) timeoutStart(lastBeat Instant) Instant {
	type move struct{ at, done Instant }
	var moves []move
	for _, a := range h.Downtimes {
		paused := func(f NetworkFault) bool { return f.Paused && f.Side[a.Node] != 0 && f.From <= a.To && f.To >= a.From }
		if slices.ContainsFunc(h.NetworkFaults, paused) {
			continue // expiry allows for it
		}
		away := move{a.From, a.From}
		if a.sudden {
			away.done += failoverGrace
		}
		moves = append(moves, away, move{a.To, a.To})
	}
	slices.SortFunc(moves, func(a, b move) int { return cmp.Compare(a.at, b.at) })
	start, marked := lastBeat, lastBeat+naming.DefaultBeatTimeout
	for _, m := range moves {
		if m.at >= lastBeat && m.at <= marked+Margin {
			start = max(start, m.done)
			marked = max(marked, start+naming.DefaultBeatTimeout/2)
		}
	}
	return start
}

// expiry returns when an instance whose last heartbeat was at the given time must be gone.
func (h *History) expiry(at Instant) Instant {
	end := at + naming.DefaultDeleteTimeout + listcheck.ExpirySlack
	for _, a := range h.Downtimes {
		if a.sudden && a.From >= at && a.From <= end {
			end += failoverGrace
		}
		for _, moved := range []Instant{a.From, a.To} {
			if moved >= at && moved <= end {
				end = max(end, moved+unhealthyGrace+listcheck.ExpirySlack)
			}
		}
	}
	for i := range h.NetworkFaults {
		fault := &h.NetworkFaults[i]
		if fault.From > end || fault.To < at {
			continue
		}
		end += failoverGrace // the side without the owner takes over
		if fault.Paused {
			end += fault.To - fault.From // a paused node does not count the pause
		}
		end = max(end, fault.To+fault.Settle)
	}
	end = max(end, h.timeoutStart(at)+naming.DefaultDeleteTimeout+listcheck.ExpirySlack)
	for _, restart := range h.fullRestarts {
		if restart.from <= end && restart.to >= at { // a restored instance gets a new timeout
			end = max(end, restart.to+naming.DefaultDeleteTimeout+listcheck.ExpirySlack)
		}
	}
	return end + h.stalls(at, end) // a node does not count the time in which it cannot run
}
