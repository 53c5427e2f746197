package loadtest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/test/harness/listcheck"
)

// Kind is a kind of violation. I1, I4 and so on refer to the invariants in the documentation.
type Kind string

// The kinds that some tests allow.
const (
	Unhealthy    Kind = "I5 unhealthy" // a heartbeating instance is listed as unhealthy
	WriteFailed  Kind = "unanswered"   // no node accepted a write
	BeatNotFound Kind = "forgotten"    // a heartbeat response asked the client to re-register
	NoReads      Kind = "blind"        // a node returned no list, or an official client got no push
	FailedRead   Kind = "failed read"  // a read from a running node failed
)

const (
	lost           Kind = "I1 lost"        // an acknowledged registration is not listed
	lostPersistent Kind = "I4 lost"        // the same for a persistent instance
	ownWrite       Kind = "own write lost" // a node does not list a write it has just accepted
	ghost          Kind = "I6 ghost"       // a deregistered instance is listed
	revived        Kind = "I4 revived"     // the same for a persistent instance
	notExpired     Kind = "I6 undead"      // an instance without heartbeats is still listed
	unknown        Kind = "I6 unknown"     // a listed instance was never registered
	exposed        Kind = "disabled shown" // a disabled instance is listed
	lostEdit       Kind = "edit lost"      // an instance is listed with content older than an acknowledged edit
	torn           Kind = "content torn"   // an instance is listed with content it never had
	emptyList      Kind = "empty list"     // a service with instances is listed as empty
	nothingChecked Kind = "void"           // no expectation applied to any list
)

// settlingSuffix marks violations seen shortly after a network partition healed. They are reported
// but allowed, because the two sides need time to converge.
const settlingSuffix = ", settling"

// Result is the result of a check.
type Result struct {
	Wrong       [Push + 1]WrongLists // by source
	LongestWait Wait                 // of the writes that were acknowledged

	reads    map[int]int // number of lists checked, by node or official client
	checked  int         // number of instances to which an expectation applied
	found    map[Kind]*finding
	settling bool // whether the current read is in a settling period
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

func (v *Result) fail(kind Kind, key int, at Instant, format string, args ...any) {
	if v.settling {
		kind += settlingSuffix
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
func (v *Result) Count(kind Kind) int {
	if f := v.found[kind]; f != nil {
		return f.count
	}
	return 0
}

// Err describes all violations except those of the allowed kinds. It returns nil if there are none.
func (v *Result) Err(allowed ...Kind) error {
	var errs []error
	for _, kind := range slices.Sorted(maps.Keys(v.found)) {
		if slices.Contains(allowed, kind) || strings.HasSuffix(string(kind), settlingSuffix) || strings.HasPrefix(string(kind), allowedPrefix) {
			continue
		}
		for _, s := range v.found[kind].samples {
			errs = append(errs, fmt.Errorf("%s: %s", kind, s))
		}
	}
	return errors.Join(errs...)
}

// String counts the violations of each kind, allowed or not.
func (v *Result) String() string {
	var parts []string
	for kind, f := range v.found {
		parts = append(parts, fmt.Sprintf("%s %d (of %d, %v–%v)", kind, f.count, len(f.keys), Short(f.first), Short(f.last)))
	}
	slices.Sort(parts)
	return fmt.Sprintf("%s in %d lists", cmp.Or(strings.Join(parts, ", "), "none"), v.Lists())
}

// Lists returns the number of lists that were checked.
func (v *Result) Lists() (lists int) {
	for _, n := range v.reads {
		lists += n
	}
	return lists
}

// Check returns the violations that clients have seen since the last check. The load may keep
// running.
func (l *Load) Check() *Result {
	v, now := l.history.check(), l.history.Now()
	if v.checked == 0 {
		v.fail(nothingChecked, 0, now, "no expectation applied to any list")
	}
	for _, e := range *l.targets.Load() {
		if v.reads[e.id] == 0 {
			v.fail(NoReads, e.id, now, "node %d returned no list", e.id)
		}
	}
	for _, c := range l.sdks {
		if v.reads[c.id] == 0 {
			v.fail(NoReads, c.id, now, "%s received no push", c.SDK.Name)
		}
	}
	return v
}

// check compares the reads since the last check with what was acknowledged.
func (h *History) check() *Result {
	h.mu.Lock()
	defer h.mu.Unlock()
	v := &Result{reads: map[int]int{}, found: map[Kind]*finding{}, LongestWait: h.longestWait}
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
	cache := map[[3]int]*expectation{} // by node, source and instance
	for _, r := range h.reads {
		switch {
		// A starting Java node serves config reads before it has loaded the configs.
		case (r.err != "" || h.Java && isConfig(r.service)) && h.excused(r):
		case r.err != "":
			v.fail(FailedRead, r.node, r.call, "node %d at %v: %s", r.node, r.call, r.err)
		default:
			if !isConfig(r.service) {
				v.reads[r.node]++
			}
			v.settling = h.settling(r)
			h.checkRead(v, r, byService[r.service], cache)
			v.settling = false
		}
	}
	h.reads, h.notices, h.longestWait = nil, nil, Wait{}
	return v
}

// excused reports whether the node was allowed to be unavailable during the read.
func (h *History) excused(r read) bool {
	return slices.ContainsFunc(h.Downtimes, func(a Downtime) bool {
		return a.Node == r.node && a.From <= r.ret && a.To >= r.call
	})
}

// checkRead checks one list against the expectations.
func (h *History) checkRead(v *Result, r read, instances []*Instance, cache map[[3]int]*expectation) {
	wrong, tally := false, &v.Wrong[r.source]
	fail := func(kind Kind, key int, format string, args ...any) {
		v.fail(kind, key, r.call, "node %d (%v) at %v: %s", r.node, r.source, r.call, fmt.Sprintf(format, args...))
		wrong = true
	}
	seen := make(map[int]ListedInstance, len(r.listed))
	for _, s := range r.listed {
		seen[s.ID] = s
		if s.ID < 0 || s.ID >= len(h.instances) || h.instances[s.ID].Service != r.service {
			fail(unknown, r.service, "it lists instance %d in service %d", s.ID, r.service)
		}
	}
	missed := false
	for _, in := range instances {
		key := [3]int{r.node, int(r.source), in.ID}
		if cache[key] == nil {
			cache[key] = h.expect(in, r.node, r.source)
		}
		s, listed := seen[in.ID]
		o := listcheck.Observation{From: r.call, To: r.ret}
		if listed {
			o.Instances, o.Unhealthy = itself, !s.healthy
		}
		if listed && (s.torn || s.edit > in.edits) {
			fail(torn, in.ID, "instance %d of service %d with edit %d of %d", in.ID, in.Service, s.edit, in.edits)
		}
		kind := cache[key].judge(in, o)
		if listed && !in.Disabled && s.edit < in.edits && s.edit < h.leastEdit(in, r) {
			kind = lostEdit
		}
		violated := kind != ""
		if violated {
			if fault := h.allowed(kind, r, in); fault != "" {
				kind = Kind(allowedPrefix + fault)
			} else if !listed {
				missed = true
			}
			fail(kind, in.ID, "responded after %v: %s", Short(r.ret-r.call), in.describe(r))
		}
		if violated || in.Disabled || cache[key].Decided(o) {
			v.checked++
			tally.Age = max(tally.Age, h.age(r, in, violated))
		}
	}
	if missed && len(r.listed) == 0 {
		fail(emptyList, r.service, "%s has instances", ServiceName(r.service))
	}
	if wrong {
		tally.Count++
	}
}

// judge returns the kind of violation that an observation shows, or "". Reads of one node overlap, so
// there is no memory of earlier ones.
func (e *expectation) judge(in *Instance, o listcheck.Observation) Kind {
	switch rule, i := e.Judge(o, &listcheck.Memory{}); {
	case rule == "":
		return ""
	case rule == listcheck.Missing && o.From < e.limits[i].own:
		return ownWrite
	case rule == listcheck.Missing && in.Persistent:
		return lostPersistent
	case rule == listcheck.Missing:
		return lost
	case rule == listcheck.Unhealthy:
		return Unhealthy
	case in.Disabled:
		return exposed
	case rule != listcheck.Overdue:
		return unknown
	case in.Persistent:
		return revived
	case o.From > e.limits[i].removed:
		return ghost
	}
	return notExpired
}

// describe formats an instance's writes up to a read.
func (in *Instance) describe(r read) string {
	var b strings.Builder
	fmt.Fprintf(&b, "instance %d of %s;", in.ID, ServiceName(in.Service))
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

// describeAll formats all of an instance's writes so far.
func (in *Instance) describeAll() string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.describe(read{ret: forever})
}

// Short rounds a duration for display.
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
