package admission

import (
	"cmp"
	"slices"
	"time"

	"nactor/internal/events"
)

// Resource is what a node is short of.
type Resource uint8

// The resources.
const (
	CPU Resource = iota // or whatever else makes requests wait, such as a disk
	Memory
	resourceCount
)

func (r Resource) String() string { return [...]string{"cpu", "memory"}[r] }

// MarshalText implements [encoding.TextMarshaler].
func (r Resource) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

const (
	// An episode begins with a rejection, or when requests have waited longWait for lastingWaits.
	longWait     = 100 * time.Millisecond
	lastingWaits = 5 * time.Second
	// calmTime is how long a node must do without both for the episode to end.
	calmTime = time.Minute
	// rankEvery is how often the heaviest clients of an episode are determined again.
	rankEvery = 5 * time.Second

	maxShares  = 3
	maxCounted = 10_000 // clients whose requests are counted
)

// Episode is a period of overload.
type Episode struct {
	Resource Resource  `json:"resource"`
	Since    time.Time `json:"since"`
	Ended    bool      `json:"-"`
	Rejected uint64    `json:"rejected"`
	Heaviest []Share   `json:"heaviest,omitempty"` // as of its latest overload; immutable
}

// Share is a client's part of an overload.
type Share = events.Share

// episodes tracks the overloads of each resource. [Controller.mu] guards it.
type episodes [resourceCount]tracker

type tracker struct {
	rejected     uint64 // ever
	seen, before uint64 // rejected at the last tick, and when the episode began
	requests     map[Client]int64
	waitingSince time.Time // zero unless requests have been waiting long
	lastOverload time.Time
	rankedAt     time.Time
	current      *Episode
}

// count records a request that has to wait.
func (t *tracker) count(who Client) {
	who.Conn = nil
	if t.requests == nil {
		t.requests = map[Client]int64{}
	}
	if len(t.requests) < maxCounted || t.requests[who] > 0 {
		t.requests[who]++
	}
}

// observe is called at each tick, with the longest wait in it. It returns the episodes that have begun or ended.
func (e *episodes) observe(now time.Time, waited time.Duration, holders func() []Share) (changed []Episode) {
	cpu := &e[CPU]
	switch {
	case waited >= longWait && cpu.waitingSince.IsZero():
		cpu.waitingSince = now
	case waited < slowYield:
		cpu.waitingSince = time.Time{}
	}
	for r, heaviest := range [resourceCount]func() []Share{CPU: func() []Share { return largest(cpu.requests) }, Memory: holders} {
		t := &e[r]
		lasting := waited >= longWait && !t.waitingSince.IsZero() && now.Sub(t.waitingSince) >= lastingWaits
		switch overloaded := t.rejected > t.seen || lasting; {
		case overloaded && t.current == nil:
			t.lastOverload, t.rankedAt, t.before = now, now, t.seen
			t.current = &Episode{Resource: Resource(r), Since: now, Rejected: t.rejected - t.before, Heaviest: heaviest()}
			changed = append(changed, *t.current)
		case overloaded:
			t.lastOverload, t.current.Rejected = now, t.rejected-t.before
			if now.Sub(t.rankedAt) >= rankEvery {
				t.rankedAt, t.current.Heaviest = now, heaviest()
			}
		case t.current != nil && now.Sub(t.lastOverload) >= calmTime:
			t.current.Ended = true
			changed, t.current = append(changed, *t.current), nil
		}
		t.seen = t.rejected
	}
	if waited < slowYield {
		cpu.requests = nil
	}
	return changed
}

func (e *episodes) status() (rejected map[Resource]uint64, current []Episode) {
	rejected = map[Resource]uint64{}
	for r := range resourceCount {
		if rejected[r] = e[r].rejected; e[r].current != nil {
			current = append(current, *e[r].current)
		}
	}
	return rejected, current
}

// largest returns the clients with the largest amounts. One among hundreds of equals is not worth naming.
func largest(amounts map[Client]int64) (shares []Share) {
	var total int64
	clients := make([]Client, 0, len(amounts))
	for who, n := range amounts {
		clients, total = append(clients, who), total+n
	}
	slices.SortFunc(clients, func(a, b Client) int { return cmp.Or(cmp.Compare(amounts[b], amounts[a]), a.Addr.Compare(b.Addr)) })
	for _, who := range clients[:min(len(clients), maxShares)] {
		if percent := int(100 * amounts[who] / max(total, 1)); percent > 0 {
			shares = append(shares, Share{User: who.User, Addr: who.Addr, Percent: percent})
		}
	}
	return shares
}
