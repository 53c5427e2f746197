package query

import (
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/service"
)

// Inspection marks a message that only reads an actor's state. Embed it, and a [Meter] does not
// count the message.
type Inspection struct{}

func (Inspection) inspection() {}

// Meter counts what one actor does. It is read without a message, so a stuck actor can be listed.
// Services have counters of their own, which outlive a passivation.
type Meter struct {
	mailbox  atomic.Pointer[actor.Mailbox]
	busy     atomic.Int64 // 1 while a message is being processed
	handled  atomic.Uint64
	restarts atomic.Uint64
	last     atomic.Int64 // Unix ns of the last message, or 0
}

// Props returns the props of a metered actor. Spawning one resets the meter.
func (m *Meter) Props(produce actor.Producer, options ...actor.PropsOption) *actor.Props {
	return actor.PropsFromProducer(func() actor.Actor { return metered{produce(), m} }, actor.WithMailbox(func() actor.Mailbox {
		mailbox := actor.Unbounded()()
		m.mailbox.Store(&mailbox)
		m.handled.Store(0)
		m.restarts.Store(0)
		m.last.Store(0)
		return mailbox
	})).Configure(options...)
}

// Read describes the actor, which has been spawned as pid.
func (m *Meter) Read(identity string, pid *actor.PID) service.Activation {
	a := service.Activation{
		Identity: identity, Active: true, PID: pid.Id, Idle: -1,
		Mailbox: int64(max(0, (*m.mailbox.Load()).UserMessageCount())) + m.busy.Load(),
		Handled: m.handled.Load(), Restarts: m.restarts.Load(),
	}
	if last := m.last.Load(); last != 0 {
		a.Idle = max(0, time.Since(time.Unix(0, last)))
	}
	return a
}

type metered struct {
	actor.Actor
	meter *Meter
}

func (a metered) Receive(ctx actor.Context) {
	m := a.meter
	switch ctx.Message().(type) {
	case *actor.Restarting:
		m.restarts.Add(1)
	case actor.SystemMessage, actor.AutoReceiveMessage, interface{ inspection() }:
	default:
		m.handled.Add(1)
		m.last.Store(time.Now().UnixNano())
		m.busy.Add(1)
		defer m.busy.Add(-1)
	}
	a.Actor.Receive(ctx)
}
