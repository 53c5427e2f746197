package switchover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Phase is the progress of a cluster's upgrade.
type Phase string

// The phases.
const (
	Waiting    Phase = "waiting"    // runs as 1.X; not ready to switch
	Confirming Phase = "confirming" // all members are ready and are polled once more
	Committing Phase = "committing" // a decision is being written to the store
	Switching  Phase = "switching"  // decided; not all members have applied it yet
	Done       Phase = "done"       // runs as 2.0; a downgrade is possible
	Closed     Phase = "closed"     // runs as 2.0 permanently
)

// Actions are what the caller must do after a step.
type Actions struct {
	Poll    uint64 // if not 0, poll all members for readiness with this round number
	Commit  *State // write this state if the store has the preceding epoch
	Remind  bool   // remind the members that have not applied the stored state
	Settled *State // all members have applied this state
	Took    time.Duration
}

// Coordinator collects the reports of all members and decides. Not safe for concurrent use.
type Coordinator struct {
	rules   Rules
	state   State
	loaded  bool // the state has been read from the store
	members map[string]*memberState

	now       naming.Instant // from the latest call
	membersAt naming.Instant // when Members was last called

	round      uint64 // of the last poll
	polledAt   naming.Instant
	confirming bool // waiting for responses to the poll

	committing bool
	cause      string         // of the commit in flight
	decidedAt  naming.Instant // when that commit started
	retryAt    naming.Instant // backoff after a failed commit

	committedAt naming.Instant // when this node saw the stored state change
	settled     bool           // Actions.Settled has been returned for the state
}

// commitTimeout is how long to wait for the outcome of a commit before treating it as failed.
// Without it a lost response would block all further decisions. It is far longer than a write may
// take.
const commitTimeout = 15 * time.Second

// New returns a coordinator with no state. Its poll rounds are numbered from first+1, so that it
// can ignore responses meant for a previous coordinator.
func New(rules Rules, first uint64) *Coordinator {
	return &Coordinator{rules: rules, members: map[string]*memberState{}, round: first}
}

// State returns the stored state. It returns false if that has not been loaded yet.
func (c *Coordinator) State() (State, bool) { return c.state, c.loaded }

// Members updates the member list. Call it much more often than [Rules].Steady, because a longer
// gap between two calls restarts the uptime of 1.X members.
func (c *Coordinator) Members(now naming.Instant, list []Member) {
	gap := now.Since(c.membersAt) > c.rules.Steady
	c.now, c.membersAt = now, now
	updated := make(map[string]*memberState, len(list))
	for _, m := range list {
		s := c.members[m.ID]
		if s == nil || s.Process != m.Process {
			// A new process: the reports and uptime of the previous one no longer count.
			s = &memberState{}
		}
		s.Member = m
		switch {
		case !m.Up || !Is1X(m.Version):
			s.up1X = false
		case !s.up1X || gap:
			s.up1X, s.up1XSince = true, now
		}
		if !m.Up {
			s.confirmedRound = 0
		}
		updated[m.ID] = s
	}
	c.members = updated
}

// Report records a member's report. Reports from unknown processes are ignored.
func (c *Coordinator) Report(now naming.Instant, r Report) {
	c.now = now
	s := c.members[r.Node]
	if s == nil || s.Process != r.Process {
		return
	}
	s.report, s.reportedAt = &r, now
	switch {
	case !r.Ready || r.Applied.Epoch != c.state.Epoch:
		s.confirmedRound = 0
	case c.confirming && r.Round == c.round && now.Since(c.polledAt) <= c.rules.Confirm:
		s.confirmedRound = c.round
	}
}

// Committed records the stored state, whoever wrote it. An old epoch is ignored and does not
// complete the commit in flight.
func (c *Coordinator) Committed(now naming.Instant, state State) {
	c.now = now
	if c.loaded && state.Epoch <= c.state.Epoch {
		return
	}
	c.committing, c.confirming = false, false
	c.state, c.committedAt, c.loaded = state, now, true
	// Every coordinator returns Settled once for a state: after a failover it cannot know whether
	// its predecessor got that far.
	c.settled = false
	for _, s := range c.members {
		s.confirmedRound = 0
	}
}

// Failed records that the last commit failed or has an unknown outcome. An automatic decision is
// retried after a backoff if it still applies; if the first write did succeed, the store rejects
// the second. An operator's decision is not retried.
func (c *Coordinator) Failed(now naming.Instant) {
	c.now = now
	c.committing, c.confirming = false, false
	c.retryAt = now.Add(c.rules.Confirm)
}

// Close returns the decision to close double write, which the caller must commit at once, or nil if
// it is already closed. If it cannot be closed now, the error (kind [errdefs.KindInvalid] or
// [errdefs.KindUnavailable]) says what must happen first. (In Nacos this request forces a single
// node to switch and leaves the others as they are.)
func (c *Coordinator) Close(now naming.Instant, at time.Time) (*State, error) {
	c.now = now
	switch {
	case !c.loaded:
		return nil, errdefs.Unavailable("double write cannot be turned off yet: " +
			"the upgrade state has not been loaded from the store; try again later")
	case len(c.members) == 0:
		return nil, errdefs.Unavailable("double write cannot be turned off yet: no member is known; try again later")
	case c.state.Closed():
		return nil, nil
	case c.committing:
		return nil, errdefs.Unavailable("double write cannot be turned off while another decision is being committed (%s); "+
			"try again later", c.cause)
	}
	for _, s := range c.sorted() {
		switch {
		case Is1X(s.Version):
			return nil, errdefs.Invalid("double write cannot be turned off while %s runs %s (%s): replace it by 2.X first",
				s.Address, s.Version, s.status())
		case s.Up && !versionKnown(s.Version):
			return nil, errdefs.Unavailable("double write cannot be turned off yet: %s %s; try again later", s.Address, noVersion)
		}
	}
	if c.state.Mode != V2 {
		why := cmp.Or(strings.Join(c.blockers(now), "; "), "all members are ready, and the decision is about to be made")
		return nil, errdefs.Invalid("double write cannot be turned off before the cluster has switched to 2.0: %s; "+
			"see nactor upgrade status", why)
	}
	s := c.state.next(V2, false, at, "double write was closed by an operator")
	return c.decide(s), nil
}

// Step decides what to do now. at is the wall-clock time to record in a decision.
func (c *Coordinator) Step(now naming.Instant, at time.Time) Actions {
	var a Actions
	c.now = now
	if !c.loaded {
		return a
	}
	c.trackApplied(now, &a)
	if c.committing && now.Since(c.decidedAt) >= commitTimeout {
		c.Failed(now)
	}
	if c.committing || c.state.Closed() || now < c.retryAt {
		return a
	}
	if c.state.Mode == V2 {
		if s := c.steady1XMember(); s != nil {
			a.Commit = c.decide(c.state.next(V1, true, at, fmt.Sprintf("%s joined with version %s", s.Address, s.Version)))
		}
		return a
	}
	switch {
	case c.blocked(now):
		c.confirming = false
	case !c.confirming:
		c.round++
		c.confirming, c.polledAt = true, now
		a.Poll = c.round
	case now.Since(c.polledAt) > c.rules.Confirm:
		c.confirming = false // timed out; the next step polls again
	case c.confirmed():
		a.Commit = c.decide(c.upgraded(at))
	}
	return a
}

// upgraded returns the decision to switch to 2.0. A cluster's first decision also closes double
// write if its members do not support upgrading from 1.X.
func (c *Coordinator) upgraded(at time.Time) State {
	if _, unsupported := c.from1X(); unsupported {
		return c.state.next(V2, false, at, fmt.Sprintf("all %d members are ready, and have %s=false", len(c.members), from1X))
	}
	return c.state.next(V2, true, at, fmt.Sprintf("all %d members are ready", len(c.members)))
}

// from1X is the property that says whether a node expects to upgrade from 1.X (true) or to start a
// new cluster (false).
const from1X = "nacos.core.support.upgrade.from.1x"

// from1X reports whether any member has the property set to true, and whether any has it false.
// After the first decision the property is irrelevant and both results are false.
func (c *Coordinator) from1X() (supported, unsupported bool) {
	for _, s := range c.members {
		if s.report != nil && c.state.Epoch == 0 {
			supported, unsupported = supported || !s.report.Without1X, unsupported || s.report.Without1X
		}
	}
	return supported, unsupported
}

// from1XConflict returns a message if members disagree on the property, and "" otherwise. The
// conflict is left to the operator, because both outcomes are final: closed double write cannot be
// reopened, and the property is ignored after the first decision.
func (c *Coordinator) from1XConflict() string {
	if supported, unsupported := c.from1X(); !supported || !unsupported {
		return ""
	}
	var addresses []string
	for _, s := range c.sorted() {
		if s.report != nil && s.report.Without1X {
			addresses = append(addresses, s.Address)
		}
	}
	return fmt.Sprintf("%s is false on %s, but not on all: "+
		"set the same value on all members, and restart those that you changed one at a time", from1X, strings.Join(addresses, ", "))
}

func (c *Coordinator) decide(s State) *State {
	c.committing, c.confirming, c.cause, c.decidedAt = true, false, s.Cause, c.now
	return &s
}

// trackApplied checks whether the members have applied the last decision.
func (c *Coordinator) trackApplied(now naming.Instant, a *Actions) {
	if c.settled {
		return
	}
	if len(c.lagging()) > 0 {
		a.Remind = true
		return
	}
	for _, s := range c.members {
		if s.Up { // at least one member must have applied it
			settled := c.state
			c.settled, a.Settled, a.Took = true, &settled, now.Since(c.committedAt)
			return
		}
	}
}

// lagging returns the 2.X members that are up and have not applied the last decision.
func (c *Coordinator) lagging() []*memberState {
	var out []*memberState
	for _, s := range c.sorted() {
		if s.Up && !Is1X(s.Version) && (s.report == nil || s.report.Applied.Epoch < c.state.Epoch) {
			out = append(out, s)
		}
	}
	return out
}

// steady1XMember returns a 1.X member that was up in every member list for [Rules].Steady, or nil.
// Time since the last list does not count.
func (c *Coordinator) steady1XMember() *memberState {
	for _, s := range c.sorted() {
		if s.up1X && c.membersAt.Since(s.up1XSince) >= c.rules.Steady {
			return s
		}
	}
	return nil
}

// confirmed reports whether all members responded to the last poll as ready.
func (c *Coordinator) confirmed() bool {
	for _, s := range c.members {
		if s.confirmedRound != c.round {
			return false
		}
	}
	return true
}

// WaitsFor returns what blocks the switch to 2.0, one sentence per reason.
func (c *Coordinator) WaitsFor(now naming.Instant) []string {
	if !c.loaded {
		return []string{"the upgrade state has not been loaded from the store yet"}
	}
	if c.state.Mode == V2 {
		return nil
	}
	return c.blockers(now)
}

// blocked reports whether blockers would return anything.
func (c *Coordinator) blocked(now naming.Instant) bool {
	for _, s := range c.members {
		if c.blocker(now, s) != "" {
			return true
		}
	}
	supported, unsupported := c.from1X()
	return len(c.members) == 0 || supported && unsupported
}

func (c *Coordinator) blockers(now naming.Instant) []string {
	var out []string
	if len(c.members) == 0 {
		out = append(out, "no member is known yet")
	}
	for _, s := range c.sorted() {
		if why := c.blocker(now, s); why != "" {
			out = append(out, s.Address+" "+why)
		}
	}
	if why := c.from1XConflict(); why != "" {
		out = append(out, why)
	}
	return out
}

// blocker returns why a member blocks the switch, or "" if it does not.
func (c *Coordinator) blocker(now naming.Instant, s *memberState) string {
	switch {
	case s.Java && versionKnown(s.Version):
		return fmt.Sprintf("runs Java Nacos %s: run nactor upgrade replace there", s.Version)
	case Is1X(s.Version):
		return fmt.Sprintf("acts as %s: restart it without nactor.as-version or --as-version", s.Version)
	case s.Status == Absent:
		return "is in the member list, but no node runs there: start one, or remove it from the member lists and restart the nodes one at a time"
	case !s.Up:
		return "is " + s.status() + ": start it, or a new node in its place, " +
			"or remove it permanently (nactor members remove " + s.Address + ")"
	case !versionKnown(s.Version):
		return noVersion
	case s.report == nil:
		return "has not reported yet"
	case now.Since(s.reportedAt) > c.rules.maxReportAge():
		return fmt.Sprintf("has not reported for %v", now.Since(s.reportedAt).Round(100*time.Millisecond))
	case s.report.Applied.Epoch > c.state.Epoch:
		return fmt.Sprintf("has already applied epoch %d, which the coordinator has not loaded from the store yet", s.report.Applied.Epoch)
	case s.report.Applied.Epoch < c.state.Epoch:
		return fmt.Sprintf("has not applied epoch %d yet", c.state.Epoch)
	case !s.report.Ready:
		return "is not ready: " + cmp.Or(strings.Join(s.report.Reasons, "; "), "no reason given")
	}
	return ""
}

const noVersion = "has not reported its version yet"

func (c *Coordinator) sorted() []*memberState {
	out := make([]*memberState, 0, len(c.members))
	for _, s := range c.members {
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b *memberState) int {
		return cmp.Or(strings.Compare(a.Address, b.Address), strings.Compare(a.ID, b.ID))
	})
	return out
}

// Phase returns the progress of the upgrade.
func (c *Coordinator) Phase() Phase {
	switch {
	case c.committing:
		return Committing
	case c.loaded && !c.settled && c.state.Epoch > 0:
		return Switching
	case c.loaded && c.state.Closed():
		return Closed
	case c.state.Mode == V2:
		return Done
	case c.confirming:
		return Confirming
	}
	return Waiting
}
