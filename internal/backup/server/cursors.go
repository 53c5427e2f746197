package server

import (
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/backup"
)

// A listing is in the order of the IDs, which no store has. Sorting all keys for each page would make a
// backup quadratic. So a page leaves the remaining keys for the next, which finds them by its last ID.
// Without them, as on another node, it sorts again. Only the same listing may use them, because they lack
// the objects that were created before a later listing began.

const (
	maxCursors = 4
	cursorTTL  = time.Minute
)

// Cursors holds the remaining keys of the running listings. The zero value is ready to use.
type Cursors struct {
	mu   sync.Mutex
	open map[position]cursor
}

type position struct {
	listing string
	kind    backup.Kind
	after   string
}

type cursor struct {
	keys   any // a slice, whose type depends on the kind
	expiry *time.Timer
}

// resume returns the keys that the previous page has left, or else those from load. A page that is not
// the last calls save with its objects, and with the index of the first key that it has not finished.
func resume[Key any](c *Cursors, at position, load func() ([]Key, error)) (keys []Key, save func([]*backup.Object, int), err error) {
	if at.listing == "" {
		keys, err = load()
		return keys, func([]*backup.Object, int) {}, err
	}
	c.mu.Lock()
	keys, found := c.open[at].keys.([]Key)
	c.drop(at)
	c.mu.Unlock()
	if !found {
		keys, err = load()
	}
	return keys, func(page []*backup.Object, next int) {
		c.save(position{at.listing, at.kind, page[len(page)-1].ID()}, keys[next:])
	}, err
}

func (c *Cursors) save(at position, keys any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop(at)
	if len(c.open) == maxCursors { // listings that went on at other nodes must not keep this listing out
		for victim := range c.open {
			c.drop(victim)
			break
		}
	}
	if c.open == nil {
		c.open = map[position]cursor{}
	}
	c.open[at] = cursor{keys, time.AfterFunc(cursorTTL, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drop(at)
	})}
}

func (c *Cursors) drop(at position) {
	if old, found := c.open[at]; found {
		old.expiry.Stop()
		delete(c.open, at)
	}
}

// sortedAfter returns the items with IDs greater than after, in ID order.
func sortedAfter[T any](list iter.Seq[T], id func(T) string, after string) []T {
	type withID struct {
		id    string
		value T
	}
	var found []withID
	for x := range list {
		if id := id(x); id > after {
			found = append(found, withID{id, x})
		}
	}
	slices.SortFunc(found, func(a, b withID) int { return strings.Compare(a.id, b.id) })
	out := make([]T, len(found))
	for i, x := range found {
		out[i] = x.value
	}
	return out
}
