package cutover

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"nactor/internal/migrate/copies"
	"nactor/internal/settings"
)

// stance is how far the command on a machine has come.
type stance string

const (
	absent    stance = ""          // no command has responded there yet
	preparing stance = "preparing" // it checks and prepares its machine
	ready     stance = "ready"     // it agrees to the switch, and accepts batches
	failed    stance = "failed"    // it has given up; the coordinator no longer decides once it knows
	lost      stance = "lost"      // it has ended without a final vote; only the others record that
	switched  stance = "switched"  // the switch is decided, for good
	closed    stance = "closed"    // in a return, clients cannot reach its server
	started   stance = "started"   // and its Java node is ready for the services
	finished  stance = "finished"  // in a return, it has given Java the services
)

// vote is what a machine tells the others.
type vote struct {
	// Member is the address of the machine's server, as in the member list.
	Member string

	// Serial orders the votes of a member, which may overtake each other. It starts at the clock,
	// so that the votes of a rerun replace those of the earlier run.
	Serial int64

	// Task is [command.task]. A vote for another task aborts this one.
	Task string

	// Stance is how far the command has come, and Reason why it has failed or is absent.
	Stance stance
	Reason string

	// Confirmed says that the operator has agreed to the switch there. One machine's is enough.
	Confirmed bool

	// Mute says that its command has no input to ask for that. If all are mute, nobody can confirm.
	Mute bool

	// Complete has the members whose Java nodes it has found complete, once it has finished.
	Complete []settings.Peer

	// HoldsCopies says that it keeps ephemeral instances registered in Java, and so needs the
	// Deregistrations that each machine's Java node has logged.
	HoldsCopies     bool
	Deregistrations []copies.Deregistration
}

func (v vote) decided() bool { return v.reached(switched) }

// reached reports whether a command has come as far as a stance that follows the decision.
func (v vote) reached(s stance) bool {
	order := []stance{switched, closed, started, finished}
	return slices.Index(order, v.Stance) >= slices.Index(order, s)
}

// action is what a machine does next.
type action uint8

const (
	wait    action = iota // some machine is not ready yet
	ask                   // all are ready; the operator has not confirmed
	proceed               // the coordinator may stage and decide
	follow                // the switch is decided
	abort                 // this machine gives up
)

// decide returns the next action for the votes of all members, with the reason to wait or to abort.
// staged says that this machine has what it needs to follow a decision.
func decide(task string, staged bool, votes []vote) (action, error) {
	if i := slices.IndexFunc(votes, func(v vote) bool { return v.decided() && v.Task == task }); i >= 0 {
		if staged {
			return follow, nil
		}
		return abort, fmt.Errorf("%s already runs the other server, and this machine has no part in that switch: "+
			"finish the earlier nactor upgrade command on all machines, or start the same server on all; see docs/migration.md", votes[i].Member)
	}
	var missing []string
	for _, v := range votes {
		switch {
		case v.Stance == absent:
			missing = append(missing, v.Member+" ("+v.Reason+")")
		case v.Task != task:
			return abort, fmt.Errorf("%s runs %q, and this machine %q: use the same command, release, member list and token key on all", v.Member, v.Task, task)
		case v.Stance == failed:
			return abort, fmt.Errorf("%s has given up: %s", v.Member, v.Reason)
		case v.Stance == lost:
			return abort, fmt.Errorf("the command on %s has ended, or no longer responds", v.Member)
		case v.Stance == preparing:
			missing = append(missing, v.Member+" (preparing)")
		}
	}
	switch {
	case missing != nil:
		return wait, errors.New("waiting for " + strings.Join(missing, ", "))
	case slices.ContainsFunc(votes, func(v vote) bool { return v.Confirmed }):
		return proceed, nil
	case slices.ContainsFunc(votes, func(v vote) bool { return !v.Mute }):
		return ask, nil
	}
	return abort, errors.New("all machines are ready, but none has a terminal to confirm the switch: add --yes")
}

// withdrawal is what a machine knows once it has told the others that it gives up.
type withdrawal struct {
	staged           bool   // [command.staged]
	inDoubt          bool   // [command.inDoubt]
	coordinatorHeard bool   // the coordinator has acknowledged the withdrawal
	votes            []vote // of all members, since then
}

// certain reports whether the switch is off for good. Only then may the machine discard what it has
// staged: if another has switched, this one needs that to follow.
func (w withdrawal) certain() bool {
	switch {
	case !w.staged: // the coordinator decides only after all have staged
		return true
	case w.inDoubt: // today's votes say nothing about the earlier run's
		return false
	case slices.ContainsFunc(w.votes, vote.decided):
		return false
	}
	return w.coordinatorHeard || w.votes[coordinator].Stance == failed
}
