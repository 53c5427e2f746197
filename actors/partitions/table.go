package partitions

import (
	"context"
	"sync"
	"sync/atomic"

	"nactor/actors/replication"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Topology is who is here and who owns what. Immutable.
type Topology struct {
	Process string // this start of this node
	Owner   func(partition int) string
	Peers   []replication.Peer // all that are believed to live, without this node
}

// Services are those that live on this node. Package service implements it.
type Services interface {
	// Adopt takes over the services of a partition.
	Adopt(partition int)
	// Release has the services of a partition leave; done is called once all have.
	Release(partition int, done func())
}

// Table is the distribution as this node acts on it.
type Table struct {
	self     string
	services Services
	now      atomic.Pointer[distribution]
	changed  wake.Change

	mu      sync.Mutex
	leaving int // partitions that this node is handing over
	moves   []func()
	moving  bool
	stopped bool
	wg      sync.WaitGroup
}

type distribution struct {
	Topology
	mine      [naming.Partitions]bool
	owned     int
	processes map[string]bool
}

// NewTable returns the table of a node that owns nothing yet.
func NewTable(self string, services Services) *Table {
	t := &Table{self: self, services: services}
	t.now.Store(&distribution{Topology: Topology{Owner: func(int) string { return "" }}})
	return t
}

// Alone makes this node the owner of everything: there is no other.
func (t *Table) Alone() {
	t.now.Store(&distribution{Topology: Topology{Process: t.self, Owner: func(int) string { return t.self }}, owned: naming.Partitions, processes: map[string]bool{t.self: true}})
}

// Follow acts on a new topology, and reports whether this node owns more than before. It is called for
// one at a time.
func (t *Table) Follow(topology Topology) (takes bool) {
	old := t.now.Load()
	next := &distribution{Topology: topology, processes: map[string]bool{topology.Process: true}}
	for _, p := range topology.Peers {
		next.processes[p.Process] = true
	}
	var moves []func()
	for p := range next.mine {
		next.mine[p] = topology.Owner(p) == t.self
		switch {
		case next.mine[p] && !old.mine[p]:
			moves = append(moves, func() { t.take(p) })
		case !next.mine[p] && old.mine[p]:
			t.left(1)
			moves = append(moves, func() { t.leave(p) })
		}
		if next.mine[p] {
			next.owned++
			takes = takes || !old.mine[p]
		}
	}
	t.now.Store(next)
	t.move(moves)
	t.Tell()
	return takes
}

// move carries out moves on a goroutine of their own, one at a time: a mass move must not crowd out
// requests, nor hold up the membership.
func (t *Table) move(moves []func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.moves = append(t.moves, moves...)
	if t.stopped || t.moving || len(t.moves) == 0 {
		return
	}
	t.moving = true
	t.wg.Go(func() {
		for {
			t.mu.Lock()
			if len(t.moves) == 0 {
				t.moves, t.moving = nil, false
				t.mu.Unlock()
				return
			}
			next := t.moves[0]
			t.moves = t.moves[1:]
			t.mu.Unlock()
			next()
		}
	})
}

func (t *Table) take(p int) {
	if t.now.Load().mine[p] {
		t.services.Adopt(p)
	}
}

func (t *Table) leave(p int) {
	if t.now.Load().mine[p] {
		t.left(-1) // it is back already
		return
	}
	t.services.Release(p, func() { t.left(-1) })
}

func (t *Table) left(n int) {
	t.mu.Lock()
	t.leaving += n
	last := t.leaving == 0
	t.mu.Unlock()
	if last {
		t.Tell()
	}
}

// Stop ends the moves.
func (t *Table) Stop() {
	t.mu.Lock()
	t.stopped, t.moves = true, nil
	t.mu.Unlock()
	t.wg.Wait()
}

// Tell wakes those who wait for a change.
func (t *Table) Tell() { t.changed.Tell() }

// Changed returns a channel that is closed at the next change.
func (t *Table) Changed() <-chan struct{} { return t.changed.Next() }

// Await waits until cond holds; it is asked at each change.
func (t *Table) Await(ctx context.Context, cond func() bool) error { return t.changed.Await(ctx, cond) }

// Owner returns the id of the node that owns a partition, "" when there is none.
func (t *Table) Owner(partition int) string { return t.now.Load().Owner(partition) }

// Topology returns who is here.
func (t *Table) Topology() Topology { return t.now.Load().Topology }

// Process names this start of this node; see [Topology].
func (t *Table) Process() string { return t.now.Load().Process }

// Present reports whether a process is here.
func (t *Table) Present(process string) bool { return t.now.Load().processes[process] }

// Owned returns how many partitions this node owns.
func (t *Table) Owned() int { return t.now.Load().owned }

// Leaving reports whether services that belong to another node have not left yet.
func (t *Table) Leaving() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leaving > 0
}
