package clock

import (
	"hash/fnv"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// Cluster issues the versions of registrations. It is a hybrid logical clock: it starts at the wall
// clock, advances with the monotonic clock, and jumps forward on a message from a node that is
// ahead. So a new version is greater than any that the node has seen, even if wall clocks are
// skewed or jump.
type Cluster struct {
	started time.Time
	offset  atomic.Int64 // cluster time minus the time since started
	last    atomic.Uint64
	node    uint32
}

// NewCluster returns the clock of a process, starting at wall.
func NewCluster(process string, wall time.Time) *Cluster {
	h := fnv.New32a()
	h.Write([]byte(process)) // never fails
	c := &Cluster{started: time.Now(), node: h.Sum32()}
	c.offset.Store(wall.UnixNano())
	return c
}

// Now returns the cluster's time.
func (c *Cluster) Now() uint64 { return uint64(c.offset.Load() + int64(time.Since(c.started))) }

// Timestamp returns a time later than any that this clock has issued or observed.
func (c *Cluster) Timestamp() uint64 {
	now := c.Now()
	for {
		last := c.last.Load()
		next := max(now, last+1)
		if c.last.CompareAndSwap(last, next) {
			return next
		}
	}
}

// Next returns a new version.
func (c *Cluster) Next() naming.Version { return naming.Version{Time: c.Timestamp(), Node: c.node} }

// Observe advances the clock past a timestamp received from another node.
func (c *Cluster) Observe(at uint64) {
	for {
		offset := c.offset.Load()
		ahead := int64(at) + 1 - offset - int64(time.Since(c.started))
		if ahead <= 0 || c.offset.CompareAndSwap(offset, offset+ahead) {
			return
		}
	}
}
