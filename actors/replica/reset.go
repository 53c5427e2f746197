package replica

import (
	"maps"

	"nactor/internal/naming"
)

// Suspend marks the replica as stale, because this node is out of touch with the cluster. Until
// [Views.Resume], subscribers are not notified: they keep what they have.
func (s *Views) Suspend() { s.stale.Store(true) }

// Stale reports whether the replica is suspended, and so must not be passed on to subscribers
// or other nodes.
func (s *Views) Stale() bool { return s.stale.Load() }

// Resume ends a suspension, and notifies the subscribers of what has changed meanwhile. A
// starting node calls it too, once it has synced with the others.
func (s *Views) Resume() {
	s.synced.Store(true)
	if !s.stale.Swap(false) {
		return
	}
	for i := range s.shards {
		var changed []naming.Key
		sh := &s.shards[i]
		sh.Lock()
		for key, e := range sh.entries {
			if e.unnotified {
				changed, e.unnotified = append(changed, key), false
			}
		}
		sh.Unlock()
		for _, key := range changed {
			s.onChange(Notice{Key: key})
		}
	}
}

// Clear suspends the replica, and drops all ephemeral instances and tombstones. Durable data stays.
func (s *Views) Clear() {
	s.Suspend()
	s.dropEphemeral()
}

// Discard undoes the restore of a snapshot, including what that said about lost processes.
func (s *Views) Discard() {
	s.dropEphemeral()
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	maps.DeleteFunc(s.leases.lost, func(_ string, x *loss) bool { return !x.observed })
}

func (s *Views) dropEphemeral() {
	defer s.noteDrop()
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		for key, e := range sh.entries {
			e.tombstones, e.withdrawn, e.emptiedAt = nil, nil, 0
			if v := e.view; v != nil {
				next := shallowCopy(v)
				next.Publications = nil
				for _, in := range v.All() {
					if in.Ephemeral {
						sh.sum -= checksum(in)
					} else {
						next.Instances = append(next.Instances, in)
					}
				}
				next.SetInstances(next.Instances)
				s.publish(key, sh, e, next, true)
			} else {
				sh.reindex(key, e)
			}
		}
		sh.Unlock()
	}
}
