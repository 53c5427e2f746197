package node

import (
	"context"
	"time"

	"nactor/cluster"
)

const (
	healthInterval = 250 * time.Millisecond
	// maxLag is the replication lag that a node tolerates, so that a briefly overloaded machine
	// does not cause services to move.
	maxLag = 5 * time.Second
	// unwritableGrace is how long a node gossips that its store is unwritable before it becomes
	// unready. The other nodes may be on the same full disk, and need time to report that too.
	unwritableGrace = time.Second
	// recoveryTime is how long the store must stay writable before the node reports it healthy
	// again. Otherwise free space that hovers around the limit would move services and clients back
	// and forth.
	recoveryTime = 5 * time.Second
)

// writeHealth tracks whether the store accepts writes, with hysteresis.
type writeHealth struct {
	reason  error     // why it rejects writes; nil if it is healthy
	since   time.Time // when it last became unwritable
	okSince time.Time // when it became writable again, while reason is still set
}

// update records the store's current write error, and reports whether reason was set or cleared.
func (s *writeHealth) update(now time.Time, err error) (changed bool) {
	switch {
	case err != nil:
		changed = s.reason == nil
		if changed {
			s.since = now
		}
		s.reason, s.okSince = err, time.Time{}
	case s.reason != nil && s.okSince.IsZero():
		s.okSince = now
	case s.reason != nil && now.Sub(s.okSince) >= recoveryTime:
		*s, changed = writeHealth{}, true
	}
	return changed
}

// lagTracker decides whether a node counts as lagging behind the others.
type lagTracker struct {
	behind     bool
	leaderless time.Time // when the node last had no leader
}

// update records how long the node has been missing a committed write, and reports whether it is
// lagging.
func (l *lagTracker) update(now time.Time, lag time.Duration, leaderless, full bool) bool {
	if leaderless {
		l.leaderless = now
	}
	switch {
	case full: // with a full disk it cannot catch up
		l.behind = lag > 0
	case l.behind: // once behind, it must catch up completely
		l.behind = lag > healthInterval/2
	default: // a partition may begin while a write is in flight, so only time with a leader counts
		l.behind = min(lag, now.Sub(l.leaderless)) > maxLag
	}
	return l.behind
}

// watchStore gossips the health of this node's store until the node stops, and makes the node
// unready while a healthier node is available.
func (rd *readiness) watchStore() {
	t := time.NewTicker(healthInterval)
	defer t.Stop()
	var store writeHealth
	var replication lagTracker
	var contact isolation
	for {
		if store.update(time.Now(), rd.storage.store.Writable()) {
			if store.reason == nil {
				rd.logs.Main.Info("this node accepts persistent writes again")
			} else {
				rd.logs.Main.Error("this node rejects persistent writes", "reason", store.reason)
			}
		}
		full := store.reason
		if m := rd.membership.gossip(); m != nil {
			// An isolated node has missed writes, such as a user's deletion, so regaining contact
			// is not enough: it must also catch up.
			leaderless := rd.storage.raft.Leaderless() > 0 || contact.isolated && full == nil && !rd.caughtUp()
			var withLeader []*cluster.Member
			if leaderless && !rd.migration.java.Lead() {
				withLeader = rd.membership.withLeader()
			}
			rd.isolated.Store(contact.update(time.Now(), withLeader, m.Ping))
			behind := replication.update(time.Now(), rd.storage.raft.Behind(), leaderless, full != nil)
			if leaderless != m.Self().Leaderless {
				rd.logContact(leaderless)
			}
			setHealth := func(self *cluster.Member) { self.Full, self.Behind, self.Leaderless = full != nil, behind, leaderless }
			if behind || contact.isolated || m.Members().Incompatibility(rd.storage.id()) != "" || full != nil && time.Since(store.since) > unwritableGrace {
				rd.becomeUnready(setHealth)
			}
			m.Announce(setHealth)
		}
		select {
		case <-t.C:
		case <-rd.storage.missed:
		case <-rd.stopping.Done():
			return
		}
	}
}

func (rd *readiness) logContact(leaderless bool) {
	if leaderless {
		rd.logs.Main.Warn("this node has no contact with the raft leader and rejects persistent writes")
	} else {
		rd.logs.Main.Info("this node has contact with the raft leader again")
	}
}

// watchRoutes makes the node unready while it is cut off from the actors of the nodes that serve.
func (rd *readiness) watchRoutes() {
	var cutoff cluster.Cutoff
	services := rd.registry.services
	rd.every(healthInterval, func() {
		reason := cutoff.Update(rd.membership.gossip(), services.Mesh)
		services.SetCutOff(reason != "", len(rd.membership.owners()) > 0)
		if reason == "" {
			rd.cutOff.Store(nil)
			rd.resumeIfSynced()
			return
		}
		rd.cutOff.Store(&reason)
		rd.becomeUnready(func(*cluster.Member) {})
	})
}

// resumeIfSynced ends the staleness of the replica on a node that is not on its way to becoming
// ready, which would end it too: the node is ready already, or stays unready for another reason.
func (rd *readiness) resumeIfSynced() {
	if rd.registry.views.Stale() && rd.Status().State != "STARTING" {
		ctx, cancel := context.WithTimeout(rd.tasks.ctx, readyPollInterval)
		defer cancel()
		_ = rd.registry.services.AwaitSync(ctx, func() ([]string, bool) { return rd.membership.owners(), true }) // the next tick tries again
	}
}

func (rd *readiness) cutOffReason() string {
	if reason := rd.cutOff.Load(); reason != nil {
		return *reason
	}
	return ""
}

// unreadyReason returns this node's problem if a healthier node is available, and "" otherwise. The
// state says what it still accepts.
func (rd *readiness) unreadyReason(self *cluster.Member) (state, reason string) {
	if reason := rd.cutOffReason(); reason != "" {
		return "STARTING", reason // it cannot forward anything, so all clients must go elsewhere
	}
	ms := rd.membership.gossip().Members()
	if rd.migration.java.Lead() || !rd.isolated.Load() && ms.Incompatibility(self.ID) == "" && ms.Healthier(self) == nil { // while Java nodes lead, they handle all writes
		return "", ""
	}
	return "WRITE_ONLY", rd.membership.problem(ms, self)
}

// becomeUnready hands this node's services and all queries to other nodes for as long as a
// healthier one is available. It keeps accepting heartbeats and registrations if it can forward
// them to the owners, because some clients know only this node.
func (rd *readiness) becomeUnready(setHealth func(*cluster.Member)) {
	m := rd.membership.gossip()
	self := m.Self()
	setHealth(self)
	state, reason := rd.unreadyReason(self)
	if reason == "" || rd.Status().State != "UP" || !rd.degraded.CompareAndSwap(false, true) {
		return
	}
	rd.setStatus(state, reason)
	rd.logs.Main.Warn("this node is not ready: a healthier node is available", "reason", reason)
	rd.tasks.Go(func() {
		defer rd.degraded.Store(false)
		rd.listeners.httpServer.ReleaseLongPolls()
		if f := rd.listeners.grpcServer.Load(); f != nil {
			f.Shrink(0, "")
		}
		m.Announce(func(self *cluster.Member) {
			setHealth(self)
			if self.State == cluster.Ready { // it may already be leaving
				self.State = cluster.Joining
			}
		})
		t := time.NewTicker(readyPollInterval)
		defer t.Stop()
		for reason != "" {
			select {
			case <-t.C:
			case <-rd.stopping.Done():
				return
			}
			if state, reason = rd.unreadyReason(m.Self()); reason != "" {
				rd.setStatus(state, reason)
			}
		}
		err := rd.registry.services.AwaitSync(rd.tasks.ctx, func() ([]string, bool) { return rd.membership.owners(), true }) // resync, in case it stalled meanwhile
		if err == nil {
			err = rd.startServing(rd.tasks.ctx)
		}
		if err == nil {
			rd.logs.Main.Info("this node is ready again")
		}
	})
}
