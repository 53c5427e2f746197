package loadtest

import (
	"slices"
	"time"

	"nactor/internal/naming"
)

// What is promised.
const (
	// ListedAfter is how long after an acknowledgement every node has to list what it was about.
	ListedAfter = time.Second
	// javaListedAfter is the same among Java nodes, which need up to 2 s.
	javaListedAfter = 4 * time.Second
	// takenOver is how long after an owner was cut off those that it had not told yet hear from
	// the next one: what one other node has is enough to acknowledge a write.
	takenOver = 4 * time.Second
	// Margin is what is left to the nodes before a time-out runs out.
	Margin      = time.Second
	expirySlack = 5 * time.Second
	// lingering is how long a node that runs may take for a request that its client gave up.
	lingering = naming.MaxRequestTime + time.Second
	// lostBeat is what is left when the beat before may have been lost on its way to the owner.
	lostBeat = 7 * time.Second
	// spared is for how long a new owner keeps an instance that was unhealthy before.
	spared = naming.DefaultDeleteTimeout / 2
	// grace is what a new owner adds to the time-outs of the instances that it takes over from a
	// dead one: the time to notice the death, and a beat.
	grace = 10 * time.Second
)

// demand is what one node must show of one instance in a read that begins and ends in it.
type demand struct {
	from, to Instant
	what     need
	since    Instant // of the write that it follows from
	own      Instant // until then it is demanded only because the node took the write itself
	edit     int     // edited: what is shown is at least as new
}

type need int

const (
	present need = iota // listed
	healthy             // listed as healthy, if at all
	absent              // not listed: it was deregistered
	expired             // not listed: it has not beaten
	hidden              // not listed: it is disabled
	edited              // listed with this edit, if at all
)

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

// spread returns how long a write may take to reach all nodes.
func (h *History) spread() time.Duration {
	if h.Java {
		return javaListedAfter
	}
	return ListedAfter
}

// heard returns when a node has to know of a write that was acknowledged.
func (h *History) heard(w write, node int) Instant {
	at := h.After(w.ret, h.spread())
	if h.Java {
		return at
	}
	if w.node == node && w.op == Register {
		at = w.ret // who took it shows it at once
	}
	if w.node == node {
		return at
	}
	begin := w.call
	for i := range h.Troubles {
		// In the order in which they began; a later one may come before the last has settled.
		tr := &h.Troubles[i]
		if tr.parts(w.node, node) && tr.From <= at && tr.To >= begin {
			at = max(at, h.After(tr.To, tr.Settle))
		}
		if tr.set >= begin && tr.From <= h.After(w.ret, ListedAfter) {
			at = max(at, h.After(tr.set, takenOver)) // the owner may be on the other side
		}
	}
	return at
}

// demands returns what a node must show of an instance, and when.
func (h *History) demands(in *Instance, node int) []demand {
	if in.Disabled {
		return []demand{{to: forever, what: hidden}}
	}
	out := h.edits(in, node)
	for i, w := range in.writes {
		if w.op == edit || w.outcome != Acked || w.op != Deregister && h.overtaken(in, i) || h.diedWithNode(w) {
			continue
		}
		next := forever // when its client asked for something that may end this state
		for _, later := range in.writes[i+1:] {
			if later.op != edit && (w.op == Deregister) != (later.op == Deregister) {
				next = later.call
				break
			}
		}
		from, own := h.heard(w, node), Instant(0)
		if w.node == node {
			own = w.ret + ListedAfter
		}
		if w.op == Deregister {
			if from, ok := h.gone(in, i, from); ok && from < next {
				out = append(out, demand{from: from, to: next, what: absent, since: w.call})
			}
			continue
		}
		if in.managed {
			out = append(out, demand{from: from, to: next, what: healthy, since: w.call})
		}
		if in.Persistent || in.managed {
			out = append(out, demand{from: from, to: next, what: present, since: w.call, own: own})
			continue
		}
		for _, wipe := range h.wipes {
			if wipe >= w.call {
				next = min(next, wipe)
			}
		}
		out = append(out,
			demand{from: from, to: min(next, w.call+naming.DefaultDeleteTimeout-Margin), what: present, since: w.call, own: own},
			demand{from: from, to: min(next, w.call+naming.DefaultBeatTimeout-h.margin(w)), what: healthy, since: w.call})
	}
	if d, ok := h.silent(in); ok && !h.Java {
		out = append(out, d)
	}
	return out
}

// edits returns from when on an instance must be shown with which edits. One whose client
// got no answer may be carried out late, and end a newer one; a deregistration that got none
// may have taken what is stored, and not the instance.
func (h *History) edits(in *Instance, node int) []demand {
	var out []demand
	late := Instant(0)
	for i, w := range in.writes {
		switch {
		case w.outcome == maybe && w.op != Deregister:
			late = max(late, h.end(w))
		case w.op == edit && w.call > late:
			to := forever
			for _, later := range in.writes[i+1:] {
				if later.op == Deregister && later.outcome == maybe {
					to = later.call
					break
				}
			}
			out = append(out, demand{from: h.heard(w, node), to: to, what: edited, since: w.call, edit: w.edit})
		}
	}
	return out
}

// margin returns how long before its time-out an instance may turn unhealthy. A beat that
// was taken while the nodes lost or found each other may not have reached the owner; the
// next ones do.
func (h *History) margin(w write) time.Duration {
	for i := range h.Troubles {
		if tr := &h.Troubles[i]; w.ret >= tr.From-Margin && w.call <= tr.To+tr.Settle {
			return lostBeat
		}
	}
	return Margin
}

// diedWithNode reports whether a node was killed so soon after a heartbeat that no other may know
// of it. Unlike a registration, a heartbeat is acknowledged before it is replicated.
func (h *History) diedWithNode(w write) bool {
	return w.op == beat && slices.ContainsFunc(h.Absences, func(a Absence) bool {
		return a.sudden && a.Node == w.node && a.From >= w.call && a.From <= h.After(w.ret, ListedAfter)
	})
}

// settling reports whether nodes that did not hear each other still have to agree.
func (h *History) settling(r read) bool {
	return slices.ContainsFunc(h.Troubles, func(tr Trouble) bool { return r.call <= tr.To+tr.Settle && r.ret >= tr.To })
}

// end returns until when a write that its client gave up may be carried out. A node that
// is paused finds it waiting when it runs on.
func (h *History) end(w write) Instant {
	end := w.ret
	for i := range h.Troubles {
		if tr := &h.Troubles[i]; tr.Asleep && tr.Side[w.node] != 0 && tr.From <= w.ret && tr.To >= w.call {
			end = max(end, tr.To)
		}
	}
	return end + lingering
}

// overtaken reports whether a deregistration from before the i-th write may have been
// carried out after it.
func (h *History) overtaken(in *Instance, i int) bool {
	for _, w := range in.writes[:i] {
		if w.op == Deregister && w.outcome == maybe && h.end(w) >= in.writes[i].call {
			return true
		}
	}
	return false
}

// Doubtful reports whether a request that its client gave up may have undone a later one for
// good. An ephemeral instance's next beat, or the lack of it, ends the doubt.
func (h *History) Doubtful(in *Instance) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.Persistent {
		return false
	}
	doubt := false
	for i, w := range in.writes {
		switch {
		case w.op == edit:
		case w.outcome == Acked:
			// One that was asked for after all that may linger settles it.
			doubt = slices.ContainsFunc(in.writes[:i], func(before write) bool {
				return before.op != edit && before.outcome == maybe && h.end(before) >= w.call
			})
		default:
			doubt = true
		}
	}
	return doubt
}

// gone returns when what was deregistered by the i-th write must have gone, known to the
// node at from. A request from before that its client gave up may have been carried out
// after it; then the instance is one that expires.
func (h *History) gone(in *Instance, i int, from Instant) (Instant, bool) {
	for _, w := range in.writes[:i] {
		if w.outcome != maybe || w.op == Deregister || w.op == edit && !isConfig(in.Service) || h.end(w) < in.writes[i].call {
			continue
		}
		if in.Persistent || in.managed {
			return 0, false
		}
		from = max(from, h.expiry(h.end(w)))
	}
	return from, true
}

// silent returns when an ephemeral instance must have gone because its client says no more,
// or has never got an answer to its deregistration.
func (h *History) silent(in *Instance) (demand, bool) {
	if in.Persistent || in.managed || len(in.writes) == 0 {
		return demand{}, false
	}
	last := in.writes[len(in.writes)-1]
	if last.op == Deregister && last.outcome == Acked {
		return demand{}, false
	}
	var at, call Instant
	for _, w := range in.writes {
		end := w.ret
		if w.outcome == maybe {
			end = h.end(w)
		}
		if w.op != Deregister && w.op != edit {
			at, call = max(at, end), w.call
		}
	}
	return demand{from: h.expiry(at), to: forever, what: expired, since: call}, true
}

// expiry returns when an instance that was last heard of at an instant must have gone.
func (h *History) expiry(at Instant) Instant {
	end := at + naming.DefaultDeleteTimeout + expirySlack
	for _, a := range h.Absences {
		if a.sudden && a.From >= at && a.From <= end {
			end += grace
		}
		for _, moved := range []Instant{a.From, a.To} {
			if moved >= at && moved <= end {
				end = max(end, moved+spared+expirySlack)
			}
		}
	}
	for i := range h.Troubles {
		tr := &h.Troubles[i]
		if tr.From > end || tr.To < at {
			continue
		}
		end += grace // the side without the owner takes over
		if tr.Asleep {
			end += tr.To - tr.From // who sleeps does not count the time
		}
		end = max(end, tr.To+tr.Settle)
	}
	return end + h.stalls(at, end) // a node does not count the time in which it cannot run
}
