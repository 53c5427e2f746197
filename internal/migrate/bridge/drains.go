package bridge

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

const (
	// recheckInterval is how long an instance counts as offline by its own registration. Reading the
	// registrations of Nacos is costly.
	recheckInterval = 15 * time.Second
	// readDrainsTimeout bounds the delay of a pass, because a firewall may drop the connection.
	readDrainsTimeout = 10 * time.Second
)

// drainCopier keeps the instances that an operator has taken offline on the remote offline after their move; see
// [services.CopyDrain]. An application that has taken itself offline comes back online by registering.
type drainCopier struct {
	session  *session
	suspects map[registeredAt]suspect // owned by the pass
	problem  atomic.Pointer[string]   // why the last read has failed, or nil

	reading  sync.Mutex // held by the call of copyAtOnce that reads for all others
	nextRead time.Time  // reading the registrations of Nacos is costly
	mu       sync.Mutex
	waiting  map[naming.Key][]*naming.Instance // for the next such read
}

// suspect is an offline instance that may have been drained.
type suspect struct {
	since   time.Time
	cleared time.Time // when it was last found not to be drained; zero if never
}

// copy copies the drains among the [services.Unprotected] instances of a pass. If the remote does not
// reveal its registrations, an instance that stays offline counts as drained.
func (c *drainCopier) copy(ctx context.Context, unprotected map[naming.Key][]*naming.Instance) {
	now := time.Now()
	suspects, due := map[registeredAt]suspect{}, map[naming.Key][]*naming.Instance{}
	for key, instances := range unprotected {
		for _, in := range instances {
			at := registeredAt{key, instancePart(in)}
			known, found := c.suspects[at]
			if !found {
				known.since = now
			}
			suspects[at] = known
			if now.Sub(known.cleared) > recheckInterval {
				due[key] = append(due[key], in)
			}
		}
	}
	c.suspects = suspects
	if len(due) == 0 {
		return
	}
	drains, err := c.read(ctx, due)
	if ctx.Err() != nil {
		return
	}
	c.report(err)
	for key, instances := range due {
		for _, in := range instances {
			at := registeredAt{key, instancePart(in)}
			known := suspects[at]
			keptUntil, drained := drains[in]
			neverRead := err != nil && known.cleared.IsZero()
			if neverRead {
				drained = now.Sub(known.since) >= services.SettleTime
			} else if !drained {
				suspects[at] = suspect{known.since, now}
			}
			if drained {
				c.store(ctx, key, in, keptUntil)
			}
		}
	}
}

// copyAtOnce copies the drains among unprotected instances that have just gone offline, while the remote
// still has their registrations. Concurrent calls share a read. What fails is left to the next pass.
func (c *drainCopier) copyAtOnce(ctx context.Context, key naming.Key, unprotected []*naming.Instance) {
	if len(unprotected) == 0 {
		return
	}
	c.mu.Lock()
	if c.waiting == nil {
		c.waiting = map[naming.Key][]*naming.Instance{}
	}
	c.waiting[key] = append(c.waiting[key], unprotected...)
	c.mu.Unlock()

	c.reading.Lock()
	defer c.reading.Unlock()
	if wake.Sleep(ctx, time.Until(c.nextRead)) != nil {
		return
	}
	c.mu.Lock()
	due := c.waiting
	c.waiting = nil
	c.mu.Unlock()
	if len(due) == 0 {
		return
	}
	drains, _ := c.read(ctx, due)
	c.nextRead = time.Now().Add(roundInterval)
	for key, instances := range due {
		for _, in := range instances {
			if keptUntil, drained := drains[in]; drained {
				c.store(ctx, key, in, keptUntil)
			}
		}
	}
}

func (c *drainCopier) read(ctx context.Context, offline map[naming.Key][]*naming.Instance) (nacos.Drains, error) {
	ctx, cancel := context.WithTimeout(ctx, readDrainsTimeout)
	defer cancel()
	return c.session.server.Drains(ctx, offline)
}

// store writes an override, unless the instance has changed locally during the read.
func (c *drainCopier) store(ctx context.Context, key naming.Key, in *naming.Instance, keptUntil int64) {
	cfg := &c.session.cfg
	view := cfg.Views.View(key)
	if view == nil || view.Overrides[in.Addr()].SetsEnabled() {
		return
	}
	if err := execute(ctx, cfg.Registry, key, services.CopyDrain(view, in, keptUntil)); err != nil {
		cfg.Logger.Debug("the bridge cannot keep an instance offline yet", "service", key.String(), "err", err)
		return
	}
	cfg.Logger.Info("an instance that is offline on the remote server stays offline when it moves here; nactor instance online ends that",
		"service", key.String(), "instance", instancePart(in))
}

func (c *drainCopier) report(err error) {
	if err == nil {
		c.problem.Store(nil)
		return
	}
	if c.problem.Swap(new(err.Error())) == nil {
		c.session.cfg.Logger.Warn("cannot read the registrations of the remote server, so an application that has taken itself offline "+
			"stays offline when it moves here; allow connections to Nacos's port 9849", "err", err)
	}
}
