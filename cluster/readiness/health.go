package readiness

import (
	"context"
	"slices"
	"time"

	"nactor/cluster"
	"nactor/internal/nodestate"
	"nactor/internal/wake"
	"nactor/persistence/records"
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
	// firstContactTime is how long the first leader of a new cluster has to reach this node. Until
	// then the node is waiting for a bootstrap, and has not lost contact.
	firstContactTime = 3 * time.Second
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

// WatchStore gossips the health of this node's store until ctx is done, and makes the node unready
// while a healthier node is available.
func (rd *Controller) WatchStore(ctx context.Context) {
	t := wake.NewTicker(healthInterval)
	defer t.Stop()
	var health storeHealth
	for {
		changed := health.writes.update(time.Now(), rd.dir.Store.Writable())
		switch {
		case changed && health.writes.reason == nil:
			rd.cfg.Logger.Info("this node accepts persistent writes again")
		case changed:
			rd.cfg.Logger.Error("this node rejects persistent writes", "reason", health.writes.reason)
		}
		if rd.dir.Clustered() {
			rd.compareWithPeers(ctx, &health)
		}
		select {
		case <-t.C:
		case <-rd.cfg.Missed:
		case <-ctx.Done():
			return
		}
	}
}

// storeHealth is what WatchStore remembers between its rounds.
type storeHealth struct {
	writes  writeHealth
	lag     lagTracker
	contact isolation
	noStore time.Time // when no member had a store yet
}

// compareWithPeers is one round of WatchStore in a cluster.
func (rd *Controller) compareWithPeers(ctx context.Context, h *storeHealth) {
	gossip, raft := rd.dir.Gossip(), rd.dir.Raft
	full := h.writes.reason != nil

	if !slices.ContainsFunc(gossip.Members().All(), func(m *cluster.Member) bool { return m.Bootstrapped }) {
		h.noStore = time.Now()
	}
	leaderless := raft.Leaderless() > 0 && time.Since(h.noStore) > firstContactTime
	if !leaderless && h.contact.isolated && !full {
		// An isolated node has missed writes, such as a user's deletion, so regaining contact is
		// not enough: it must also catch up.
		leaderless = records.Barrier(rd.tasks.ctx, raft) != nil
	}
	if leaderless != gossip.Self().Leaderless {
		rd.logContact(leaderless)
	}
	var withLeader []*cluster.Member
	if leaderless && !rd.dir.Java.Lead() {
		withLeader = gossip.Members().WithLeader(rd.dir.ID, rd.dir.VoterIDs())
	}
	isolated := h.contact.update(time.Now(), withLeader, gossip.Ping)
	rd.state.SetIsolated(isolated)

	behind := h.lag.update(time.Now(), raft.Behind(), leaderless, full)
	incompatible := gossip.Members().Incompatibility(rd.dir.ID) != ""
	staysFull := full && time.Since(h.writes.since) > unwritableGrace
	setHealth := func(self *cluster.Member) { self.Full, self.Behind, self.Leaderless = full, behind, leaderless }
	if behind || isolated || incompatible || staysFull {
		rd.becomeUnready(ctx, setHealth)
	}
	gossip.Announce(setHealth)
}

func (rd *Controller) logContact(leaderless bool) {
	if leaderless {
		rd.cfg.Logger.Warn("this node has no contact with the raft leader and rejects persistent writes")
	} else {
		rd.cfg.Logger.Info("this node has contact with the raft leader again")
	}
}

// WatchRoutes makes the node unready while it is cut off from the actors of the nodes that serve. It
// runs until ctx is done.
func (rd *Controller) WatchRoutes(ctx context.Context) {
	var cutoff cluster.Cutoff
	wake.Every(ctx, healthInterval, func() {
		reason := cutoff.Update(rd.dir.Gossip(), rd.cfg.Routes)
		rd.cfg.Services.SetCutOff(reason != "", len(rd.dir.OtherOwners()) > 0)
		if reason == "" {
			rd.cutOff.Store(nil)
			rd.resumeIfSynced()
			return
		}
		rd.cutOff.Store(&reason)
		rd.becomeUnready(ctx, func(*cluster.Member) {})
	})
}

// resumeIfSynced ends the staleness of the replica on a node that is not on its way to becoming
// ready, which would end it too: the node is ready already, or stays unready for another reason.
func (rd *Controller) resumeIfSynced() {
	if rd.cfg.Stale() && rd.state.Status().State != nodestate.Starting {
		ctx, cancel := context.WithTimeout(rd.tasks.ctx, nodestate.PollInterval)
		defer cancel()
		_ = rd.resync(ctx) // the next tick tries again
	}
}

func (rd *Controller) cutOffReason() string {
	if reason := rd.cutOff.Load(); reason != nil {
		return *reason
	}
	return ""
}

// unreadyReason returns this node's problem if a healthier node is available, and "" otherwise. The
// state says what it still accepts.
func (rd *Controller) unreadyReason(self *cluster.Member) (state nodestate.State, reason string) {
	if reason := rd.cutOffReason(); reason != "" {
		return nodestate.Starting, reason // it cannot forward anything, so all clients must go elsewhere
	}
	ms := rd.dir.Members()
	healthiest := !rd.state.Isolated() && ms.Incompatibility(self.ID) == "" && ms.Healthier(self) == nil
	if healthiest || rd.dir.Java.Lead() { // while Java nodes lead, they handle all writes
		return "", ""
	}
	return nodestate.WriteOnly, rd.dir.Problem(ms, self)
}

// becomeUnready hands this node's services and all queries to other nodes for as long as a
// healthier one is available. It keeps accepting heartbeats and registrations if it can forward
// them to the owners, because some clients know only this node.
func (rd *Controller) becomeUnready(ctx context.Context, setHealth func(*cluster.Member)) {
	gossip := rd.dir.Gossip()
	self := gossip.Self()
	setHealth(self)
	state, reason := rd.unreadyReason(self)
	if reason == "" || !rd.state.Up() {
		return
	}
	if already := rd.degraded.Swap(true); already {
		return
	}
	rd.state.Set(state, reason)
	rd.cfg.Logger.Warn("this node is not ready: a healthier node is available", "reason", reason)
	rd.tasks.Go(func() {
		defer rd.degraded.Store(false)
		rd.cfg.OnUnready()
		gossip.Announce(func(self *cluster.Member) {
			setHealth(self)
			if self.State == cluster.Ready { // it may already be leaving
				self.State = cluster.Joining
			}
		})
		if rd.serveWhenHealthy(ctx) == nil {
			rd.cfg.Logger.Info("this node is ready again")
		}
	})
}

// serveWhenHealthy waits until no other node is healthier, and puts this one back into service.
func (rd *Controller) serveWhenHealthy(ctx context.Context) error {
	for {
		if err := wake.Sleep(ctx, nodestate.PollInterval); err != nil {
			return err
		}
		state, reason := rd.unreadyReason(rd.dir.Gossip().Self())
		if reason == "" {
			break
		}
		rd.state.Set(state, reason)
	}
	if err := rd.resync(rd.tasks.ctx); err != nil { // it may have stalled meanwhile
		return err
	}
	return rd.startServing(rd.tasks.ctx)
}

// resync waits until this node has synced with the current owners.
func (rd *Controller) resync(ctx context.Context) error {
	return rd.cfg.Services.AwaitSync(ctx, func() ([]string, bool) { return rd.dir.OtherOwners(), true })
}
