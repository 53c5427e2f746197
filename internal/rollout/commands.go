package rollout

import (
	"context"
	"slices"
)

// Command is what a person can do to a rollout. Repeating one changes nothing.
type Command string

// The commands.
const (
	Pause    Command = "pause"
	Continue Command = "continue"
	Finish   Command = "finish" // skips the remaining steps
	Abort    Command = "abort"
	Reject   Command = "reject" // for a proposal
)

// Do executes a command. The driver applies its effect a moment later.
func (s *Service) Do(ctx context.Context, id string, c Command, by Account, comment string) (Status, error) {
	if err := checkComment(comment); err != nil {
		return Status{}, err
	}
	return s.update(ctx, id, func(r *Record) error { return r.apply(c, by, comment) })
}

// ProposedBy reports whether a proposal is from an account.
func (s *Service) ProposedBy(id string, a Account) bool {
	r, _ := s.table.get(id)
	return a.Name != "" && r.Proposer == a.Name && r.ProposerID == a.ID
}

// commands has, for each command, its past participle and the states in which it has nothing to do.
var commands = map[Command]struct {
	done    string
	reached []State
}{
	Pause:    {"paused", []State{Paused}},
	Continue: {"continued", []State{Running, Finishing, Finished}},
	Finish:   {"finished", []State{Finishing, Finished}},
	Abort:    {"aborted", []State{Withdrawing, Aborted, RolledBack, Stopped}},
	Reject:   {"rejected", []State{Rejected}},
}

func (r *Record) apply(c Command, by Account, comment string) error {
	reason := byOperator(commands[c].done, by, comment)
	switch {
	case c == Pause && r.State.watched() && !r.waitsForPerson():
		r.enter(Paused, reason)
	case c == Continue && r.State == Paused:
		r.Confirmed = r.Confirmed || r.Reason.Code == ManualStep
		if r.Reason.Code.acceptable() || len(r.Suspended) > 0 {
			r.Accepted = r.Reason.Code
		}
		r.Owner, r.User = by, by.Name
		r.enter(Running, nil)
	case c == Finish && r.State.watched():
		r.Owner, r.User = by, by.Name
		r.enter(Finishing, nil)
	case c == Abort && r.State.watched():
		r.Owner = by
		r.withdraw(Aborted, reason)
	case c == Reject && r.State == Proposed:
		if r.isProposer(by.Name) {
			reason = byOperator("withdrawn", by, comment)
		}
		r.end(Rejected, reason)
	case !slices.Contains(commands[c].reached, r.State):
		return wrongState(r, commands[c].done)
	}
	return nil
}

// isProposer reports whether a user is the proposal's author, whose rejection is a withdrawal.
func (r *Record) isProposer(user string) bool { return user != "" && user == r.Proposer }

func wrongState(r *Record, done string) *Reason {
	return Reason{Code: WrongState, State: r.State}.say("%s cannot be %s: its state is %s", r.ID, done, r.State)
}
