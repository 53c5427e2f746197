package healthcheck

import (
	"time"

	"github.com/tidwall/btree"
)

// queue holds the targets waiting for their next check, earliest first. It has at most one entry
// per watched instance.
type queue struct {
	*btree.BTreeG[*target]
	tickets uint64 // the last that was given out
}

func newQueue() queue {
	earlier := func(a, b *target) bool { return a.due < b.due || (a.due == b.due && a.ticket < b.ticket) }
	return queue{BTreeG: btree.NewBTreeGOptions(earlier, btree.Options{NoLocks: true})}
}

// push adds t, or moves it if it is queued.
func (q *queue) push(t *target, due time.Duration) {
	q.remove(t)
	q.tickets++
	t.due, t.ticket = due, q.tickets
	q.Set(t)
}

// first returns the earliest target, or nil.
func (q *queue) first() *target {
	t, _ := q.Min()
	return t
}

// remove removes t if it is queued.
func (q *queue) remove(t *target) {
	if t.ticket != 0 {
		q.Delete(t)
		t.ticket = 0
	}
}
