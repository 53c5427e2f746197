package upgrade

import (
	"fmt"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// hiddenWatch is how long after a switch a node looks for more hidden instances. Registrations that
// were executed by the rules of 1.x may still be on their way.
const hiddenWatch = 30 * time.Second

// maxLogged limits the twins that one check names in the log.
const maxLogged = 100

// twinLog reports twins in the log and as events. Only the voter's goroutine uses it.
type twinLog struct {
	*Upgrade
	blocking   map[string]bool // those that were logged as blocking the switch
	hidden     map[uint64]bool // those that were recorded as hidden by the last switch
	epoch      uint64          // that the last switch has ended
	watchUntil time.Time
}

// logBlocking logs the twins that have begun to block the switch.
func (l *twinLog) logBlocking(loss switchover.Loss) {
	blocking, logged := map[string]bool{}, 0
	for _, t := range loss.Twins {
		id := fmt.Sprint(t.Service, t.IP, t.Port, t.Ephemeral)
		if !t.Blocking || !l.blocking[id] && logged == maxLogged { // the next check logs more
			continue
		}
		if blocking[id] = true; !l.blocking[id] {
			logged++
			l.Logger.Warn("the switch to 2.0 waits: it would hide instances", "service", t.Service, "instances", t.Text, "remedy", loss.Remedy)
		}
	}
	l.blocking = blocking
}

// switched records what a change of the mode shows again, or starts to watch for what it hides.
func (l *twinLog) switched(now time.Time, before, state switchover.State) {
	*l = twinLog{Upgrade: l.Upgrade, hidden: map[uint64]bool{}, epoch: before.Epoch}
	if state.Mode == switchover.V2 {
		l.watchUntil = now.Add(hiddenWatch)
		return
	}
	for _, t := range l.Services.Twins() {
		for _, in := range t.Hidden {
			l.Events.Record(twinEvent(events.InstanceShown, state, t.Key, in, "the cluster was downgraded to 1.x"))
		}
	}
}

var hiddenBecause = map[switchover.Basis]string{
	switchover.Accepted: "an operator accepted that",
	switchover.Never1X:  "the cluster never had a 1.x node",
	switchover.NoBasis:  "it was registered after the vote",
}

// recordHidden records the instances that the last switch has hidden.
func (l *twinLog) recordHidden(now time.Time, state switchover.State) {
	if now.After(l.watchUntil) {
		return
	}
	var consent *switchover.Consent // read on first use
	for _, t := range l.Services.Twins() {
		for _, in := range t.Hidden {
			id := switchover.InstanceID(t.Key, in)
			if l.hidden[id] {
				continue
			}
			if consent == nil {
				c, _, _ := l.consent()
				consent = &c
			}
			l.hidden[id] = true
			l.hide(state, t, in, hiddenBecause[consent.Covers(l.epoch, t)])
		}
	}
}

// hide logs and records that 2.0 hides one of several twins.
func (c *Config) hide(state switchover.State, t naming.Twins, in *naming.Instance, because string) {
	reason := fmt.Sprintf("2.0 lists its ip:port only in cluster %s; %s", t.Listed.Cluster, because)
	c.Logger.Warn("2.0 hides an instance", "service", switchover.ServiceName(t.Key), "ip", in.IP, "port", in.Port,
		"cluster", in.Cluster, "reason", reason)
	c.Events.Record(twinEvent(events.InstanceHidden, state, t.Key, in, reason))
}

// twinEvent returns an event to which all nodes give the same time and ID.
func twinEvent(kind events.Kind, state switchover.State, key naming.Key, in *naming.Instance, reason string) events.Event {
	return events.Event{
		Time: state.DecidedAt, ID: events.Identify(string(kind)).And(state.Epoch).And(switchover.InstanceID(key, in)),
		Kind: kind, Resource: events.Service(key), IP: in.IP, Port: in.Port, Cluster: in.Cluster, Persistent: !in.Ephemeral,
		Details: &events.Details{Reason: reason},
	}
}
