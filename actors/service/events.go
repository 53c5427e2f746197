package service

import (
	"cmp"
	"slices"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
)

// The owner records what its steps change. Loading a service, replication and a switch of the data
// model are no steps, and so record nothing.

// recordStep records the changes of a step. c may be nil. If held is set, they wait in c for its commit.
func (g *ServiceGrain) recordStep(c *call, cmd naming.Command, e naming.Effects, held bool) {
	var origin events.Origin
	if c != nil {
		origin, c.uncommitted = c.origin, nil
	}
	if !e.Changed || g.host.cfg.Events == nil {
		return
	}
	touches := make([]touch, 0, 2)
	for _, event := range e.Events {
		touches = appendTouches(touches, event)
	}
	list := g.host.appendEvents(make([]events.Event, 0, 1), g.entry.key, touches, g.state.Instances(), cmd, origin)
	for i := range list {
		e := &list[i]
		if e.Kind == events.InstanceRegistered && g.state.Drained(naming.Addr{IP: e.IP, Port: e.Port, Cluster: e.Cluster}) {
			e.Details = orNew(e.Details)
			e.Drained = true
		}
	}
	if held {
		c.uncommitted = append(c.uncommitted, list...)
		return
	}
	g.host.record(list)
}

// RecordLapse records the instances that the replica has dropped because their connections' node is
// lost. after may be nil.
func (h *Host) RecordLapse(before, after *naming.View) {
	if h.cfg.Events == nil || !h.cfg.Owns(before.Key.Partition()) {
		return
	}
	after = cmp.Or(after, &naming.View{})
	var touches []touch
	for _, in := range before.All() {
		if in.Published() && after.Publications.Find(in.Client) == nil && !h.processAlive(in.Client.Node) {
			touches = append(touches, touch{Instance: in})
		}
	}
	h.record(h.appendEvents(nil, before.Key, touches, after.All(), naming.Tick{}, events.Origin{}))
}

func (h *Host) record(list []events.Event) {
	for i := range list {
		h.cfg.Events.Record(list[i])
	}
}

// appendEvents appends an event for each address at which readers see a difference.
func (h *Host) appendEvents(
	list []events.Event, key naming.Key, touches []touch, current []*naming.Instance, cmd naming.Command, origin events.Origin,
) []events.Event {
	now := time.Now()
	gains, lastGain, lastLoss := 0, -1, -1
	for _, t := range appendTransitions(make([]transition, 0, 1), touches, current) {
		kind, details := t.describe()
		if kind == "" {
			continue
		}
		in := cmp.Or(t.after, t.before)
		e := events.Event{
			Time: now, ID: t.identify(kind, key, cmd), Kind: kind, Resource: events.Service(key),
			IP: in.IP, Port: in.Port, Cluster: in.Cluster, Persistent: !in.Ephemeral, Origin: origin, Details: details,
		}
		h.explain(&e, t, cmd)
		if was, is := available(t.before), available(t.after); was && !is {
			lastLoss = len(list)
		} else if is && !was {
			gains, lastGain = gains+1, len(list)
		}
		list = append(list, e)
	}
	if lastLoss >= 0 && !slices.ContainsFunc(current, available) {
		list[lastLoss].Availability, list[lastLoss].Time = events.Lost, now.Add(time.Microsecond) // after the others
	} else if lastLoss < 0 && gains > 0 && atMostAvailable(current, gains) {
		list[lastGain].Availability = events.Gained
	}
	return list
}

func available(in *naming.Instance) bool { return in != nil && in.Healthy && in.Enabled }

func atMostAvailable(all []*naming.Instance, n int) bool {
	for i := 0; i < len(all) && n >= 0; i++ {
		if available(all[i]) {
			n--
		}
	}
	return n >= 0
}

// describe returns the kind of a transition's event, or "" if readers see no difference.
func (t transition) describe() (events.Kind, *events.Details) {
	before, after := t.before, t.after
	switch {
	case before == after:
		return "", nil
	case before == nil:
		return events.InstanceRegistered, nil
	case after == nil:
		return events.InstanceRemoved, nil
	}
	var details *events.Details
	if before.Weight != after.Weight {
		details = &events.Details{Changed: []string{"weight"}, Weight: new(after.Weight), PreviousWeight: new(before.Weight)}
	}
	if !before.Metadata.Equal(after.Metadata) {
		details = orNew(details)
		details.Changed = append(details.Changed, "metadata")
	}
	switch {
	case before.Enabled && !after.Enabled:
		return events.InstanceOffline, details
	case !before.Enabled && after.Enabled:
		return events.InstanceOnline, details
	case before.Healthy && !after.Healthy:
		return events.InstanceUnhealthy, details
	case !before.Healthy && after.Healthy:
		return events.InstanceHealthy, details
	case details != nil:
		return events.InstanceChanged, details
	}
	return "", nil
}

// identify returns the ID that an overlapping owner derives too, from the state that the transition
// ends or the registration that it adds. A change that the store decides happens once, and needs none.
func (t transition) identify(kind events.Kind, key naming.Key, cmd naming.Command) events.ID {
	in := cmp.Or(t.before, t.after)
	if in.HealthTime == 0 || Durable(cmd) {
		return 0
	}
	id := events.Identify(string(kind), in.IP, in.Cluster).And(key.Hash()).And(uint64(in.Port))
	return id.And(in.Version.Time).And(in.HealthTime)
}

// explain sets the cause of an event where the command's origin does not say it, and its details.
func (h *Host) explain(e *events.Event, t transition, cmd naming.Command) {
	_, tick := cmd.(naming.Tick)
	_, beat := cmd.(naming.Beat)
	orphan := t.after == nil && t.before.Published() && !publishedBy(cmd, t.before.Client)
	switch {
	case tick && t.before != nil && t.before.Client == nil:
		e.Cause, e.Details = events.HeartbeatsMissed, orNew(e.Details)
		if last := t.before.Clock.LastBeat(); last != 0 {
			e.LastHeartbeat = e.Time.Add(-h.cfg.Clock.Now().Since(last)).Truncate(time.Millisecond).UTC()
		}
	case tick && t.before != nil, orphan:
		e.Origin = events.Origin{Cause: events.ConnectionClosed}
		if !h.processAlive(t.before.Client.Node) {
			e.Cause = events.LostNode
		}
	case beat:
		e.Cause = events.Heartbeat
	case e.Failure != "":
		e.Details = orNew(e.Details)
		e.Reason = e.Failure
	}
	disconnected := e.Cause == events.ConnectionClosed || e.Cause == events.LostNode
	if disconnected && t.before != nil && t.before.Client != nil {
		e.Details = orNew(e.Details)
		e.Connection = t.before.Client.ID
	}
}

func publishedBy(cmd naming.Command, client *naming.Client) bool {
	publish, ok := cmd.(naming.Publish)
	return ok && publish.Publication.Client.Same(client)
}

func orNew(d *events.Details) *events.Details {
	if d == nil {
		return &events.Details{}
	}
	return d
}
