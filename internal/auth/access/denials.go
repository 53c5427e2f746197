package access

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

type denialKey struct {
	user   string
	from   netip.Addr
	reason string
}

// Denial aggregates the rejected requests of one user, address and reason.
type Denial struct {
	User   string // "" if not logged in
	From   netip.Addr
	What   string // the latest request
	Reason string
	Count  int
	Last   time.Time
}

// denialLog deduplicates audit log lines within a minute, and keeps the latest denials for display.
type denialLog struct {
	mu     sync.Mutex
	since  time.Time
	recent map[denialKey]bool
	latest []Denial // newest last
}

const (
	maxDenialsPerMinute = 10_000 // further distinct denials are not logged
	maxLatest           = 100
	latestTTL           = 10 * time.Minute
)

// record records a denial and reports whether it is the first with its key in this minute.
func (r *denialLog) record(key denialKey, what string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := Denial{User: key.user, From: key.from, What: what, Reason: key.reason, Count: 1, Last: now}
	if i := slices.IndexFunc(r.latest, func(o Denial) bool { return denialKey{o.User, o.From, o.Reason} == key }); i >= 0 {
		next.Count += r.latest[i].Count
		r.latest = slices.Delete(r.latest, i, i+1)
	}
	r.latest = append(r.latest[max(0, len(r.latest)-maxLatest+1):], next)
	if now.Sub(r.since) >= time.Minute || r.recent == nil {
		r.since, r.recent = now, map[denialKey]bool{}
	}
	if r.recent[key] || len(r.recent) >= maxDenialsPerMinute {
		return false
	}
	r.recent[key] = true
	return true
}

// Denials returns up to 100 denials of the last ten minutes, newest first.
func (c *Control) Denials() []Denial {
	c.denials.mu.Lock()
	defer c.denials.mu.Unlock()
	var out []Denial
	for _, r := range slices.Backward(c.denials.latest) {
		if c.cfg.Now().Sub(r.Last) < latestTTL {
			out = append(out, r)
		}
	}
	return out
}
