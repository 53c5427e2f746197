package replica

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// A publication is leased to the process that holds its connection. Each replica drops it
// [naming.ConnectionGrace] after losing that process, whoever owns the service. That leaves no
// tombstone, so a node that was itself cut off cannot remove live instances elsewhere on its return.

// leases tracks the processes that hold connections.
type leases struct {
	alive   atomic.Pointer[map[string]bool] // nil before the first membership: then all are alive
	changes atomic.Uint64

	mu     sync.Mutex
	lost   map[string]*loss
	heldAt naming.Instant // while leases are held, until when that has been credited; otherwise 0
}

// loss records that a process is not in the cluster.
type loss struct {
	since    naming.Instant
	observed bool // this node saw it leave; otherwise since is the earliest that it has heard of
	lapsed   bool // its publications were dropped
}

// lossTTL is how long a loss is remembered. By then no other node has the publications either.
const lossTTL = 10 * time.Minute

// briefLoss is a loss that shortens a lease too little to matter.
const briefLoss = 500 * time.Millisecond

// SetProcesses sets the processes with which this node can exchange messages, including its own. It
// must not be called concurrently.
func (s *Views) SetProcesses(alive map[string]bool) {
	l := &s.leases
	l.mu.Lock()
	defer l.mu.Unlock()
	for process, x := range l.lost {
		if !alive[process] {
			continue
		}
		delete(l.lost, process)
		if s.now().Since(x.since) > briefLoss {
			s.noteDrop() // or a restart would continue the lease from the age in the log
		}
	}
	if old := l.alive.Swap(&alive); old != nil {
		for process := range *old {
			if !alive[process] {
				l.record(process, s.now()).observed = true
			}
		}
	}
}

// AgeLosses counts a pause of this node, which its clock excludes, toward the leases that were
// running out then. The other nodes have counted that time.
func (s *Views) AgeLosses(pause time.Duration) {
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	for _, x := range s.leases.lost {
		x.since = x.since.Add(-min(pause, naming.ConnectionGrace))
	}
}

// HoldLeases stops or resumes the aging of leases.
func (s *Views) HoldLeases(hold bool) {
	l, now := &s.leases, s.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.credit(now)
	l.heldAt = 0
	if hold {
		l.heldAt = now
	}
}

// credit extends held leases until now. That must precede each exchange of ages: nodes adopt
// the greatest one that they hear of, so errors would add up. l.mu is held.
func (l *leases) credit(now naming.Instant) {
	if l.heldAt == 0 || now <= l.heldAt {
		return
	}
	for _, x := range l.lost {
		x.since = x.since.Add(now.Since(l.heldAt))
	}
	l.heldAt = now
}

// ProcessAlive reports whether a process is in the cluster.
func (s *Views) ProcessAlive(process string) bool { return s.leases.isAlive(process) }

func (l *leases) isAlive(process string) bool {
	alive := l.alive.Load()
	return alive == nil || (*alive)[process]
}

// ProcessLost returns when a process left the cluster, or 0 if it is alive. An unknown one counts as
// lost from now on.
func (s *Views) ProcessLost(process string) naming.Instant {
	return s.leases.loss(process, s.now(), 0).since
}

// ClusterChanges returns a counter that grows when a process is lost.
func (s *Views) ClusterChanges() uint64 { return s.leases.changes.Load() }

// loss returns the loss of a process, or the zero value if it is alive. reported is when another
// node lost it, or 0. That counts if this node never saw the process, so that a restart of this node
// does not restart the grace period.
func (l *leases) loss(process string, now, reported naming.Instant) loss {
	if l.isAlive(process) {
		return loss{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isAlive(process) {
		return loss{}
	}
	x := l.record(process, now)
	if reported != 0 && !x.observed {
		x.since = min(x.since, reported)
	}
	return *x
}

// lapsed reports whether the publications of a process have been dropped.
func (l *leases) lapsed(process string, now, reported naming.Instant) bool {
	return l.loss(process, now, reported).lapsed
}

// record returns the loss of a process, which begins now unless it is known. l.mu is held.
func (l *leases) record(process string, now naming.Instant) *loss {
	l.credit(now)
	x := l.lost[process]
	if x == nil {
		if l.lost == nil {
			l.lost = map[string]*loss{}
		}
		x = &loss{since: now}
		l.lost[process] = x
		l.changes.Add(1)
	}
	return x
}

// lapse marks the leases that are over, and reports whether there were any.
func (l *leases) lapse(now naming.Instant) (lapsed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for process, x := range l.lost {
		switch age := now.Since(x.since); {
		case !x.lapsed && age >= naming.ConnectionGrace:
			x.lapsed, lapsed = true, true
		case age > lossTTL:
			delete(l.lost, process)
		}
	}
	return lapsed
}

// ExpireLeases drops the publications of the processes that have been lost for
// [naming.ConnectionGrace], and returns their services. dropped, if not nil, gets the views before
// and after each change.
func (s *Views) ExpireLeases(dropped func(before, after *naming.View)) []naming.Key {
	now := s.now()
	if !s.leases.lapse(now) {
		return nil
	}
	lapsed := func(p *naming.Publication) bool { return s.leases.lapsed(p.Client.Node, now, 0) }
	keys := s.withPublication(lapsed)
	for _, key := range keys {
		before := s.View(key)
		m := s.begin(key)
		for _, p := range m.view.Publications {
			if lapsed(p) {
				m.replace(p, p.Withdrawal())
			}
		}
		m.commit()
		if dropped != nil && before != nil {
			dropped(before, s.View(key))
		}
	}
	if len(keys) > 0 {
		s.noteDrop()
	}
	return keys
}

// MarkOrphansChanged makes [Views.TakeChanged] return the publications of lost processes again, with
// their current age.
func (s *Views) MarkOrphansChanged() {
	s.leases.mu.Lock()
	running := slices.ContainsFunc(slices.Collect(maps.Values(s.leases.lost)), func(x *loss) bool { return !x.lapsed })
	s.leases.mu.Unlock()
	if !running {
		return
	}
	for _, key := range s.withPublication(func(p *naming.Publication) bool { return !s.ProcessAlive(p.Client.Node) }) {
		sh := s.shard(key)
		sh.Lock()
		if e := sh.entries[key]; e != nil {
			sh.markChanged(key, e, nil)
		}
		sh.Unlock()
	}
	s.changed.Send()
}
