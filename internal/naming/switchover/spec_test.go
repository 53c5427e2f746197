package switchover_test

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// eventLog has all inputs and outputs of one coordinator, oldest first. The specification below
// derives from it, naively and statelessly, whether a decision is allowed.
type eventLog []entry

// entry is a member list, a report, a stored state, a poll, a failure or a decision.
type entry struct {
	at      naming.Instant
	members []switchover.Member
	report  *switchover.Report
	store   *switchover.State
	poll    uint64
	failed  bool
	decided *switchover.State
}

// find returns the member with an ID, or nil.
func find(members []switchover.Member, id string) *switchover.Member {
	i := slices.IndexFunc(members, func(m switchover.Member) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &members[i]
}

// state returns the newest stored state in the log.
func (d eventLog) state() (s switchover.State, ok bool) {
	for _, e := range d {
		if e.store != nil && (!ok || e.store.Epoch > s.Epoch) {
			s, ok = *e.store, true
		}
	}
	return s, ok
}

// members returns the latest member list.
func (d eventLog) members() (members []switchover.Member) {
	for _, e := range d {
		if e.members != nil {
			members = e.members
		}
	}
	return members
}

// busy reports whether a commit is in flight at now.
func (d eventLog) busy(now naming.Instant) bool {
	busy, epoch, known, since := false, uint64(0), false, naming.Instant(0)
	for _, e := range d {
		switch {
		case e.decided != nil:
			busy, since = true, e.at
		case e.failed:
			busy = false
		case e.store != nil && (!known || e.store.Epoch > epoch):
			busy, epoch, known = false, e.store.Epoch, true
		}
	}
	return busy && now.Since(since) < 15*time.Second
}

// lastPoll returns the round of the last poll.
func (d eventLog) lastPoll() (round uint64) {
	for _, e := range d {
		if e.poll != 0 {
			round = e.poll
		}
	}
	return round
}

// mayDecide returns why a decision is forbidden, or "" if it is allowed.
func (d eventLog) mayDecide(now naming.Instant, next switchover.State, operator bool) string {
	state, known := d.state()
	switch {
	case !known:
		return "the stored state has not been loaded"
	case next.Epoch != state.Epoch+1:
		return fmt.Sprintf("epoch %d comes after %d", next.Epoch, state.Epoch)
	case state.Closed():
		return "double write is closed"
	case d.busy(now):
		return "another decision is in flight"
	}
	switch {
	case next.Mode == switchover.V1 && !next.Closed() && state.Mode == switchover.V2 && !operator:
		return d.mayDowngrade()
	case next.Mode == switchover.V2 && next.Closed() && state.Mode == switchover.V2 && operator:
		return d.mayClose()
	case next.Mode == switchover.V2 && state.Mode == switchover.V1 && !operator:
		return d.maySwitch(now, state.Epoch == 0, next.Closed())
	}
	return fmt.Sprintf("there is no transition from %+v to %+v", state, next)
}

// mayClose requires that no member is 1.X, whether up or down.
func (d eventLog) mayClose() string {
	members := d.members()
	for _, m := range members {
		if switchover.Is1X(m.Version) || m.Up && m.Version == "" {
			return fmt.Sprintf("%s runs %q", m.ID, m.Version)
		}
	}
	if len(members) == 0 {
		return "no member is known"
	}
	return ""
}

// mayDowngrade requires a 1.X process that was up in every member list for at least Steady, with no
// longer gap between two lists.
func (d eventLog) mayDowngrade() string {
	steady := switchover.DefaultRules().Steady
	for _, now := range d.members() {
		if !now.Up || !switchover.Is1X(now.Version) {
			continue
		}
		present, since, last := false, naming.Instant(0), naming.Instant(0)
		for _, e := range d {
			if e.members == nil {
				continue
			}
			m := find(e.members, now.ID)
			same := m != nil && m.Process == now.Process && m.Up
			if same && (!present || e.at.Since(last) > steady) {
				since = e.at
			}
			present, last = same, e.at
		}
		if last.Since(since) >= steady {
			return ""
		}
	}
	return "no 1.X member has been up for long enough"
}

// maySwitch requires that all members are up, run 2.X and have confirmed the last poll. The switch
// closes double write if and only if it is the first decision and all members have from.1x=false.
// They must agree on that property.
func (d eventLog) maySwitch(now naming.Instant, first, closed bool) string {
	members := d.members()
	for _, m := range members {
		if !m.Up || m.Version == "" || switchover.Is1X(m.Version) {
			return fmt.Sprintf("%s (%q, up %v) cannot take part", m.ID, m.Version, m.Up)
		}
		if why := d.isReady(now, m); why != "" {
			return m.ID + " " + why
		}
		if d.without1X(m) != closed && first || closed && !first {
			return fmt.Sprintf("the decision has closed=%v, but %s reports Without1X=%v", closed, m.ID, d.without1X(m))
		}
	}
	if len(members) == 0 {
		return "no member is known"
	}
	return ""
}

// without1X reports whether a member's latest report has from.1x=false.
func (d eventLog) without1X(member switchover.Member) (without bool) {
	for _, e := range d {
		if r := e.report; r != nil && r.Node == member.ID && r.Process == member.Process {
			without = r.Without1X
		}
	}
	return without
}

// isReady replays the log for one member. It returns why the member is not ready, or "".
func (d eventLog) isReady(now naming.Instant, member switchover.Member) string {
	rules := switchover.DefaultRules()
	maxAge := rules.Check * 5 / 2
	var (
		present, known, ready, confirmed bool
		epoch, round                     uint64
		reportedAt, polledAt             naming.Instant
	)
	for _, e := range d {
		switch {
		case e.members != nil:
			m := find(e.members, member.ID)
			present = m != nil && m.Process == member.Process
			ready = ready && present
			confirmed = confirmed && present && m.Up
		case e.store != nil && (!known || e.store.Epoch > epoch):
			known, epoch, round, ready, confirmed = true, e.store.Epoch, 0, false, false
		case e.poll != 0:
			round, polledAt, confirmed = e.poll, e.at, false
		case e.failed:
			round, confirmed = 0, false
		case e.report == nil || !present || e.report.Node != member.ID || e.report.Process != member.Process:
		default:
			reportedAt, ready = e.at, e.report.Ready && e.report.Applied.Epoch == epoch
			confirmed = ready && (confirmed || e.report.Round == round && round != 0 && e.at.Since(polledAt) <= rules.Confirm)
		}
	}
	switch {
	case !ready:
		return "has not reported ready"
	case now.Since(reportedAt) > maxAge:
		return fmt.Sprintf("last reported %v ago", now.Since(reportedAt))
	case !confirmed:
		return fmt.Sprintf("has not confirmed poll %d", round)
	}
	return ""
}
