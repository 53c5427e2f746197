package access

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

type refusal struct {
	user   string
	from   netip.Addr
	reason string
}

// Refusal is what somebody at an address was refused, for one reason.
type Refusal struct {
	User   string // "": nobody who signed in
	From   netip.Addr
	What   string // was asked for last
	Reason string
	Count  int
	Last   time.Time
}

// refusals are those of the last minute, to write each down once, and the latest ones, to show them.
type refusals struct {
	mu     sync.Mutex
	since  time.Time
	recent map[refusal]bool
	latest []Refusal // the newest last
}

const (
	maxRefusals = 10_000 // that are told apart in a minute; more are not written down
	maxLatest   = 100
	latestTime  = 10 * time.Minute
)

// first takes note of a refusal and reports whether it is the first of its kind in this minute.
func (r *refusals) first(x refusal, what string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := Refusal{User: x.user, From: x.from, What: what, Reason: x.reason, Count: 1, Last: now}
	if i := slices.IndexFunc(r.latest, func(o Refusal) bool { return refusal{o.User, o.From, o.Reason} == x }); i >= 0 {
		next.Count += r.latest[i].Count
		r.latest = slices.Delete(r.latest, i, i+1)
	}
	r.latest = append(r.latest[max(0, len(r.latest)-maxLatest+1):], next)
	if now.Sub(r.since) >= time.Minute || r.recent == nil {
		r.since, r.recent = now, map[refusal]bool{}
	}
	if r.recent[x] || len(r.recent) >= maxRefusals {
		return false
	}
	r.recent[x] = true
	return true
}

// Refusals returns what was refused in the last ten minutes, the newest first: a hundred kinds at most.
func (c *Control) Refusals() []Refusal {
	c.refusals.mu.Lock()
	defer c.refusals.mu.Unlock()
	var out []Refusal
	for _, r := range slices.Backward(c.refusals.latest) {
		if c.cfg.Now().Sub(r.Last) < latestTime {
			out = append(out, r)
		}
	}
	return out
}
