package center

import (
	"maps"
	"slices"
	"sync"

	"nactor/internal/configs"
	"nactor/internal/sys/wake"
)

// dirtySet has the keys that must be reloaded from the store.
type dirtySet struct {
	wake wake.Signal

	mu      sync.Mutex
	keys    map[configs.Key]bool
	all     bool
	writing map[configs.Key]int // local writes in flight; the writer reloads the key itself
}

// mark marks keys as dirty. No keys means all keys.
func (c *dirtySet) mark(keys []configs.Key) {
	c.mu.Lock()
	c.all = c.all || len(keys) == 0
	reload := c.all
	for _, k := range keys {
		c.keys[k] = true
		reload = reload || c.writing[k] == 0 // otherwise the writer reloads it, or end wakes Run
	}
	c.mu.Unlock()
	if reload {
		c.wake.Send()
	}
}

// begin records the start of a local write to a key.
func (c *dirtySet) begin(k configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing[k]++
}

// unmark clears a key that is about to be reloaded: the store already has the changes marked so
// far.
func (c *dirtySet) unmark(k configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.keys, k)
}

// end must follow each begin. If the key was marked again since the writer reloaded it, end
// triggers another reload.
func (c *dirtySet) end(k configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing[k]--
	if c.writing[k] == 0 {
		delete(c.writing, k)
	}
	if c.keys[k] {
		c.wake.Send()
	}
}

// peek returns the dirty keys, including those with a local write in flight.
func (c *dirtySet) peek() (keys []configs.Key, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.keys)), c.all
}

// take removes and returns the dirty keys, except those with a local write in flight.
func (c *dirtySet) take() (keys map[configs.Key]bool, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys, all = map[configs.Key]bool{}, c.all
	for k := range c.keys {
		if c.writing[k] == 0 {
			keys[k] = true
			delete(c.keys, k)
		}
	}
	c.all = false
	return keys, all
}
