package loadtest

import (
	"slices"
	"sync/atomic"
	"time"
)

// Source is what has returned a list.
type Source int

// The sources. A push does not tell which node it comes from.
const (
	Nactor Source = iota
	Java
	Push
)

func (s Source) String() string { return [...]string{"Nactor", "Java", "client"}[s] }

// WrongLists sums up the wrong lists of one [Source], allowed or not.
type WrongLists struct {
	Count int
	Age   time.Duration // the longest time for which an instance is known to have been listed wrongly
}

// JavaFault is a wrong list that only Java can prevent, as docs/upgrade-reference.md says. It never
// excuses a Nactor node, or a push.
type JavaFault struct {
	name    string
	kinds   []Kind
	within  time.Duration // after its cause has ended, the lists must be right
	changes bool          // it concerns only instances that were registered or deregistered around its cause
}

// javaSync is the interval at which Java nodes compare their lists with those of the owners. They do not
// while a command has paused them.
const javaSync = 5 * time.Second

// The faults of Java nodes whose cause is a change of members. Neither concerns a persistent write.
var (
	// StaleHealth is a state that a node has taken from an owner that had seen no heartbeat, or had not
	// applied the registration yet.
	StaleHealth = JavaFault{"stale health until Java's next sync", []Kind{Unhealthy}, 2 * javaSync, false}
	// MissedPush is a change of ephemeral instances that has not reached a node, or that an older list has
	// overwritten there.
	MissedPush = JavaFault{"missed push until Java's next sync", []Kind{lost, ghost}, 2 * javaSync, true}
)

// allowance is a period in which Java nodes may show a fault.
type allowance struct {
	JavaFault
	from, to Instant // of the cause
}

// allowedPrefix marks the violations that an allowance covers.
const allowedPrefix = "allowed: "

// Allow lets the nodes show faults from now on, and for their time after end is called.
func (h *History) Allow(faults ...JavaFault) (end func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := len(h.allowances)
	for _, fault := range faults {
		h.allowances = append(h.allowances, allowance{fault, h.Now(), forever})
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		for i := range faults {
			h.allowances[first+i].to = h.Now()
		}
	}
}

// allowed returns the name of the fault that excuses a violation, or "".
func (h *History) allowed(kind Kind, r read, in *Instance) string {
	for _, s := range h.javaStarts() {
		if s.ByHand && r.source == Java && r.node == s.Node && r.ret >= s.began && s.covers(h, r.call, OverwriteTime) {
			return "old lists of a Java node that has just started by hand"
		}
	}
	for _, a := range h.allowances {
		applies := r.source == Java && slices.Contains(a.kinds, kind) && (!a.changes || in.changedAt(r) >= a.from-javaSync)
		if applies && r.ret >= a.from && (a.to == forever || r.call <= h.After(a.to, a.within)) {
			return a.name
		}
	}
	return ""
}

// changedAt returns when the last write before a read was acknowledged, apart from heartbeats.
func (in *Instance) changedAt(r read) Instant {
	for _, w := range slices.Backward(in.writes) {
		if w.op != beat && w.outcome == Acked && w.ret <= r.call {
			return w.ret
		}
	}
	return 0
}

const (
	// OverwriteTime is how long a Java node that has begun to listen may cost ephemeral writes once the
	// others know it: until they have pushed the lists that they owned.
	OverwriteTime = 2 * time.Second
	// NoticeTime is how long the others in a cluster of three take to know it, unless a command tells
	// them. Each reports to one member every 2 s.
	NoticeTime = 4 * time.Second
)

// JavaStart describes the start of a Java node.
type JavaStart struct {
	Node   int
	ByHand bool
	// Loading is set for a node that joins others by hand, and reports whether it may have loaded its lists.
	// Nothing refreshes them, so they overwrite the writes from then on.
	Loading func() bool
	Listens func() bool
}

// javaStart is a period of [History.AllowOverwrites].
type javaStart struct {
	JavaStart
	began     Instant
	listening atomic.Int64 // an Instant; zero until the node listens
}

// covers reports whether the node had listened for at most d at an instant.
func (s *javaStart) covers(h *History, at Instant, d time.Duration) bool {
	listening := Instant(s.listening.Load())
	return listening == 0 || at <= h.After(listening, d)
}

// AllowOverwrites records that a Java node is about to start. As soon as it listens, it acts as an owner
// and the others change theirs, before anyone can pause them. Each owner replicates whole lists, so one
// can overwrite an ephemeral write that another has acknowledged. Heartbeats and expiry would repair that,
// but a [Bulk] has neither. So such a write has an unknown outcome, and its client repeats it.
// A node that is started by hand also lists what it has in that time.
func (h *History) AllowOverwrites(s JavaStart) {
	h.starts.Store(new(append(slices.Clip(h.javaStarts()), &javaStart{JavaStart: s, began: h.Now()})))
}

func (h *History) javaStarts() []*javaStart {
	if starts := h.starts.Load(); starts != nil {
		return *starts
	}
	return nil
}

// mayBeOverwritten reports whether [History.AllowOverwrites] covers a write that was just acknowledged.
func (h *History) mayBeOverwritten(in *Instance, op Operation) bool {
	return !in.Persistent && op != beat && slices.ContainsFunc(h.javaStarts(), func(s *javaStart) bool {
		if s.listening.Load() == 0 && !s.Listens() {
			return s.Loading != nil && s.Loading()
		}
		s.listening.CompareAndSwap(0, int64(h.Now()))
		if s.Loading != nil {
			return s.covers(h, h.Now(), NoticeTime+OverwriteTime)
		}
		return s.covers(h, h.Now(), OverwriteTime)
	})
}

// sighting is what a node has last shown of an instance.
type sighting struct {
	right      Instant // when it was last listed rightly
	wrongSince Instant // zero if it has not been listed wrongly since
}

// age records whether a read shows an instance wrongly, and returns for how long that has been so:
// since its last change, or since the first wrong list that followed a right one.
func (h *History) age(r read, in *Instance, wrong bool) time.Duration {
	if h.sightings == nil {
		h.sightings = map[[2]int]sighting{}
	}
	key := [2]int{r.node, in.ID}
	if !wrong {
		h.sightings[key] = sighting{right: r.call}
		return 0
	}
	s := h.sightings[key]
	if changed := in.changedAt(r); changed > s.right {
		s.wrongSince = changed
	} else if s.wrongSince == 0 {
		s.wrongSince = r.call
	}
	h.sightings[key] = s
	return r.call - s.wrongSince
}
