package grpc

import (
	"maps"
	"sync"
	"time"
)

const (
	rejectionWindow    = time.Minute
	maxRejectedClients = 10_000
)

// Rejections counts what is rejected because the cluster is in 1.x mode. The zero value is ready, and
// it is safe for concurrent use.
type Rejections struct {
	mu       sync.Mutex
	requests uint64
	latest   map[string]time.Time // by connection ID; many applications exit when they are rejected
}

func (r *Rejections) add(connection string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	if r.latest == nil {
		r.latest = map[string]time.Time{}
	}
	if _, known := r.latest[connection]; known || len(r.latest) < maxRejectedClients {
		r.latest[connection] = time.Now()
	}
}

// Requests returns the number of rejected requests since startup.
func (r *Rejections) Requests() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests
}

// Clients returns the number of connections with a rejected request in the last minute.
func (r *Rejections) Clients() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	cutoff := time.Now().Add(-rejectionWindow)
	maps.DeleteFunc(r.latest, func(_ string, at time.Time) bool { return at.Before(cutoff) })
	return len(r.latest)
}

// rejectIn1XMode reports whether a naming request must be rejected, and records that.
func (c *client) rejectIn1XMode() bool {
	if !c.server.cfg.In1XMode() {
		return false
	}
	c.rejected.Store(true)
	c.server.cfg.Rejections.add(c.transport.id)
	return true
}
