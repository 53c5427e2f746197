package connections

import "sync"

// backlog holds the reconciliations that wait for a worker. They wait as data, because a goroutine for each
// would need more memory than their instances. A connection has at most one for each of its services, and
// connections take turns, so that a large one delays no other.
type backlog struct {
	maxWorkers int

	mu      sync.Mutex
	waiting map[*connection][]*reconciliation
	turns   []*connection // the keys of waiting
	workers int
}

// add queues a reconciliation, and reports whether the caller must start a worker.
func (b *backlog) add(c *connection, r *reconciliation) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == nil {
		b.waiting = map[*connection][]*reconciliation{}
	}
	if b.waiting[c] == nil {
		b.turns = append(b.turns, c)
	}
	b.waiting[c] = append(b.waiting[c], r)
	if b.workers == b.maxWorkers {
		return false
	}
	b.workers++
	return true
}

// next returns a worker's next reconciliation. After nil, the worker must end.
func (b *backlog) next() (*connection, *reconciliation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.turns) == 0 {
		b.workers--
		b.waiting, b.turns = nil, nil // neither shrinks by itself
		return nil, nil
	}
	c := b.turns[0]
	list := b.waiting[c]
	r := list[0]
	list[0], b.turns[0], b.turns = nil, nil, b.turns[1:]
	delete(b.waiting, c)
	if len(list) > 1 {
		b.waiting[c], b.turns = list[1:], append(b.turns, c)
	}
	return c, r
}
