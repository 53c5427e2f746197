package rollout

import (
	"cmp"
	"slices"
	"time"
)

const (
	// reconnectGrace is how long clients get to reconnect after a node has come, gone or been silent. A
	// long poll of the Java client waits 45 s for a node that hangs.
	reconnectGrace = time.Minute
	// minGap is the least time between two observations that confirm each other. A driver also observes
	// right after each of its writes.
	minGap = 500 * time.Millisecond
	// maxGap limits the time that two observations can vouch for.
	maxGap    = 5 * time.Second
	saveEvery = 2 * time.Second
	// A step that failures keep from passing waits for a person after stallBakes bake times, or minStall.
	stallBakes = 10
	minStall   = 10 * time.Minute
)

// baking is what a driver remembers of a running rollout.
type baking struct {
	evidence Evidence
	step     int
	enlisted int // how many of the record's IPs

	observed, saved time.Time
	concern         *Reason // at the last observation
	// spent is how long the step has run, baked how long without a failure, and unknown how long data
	// has been missing.
	spent, baked, unknown time.Duration

	processes   string
	reconnectBy time.Time
}

// watch acts on the signals.
func (d *decision) watch() {
	n, changed, interrupted := d.absorb()
	state, step, canaries := d.State, d.Step, len(d.IPs)
	n.reinstate()
	d.act(n, interrupted)
	if d.State == Paused {
		n.suspendFailed()
	}
	if d.State.watched() && (changed || d.State != state || d.Step != step || len(d.IPs) != canaries) {
		d.w.evidence.store(&d.Record)
	}
}

// absorb adds the observation to the evidence. changed means that the evidence must be stored, and
// interrupted that the bake time starts over.
func (d *decision) absorb() (n *census, changed, interrupted bool) {
	w, e, stored := &d.w.baking, &d.w.evidence, cmp.Or(d.evidence(), &Evidence{})
	m := moment{elapsed: min(d.now.Sub(w.observed), maxGap), tolerance: d.Plan.tolerance()}
	if w.observed.IsZero() || stored.Revision > e.Revision { // this driver takes over
		*w = baking{evidence: evidenceOf(&d.Record, &d.o), step: d.Step, processes: d.Processes, concern: notObserved}
		m.elapsed = 0
		if d.evidence() != nil {
			w.baked = time.Duration(d.Progress.BakedMs) * time.Millisecond
		}
	} else {
		e.Clients = slices.Clone(e.Clients)
		e.Clock += m.elapsed
		e.adopt(&d.o, d.BaseMD5, false)
	}
	if w.step != d.Step {
		w.step, w.spent, w.baked, e.QueryBad = d.Step, 0, 0, 0
	}
	if d.o.Processes != w.processes || d.o.Cluster != nil {
		w.processes, w.reconnectBy = d.o.Processes, d.now.Add(reconnectGrace)
	}
	if !d.now.Before(w.reconnectBy) {
		d.Processes = w.processes // so that the next driver grants no more time
	}
	w.observed, m.now, m.reconnecting = d.now, e.Clock, d.now.Before(w.reconnectBy)

	added := e.enlist(d.IPs[min(w.enlisted, len(d.IPs)):])
	w.enlisted = len(d.IPs)
	failed, interrupted := e.update(&d.o, m)
	queryBad := verdictOf(d.o.Query) == bad
	if queryBad {
		e.QueryBad += m.elapsed
	}
	accepted := d.Accepted
	d.Accepted = ""
	if accepted == Doubt {
		e.forgive()
		w.spent = 0
	}
	if accepted.acceptable() {
		e.WrittenOff = e.Clock
	}
	if accepted != "" {
		d.Suspended = nil
	}
	n = takeCensus(&d.Record, e, m)
	if accepted == Untested {
		for _, a := range n.untested() {
			if c := n.candidate(a); c == nil || n.listLength(c) > maxList {
				e.Waived = append(slices.Clip(e.Waived), a.App)
			}
		}
	}
	changed = added || failed || accepted != "" || e.Revision != stored.Revision || e.Revision == 0 || queryBad && w.baked > 0
	return n, changed, interrupted || added || queryBad
}

// notObserved stands for the observation before a driver's first.
var notObserved = &Reason{Code: Recovering}

func (d *decision) act(n *census, interrupted bool) {
	// A pause at a manual step, or for missing data, keeps the step at its size.
	mayGrow := d.o.Cluster == nil && !d.o.Revoked && (!d.waitsForPerson() || d.Reason.Code == ManualStep)
	evidence := n.judge(n.apps, (*tally).guilty)
	doubt := cmp.Or(n.judge(n.apps, (*tally).alarming), n.comeback())
	if verdictOf(d.o.Query) == bad && n.evidence.QueryBad >= n.moment.tolerance {
		evidence = cmp.Or(evidence, d.o.Query)
	}
	if evidence != nil {
		d.withdraw(RolledBack, evidence)
		return
	}
	held := d.heldBack(n)
	if mayGrow && doubt == nil && held == nil && n.grow() {
		d.w.baked, d.Progress.BakedMs = 0, 0
		return
	}
	evidence = n.judge(n.untested(), (*tally).guiltyAlone)
	if evidence != nil && held == nil && d.o.Cluster == nil {
		d.withdraw(RolledBack, evidence)
		return
	}
	concern := cmp.Or(d.o.Cluster, held, d.missingData(n), d.o.Query)
	passed := d.count(n, concern, interrupted)
	step := d.Plan.Steps[d.Step-1]
	switch {
	case doubt != nil:
	case passed:
		doubt = n.judge(n.apps, (*tally).doubtful)
	case interrupted && d.w.spent > max(stallBakes*step.Bake(), minStall):
		doubt = n.judge(n.apps, anyFailure)
	}
	switch {
	case d.waitsForPerson() && (doubt == nil || d.Reason.Code != ManualStep):
	case d.o.Revoked:
		d.enter(Paused, Reason{Code: AccessRevoked, User: d.User}.say(
			"%s may no longer write the config: somebody who may must continue or abort the rollout", d.User))
	case doubt != nil:
		d.enter(Paused, inDoubt(doubt))
	case d.w.unknown >= n.moment.tolerance && (d.State == Running || d.Reason.Code != concern.Code):
		d.enter(Paused, concern)
	case d.State == Paused && concern == nil:
		d.enter(Running, nil)
	case !passed:
	case step.Manual && !d.Confirmed:
		d.enter(Paused, Reason{Code: ManualStep, Step: d.Step}.say("step %d waits for a person to continue", d.Step))
	case d.Step < len(d.Plan.Steps):
		n.nextStep()
	case !n.arriving():
		d.enter(Finishing, nil)
	}
}

// heldBack returns why the fate of a canary is open, or nil. It will be known shortly.
func (d *decision) heldBack(n *census) *Reason {
	missing := n.canaries((*client).missing)
	switch {
	case len(missing) > 0 && n.moment.reconnecting:
		return because(Reconnecting, "a node has come or gone, and canaries may be reconnecting")
	case len(missing) > 0:
		few, text := firstFew(missing, 5)
		return Reason{Code: Recovering, IPs: few, Count: len(missing)}.say("a process at %s has stopped listening", text)
	}
	return n.judge(n.apps, func(t *tally) bool { return n.justFailed(t.last) })
}

// missingData returns what keeps the signals from seeing the change at work, or nil.
func (d *decision) missingData(n *census) *Reason {
	waiting := n.canaries(func(c *client) bool { return !n.suspended(c) && c.sample.holding(d.MD5) < len(c.sample.Processes) })
	if len(waiting) > 0 {
		few, text := firstFew(waiting, 5)
		return Reason{Code: NotDelivered, IPs: few, Count: len(waiting)}.say("the new content has not reached %s", text)
	}
	gap := untestedReason(n.untested())
	if len(n.canaries(func(c *client) bool { return c.Running > 0 })) == 0 {
		gap = because(NoCanaries,
			"no canary is left, and no client can be spared: add clients, finish or abort. Continuing tries another, but never the last")
	}
	if failures := n.judge(n.untested(), anyFailure); failures != nil {
		gap = gap.say("%s; the change may be at fault: %s", gap.Message, failures.Message)
	}
	return cmp.Or(gap, n.healthGap())
}

// healthGap returns why the plan's health URL says nothing about the canaries, or nil.
func (n *census) healthGap() (gap *Reason) {
	if n.Plan.HealthPath == "" {
		return nil
	}
	checked := n.canaries(func(c *client) bool {
		gap = cmp.Or(gap, c.sample.health(HealthUnknown))
		return c.sample.checked()
	})
	if len(checked) == 0 {
		return because(NoInstances, "no canary has an instance in the config's namespace, so the health URL cannot be called")
	}
	return gap
}

// count accounts for the time since the last observation, and reports whether the step has baked.
// Time counts for a verdict only if both observations have it.
func (d *decision) count(n *census, concern *Reason, interrupted bool) (passed bool) {
	w, bake := &d.w.baking, d.Plan.Steps[d.Step-1].Bake()
	now, before := verdictOf(concern), verdictOf(w.concern)
	steady, running := now == before, d.State == Running
	w.concern = concern
	if running {
		w.spent += n.moment.elapsed
	}
	switch {
	case interrupted:
		w.baked, d.Progress.BakedMs = 0, 0
	case steady && now == good && running:
		w.baked += n.moment.elapsed
	}
	w.unknown += n.moment.elapsed
	if !steady || now != unknown {
		w.unknown = 0
	}
	// The progress is stored, so it must not change too often.
	if steady && n.moment.elapsed >= minGap && d.now.Sub(w.saved) >= saveEvery {
		w.saved = d.now
		d.Progress = Progress{
			BakedMs: min(w.baked, bake).Milliseconds(), Concern: concern,
			Canaries:  len(n.canaries(func(c *client) bool { return c.Running > 0 })),
			Delivered: len(n.canaries(func(c *client) bool { return c.Running > 0 && c.sample.holding(d.MD5) >= c.Running })),
		}
	}
	if n.growing() { // for a limited time, because short-lived processes never settle
		bake += 2 * settleTime
	}
	return running && steady && now == good && !interrupted && w.baked >= bake && n.moment.elapsed >= minGap
}
