package partitions

import (
	"context"
	"sync"
	"sync/atomic"

	"nactor/actors/replication"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Topology holds the live nodes and the owners of the partitions. It is immutable.
type Topology struct {
	Process string // identifies the current run of this node
	Owner   func(partition int) string
	Peers   []replication.Peer // the other nodes that are believed to be alive
	Standby bool               // this node is ready, but leaves the partitions to nearer ones
}

// Services hosts the services that this node owns. Package service implements it.
type Services interface {
	// Adopt takes over the services of a partition.
	Adopt(partition int)
	// Release hands over the services of a partition, and calls done once all have left.
	Release(partition int, done func())
}

// Table is this node's view of the partition assignment.
type Table struct {
	self     string
	services Services
	current  atomic.Pointer[assignment]
	changed  wake.Broadcast

	mu      sync.Mutex
	leaving int // partitions that this node is handing over
	moves   []func()
	moving  bool
	stopped bool
	wg      sync.WaitGroup
}

type assignment struct {
	Topology
	owns  [naming.Partitions]bool
	owned int
}

// NewTable returns the table of a node that owns nothing yet.
func NewTable(self string, services Services) *Table {
	t := &Table{self: self, services: services}
	t.current.Store(&assignment{Topology: Topology{Owner: func(int) string { return "" }}})
	return t
}

// SetStandalone makes this node the owner of all partitions.
func (t *Table) SetStandalone(process string) {
	t.current.Store(&assignment{Topology: Topology{Process: process, Owner: func(int) string { return t.self }}, owned: naming.Partitions})
}

// SetTopology applies a new topology, and reports whether this node gained partitions. It must not
// be called concurrently.
func (t *Table) SetTopology(topology Topology) (gained bool) {
	old := t.current.Load()
	next := &assignment{Topology: topology}
	var moves []func()
	for p := range next.owns {
		next.owns[p] = topology.Owner(p) == t.self
		switch {
		case next.owns[p] && !old.owns[p]:
			moves = append(moves, func() { t.adopt(p) })
		case !next.owns[p] && old.owns[p]:
			t.addLeaving(1)
			moves = append(moves, func() { t.release(p) })
		}
		if next.owns[p] {
			next.owned++
			gained = gained || !old.owns[p]
		}
	}
	t.current.Store(next)
	t.move(moves)
	t.Notify()
	return gained
}

// move runs moves one at a time in the background, so that a large rebalancing neither starves
// requests nor blocks membership updates.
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

func (t *Table) adopt(p int) {
	if t.current.Load().owns[p] {
		t.services.Adopt(p)
	}
}

func (t *Table) release(p int) {
	if t.current.Load().owns[p] {
		t.addLeaving(-1) // the partition has moved back already
		return
	}
	t.services.Release(p, func() { t.addLeaving(-1) })
}

func (t *Table) addLeaving(n int) {
	t.mu.Lock()
	t.leaving += n
	last := t.leaving == 0
	t.mu.Unlock()
	if last {
		t.Notify()
	}
}

// Stop drops the queued moves and waits for the running one.
func (t *Table) Stop() {
	t.mu.Lock()
	t.stopped, t.moves = true, nil
	t.mu.Unlock()
	t.wg.Wait()
}

// Notify wakes the goroutines that wait for a change.
func (t *Table) Notify() { t.changed.Notify() }

// Changed returns a channel that is closed at the next change.
func (t *Table) Changed() <-chan struct{} { return t.changed.Next() }

// Await waits until cond holds, evaluating it on each change.
func (t *Table) Await(ctx context.Context, cond func() bool) error {
	return t.changed.WaitUntil(ctx, cond)
}

// Owner returns the id of the node that owns a partition, or "" if there is none.
func (t *Table) Owner(partition int) string { return t.current.Load().Owner(partition) }

// Topology returns the current topology.
func (t *Table) Topology() Topology { return t.current.Load().Topology }

// Process identifies the current run of this node.
func (t *Table) Process() string { return t.current.Load().Process }

// InService reports whether this node owns partitions, or would if it were not remote.
func (t *Table) InService() bool {
	a := t.current.Load()
	return a.owned > 0 || a.Standby
}

// Leaving reports whether services are still being handed over to another node.
func (t *Table) Leaving() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leaving > 0
}
