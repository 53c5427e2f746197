package bridge

import (
	"context"
	"sync/atomic"
	"time"

	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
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
}

// suspect is an offline instance that may have been drained.
type suspect struct {
	since   time.Time
	cleared time.Time // when it was last found not to be drained; zero if never
}

// copy copies the drains among the [services.Unprotected] instances of a pass. If the remote does not
// reveal its registrations, an instance that stays offline counts as drained.
func (c *drainCopier) copy(ctx context.Context, unprotected map[naming.Key][]*naming.Instance) {
	s, now := c.session, time.Now()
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
	readCtx, cancel := context.WithTimeout(ctx, readDrainsTimeout)
	defer cancel()
	drains, err := s.server.Drains(readCtx, due)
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
