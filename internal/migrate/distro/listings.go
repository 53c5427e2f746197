package distro

import (
	"slices"
	"sync"

	"nactor/internal/naming"
)

// Listings records which services each Java node has listed since it started. That tells a deleted
// service from a lost one: a node stops listing a service only if it was deleted, but a service that
// only some nodes know is lost when they stop. It is safe for concurrent use, and the zero value is
// ready.
type Listings struct {
	mu     sync.Mutex
	byNode map[string]*listing
}

type listing struct {
	counts   map[naming.Key]int // instances by service
	complete bool               // Update has been called
}

func (l *Listings) of(node string) *listing {
	if l.byNode[node] == nil {
		if l.byNode == nil {
			l.byNode = map[string]*listing{}
		}
		l.byNode[node] = &listing{counts: map[naming.Key]int{}}
	}
	return l.byNode[node]
}

// Update records a node's services with their numbers of instances, and returns the differences
// from its last listing.
func (l *Listings) Update(node string, counts map[naming.Key]int) (changed, deleted []naming.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.of(node)
	for k := range last.counts {
		if _, listed := counts[k]; !listed {
			deleted = append(deleted, k)
		}
	}
	for k, n := range counts {
		if old, known := last.counts[k]; last.complete && (!known || old != n) {
			changed = append(changed, k)
		}
	}
	last.counts, last.complete = counts, true
	return changed, deleted
}

// add records that a node has returned a service, which may be gone before the next Update.
func (l *Listings) add(node string, k naming.Key, instances int) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.of(node).counts[k] = instances
}

// Retain drops the listings of all nodes but the running ones. It returns the services that only the
// others had, which are lost.
func (l *Listings) Retain(running []string) (lost []naming.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for node, gone := range l.byNode {
		if slices.Contains(running, node) {
			continue
		}
		delete(l.byNode, node)
		for k := range gone.counts {
			if !l.listed(k) {
				lost = append(lost, k)
			}
		}
	}
	return lost
}

func (l *Listings) listed(k naming.Key) bool {
	for _, other := range l.byNode {
		if _, listed := other.counts[k]; listed {
			return true
		}
	}
	return false
}
