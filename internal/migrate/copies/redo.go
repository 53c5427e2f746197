package copies

import (
	"slices"
	"sync"
	"time"

	"nactor/internal/naming"
)

const (
	// redoPeriod is how long after a reconnect a redo may still run.
	redoPeriod = naming.ConnectionGrace
	// redoPause is the time between two requests after which a redo counts as finished.
	redoPause = 2 * time.Second
)

// redoGuard protects what an application changes right after it has reconnected. The Java SDK redoes its
// registrations from a snapshot, so the old values can follow the change, and the SDK never notices.
//
// That looks like a change back. So the request is acknowledged but not applied, and the client is asked to
// reconnect: its next redo has the current values either way. That waits for the end of this redo, which
// would otherwise go on over the new connection. The SDK itself repeats a deregistration that its redo has crossed.
type redoGuard struct {
	reconnect func()
	until     time.Time

	mu sync.Mutex
	// outdated has an entry for each service that the client has published. It holds the values that a redo may
	// still send, and is empty once none is due.
	outdated map[naming.Key][]*naming.Instance
	timer    *time.Timer // calls reconnect; nil unless a request was dropped
}

func newRedoGuard(reconnect func()) *redoGuard {
	return &redoGuard{reconnect: reconnect, until: time.Now().Add(redoPeriod)}
}

// admit reports whether to apply a publication. earlier returns what was registered before this
// connection. g may be nil.
func (g *redoGuard) admit(key naming.Key, instances []*naming.Instance, earlier func() []*naming.Instance) bool {
	if g == nil || time.Now().After(g.until) {
		return true
	}
	before := earlier()
	g.mu.Lock()
	defer g.mu.Unlock()
	outdated, written := g.outdated[key]
	switch {
	case !written && len(before) > 0:
		if g.outdated == nil {
			g.outdated = map[naming.Key][]*naming.Instance{}
		}
		if repeats(instances, before) {
			before = nil
		}
		g.outdated[key] = before
		g.postponeLocked()
	case repeats(instances, outdated):
		g.outdated[key] = nil
		if g.timer == nil {
			g.timer = time.AfterFunc(redoPause, g.reconnect)
		}
		g.postponeLocked()
		return false
	}
	return true
}

// forget admits whatever comes next in a service, because the client may have nothing published there. g may be nil.
func (g *redoGuard) forget(key naming.Key) {
	if g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.outdated, key)
	}
}

// postpone notes a request that may be part of the redo. g may be nil.
func (g *redoGuard) postpone() {
	if g != nil && time.Now().Before(g.until) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.postponeLocked()
	}
}

func (g *redoGuard) postponeLocked() {
	if g.timer != nil && g.timer.Stop() {
		g.timer.Reset(redoPause)
	}
}

// repeats reports whether there are instances, and each equals an earlier one.
func repeats(instances, earlier []*naming.Instance) bool {
	differs := func(in *naming.Instance) bool {
		return !slices.ContainsFunc(earlier, func(e *naming.Instance) bool { return e.IP == in.IP && e.Port == in.Port && e.SameAttributes(in) })
	}
	return len(instances) > 0 && !slices.ContainsFunc(instances, differs)
}
