package service

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/naming"
)

// Info is what an active service says of itself.
type Info struct {
	Identity   string
	Node       string // id of the node that it lives on
	PID        string
	Revision   uint64 // of the view that readers of that node are shown
	Serves     naming.Structure
	V1, V2     int           // instances in each structure
	Pending    bool          // an operator has repaired the one that does not serve
	Mailbox    int64         // messages under way
	Committing bool          // waits for the store
	LastBeat   time.Duration // or registration, ago; negative: none since it was activated
	Handled    uint64        // messages since it was activated
}

// inspect asks a service to describe itself.
type inspect struct{ reply chan *Info } // capacity 1; nil: it failed

func (m *inspect) run(g *grain)       { m.reply <- g.describe() }
func (m *inspect) fail(*grain, error) { m.reply <- nil }

func (g *grain) describe() *Info {
	info := &Info{
		Identity: g.key.String(), PID: g.processID(), Serves: g.state.Structure(),
		Mailbox: g.pending.Load(), Committing: g.commit != nil, LastBeat: -1, Handled: g.handled,
	}
	if v := g.host.cfg.Views.View(g.key); v != nil {
		info.Revision = v.Revision
	}
	both := g.host.doubleWrite.Load()
	info.V1, info.V2 = countOf(g.state.ViewIn(naming.V1, both)).instances(), countOf(g.state.ViewIn(naming.V2, both)).instances()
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

// Activation is an active grain, awake or asleep.
type Activation struct{ Identity, PID, Node string }

// Active returns how many active services of this node contain part in their identity,
// and the first limit of them, sorted.
func (h *Host) Active(part string, limit int) (int, []Activation) {
	var out []Activation
	for _, g := range h.handles.all() {
		if id := g.key.String(); strings.Contains(id, part) {
			out = append(out, Activation{Identity: id, PID: g.processID()})
		}
	}
	slices.SortFunc(out, func(a, b Activation) int { return strings.Compare(a.Identity, b.Identity) })
	return len(out), out[:min(limit, len(out))]
}
