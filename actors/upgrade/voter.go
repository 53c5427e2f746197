package upgrade

import (
	"fmt"
	"strings"
	"time"

	"nactor/internal/naming/switchover"
)

// voter checks whether this node is ready to run as 2.0, and votes.
type voter struct {
	*Upgrade
	checkedAt     time.Time // last regular check
	seen          switchover.State
	round         uint64 // the last poll that it responded to
	logged        string // the last logged result: "true", "false" or ""
	unblocked     bool   // there were no blockers at the last check
	watcherLogged bool   // the line of Nacos's double-write watcher has been logged
	announced     announcement
	twins         twinLog
}

func newVoter(u *Upgrade) *voter {
	return &voter{Upgrade: u, seen: switchover.State{Epoch: ^uint64(0)}, twins: twinLog{Upgrade: u}}
}

// check reports to the coordinator if a regular check is due, the coordinator has asked, or this
// node has applied a new decision.
func (v *voter) check(now time.Time) {
	state := *v.applied.Load()
	newDecision := !state.Same(v.seen)
	if newDecision {
		v.logDecision(v.seen, state)
		if v.seen.Mode != 0 && v.seen.Mode != state.Mode {
			v.twins.switched(now, v.seen, state)
		}
		v.seen = state
		v.checkedAt = time.Time{} // check now: the coordinator is waiting
	}
	defer v.twins.recordHidden(now, state) // after the report, which the coordinator waits for
	if round := v.Upgrade.round.Load(); round != v.round && !newDecision {
		v.round = round
		v.report(state, round)
		return
	}
	if v.reminded.Swap(false) && !newDecision {
		// Use a round that no poll has, so that it does not count as a regular check.
		v.report(state, 1)
		return
	}
	// Report as soon as the last blocker is gone, without waiting for the next regular check.
	unblocked := len(v.blockers(state)) == 0
	justUnblocked := unblocked && !v.unblocked
	v.unblocked = unblocked
	if !justUnblocked && now.Sub(v.checkedAt) < v.Rules.Check {
		return
	}
	v.checkedAt = now
	v.report(state, 0)
}

// logDecision logs a newly applied decision with Nacos's log lines, which operators search for.
func (v *voter) logDecision(before, state switchover.State) {
	first := before.Epoch == ^uint64(0)
	if switchover.Is1X(v.Version) {
		return
	}
	if !v.watcherLogged && !state.Closed() {
		v.watcherLogged = true
		v.Logger.Info("Check whether close double write")
	}
	switch {
	case state.Closed() && (first || !before.Closed()):
		if !first && before.Mode != switchover.V2 {
			v.logUpgraded()
		}
		v.Logger.Info("Disable Double write, stop and clean v1.x cache and features")
	case state.Mode == switchover.V2 && (first || before.Mode != switchover.V2):
		v.logUpgraded()
	case state.Mode == switchover.V1 && before.Mode == switchover.V2 && !first:
		v.Logger.Info("Downgrade to 1.X")
	}
	if state.Mode == switchover.V1 {
		v.logged = ""
	}
}

// logUpgraded logs the switch. A node that applies it before it has seen all others ready has not
// logged the successful check yet, so it does that first.
func (v *voter) logUpgraded() {
	if v.logged != "true" {
		v.logged = "true"
		v.Logger.Info("upgrade check result true")
	}
	v.Logger.Info("Upgrade to 2.0.X")
}

// report checks this node and sends the result to the coordinator.
func (v *voter) report(state switchover.State, round uint64) {
	r := switchover.Report{
		Node: v.Self, Process: v.Process, Applied: state, Round: round, Services: int(v.Services.Stats().Grains), Without1X: v.Without1X,
	}
	r.Pending, r.Differing = v.Services.Differing()
	if switchover.Is1X(v.Version) {
		return // no vote
	}
	r.Reasons = v.reasons(state)
	r.Ready = len(r.Reasons) == 0
	v.announceReady(r.Ready, state)
	if round == 0 && state.Mode == switchover.V1 {
		v.log(r)
	}
	v.send(v.owner(), toReport(r))
	if r.Ready {
		v.FaultPoint("upgrade.vote")
	}
}

// announceReady publishes this node's readiness, which operators see in the node list.
func (v *voter) announceReady(ready bool, state switchover.State) {
	next := announcement{&ready, state.Closed()}
	if v.announced.ready == nil || *v.announced.ready != ready || v.announced.closed != next.closed {
		v.announced = next
		v.announce(next)
	}
}

// log writes Nacos's line for the upgrade check: whether all nodes are ready, as far as this one
// knows. It adds the reasons if not.
func (v *voter) log(r switchover.Report) {
	all, reasons := r.Ready, r.Reasons
	for _, m := range v.topology.Load().Members {
		if m.ID != v.Self && (m.Ready == nil || !*m.Ready) {
			all = false
			reasons = append(reasons, m.Address+" is not ready")
		}
	}
	v.logged = fmt.Sprint(all)
	if all {
		v.Logger.Info("upgrade check result true")
		return
	}
	v.Logger.Info("upgrade check result false", "reasons", strings.Join(reasons, "; "))
}
