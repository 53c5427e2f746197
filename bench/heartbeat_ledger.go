package bench

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// wrongState is how a node misrepresents a live instance.
type wrongState int

const (
	unhealthy wrongState = iota
	removed
)

func (s wrongState) String() string { return [...]string{"unhealthy", "missing"}[s] }

// ledger records which instances the heartbeat benchmark has registered, and which of them a node
// has ever shown as unhealthy or not at all. It is safe for concurrent use.
type ledger struct {
	fleet   Fleet
	planned atomic.Int64 // instances

	mu       sync.Mutex
	services []serviceEntry
	total    int // registered instances
	wrongs   [2]map[int]bool
	first    string
	firstAt  time.Time
}

type serviceEntry struct {
	size, registered int
	since            time.Time // when all were registered
}

func newLedger(f Fleet) *ledger { return &ledger{fleet: f, wrongs: [2]map[int]bool{{}, {}}} }

// addServices adds the services for a total of count instances, and returns the number of all.
func (l *ledger) addServices(count int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := len(l.services); s < l.fleet.servicesOf(count); s++ {
		l.services = append(l.services, serviceEntry{size: min(l.fleet.Instances, count-s*l.fleet.Instances)})
	}
	return len(l.services)
}

// service returns the entry of service s, which is empty if there is none.
func (l *ledger) service(s int) serviceEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s < 0 || s >= len(l.services) {
		return serviceEntry{}
	}
	return l.services[s]
}

// registered records the first acknowledged registration of an instance.
func (l *ledger) registered(instance int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total++
	s := &l.services[instance/l.fleet.Instances]
	if s.registered++; s.registered == s.size {
		s.since = time.Now()
	}
}

// wrong records that a node has shown an instance in a wrong state.
func (l *ledger) wrong(instance int, state wrongState, node, source string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wrongs[state][instance] = true
	if l.first == "" {
		service, ip, port := l.fleet.address(instance)
		l.firstAt = time.Now()
		l.first = fmt.Sprintf("at %s, %s:%d of %s was %s on %s, in %s", l.firstAt.Format(time.TimeOnly), ip, port, service, state, node, source)
	}
}

// tally is a ledger's totals.
type tally struct {
	registered, unhealthy, removed int
	first                          string // describes the first wrong instance; "" if there is none
	firstAt                        time.Time
}

func (l *ledger) tally() tally {
	l.mu.Lock()
	defer l.mu.Unlock()
	return tally{l.total, len(l.wrongs[unhealthy]), len(l.wrongs[removed]), l.first, l.firstAt}
}
