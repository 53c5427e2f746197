package replica

import (
	"slices"
	"sync"

	"nactor/internal/naming"
)

// irregularIndex has the services that are not [naming.View.Regular]. As with [hostIndex], writes do not
// maintain it.
type irregularIndex struct {
	mu         sync.Mutex
	partitions [naming.Partitions]struct {
		changes uint64 // of views, when it was indexed
		keys    []naming.Key
	}
}

// Irregular returns the services that are not [naming.View.Regular], sorted. It visits only the
// partitions that have changed since the previous call.
func (s *Views) Irregular() (keys []naming.Key) {
	s.irregular.mu.Lock()
	defer s.irregular.mu.Unlock()
	for p := range naming.Partitions {
		indexed := &s.irregular.partitions[p]
		if changes := s.Changes(p); changes != indexed.changes {
			indexed.changes, indexed.keys = changes, nil
			for _, v := range s.Partition(p) {
				if !v.Regular() {
					indexed.keys = append(indexed.keys, v.Key)
				}
			}
		}
		keys = append(keys, indexed.keys...)
	}
	slices.SortFunc(keys, naming.Key.Compare)
	return keys
}
