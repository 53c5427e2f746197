package rollout

import "math"

// The limits of the evidence. The scorecard in the tests measures what they lead to.
const (
	// harmLimit is the harm that rolls a change back, if it is to two thirds of an application's canaries.
	harmLimit = 3
	// excuseFactor is how many times worse off the canaries must be than the controls.
	excuseFactor = 4
	// Failures that fall on the canaries with a lower chance than these are evidence, or cause for doubt.
	evidenceChance = 0.0005
	doubtChance    = 0.05
)

// group sums up the canaries or the controls of an application.
type group struct {
	size, failed int // addresses
	struck       int // processes
	harmed, harm int // see [client.harm]
	repeats      int // the most of one client
}

// tally compares the canaries of an application with its controls.
type tally struct {
	canaries, controls group
	prompt             bool
	ripe               bool     // a cause other than the change has had the time to reach the controls too
	overdue            bool     // a second canary has had the time to fail too
	renewed            bool     // the application has new clients
	lost               int      // see [application.lost]
	last               *client  // the canary that failed last
	ips                []string // of the canaries that failed
}

func (n *census) tally(a *application) (t tally) {
	t.lost = a.lost
	byHealth := false
	for _, c := range a.clients {
		byHealth = byHealth || c.Canary && c.failures() > 0 && c.Cause.Code == HealthFailed
		t.renewed = t.renewed || c.New && c.Running > 0
	}
	for _, c := range a.clients {
		switch {
		case c.Excused, !c.Canary && c.Flaky:
		case !c.Canary && c.failures() > 0:
			t.controls.add(c, 1+c.repeats())
		case !c.Canary:
			// A deployment does not end what it has just started, and a health URL must be called to fail.
			if !c.New && (!byHealth || c.sample.checked()) {
				t.controls.size++
			}
		default:
			// At a shared address, the process that has left may be of any application.
			t.canaries.add(c, c.harm(t.renewed || c.Running > 0 && n.renewed))
			if c.FailedBefore && !c.Flaky {
				t.controls.size++
				t.controls.failed++
				t.controls.harm++
			}
			if c.failures() > 0 {
				t.ips, t.prompt = append(t.ips, c.IP), t.prompt || c.Prompt && !c.Flaky
				t.ripe = t.ripe || n.moment.now-c.FirstAt >= n.moment.patience()/2
				if t.last == nil || c.FailedAt > t.last.FailedAt {
					t.last = c
				}
			}
		}
	}
	t.overdue = t.last != nil && n.moment.now-t.last.FirstAt > quietTime
	return t
}

func (g *group) add(c *client, harm int) {
	g.size++
	if c.failures() > 0 {
		g.failed++
		g.struck += c.struck()
		g.repeats = max(g.repeats, c.repeats())
		g.harm += harm
		g.harmed += min(harm, 1)
	}
}

// harm weighs the failures of a canary that has not recovered, or keeps failing: one for that, one for
// each repeat, and one if it failed right after the change. Its loss alone means nothing if new
// processes are coming, as in a deployment.
func (c *client) harm(renewed bool) (harm int) {
	if !c.down() && c.repeats() == 0 {
		return 0
	}
	if !renewed || c.repeats() > 0 {
		harm++
	}
	if !c.Flaky {
		harm += c.repeats()
		if c.Prompt {
			harm++
		}
	}
	if c.Flaps { // it may have done so before the change, between the few calls then
		return min(harm, harmLimit-1)
	}
	return harm
}

// worseOff reports whether the controls' harm is too little to explain that of the canaries.
func (t *tally) worseOff() bool {
	return t.canaries.harm*t.controls.size >= excuseFactor*t.controls.harm*t.canaries.size
}

// chance returns the probability that at least as many of the failed clients would be canaries if the
// change had no effect: Fisher's exact test.
func (t *tally) chance() float64 {
	canaries, controls, failed := t.canaries.size, t.controls.size, t.canaries.failed+t.controls.failed
	var sum float64
	for k := t.canaries.failed; k <= min(canaries, failed); k++ {
		sum += math.Exp(logChoose(canaries, k) + logChoose(controls, failed-k) - logChoose(canaries+controls, failed))
	}
	return sum
}

func logChoose(n, k int) float64 {
	logFactorial := func(n int) float64 { v, _ := math.Lgamma(float64(n + 1)); return v }
	return logFactorial(n) - logFactorial(k) - logFactorial(n-k)
}

// guilty reports whether the failures are evidence against the change.
func (t *tally) guilty() bool {
	c := t.canaries
	widespread := c.harm >= harmLimit && 3*c.harmed >= 2*c.size && t.worseOff()
	return t.ripe && (widespread || c.failed >= 2 && t.chance() < evidenceChance)
}

// guiltyAlone is [tally.guilty] for an application that can get no second canary.
func (t *tally) guiltyAlone() bool {
	c := t.canaries
	// One outage has lasted longer than a process drains, and is no restart that has yet to register.
	staysOffline := t.overdue && t.last.Outages == 1 && t.last.Exits == 0 && t.last.Running >= t.last.Processes
	return (t.prompt && c.harm >= 2 || c.struck >= harmLimit && c.harm > 0 || staysOffline) && t.last.down() && t.controls.failed == 0
}

// alarming reports whether the failures are no evidence, but too many to try further canaries.
func (t *tally) alarming() bool {
	return t.canaries.repeats >= 2 && t.controls.repeats == 0 && t.overdue || t.canaries.failed >= 4 && t.controls.failed == 0
}

// doubtful reports whether the failures remain unexplained, although the step has baked since.
func (t *tally) doubtful() bool {
	c := t.canaries
	unexplained := t.controls.failed == 0 || c.failed == c.size || t.chance() < doubtChance
	// No new instances make up for the canaries, as they would in a deployment.
	depleted := t.lost >= 2 && c.failed >= 2 && c.failed*t.controls.size > t.controls.failed*c.size
	// Only the canary has exited, and the others were spared, so none has shown that this was chance.
	unrefuted := c.size == 1 && t.last.Exits > 0 && t.controls.size > 0 && t.controls.failed == 0
	return (c.struck >= 2 || t.prompt) && unexplained || depleted || unrefuted ||
		c.harmed >= 2 && c.harm*t.controls.size > t.controls.harm*c.size
}

func anyFailure(*tally) bool { return true }

// reason describes the failures.
func (t *tally) reason() *Reason {
	cause, what := t.last.Cause, "disconnected"
	switch cause.Code {
	case HealthFailed:
		return cause
	case InstancesLost:
		what = "lost healthy instances"
	}
	few, text := firstFew(t.ips, 5)
	r := Reason{
		Code: cause.Code, IPs: few, Count: t.canaries.failed, Total: t.canaries.size, OthersCount: t.controls.failed, OthersTotal: t.controls.size,
	}
	return r.say("%d of %d canaries %s (%s), and %d of %d other clients", r.Count, r.Total, what, text, r.OthersCount, r.OthersTotal)
}

// judge returns the failures of the first application for which a verdict holds, or nil.
func (n *census) judge(apps []*application, holds func(*tally) bool) *Reason {
	for _, a := range apps {
		if !a.failed {
			continue
		}
		if t := n.tally(a); t.last != nil && holds(&t) {
			return t.reason()
		}
	}
	return nil
}

// inDoubt returns the reason to wait for a person because of failures.
func inDoubt(failures *Reason) *Reason {
	r := *failures
	r.Code = Doubt
	return r.say("the change may or may not be at fault, so a person must continue or abort: %s", failures.Message)
}
