package rollout

import (
	"cmp"
	"slices"
	"time"

	"nactor/internal/configs"
)

// Observation is what a driver sees of a rollout at one moment.
type Observation struct {
	Main, Beta *configs.Summary // nil if absent

	// The rest is known only while the rollout is running or paused.
	Listeners map[string]Listener // by IP address
	Processes string              // see [Cluster.Processes]
	// Cluster, Health and Query are nil if all is well. If Cluster is not, Listeners may be incomplete.
	Cluster, Health, Query *Reason
	Revoked                bool // the owner may no longer write the config
}

// Effect is a conditional write to the config.
type Effect uint8

// The effects.
const (
	None     Effect = iota
	Grow            // give the beta release the record's list
	Promote         // publish the beta release's content to everyone
	Withdraw        // delete the beta release
)

// Watch is what a driver remembers between observations. All of its times are from one clock. A new
// driver starts with the zero value, and loses at most [saveEvery] of the bake time.
type Watch struct {
	step  int
	state State // [Running] also while it is paused

	entered, observed, saved time.Time
	verdict                  verdict
	baked, bad, unknown      time.Duration

	processes   string
	reconnectBy time.Time
	promoted    time.Time
}

const (
	// startTimeout is how long a driver waits for a first publication. It is well over [launchTimeout].
	startTimeout = 30 * time.Second
	// reconnectGrace is how long clients get to reconnect after a node has come or gone.
	reconnectGrace = 30 * time.Second
	// overlap is how long the beta release outlives its promotion. With a database, a node could
	// otherwise learn of the deletion first, and send its canaries back to the old content.
	overlap = 2 * time.Second
	// minGap is the least time between two observations that confirm each other. A driver also observes
	// right after each of its writes.
	minGap = 500 * time.Millisecond
	// maxGap limits the time that two observations can vouch for.
	maxGap    = 5 * time.Second
	saveEvery = 2 * time.Second
	// forgiveness is how much good time cancels one unit of bad time. A canary that crashes, restarts
	// and crashes again therefore adds up to a rollback.
	forgiveness = 10
)

// Decide returns the next state of an active rollout, or else an effect: one that the given record,
// which is stored, calls for.
func Decide(r Record, w Watch, o Observation, now time.Time) (Record, Watch, Effect) {
	phase := r.State
	if phase == Paused {
		phase = Running
	}
	if w.state != phase || w.step != r.Step {
		w = Watch{
			step: r.Step, state: phase, entered: now, processes: r.Processes,
			baked: time.Duration(r.Progress.BakedMs) * time.Millisecond,
		}
	}
	d := decision{Record: r, w: w, o: o, now: now}
	effect := None
	switch phase {
	case Starting:
		d.start()
	case Running:
		effect = d.run()
	case Finishing:
		effect = d.finish()
	case Withdrawing:
		effect = d.cleanUp()
	}
	return d.Record, d.w, effect
}

// decision is the working state of [Decide].
type decision struct {
	Record
	w   Watch
	o   Observation
	now time.Time
}

func (d *decision) published() bool { return d.o.Main != nil && d.o.Main.MD5 == d.MD5 }

func (d *decision) start() {
	beta := d.o.Beta
	switch {
	case d.Plan == nil && d.published():
		d.end(Finished, nil)
	case d.Plan != nil && beta != nil && beta.MD5 == d.MD5 && slices.Equal(beta.IPs, d.IPs):
		d.enter(Running, nil)
		d.BetaID, d.Applied, d.Content = beta.ID, len(d.IPs), nil
	case d.now.Sub(d.w.entered) >= startTimeout:
		d.abandon(because(NotStarted, "the request that started it was interrupted"))
	}
}

// foreignChange returns what somebody else has changed, or nil.
func (d *decision) foreignChange() *Reason {
	main := d.o.Main
	switch {
	case main == nil:
		return because(ConfigRemoved, "somebody deleted the config")
	case main.MD5 != d.BaseMD5 || d.BaseModified != 0 && !d.replaces(main):
		return Reason{Code: ConfigChanged, MD5: main.MD5}.say("somebody published the config meanwhile")
	case d.o.Beta == nil:
		return because(BetaRemoved, "somebody stopped its beta release")
	case !d.owns(d.o.Beta):
		return because(BetaChanged, "somebody changed its beta release, which stays as it is")
	}
	return nil
}

func (d *decision) run() Effect {
	change := d.foreignChange()
	switch {
	case d.published(): // somebody has promoted it
		d.enter(Finishing, nil)
	case change != nil:
		d.withdraw(Stopped, change)
	case len(d.o.Beta.IPs) < len(d.IPs):
		return Grow
	default:
		d.Applied = len(d.IPs)
		d.watch()
	}
	return None
}

func (d *decision) finish() Effect {
	if d.published() {
		if d.w.promoted.IsZero() {
			d.w.promoted = d.now
		}
		switch {
		case !d.owns(d.o.Beta):
			d.end(Finished, nil)
		case d.now.Sub(d.w.promoted) >= overlap:
			return Withdraw
		}
		return None
	}
	switch change := d.foreignChange(); {
	case change != nil:
		d.withdraw(Stopped, change)
	case d.BaseModified == 0:
		d.BaseModified = d.o.Main.Modified
	default:
		return Promote
	}
	return None
}

func (d *decision) cleanUp() Effect {
	switch {
	case d.owns(d.o.Beta):
		return Withdraw
	case d.published(): // a promotion was faster
		d.end(Finished, nil)
	default:
		d.end(d.Outcome, d.Reason)
	}
	return None
}

// watch acts on the signals.
func (d *decision) watch() {
	if d.o.Processes != d.w.processes {
		d.w.processes, d.w.reconnectBy = d.o.Processes, d.now.Add(reconnectGrace)
	}
	concern := worst(d.liveness(), d.o.Health, d.o.Query)
	verdict := verdictOf(concern)
	steady := d.count(verdict)
	if steady {
		d.report(concern)
	}
	step := d.Plan.Steps[d.Step-1]
	switch {
	case verdict == bad && d.w.bad >= d.Plan.tolerance():
		d.withdraw(RolledBack, concern)
	case d.waitsForPerson():
	case d.o.Revoked:
		d.enter(Paused, Reason{Code: AccessRevoked, User: d.User}.say(
			"%s may no longer write the config: somebody who may must continue or abort the rollout", d.User))
	case d.State == Running && d.w.unknown >= d.Plan.tolerance():
		d.enter(Paused, concern)
	case verdict != good || !steady:
	case d.State == Paused:
		d.enter(Running, nil)
	case d.w.bad > 0 || d.w.baked < step.Bake():
	case step.Manual && !d.Confirmed:
		d.enter(Paused, Reason{Code: ManualStep, Step: d.Step}.say("step %d waits for a person to continue", d.Step))
	case d.Step < len(d.Plan.Steps):
		d.nextStep(&d.o)
	default:
		d.enter(Finishing, nil)
	}
}

// count accounts for the time since the last observation, if both have the same verdict. One alone
// means little: a 1.x client is no listener between two polls.
func (d *decision) count(v verdict) (steady bool) {
	w := &d.w
	elapsed := min(d.now.Sub(w.observed), maxGap)
	steady = v == w.verdict
	if steady && elapsed < minGap {
		return false
	}
	w.verdict, w.observed = v, d.now
	switch {
	case !steady:
		w.unknown = 0
	case v == bad:
		w.bad += elapsed
	case v == unknown:
		w.unknown += elapsed
	case v == good:
		w.bad = max(0, w.bad-elapsed/forgiveness)
		if d.State == Running {
			w.baked = min(w.baked+elapsed, d.Plan.Steps[d.Step-1].Bake())
		}
	}
	return steady
}

// report updates the progress, which is stored and so must not change too often.
func (d *decision) report(concern *Reason) {
	if d.now.Sub(d.w.saved) < saveEvery {
		return
	}
	if concern == nil && d.w.bad > 0 {
		concern = because(Recovering, "a signal was bad a short while ago")
	}
	d.w.saved = d.now
	d.Progress = Progress{
		BakedMs: d.w.baked.Milliseconds(), Concern: concern,
		Canaries: len(d.Canaries), Delivered: len(addresses(d.Canaries, d.delivered)),
	}
}

func (d *decision) liveness() *Reason {
	if d.o.Cluster != nil {
		return d.o.Cluster
	}
	anyFailed := slices.ContainsFunc(d.Canaries, func(c Client) bool { return d.gone(c) || d.lostInstances(c) })
	if anyFailed && d.now.Before(d.w.reconnectBy) {
		return because(Reconnecting, "a node has come or gone, and canaries may be reconnecting")
	}
	worse := cmp.Or(
		d.compare(CanariesDisconnected, "disconnected", d.gone),
		d.compare(InstancesLost, "lost healthy instances", d.lostInstances),
	)
	waiting := addresses(d.Canaries, func(c Client) bool { return !d.gone(c) && !d.delivered(c) })
	switch {
	case worse != nil:
		return worse
	case len(waiting) > 0:
		few, text := firstFew(waiting, 5)
		return Reason{Code: NotDelivered, IPs: few, Count: len(waiting)}.say("the new content has not reached %s", text)
	case !slices.ContainsFunc(d.Canaries, func(c Client) bool { return d.delivered(c) && !d.lostInstances(c) }):
		return because(NoCanaries, "no canary is left, but the other clients are gone too")
	}
	return nil
}

func (d *decision) gone(c Client) bool {
	_, listens := d.o.Listeners[c.IP]
	return !listens
}

func (d *decision) delivered(c Client) bool { return d.o.Listeners[c.IP].MD5 == d.MD5 }

func (d *decision) lostInstances(c Client) bool {
	return !d.gone(c) && d.o.Listeners[c.IP].Instances < c.Instances
}
