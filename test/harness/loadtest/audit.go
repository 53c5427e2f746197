package loadtest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// Loss is an acknowledged write that is not in effect on some node.
type Loss struct {
	At    Instant // of the acknowledgment
	Nodes []int   // on which it is not in effect
	Text  string

	redo func() error
}

// auditPatience is how long nodes may take to agree when nobody writes, as [Load.Audit] sees it.
const auditPatience = 20 * time.Second

// Audit reads all services, settings and configs from every node, and returns the writes that are
// still not in effect after a while. The lists count for the next [Load.Check] too. With twinsHidden,
// an address in two clusters must be listed once, as in 2.0 mode. The load must be [Load.Quiet].
func (l *Load) Audit(twinsHidden bool) ([]Loss, error) {
	a := audit{Load: l, twinsHidden: twinsHidden, instances: map[int][]*Instance{}}
	for _, in := range l.history.All() {
		a.instances[in.Service] = append(a.instances[in.Service], in)
	}
	var open []audited
	for _, service := range slices.Concat(l.listed, l.bulk.all) {
		for _, n := range *l.targets.Load() {
			open = append(open, audited{n, service})
		}
	}
	open = a.pass(open)
	for deadline := l.history.Now() + auditPatience; len(open) > 0 && l.history.Now() < deadline && l.Sleep(250*time.Millisecond); {
		open = a.pass(open)
	}
	return slices.SortedFunc(maps.Values(a.losses), func(a, b Loss) int { return cmp.Compare(a.At, b.At) }), a.err
}

// Redo sends lost writes again, so that they do not count against what comes next. The load must be
// [Load.Quiet].
func (l *Load) Redo(losses []Loss) {
	l.t.Helper()
	mustAll(l, "repeat the lost writes", losses, func(loss Loss) error { return loss.redo() })
}

type audited struct {
	node    *Endpoint
	service int
}

type audit struct {
	*Load
	twinsHidden bool
	instances   map[int][]*Instance // by service

	mu     sync.Mutex
	losses map[any]Loss // of the last pass, by instance or settings
	err    error
}

// pass reads services, and returns those that are wrong.
func (a *audit) pass(all []audited) (wrong []audited) {
	a.losses, a.err = map[any]Loss{}, nil
	var g errgroup.Group
	g.SetLimit(bulkConcurrency)
	for _, s := range all {
		g.Go(func() error {
			losses := map[any]Loss{}
			err := errors.Join(a.compareList(s, losses), a.compareSettings(s, losses))
			a.mu.Lock()
			defer a.mu.Unlock()
			for key, loss := range losses {
				loss.Nodes = append(a.losses[key].Nodes, s.node.id)
				a.losses[key] = loss
			}
			if err != nil {
				a.err = fmt.Errorf("read %s at node %d: %w", ServiceName(s.service), s.node.id, err)
			}
			if err != nil || len(losses) > 0 {
				wrong = append(wrong, s)
			}
			return nil
		})
	}
	_ = g.Wait() // the errors are in a.err
	return wrong
}

func (a *audit) compareList(s audited, losses map[any]Loss) error {
	r := a.read(s.node, s.service)
	if r.err != "" {
		return errors.New(r.err)
	}
	for _, in := range a.instances[s.service] {
		w, sure := a.history.settled(in)
		if !sure || in.Disabled || w.ret > r.call { // configs and official clients are never quiet
			continue
		}
		want, listed := 1, 0
		switch {
		case w.op == Deregister:
			want = 0
		case in.twin && !a.twinsHidden:
			want = 2
		}
		for _, host := range r.listed {
			if host.ID == in.ID {
				listed++
			}
		}
		if listed == want {
			continue
		}
		losses[in] = Loss{At: w.ret, Text: fmt.Sprintf("listed %d times, not %d: %s", listed, want, in.describeAll()), redo: func() error {
			if !slices.Contains(a.bulk.all, in.Service) && (!in.Persistent || isConfig(in.Service)) {
				return nil // its own client is still writing
			}
			return a.anyNode(in, w.op)
		}}
	}
	return nil
}

func (a *audit) compareSettings(s audited, losses map[any]Loss) error {
	want := a.bulk.settings[s.service]
	if want == nil {
		return nil
	}
	shown, err := s.node.getSettings(s.service)
	if err != nil && !isNoService(err) {
		return err
	}
	if shown != want.shown() {
		losses[want] = Loss{At: want.at, Text: fmt.Sprintf("%s has the settings %+v, not %+v of %v", ServiceName(s.service), shown, want.shown(), Short(want.at)), redo: func() error {
			return errors.Join(s.node.putSettings(s.service, want.edit), s.node.putChecker(s.service))
		}}
	}
	return nil
}

// settled returns an instance's last registration or deregistration, and whether that decides its state:
// it was acknowledged, and no abandoned opposite one can have been applied after it.
func (h *History) settled(in *Instance) (last write, sure bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, w := range in.writes {
		if w.op == Register || w.op == Deregister {
			last = w
		}
	}
	return last, last.outcome == Acked && !slices.ContainsFunc(in.writes, func(w write) bool {
		return w.outcome == maybe && w.call < last.call && (w.op == Deregister) != (last.op == Deregister) && h.applyDeadline(w) >= last.call
	})
}
