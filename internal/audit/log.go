package audit

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"nactor/internal/auth"
	"nactor/internal/events"
	"nactor/internal/naming"
)

// Entry is an action with its caller and its outcome.
type Entry struct {
	Action
	User         string
	From         netip.Addr // the peer
	ForwardedFor string     // the client according to a proxy, or ""
	Via          string     // the route, or the type of the gRPC request
	Status       int        // HTTP status
}

// StatusOK is the status of an action that succeeded.
const StatusOK = 200

// what renders the entry for the log and the console. Programs parse it: only add to it.
func (e *Entry) what() string {
	b := append(make([]byte, 0, 256), e.Via...)
	if e.ForwardedFor != "" {
		b = Field{"forwardedFor", clip(e.ForwardedFor, maxField)}.appendTo(b)
	}
	for _, f := range e.Fields {
		b = f.appendTo(b)
	}
	if e.Op != "" {
		b = Field{"op", string(e.Op)}.appendTo(b)
	}
	return string(b)
}

// Change is a rendered entry, as GET /v1/console/changes lists it.
type Change struct {
	Time   time.Time
	User   string
	From   netip.Addr
	What   string
	Target auth.Resource
	Status int
}

// A node keeps this many changes in memory, because the timeline may be off or out of space. Failures
// have their own list, so that they cannot displace changes.
const maxChanges, maxFailedChanges = 1000, 100

// Log is a node's audit log. It is safe for concurrent use.
type Log struct {
	logger   *slog.Logger
	events   *events.Recorder
	now      func() time.Time
	failures failureLog

	mu           sync.Mutex
	done, failed []Change // oldest first
	denials      []Denial // oldest first
}

// NewLog returns a log that writes changes to one logger, denials and failed changes to another, and
// both to the timeline. recorder may be nil.
func NewLog(changes, failures *slog.Logger, recorder *events.Recorder, now func() time.Time) *Log {
	return &Log{logger: changes, events: recorder, now: now, failures: failureLog{logger: failures}}
}

// Record logs an entry. Failures are subject to the limits of [failureLog].
func (l *Log) Record(e Entry) {
	c := Change{Time: l.now(), User: clip(e.User, maxField), From: e.From, What: e.what(), Target: e.Target, Status: e.Status}
	for _, name := range []*string{&c.Target.Namespace, &c.Target.Group, &c.Target.Name} {
		*name = clip(*name, naming.MaxName)
	}
	logger, list, limit := l.logger, &l.done, maxChanges
	if c.Status != StatusOK {
		if !l.failures.admit(failure{user: c.User, from: c.From, what: c.What}, c.Time) {
			return
		}
		logger, list, limit = l.failures.logger, &l.failed, maxFailedChanges
	}
	logger.LogAttrs(context.Background(), slog.LevelInfo, "change",
		slog.String("user", c.User), slog.String("from", c.From.String()), slog.String("what", c.What), slog.Int("status", c.Status))
	l.events.Record(e.event(&c))
	l.mu.Lock()
	defer l.mu.Unlock()
	*list = append((*list)[max(0, len(*list)-limit+1):], c)
}

// event returns the event for an entry that is rendered as c.
func (e *Entry) event(c *Change) events.Event {
	event := events.Event{
		Kind: events.AdminChange, Origin: events.Origin{Cause: events.Request, User: c.User, Source: c.From},
		Details: &events.Details{Op: string(e.Op), Request: c.What, Status: c.Status},
	}
	if t := c.Target; t.Name != "" {
		event.Namespace, event.Group = t.Namespace, t.Group
		if t.Kind == auth.Config {
			event.DataID = t.Name
		} else {
			event.Service = t.Name
		}
	}
	switch {
	case e.Status != StatusOK:
		event.Kind = events.RequestFailed
	case e.HasEvent:
		event.Kind = events.AdminRequest
		return event
	}
	event.Params = map[string]string{}
	for _, f := range e.Fields {
		if f.Name != "" {
			event.Params[f.Name] = f.Value
		}
	}
	return event
}

// Changes returns the latest changes since the node started, failed ones included, oldest first.
func (l *Log) Changes() []Change {
	l.mu.Lock()
	all := slices.Concat(l.done, l.failed)
	l.mu.Unlock()
	slices.SortStableFunc(all, func(a, b Change) int { return a.Time.Compare(b.Time) })
	return all
}

// Flush writes the summaries of failures that are not due yet. A node calls it when it stops.
func (l *Log) Flush() { l.failures.flush() }
