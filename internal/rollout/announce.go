package rollout

import (
	"strconv"

	"nactor/internal/events"
)

var kindsByState = map[State]events.Kind{
	Proposed: events.RolloutProposed, Paused: events.RolloutPaused, Finished: events.RolloutFinished,
	RolledBack: events.RolloutRolledBack, Aborted: events.RolloutAborted, Stopped: events.RolloutStopped,
	Rejected: events.RolloutRejected,
}

// kindOf returns the event for a change of a record, or "".
func kindOf(old, next Record) events.Kind {
	switch {
	case old.State == Starting && next.State == Proposed:
		return ""
	case old.State == Starting && next.State == Running:
		return events.RolloutStarted
	case old.State == Paused && next.State == Running:
		return events.RolloutResumed
	case old.State != next.State:
		return kindsByState[next.State]
	case old.Step != next.Step:
		return events.RolloutStep
	}
	return ""
}

// announce puts a change of a record on the timeline and in the log.
func (s *Service) announce(old, r Record) {
	kind := kindOf(old, r)
	if kind == "" {
		return
	}
	origin := events.Origin{Cause: events.Rollout} // without a user, unless a person did it
	details := &events.Details{MD5: r.MD5, PreviousMD5: r.BaseMD5, Params: map[string]string{"id": r.ID}}
	switch {
	case kind == events.RolloutProposed:
		origin.User, details.Reason = r.Proposer, r.Comment
	case kind == events.RolloutStarted, kind == events.RolloutResumed && old.waitsForPerson():
		origin.User = r.User
	}
	if r.Reason != nil {
		details.Reason, details.Params["code"] = r.Reason.Message, string(r.Reason.Code)
		if r.Reason.Code == Operator {
			origin.User = r.Reason.User
		}
	}
	if kind == events.RolloutRejected && r.isProposer(origin.User) {
		details.Params["withdrawn"] = "true"
	}
	if r.Plan != nil {
		details.Params["step"] = strconv.Itoa(r.Step)
		details.Params["steps"] = strconv.Itoa(len(r.Plan.Steps))
		details.Params["clients"] = strconv.Itoa(len(r.IPs))
	}
	s.cfg.Events.Record(events.Event{Kind: kind, Resource: events.Config(r.Namespace, r.Group, r.DataID), Origin: origin, Details: details})
	s.cfg.Logger.Info(string(kind), "id", r.ID, "config", r.Key().String(), "step", r.Step, "reason", details.Reason)
}
