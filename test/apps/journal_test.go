//go:build full && linux

package apps

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"
)

// journal is what the fleet has seen in a phase.
type journal struct {
	mu      sync.Mutex
	lists   []observed
	outages map[string]span          // the longest of each node
	waits   map[string]time.Duration // the longest of each kind of write
	writes  int
}

// observed is a list that a query returned or a listener got.
type observed struct {
	subscription // zero for a query
	at           time.Time
	wrong        []mismatch
	nacos1       bool // see [fromNacos1]
}

type subscription struct {
	subscriber *subscriber
	service    *service
}

type span struct{ from, to time.Time }

func (s span) length() time.Duration { return max(0, s.to.Sub(s.from)) }

func (s span) contains(at time.Time) bool { return at.After(s.from) && at.Before(s.to) }

func (j *journal) reset() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lists = nil
	j.outages = map[string]span{}
	j.waits = map[string]time.Duration{}
	j.writes = 0
}

func (j *journal) addList(o observed) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lists = append(j.lists, o)
}

// sawWrong reports whether an entry was wrong in a list of that time.
func (j *journal) sawWrong(e *entry, during span) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.ContainsFunc(j.lists, func(o observed) bool {
		return during.contains(o.at) && slices.ContainsFunc(o.wrong, func(m mismatch) bool { return m.entry == e })
	})
}

func (j *journal) addOutage(addr string, s span) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s.length() > j.outages[addr].length() {
		j.outages[addr] = s
	}
}

func (j *journal) addWrite(kind string, wait time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.writes++
	j.waits[kind] = max(j.waits[kind], wait.Round(100*time.Millisecond))
}

// damage is what a phase did to the fleet.
type damage struct {
	phase                string
	pause                span // in which no node responded
	longestOutage        time.Duration
	waits                map[string]time.Duration
	queries              int
	wrong, wrongByNacos1 wrongLists
	wrongFor             time.Duration // from the end of the pause
	writes, lost         int
}

// wrongLists counts those that got a wrong list.
type wrongLists struct{ queries, subscriptions int }

func (w wrongLists) String() string {
	return fmt.Sprintf("%d queries and %d subscriptions", w.queries, w.subscriptions)
}

func (d *damage) String() string {
	return fmt.Sprintf("%s: pause %.1f s, on one node %.1f s; %d queries; wrong lists: %v, and from Nacos 1.x %v, until %.1f s after the pause; "+
		"%d writes, %d lost; longest waits: %v",
		d.phase, d.pause.length().Seconds(), d.longestOutage.Seconds(), d.queries, d.wrong, d.wrongByNacos1, d.wrongFor.Seconds(),
		d.writes, d.lost, d.waits)
}

// check allows Nacos 1.x the wrong lists that it serves when it is undisturbed.
func (d *damage) check(t *testing.T, undisturbed wrongLists) {
	if d.wrong != (wrongLists{}) {
		t.Errorf("%v got a wrong list", d.wrong)
	}
	if got := d.wrongByNacos1.subscriptions; got > undisturbed.subscriptions {
		t.Errorf("%d subscriptions got a wrong list from Nacos, and %d when it was undisturbed", got, undisturbed.subscriptions)
	}
	if d.lost > 0 {
		t.Errorf("%d writes are lost", d.lost)
	}
}

// assess sums up a phase that ended with the given audit.
func (j *journal) assess(t *testing.T, nodes int, audit []mismatch, redone redos) *damage {
	j.mu.Lock()
	defer j.mu.Unlock()
	d := &damage{phase: t.Name(), writes: j.writes, waits: maps.Clone(j.waits)}
	for addr, outage := range j.outages {
		t.Logf("%s did not respond from %s to %s", addr, outage.from.Format(clock), outage.to.Format(clock))
		d.addOutage(outage)
	}
	if len(j.outages) < nodes { // one of them always responded
		d.pause.from = d.pause.to
	}
	undone := map[*entry]mismatch{}
	excuse := func(m mismatch) bool {
		explained := redone.explains(m)
		if explained {
			undone[m.entry] = m
		}
		return explained
	}
	logExamples(t, "wrong", d.countLists(j.lists, excuse))
	lost := slices.DeleteFunc(slices.Clone(audit), excuse)
	logExamples(t, "lost", lost)
	logExamples(t, "registered again by its client", slices.Collect(maps.Values(undone)))
	d.lost = len(lost)
	return d
}

// addOutage narrows the pause to a node's outage.
func (d *damage) addOutage(outage span) {
	d.longestOutage = max(d.longestOutage, outage.length())
	if outage.from.After(d.pause.from) {
		d.pause.from = outage.from
	}
	if d.pause.to.IsZero() || outage.to.Before(d.pause.to) {
		d.pause.to = outage.to
	}
}

// countLists returns the mismatches that it has counted. A subscriber's list is wrong until it gets the next.
func (d *damage) countLists(lists []observed, excuse func(mismatch) bool) (all []mismatch) {
	type served struct {
		subscription
		nacos1 bool
	}
	stillWrong, counted := map[subscription]bool{}, map[served]bool{}
	for _, o := range lists {
		mismatches := slices.DeleteFunc(slices.Clone(o.wrong), excuse)
		all = append(all, mismatches...)
		wrong := len(mismatches) > 0
		if d.longestOutage > 0 && (wrong || stillWrong[o.subscription]) {
			d.wrongFor = max(d.wrongFor, o.at.Sub(d.pause.to))
		}
		count := &d.wrong
		if o.nacos1 {
			count = &d.wrongByNacos1
		}
		if o.subscriber == nil {
			d.queries++
			if wrong {
				count.queries++
			}
			continue
		}
		stillWrong[o.subscription] = wrong
		if key := (served{o.subscription, o.nacos1}); wrong && !counted[key] {
			counted[key] = true
			count.subscriptions++
		}
	}
	return all
}

// expectNactorLast fails if the last query or push is attributed to Nacos 1.x, which would excuse Nactor's errors.
func (j *journal) expectNactorLast(t *testing.T) {
	j.mu.Lock()
	defer j.mu.Unlock()
	nacos1 := map[*subscriber]bool{}
	for _, o := range j.lists {
		nacos1[o.subscriber] = o.nacos1
	}
	if slices.Contains(slices.Collect(maps.Values(nacos1)), true) {
		t.Error("a list from Nactor looks like one from Nacos 1.x")
	}
}

// logExamples logs the first and the last of the mismatches that are alike.
func logExamples(t *testing.T, label string, all []mismatch) {
	groups := map[string][]mismatch{}
	for _, m := range all {
		key := m.entry.kind + m.want.state + m.got
		groups[key] = append(groups[key], m)
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		group := groups[key]
		t.Logf("%s: %v", label, group[0])
		if more := len(group) - 1; more > 0 {
			t.Logf("  and %d more, the last %v", more, group[more])
		}
	}
}
