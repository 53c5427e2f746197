package rollout

import (
	"slices"
	"time"

	"nactor/internal/configs"
	"nactor/internal/configs/center"
)

// Observation is what a driver sees of a rollout at one moment.
type Observation struct {
	Main, Beta *configs.Summary // nil if absent

	// The rest is known only while the rollout is running or paused.
	Samples   []Sample // of the listeners' and the canaries' addresses, sorted by IP
	Exits     []center.Exit
	Processes string // see [Cluster.Processes]
	// These are nil if all is well. If Cluster is not, Samples may be incomplete.
	Cluster, Query *Reason
	Revoked        bool // the owner may no longer write the config

	kinds map[App][]uint64 // caches [Observation.kindsOf]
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
	state             State // [Running] also while it is paused
	entered, promoted time.Time
	baking

	// The record's services, and those that had come when the driver last searched.
	services, unwatched []ServiceName
	searched            time.Time
}

const (
	// startTimeout is how long a driver waits for a first write. It is well over [launchTimeout].
	startTimeout = 30 * time.Second
	// overlap is how long the beta release outlives its promotion. With a database, a node could
	// otherwise learn of the deletion first, and send its canaries back to the old content.
	overlap = 2 * time.Second
)

// Decide returns the next state of an active rollout, or else an effect: one that the given record,
// which is stored, calls for.
func Decide(r Record, w Watch, o Observation, now time.Time) (Record, Watch, Effect) {
	phase := r.State
	if phase == Paused {
		phase = Running
	}
	if w.state != phase {
		w = Watch{state: phase, entered: now}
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
	case !slices.Equal(d.o.Beta.IPs, d.betaList()):
		return Grow
	default:
		d.Applied = len(d.IPs)
		d.AppliedSuspended = d.Suspended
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
