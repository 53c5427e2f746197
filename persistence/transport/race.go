package transport

import (
	"context"
	"time"
)

// A fixed timeout cannot tell a broken link from nodes that are short of CPU, or from a link that is
// full. So the current route races against the others, which those delay as much. It loses only if it takes
// longer than its head start and twice their time, and at least two head starts.
const (
	headStart    = 500 * time.Millisecond
	rivalTimeout = 2500 * time.Millisecond
)

// outcome is that of a race, for the current route.
type outcome int

const (
	won       outcome = iota
	undecided         // no other route has reached the member
	late              // another one has, in less than half the time
	failed            // another one has, and this one has ended with an error
)

// race probes a member by the current route, and then by its rivals. It returns the rival that came first.
func (r *router) race(to, current string, rivals []string) (_ outcome, winner string) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	var reached bool
	ended := make(chan struct{})
	r.running.Go(func() {
		defer close(ended)
		reached = r.probe(ctx, current, to)
		if reached {
			cancel() // the rivals
		}
	})
	// await returns the outcome after at most d.
	await := func(d time.Duration) outcome {
		select {
		case <-ended:
			if reached {
				return won
			}
			return failed
		case <-time.After(d):
			return late
		}
	}
	if await(headStart) == won {
		return won, ""
	}
	rivalsBegan := time.Now()
	winner, found := r.fastest(ctx, rivals, to)
	if found {
		took := time.Since(rivalsBegan)
		return await(max(took, headStart-took)), winner
	}
	if await(headStart) == won {
		return won, ""
	}
	return undecided, ""
}

// fastest returns the route that reaches a member first, if any does within rivalTimeout.
func (r *router) fastest(ctx context.Context, routes []string, to string) (via string, found bool) {
	ctx, cancel := context.WithTimeout(ctx, rivalTimeout)
	defer cancel()
	type result struct {
		via     string
		reached bool
	}
	results := make(chan result, len(routes))
	for _, via := range routes {
		r.running.Go(func() { results <- result{via, r.probe(ctx, via, to)} })
	}
	for range routes {
		if first := <-results; first.reached {
			return first.via, true
		}
	}
	return "", false
}

// probe reports whether a member accepts connections, through a relay unless via is empty.
func (r *router) probe(ctx context.Context, via, to string) bool {
	c, err := r.connect(ctx, via, to, kindProbe)
	if err == nil {
		c.Close()
	}
	return err == nil
}

func (r *router) probeWithin(timeout time.Duration, via, to string) bool {
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()
	return r.probe(ctx, via, to)
}
