package service

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/naming"
)

// Activation is a row in the list of actors.
type Activation struct {
	Identity string
	Node     string        // id of the node that hosts it
	Active   bool          // false: passivated
	PID      string        // empty while passivated
	Mailbox  int64         // messages that wait or are being processed
	Handled  uint64        // messages since the service came to this node, without inspections
	Restarts uint64        // by its supervisor, in the same time
	Idle     time.Duration // since it last handled a message; negative: it has handled none
}

// Info is the detail view of a service.
type Info struct {
	Activation
	Revision   uint64 // of the view that readers on its node see
	Serves     naming.Structure
	V1, V2     int           // instances in each data model
	V1State    *naming.View  // nil: the data model does not have the service, or is not kept
	V2State    *naming.View  // likewise
	Pending    bool          // an operator has repaired the data model that does not serve
	Committing bool          // waits for the store
	LastBeat   time.Duration // since the last heartbeat or registration; negative: none on this node
}

// inspect asks a service to describe itself.
type inspect struct{ reply chan *Info } // capacity 1; nil: it failed

func (m *inspect) run(g *grain)       { m.reply <- g.describe() }
func (m *inspect) fail(*grain, error) { m.reply <- nil }

func (g *grain) describe() *Info {
	info := &Info{
		Activation: Activation{Identity: g.key.String(), Active: true, PID: g.processID(), Mailbox: g.pending.Load(), Handled: g.handled, Idle: -1},
		Serves:     g.state.Structure(), Committing: g.commit != nil, LastBeat: -1,
	}
	if v := g.host.cfg.Views.View(g.key); v != nil {
		info.Revision = v.Revision
	}
	both := g.host.doubleWrite.Load()
	info.V1State, info.V2State = g.state.ViewIn(naming.V1, both), g.state.ViewIn(naming.V2, both)
	info.V1, info.V2 = countOf(info.V1State).instances(), countOf(info.V2State).instances()
	info.Pending = g.state.Repairs() > 0
	g.listen()
	last := naming.Instant(0)
	for _, in := range g.state.Instances() {
		if in.Ephemeral && in.Client == nil {
			last = max(last, in.Clock.Heard())
		}
	}
	if last != 0 {
		info.LastBeat = g.host.cfg.Clock.Now().Since(last)
	}
	return info
}

// Inspect asks an active service about itself; it does not activate one. Kind
// [naming.KindNotFound] when it is not active here, [naming.KindUnavailable] when it did not
// answer in time.
func (h *Host) Inspect(ctx context.Context, key naming.Key) (*Info, error) {
	m := &inspect{reply: make(chan *Info, 1)}
	if g := h.handles.find(key); g == nil || !h.ask(g, m) {
		return nil, naming.NotFound("service %s is not active on this node", key)
	}
	select {
	case info := <-m.reply:
		if info == nil {
			return nil, naming.Unavailable("service %s failed and is restarted; try again", key)
		}
		return info, nil
	case <-ctx.Done():
		return nil, naming.Unavailable("service %s did not answer in time: %w", key, ctx.Err())
	}
}

// processID names a grain for operators, whichever actor it has at the moment.
func (h *handle) processID() string {
	return Kind + ":" + h.key.String() + "$" + strconv.FormatUint(h.number, 10)
}

// Active returns how many active services of this node contain part in their identity,
// and the first limit of them, sorted.
func (h *Host) Active(part string, limit int) (int, []Activation) {
	var out []Activation
	for _, g := range h.handles.all() {
		if id := g.key.String(); strings.Contains(id, part) {
			out = append(out, Activation{Identity: id, Active: true, PID: g.processID(), Idle: -1})
		}
	}
	slices.SortFunc(out, func(a, b Activation) int { return strings.Compare(a.Identity, b.Identity) })
	return len(out), out[:min(limit, len(out))]
}
