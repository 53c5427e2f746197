package webhook

import (
	"time"

	"nactor/internal/events"
)

// Kind names what an event reports.
type Kind string

// The kinds.
const (
	NodeLost           Kind = "node.lost"
	ServiceUnavailable Kind = "service.unavailable"
	ServiceRecovered   Kind = "service.recovered"
	RolloutRolledBack  Kind = "rollout.rolled-back"
	ConfigPublished    Kind = "config.published"

	test Kind = "test"
)

// Kinds returns the kinds that a target can select, the most urgent first.
func Kinds() []Kind {
	return []Kind{NodeLost, ServiceUnavailable, RolloutRolledBack, ServiceRecovered, ConfigPublished}
}

// event is what a target learns of an [events.Event]. Receivers and other nodes read its JSON, so only
// add to it.
type event struct {
	ID   events.ID `json:"id"` // equal for copies from several nodes
	Time time.Time `json:"time"`
	Kind Kind      `json:"kind"`
	events.Resource

	IP     string       `json:"ip,omitempty"` // of the last instance
	Port   int          `json:"port,omitempty"`
	Member string       `json:"member,omitempty"`
	Cause  events.Cause `json:"cause,omitempty"`
	Reason string       `json:"reason,omitempty"`
	User   string       `json:"user,omitempty"`
	MD5    string       `json:"md5,omitempty"`
	Gray   string       `json:"gray,omitempty"`
}

func eventOf(kind Kind, e *events.Event) event {
	return event{
		ID: e.ID, Time: e.Time, Kind: kind, Resource: e.Resource, IP: e.IP, Port: e.Port,
		Member: e.Member, Cause: e.Cause, Reason: e.Reason, User: e.User, MD5: e.MD5, Gray: e.Gray,
	}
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

// seenSet holds the IDs of recent events. The zero value is empty.
type seenSet struct {
	current, previous map[events.ID]bool
	since             time.Time
}

// add reports whether the ID is new.
func (s *seenSet) add(id events.ID, now time.Time) bool {
	if now.Sub(s.since) > seenFor || len(s.current) >= maxSeen {
		*s = seenSet{current: map[events.ID]bool{}, previous: s.current, since: now}
	}
	known := s.current[id] || s.previous[id]
	s.current[id] = true
	return !known
}

// lostNodes counts how often the latest process of each member was lost. A process that stalls, returns
// and is lost again has the same event ID, and its event must not pass for a copy.
type lostNodes map[string]lostProcess

type lostProcess struct {
	id    events.ID
	times uint64
}

// identify counts a loss and returns the ID of its event, which is equal on nodes that saw the same losses.
func (all lostNodes) identify(e *events.Event) events.ID {
	p := all[e.Member]
	if p.id != e.ID {
		p = lostProcess{id: e.ID}
	}
	p.times++
	all[e.Member] = p
	if p.times == 1 {
		return e.ID
	}
	return e.ID.And(p.times)
}
