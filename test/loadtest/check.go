package loadtest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Kind is a kind of violation. The numbers are the invariants of the documentation.
type Kind string

// The kinds that some tests allow.
const (
	Unhealthy  Kind = "I5 unhealthy" // an instance that beats is shown as unhealthy
	Unanswered Kind = "unanswered"   // no node accepted a write
	Forgotten  Kind = "forgotten"    // a heartbeat was told to register again
	Blind      Kind = "blind"        // a node answered no list, or an official client got no push
	FailedRead Kind = "failed read"  // of a node that is up
)

const (
	lost      Kind = "I1 lost"        // an acknowledged registration is not listed
	lostSaved Kind = "I4 lost"        // the same of a persistent one
	ownWrite  Kind = "own write lost" // what a node took is not listed by the same node a moment later
	ghost     Kind = "I6 ghost"       // a deregistered instance is listed
	undead    Kind = "I6 undead"      // an instance without beats is listed
	unknown   Kind = "I6 unknown"     // nobody has registered what is listed
	exposed   Kind = "disabled shown" // a disabled instance is listed
	lostEdit  Kind = "edit lost"      // an instance is listed with a content from before an acknowledged edit
	torn      Kind = "content torn"   // or with one that it never had
	emptyList Kind = "empty list"     // of a service that has instances
	void      Kind = "void"           // nothing was demanded of any list
)

// settlingMark ends the kinds of what was read soon after nodes heard each other again. They are
// reported and allowed: the sides of a partition take this time to agree.
const settlingMark = ", settling"

// Verdict is the result of a check.
type Verdict struct {
	reads    map[int]int // lists that were compared, by node or official client
	judged   int         // instances in them that something was demanded of
	found    map[Kind]*finding
	settling bool // of what is judged now
}

// finding is all violations of one kind.
type finding struct {
	count       int
	first, last Instant
	keys        map[int]bool // the instances, services or nodes concerned
	samples     []string
}

// maxSamples is how many violations of each kind are described.
const maxSamples = 4

func (v *Verdict) fail(kind Kind, key int, at Instant, format string, args ...any) {
	if v.settling {
		kind += settlingMark
	}
	f := v.found[kind]
	if f == nil {
		f = &finding{first: at, keys: map[int]bool{}}
		v.found[kind] = f
	}
	f.count, f.last = f.count+1, at
	if !f.keys[key] && len(f.samples) < maxSamples {
		f.samples = append(f.samples, fmt.Sprintf(format, args...))
	}
	f.keys[key] = true
}

// Count returns the number of violations of a kind.
func (v *Verdict) Count(kind Kind) int {
	if f := v.found[kind]; f != nil {
		return f.count
	}
	return 0
}

// Err describes the violations of all kinds but the allowed ones, or is nil.
func (v *Verdict) Err(allowed ...Kind) error {
	var errs []error
	for _, kind := range slices.Sorted(maps.Keys(v.found)) {
		if slices.Contains(allowed, kind) || strings.HasSuffix(string(kind), settlingMark) {
			continue
		}
		for _, s := range v.found[kind].samples {
			errs = append(errs, fmt.Errorf("%s: %s", kind, s))
		}
	}
	return errors.Join(errs...)
}

// String counts the violations of each kind, allowed or not.
func (v *Verdict) String() string {
	var parts []string
	for kind, f := range v.found {
		parts = append(parts, fmt.Sprintf("%s %d (of %d, %v–%v)", kind, f.count, len(f.keys), Short(f.first), Short(f.last)))
	}
	slices.Sort(parts)
	lists := 0
	for _, n := range v.reads {
		lists += n
	}
	return fmt.Sprintf("%s in %d lists", cmp.Or(strings.Join(parts, ", "), "none"), lists)
}

// Check returns what clients have noticed since the last check. The load may go on.
func (l *Load) Check() *Verdict {
	v, now := l.history.check(), l.history.Now()
	if v.judged == 0 {
		v.fail(void, 0, now, "nothing was demanded of any list")
	}
	for _, e := range *l.targets.Load() {
		if v.reads[e.id] == 0 {
			v.fail(Blind, e.id, now, "node %d has answered no list", e.id)
		}
	}
	for _, c := range l.sdks {
		if v.reads[c.id] == 0 {
			v.fail(Blind, c.id, now, "%s has got no push", c.SDK.Name)
		}
	}
	return v
}

// check compares the reads since the last check with what was acknowledged.
func (h *History) check() *Verdict {
	h.mu.Lock()
	defer h.mu.Unlock()
	v := &Verdict{reads: map[int]int{}, found: map[Kind]*finding{}}
	for _, n := range h.notices {
		v.fail(n.kind, n.instance, n.at, "instance %d at %v: %s", n.instance, n.at, n.text)
	}
	slices.SortStableFunc(h.reads, func(a, b read) int { return int(a.call - b.call) })
	byService := map[int][]*Instance{}
	for _, in := range h.instances {
		in.mu.Lock()
		defer in.mu.Unlock()
		byService[in.Service] = append(byService[in.Service], in)
	}
	made := map[[2]int][]demand{} // by node and instance
	for _, r := range h.reads {
		switch {
		// A Java node that starts serves configs before it has them.
		case (r.err != "" || h.Java && isConfig(r.service)) && h.excused(r):
		case r.err != "":
			v.fail(FailedRead, r.node, r.call, "node %d at %v: %s", r.node, r.call, r.err)
		default:
			if !isConfig(r.service) {
				v.reads[r.node]++
			}
			v.settling = h.settling(r)
			h.judge(v, r, byService[r.service], made)
			v.settling = false
		}
	}
	h.reads, h.notices = nil, nil
	return v
}

// excused reports whether a node need not have answered.
func (h *History) excused(r read) bool {
	return slices.ContainsFunc(h.Absences, func(a Absence) bool {
		return a.Node == r.node && a.From <= r.ret && a.To >= r.call
	})
}

// judge holds one list against the demands.
func (h *History) judge(v *Verdict, r read, instances []*Instance, made map[[2]int][]demand) {
	seen := make(map[int]Shown, len(r.shown))
	for _, s := range r.shown {
		seen[s.ID] = s
		if s.ID < 0 || s.ID >= len(h.instances) || h.instances[s.ID].Service != r.service {
			v.fail(unknown, r.service, r.call, "node %d at %v lists instance %d in service %d", r.node, r.call, s.ID, r.service)
		}
	}
	alive := 0
	for _, in := range instances {
		key := [2]int{r.node, in.ID}
		ds, ok := made[key]
		if !ok {
			ds = h.demands(in, r.node)
			made[key] = ds
		}
		s, listed := seen[in.ID]
		judged := false
		if listed && (s.torn || s.edit > in.edits) {
			v.fail(torn, in.ID, r.call, "node %d at %v: instance %d of service %d with edit %d of %d", r.node, r.call, in.ID, in.Service, s.edit, in.edits)
		}
		for _, d := range ds {
			if r.call < d.from || r.ret > d.to {
				continue
			}
			judged = true
			if d.what == present {
				alive++
			}
			if kind := d.breach(r, in, s, listed); kind != "" {
				v.fail(kind, in.ID, r.call, "node %d at %v (answered after %v): %s", r.node, r.call, Short(r.ret-r.call), in.describe(d, r))
				break
			}
		}
		if judged {
			v.judged++
		}
	}
	if alive > 0 && len(r.shown) == 0 {
		v.fail(emptyList, r.service, r.call, "node %d at %v: service %d has instances", r.node, r.call, r.service)
	}
}

// breach tells which promise is broken, if any.
func (d demand) breach(r read, in *Instance, s Shown, listed bool) Kind {
	switch {
	case d.what == present && !listed && r.call < d.own:
		return ownWrite
	case d.what == present && !listed && in.Persistent:
		return lostSaved
	case d.what == present && !listed:
		return lost
	case d.what == healthy && listed && !s.healthy:
		return Unhealthy
	case d.what == absent && listed:
		return ghost
	case d.what == expired && listed:
		return undead
	case d.what == hidden && listed:
		return exposed
	case d.what == edited && listed && s.edit < d.edit:
		return lostEdit
	}
	return ""
}

// describe tells an instance's story up to a read.
func (in *Instance) describe(d demand, r read) string {
	var b strings.Builder
	fmt.Fprintf(&b, "instance %d of %s; write at %v asks for it from %v on;", in.ID, ServiceName(in.Service), d.since, d.from)
	var past []write
	for _, w := range in.writes {
		if w.call <= r.ret {
			past = append(past, w)
		}
	}
	for i, w := range past {
		if i < len(past)-6 && w.outcome == Acked && w.op == beat {
			continue
		}
		fmt.Fprintf(&b, " %v@%d %v..%v %v;", w.op, w.node, w.call.Round(1e6), w.ret.Round(1e6), w.outcome)
	}
	return b.String()
}

// story is describe of all that has happened so far.
func (in *Instance) story() string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.describe(demand{}, read{ret: forever})
}

// Short rounds a time to what is worth reading.
func Short(d time.Duration) time.Duration {
	switch {
	case d > 10*time.Second:
		return d.Round(100 * time.Millisecond)
	case d > 100*time.Millisecond:
		return d.Round(10 * time.Millisecond)
	case d > time.Millisecond:
		return d.Round(100 * time.Microsecond)
	}
	return d.Round(time.Microsecond)
}
