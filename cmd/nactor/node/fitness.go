package node

import (
	"time"

	"nactor/cluster"
)

const (
	lookEvery = 250 * time.Millisecond
	// What a node lacks for less than this may be on its way: a busy machine is no reason to move services.
	maxBehind = 5 * time.Second
	// toldTime is for how long nodes tell each other that they take no changes before one of them steps back: they may
	// share the disk that is full.
	toldTime = time.Second
	// steadyTime is for how long the store has to take changes before the node says that it is well again: free space that
	// goes up and down around the limit would send services and clients back and forth.
	steadyTime = 5 * time.Second
)

// shortage remembers why a store takes no changes.
type shortage struct {
	reason error     // nil: it takes them
	since  time.Time // when it last became unable to
	well   time.Time // since when nothing has been wrong while reason is still told
}

// look is told what is wrong now, and reports whether reason has come or gone.
func (s *shortage) look(now time.Time, wrong error) (changed bool) {
	switch {
	case wrong != nil:
		changed = s.reason == nil
		if changed {
			s.since = now
		}
		s.reason, s.well = wrong, time.Time{}
	case s.reason != nil && s.well.IsZero():
		s.well = now
	case s.reason != nil && now.Sub(s.well) >= steadyTime:
		*s, changed = shortage{}, true
	}
	return changed
}

// lag decides whether a node counts as behind the others.
type lag struct {
	behind     bool
	leaderless time.Time // when the node last had no leader
}

// look is told for how long the node has lacked a change.
func (l *lag) look(now time.Time, lacks time.Duration, leaderless, full bool) bool {
	if leaderless {
		l.leaderless = now
	}
	switch {
	case full: // what is missing does not come by itself
		l.behind = lacks > 0
	case l.behind: // all of it has to be here
		l.behind = lacks > lookEvery/2
	default: // a partition may begin while a change is in flight: only time with a leader counts
		l.behind = min(lacks, now.Sub(l.leaderless)) > maxBehind
	}
	return l.behind
}

// watchStore tells everybody what is wrong with this node's store, and has it step back while another node can do better,
// until the node stops.
func (rd *readiness) watchStore() {
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	var store shortage
	var log lag
	var contact isolation
	for {
		if store.look(time.Now(), rd.storage.store.Writable()) {
			if store.reason == nil {
				rd.logs.Main.Info("this node takes persistent changes again")
			} else {
				rd.logs.Main.Error("this node takes no persistent changes", "reason", store.reason)
			}
		}
		full := store.reason
		if m := rd.membership.gossip(); m != nil {
			// An isolated node has missed changes, such as a deleted user: contact alone is not enough.
			leaderless := rd.storage.raft.Leaderless() > 0 || contact.isolated && full == nil && !rd.current()
			var better []*cluster.Member
			if leaderless && !rd.migration.java.Lead() {
				better = rd.membership.withLeader()
			}
			rd.isolated.Store(contact.look(time.Now(), better, m.Responds))
			behind := log.look(time.Now(), rd.storage.raft.Behind(), leaderless, full != nil)
			if leaderless != m.Self().Leaderless {
				rd.logContact(leaderless)
			}
			tell := func(self *cluster.Member) { self.Full, self.Behind, self.Leaderless = full != nil, behind, leaderless }
			if behind || contact.isolated || m.Members().Apart(rd.storage.id()) != "" || full != nil && time.Since(store.since) > toldTime {
				rd.stepBack(tell)
			}
			m.Announce(tell)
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
		rd.logs.Main.Warn("this node has no contact with the raft leader and rejects persistent changes")
	} else {
		rd.logs.Main.Info("this node has contact with the raft leader again")
	}
}

// outranked says what is wrong with this node while another one can do better, "" while none can.
func (rd *readiness) outranked(self *cluster.Member) string {
	ms := rd.membership.gossip().Members()
	if rd.migration.java.Lead() || !rd.isolated.Load() && ms.Apart(self.ID) == "" && ms.Fitter(self) == nil { // Java nodes take all changes where they lead
		return ""
	}
	return rd.membership.problem(ms, self)
}

// stepBack leaves what this node owns, and all queries, to others while one of them can do better. Heartbeats and
// registrations go on: they are for the owners, and some clients know only this node.
func (rd *readiness) stepBack(tell func(*cluster.Member)) {
	m := rd.membership.gossip()
	self := m.Self()
	tell(self)
	why := rd.outranked(self)
	if why == "" || rd.Status().State != "UP" || !rd.stepsBack.CompareAndSwap(false, true) {
		return
	}
	rd.setStatus("WRITE_ONLY", why)
	rd.logs.Main.Warn("this node is not ready: another one can do better", "reason", why)
	rd.tasks.Go(func() {
		defer rd.stepsBack.Store(false)
		rd.listeners.front.SendAway()
		if f := rd.listeners.clientFront.Load(); f != nil {
			f.Shrink(0, "")
		}
		m.Announce(func(self *cluster.Member) {
			tell(self)
			if self.State == cluster.Ready { // it may have begun to leave
				self.State = cluster.Joining
			}
		})
		t := time.NewTicker(readyPause)
		defer t.Stop()
		for why != "" {
			select {
			case <-t.C:
			case <-rd.stopping.Done():
				return
			}
			if why = rd.outranked(m.Self()); why != "" {
				rd.setStatus("WRITE_ONLY", why)
			}
		}
		err := rd.registry.services.AwaitSync(rd.tasks.ctx, func() ([]string, bool) { return rd.membership.owners(), true }) // it may have stood still meanwhile
		if err == nil {
			err = rd.serveShare(rd.tasks.ctx)
		}
		if err == nil {
			rd.logs.Main.Info("this node is ready again")
		}
	})
}
