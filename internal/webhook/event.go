package webhook

import (
	"slices"
	"time"

	"nactor/internal/events"
)

// Kind names what an event reports.
type Kind string

// The kinds.
const (
	NodeLost           Kind = "node.lost"
	NodeOverloaded     Kind = "node.overloaded"
	ServiceUnavailable Kind = "service.unavailable"
	ServiceRecovered   Kind = "service.recovered"
	RolloutRolledBack  Kind = "rollout.rolled-back"
	RolloutPaused      Kind = "rollout.paused"
	RolloutProposed    Kind = "rollout.proposed"
	ConfigPublished    Kind = "config.published"
	UpgradeSwitched    Kind = "upgrade.switched"
	UpgradeDowngraded  Kind = "upgrade.downgraded"

	test Kind = "test"
)

// Kinds returns the kinds that a target can select, the most urgent first.
func Kinds() []Kind {
	return []Kind{
		NodeLost, ServiceUnavailable, NodeOverloaded, UpgradeDowngraded, RolloutRolledBack, RolloutPaused,
		ServiceRecovered, UpgradeSwitched, RolloutProposed, ConfigPublished,
	}
}

// event is what a target learns of an [events.Event]. Receivers and other nodes read its JSON, so only
// add to it.
type event struct {
	ID   events.ID `json:"id"` // equal for copies from several nodes
	Time time.Time `json:"time"`
	Kind Kind      `json:"kind"`
	events.Resource

	// The sender adds these.
	NamespaceName string `json:"namespaceName,omitempty"`
	URL           string `json:"url,omitempty"` // in the console

	IP      string       `json:"ip,omitempty"` // of the last instance
	Port    int          `json:"port,omitempty"`
	Member  string       `json:"member,omitempty"`
	Cause   events.Cause `json:"cause,omitempty"`
	Reason  string       `json:"reason,omitempty"`
	User    string       `json:"user,omitempty"`
	MD5     string       `json:"md5,omitempty"`
	Gray    string       `json:"gray,omitempty"`
	Rollout string       `json:"rollout,omitempty"` // its ID

	Heaviest []events.Share `json:"heaviest,omitempty"`

	Since time.Time `json:"since,omitzero"` // of an outage
	facts
}

func eventOf(kind Kind, e *events.Event) event {
	return event{
		ID: e.ID, Time: e.Time, Kind: kind, Resource: e.Resource, IP: e.IP, Port: e.Port,
		Member: e.Member, Cause: e.Cause, Reason: e.Reason, User: e.User, MD5: e.MD5, Gray: e.Gray, Heaviest: e.Heaviest,
		Rollout: e.Params["id"],
	}
}

func ofKind(list []event, kind Kind) (out []event) {
	for i := range list {
		if list[i].Kind == kind {
			out = append(out, list[i])
		}
	}
	return out
}

// commonResource returns what all of a non-empty list is about, or zero.
func commonResource(list []event) events.Resource {
	if slices.ContainsFunc(list, func(e event) bool { return e.Resource != list[0].Resource }) {
		return events.Resource{}
	}
	return list[0].Resource
}

// maxQueued limits the events of each kind in a queue, so that a large import cannot displace an outage.
const maxQueued = 10_000

// queue holds events in order. The zero value is empty.
type queue struct {
	events []event
	byKind map[Kind]int
}

// add reports false if the queue is full.
func (q *queue) add(e event) bool {
	if q.byKind[e.Kind] >= maxQueued {
		return false
	}
	if q.byKind == nil {
		q.byKind = map[Kind]int{}
	}
	q.byKind[e.Kind]++
	q.events = append(q.events, e)
	return true
}

// take removes and returns up to limit events.
func (q *queue) take(limit int) []event {
	taken := q.events
	if len(taken) <= limit {
		*q = queue{}
		return taken
	}
	taken, q.events = taken[:limit], taken[limit:]
	for _, e := range taken {
		q.byKind[e.Kind]--
	}
	return taken
}

// Limits on each of the two generations of a [seenSet].
const (
	seenFor = 15 * time.Minute
	maxSeen = 100_000
)

// seenSet holds the IDs and times of recent events. The zero value is empty.
type seenSet struct {
	current, previous map[events.ID]time.Time
	since             time.Time
}

// add reports whether an event is new, and not a copy. A process that stalls, returns and is lost again
// has the same ID, so only the time tells its losses apart.
func (s *seenSet) add(e event, now time.Time) bool {
	if now.Sub(s.since) > seenFor || len(s.current) >= maxSeen {
		*s = seenSet{current: map[events.ID]time.Time{}, previous: s.current, since: now}
	}
	at, known := s.current[e.ID]
	if !known {
		at, known = s.previous[e.ID]
	}
	fresh := !known || e.Kind == NodeLost && e.Time.Sub(at) > events.MergeWindow
	if fresh {
		at = e.Time
	}
	s.current[e.ID] = at
	return fresh
}
