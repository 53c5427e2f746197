package mirror

import (
	"iter"
	"slices"
	"sync"
	"time"

	"nactor/internal/naming"
)

// Listings records which services each Java node has listed since it started. That tells a deleted
// service from a lost one: a node stops listing a service only if it was deleted, but a service that
// only some nodes know is lost when they stop. It is safe for concurrent use, and the zero value is
// ready.
type Listings struct {
	mu     sync.Mutex
	byNode map[string]map[naming.Key]time.Time // when a fetch found the service; zero if a listing did
}

// Update records a node's listing, and returns the services that it has stopped listing. It keeps those
// that were found after the listing was requested.
func (l *Listings) Update(node string, requested time.Time, services iter.Seq[naming.Key]) (deleted []naming.Key) {
	next := map[naming.Key]time.Time{}
	for k := range services {
		next[k] = time.Time{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for k, found := range l.of(node) {
		if _, listed := next[k]; listed {
			continue
		}
		if found.After(requested) {
			next[k] = found
		} else {
			deleted = append(deleted, k)
		}
	}
	l.byNode[node] = next
	return deleted
}

func (l *Listings) of(node string) map[naming.Key]time.Time {
	if l.byNode == nil {
		l.byNode = map[string]map[naming.Key]time.Time{}
	}
	if l.byNode[node] == nil {
		l.byNode[node] = map[naming.Key]time.Time{}
	}
	return l.byNode[node]
}

// add records that a node has returned a service, which may be gone before the next Update.
func (l *Listings) add(node string, k naming.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.of(node)[k]; !ok {
		l.of(node)[k] = time.Now()
	}
}

func (l *Listings) has(node string, k naming.Key) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.byNode[node][k]
	return ok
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
		for k := range gone {
			if !l.listed(k) {
				lost = append(lost, k)
			}
		}
	}
	return lost
}

func (l *Listings) listed(k naming.Key) bool {
	for _, other := range l.byNode {
		if _, ok := other[k]; ok {
			return true
		}
	}
	return false
}
