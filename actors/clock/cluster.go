package clock

import (
	"hash/fnv"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// Cluster draws the versions of registrations. It is a hybrid clock: it starts from the wall
// clock, runs with the machine's monotonic one, and is put forward by every message of a node
// that is ahead. So a version is greater than all that the node has seen, whatever the wall
// clocks of the nodes show, and whether they jump.
type Cluster struct {
	began  time.Time
	offset atomic.Int64 // of the cluster's time from the time since began
	last   atomic.Uint64
	node   uint32
}

// NewCluster returns the clock of a process. wall is read once.
func NewCluster(process string, wall time.Time) *Cluster {
	h := fnv.New32a()
	h.Write([]byte(process)) // never fails
	c := &Cluster{began: time.Now(), node: h.Sum32()}
	c.offset.Store(wall.UnixNano())
	return c
}

// Now returns the cluster's time.
func (c *Cluster) Now() uint64 { return uint64(c.offset.Load() + int64(time.Since(c.began))) }

// Date returns a time that is later than all that were drawn here, or observed.
func (c *Cluster) Date() uint64 {
	now := c.Now()
	for {
		last := c.last.Load()
		next := max(now, last+1)
		if c.last.CompareAndSwap(last, next) {
			return next
		}
	}
}

// Next draws a version.
func (c *Cluster) Next() naming.Version { return naming.Version{Time: c.Date(), Node: c.node} }

// Observe takes note of the time that another node's message tells.
func (c *Cluster) Observe(at uint64) {
	for {
		offset := c.offset.Load()
		ahead := int64(at) + 1 - offset - int64(time.Since(c.began))
		if ahead <= 0 || c.offset.CompareAndSwap(offset, offset+ahead) {
			return
		}
	}
}
