package audit

import (
	"log/slog"
	"net/netip"
	"sync"
	"time"
)

// Limits on the failures that are logged one by one in each window.
const (
	window               = time.Minute
	maxFailuresPerClient = 20
	maxFailures          = 1000
)

// failure identifies repetitions of a denial or a failed change.
type failure struct {
	user   string
	from   netip.Addr
	what   string
	reason string // of a denial
}

// failureLog limits the lines that failures cause, since anyone can cause them. It counts
// repetitions and whatever exceeds the limits, and logs one summary per client when the window ends.
// A client is an address: the user name of a failed login is not verified.
type failureLog struct {
	logger *slog.Logger

	mu      sync.Mutex
	since   time.Time
	seen    map[failure]bool
	logged  map[netip.Addr]int
	omitted map[netip.Addr]int // the zero address stands for all clients that have no line in this window
	timer   *time.Timer        // ends the window, if a summary is pending
}

// admit counts a failure, and reports whether it should be logged.
func (l *failureLog) admit(f failure, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil || now.Sub(l.since) >= window {
		l.endWindow()
		l.since, l.seen, l.logged, l.omitted = now, map[failure]bool{}, map[netip.Addr]int{}, map[netip.Addr]int{}
	}
	client := clientOf(f.from)
	if !l.seen[f] && l.logged[client] < maxFailuresPerClient && len(l.seen) < maxFailures {
		l.seen[f] = true
		l.logged[client]++
		return true
	}
	if l.logged[client] == 0 {
		client = netip.Addr{}
	}
	l.omitted[client]++
	if l.timer == nil {
		l.timer = time.AfterFunc(window-now.Sub(l.since), l.flush)
	}
	return false
}

// clientOf returns the address, or its /64 network for IPv6, where one machine has all of that.
func clientOf(from netip.Addr) netip.Addr {
	if network, err := from.Prefix(64); err == nil && !from.Is4In6() {
		return network.Addr()
	}
	return from.Unmap()
}

func (l *failureLog) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endWindow()
}

func (l *failureLog) endWindow() {
	for client, count := range l.omitted {
		from := "others"
		if client.IsValid() {
			from = client.String()
		}
		l.logger.Warn("more failures", "from", from, "count", count, "since", l.since.Truncate(time.Second))
	}
	if l.timer != nil {
		l.timer.Stop()
	}
	l.seen, l.logged, l.omitted, l.timer = nil, nil, nil, nil
}
