package transport

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/sys/wake"
)

// A relay is in use after overdueAfter and twice the headStart, which is within the default election timeout.
const (
	overdueAfter  = 500 * time.Millisecond // how long a request may take before its link is probed
	probeInterval = time.Second
	// stableProbes must succeed in a row, each within probeTimeout, before a relay that works is left.
	// Each change replaces all connections.
	stableProbes = 3
	probeTimeout = time.Second
	// maxRetiredSilence ends a request on a previous route. Raft would give a large snapshot many minutes.
	maxRetiredSilence = 30 * time.Second
)

// router finds a way to a member whose direct link is broken, through a third member. Raft would
// leave that member without a leader, although the cluster is connected. While requests succeed in
// time, the router sends nothing.
type router struct {
	*Relays
	conns connections

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	routes map[string]*route // by address
}

// connections are those that this node has opened to other members, by address.
type connections interface {
	// flowing reports whether the current route has delivered data since an instant, and has done so
	// for each request that was waiting then. A link may drop only large packets.
	flowing(to string, since time.Time) bool
	// rerouted retires the connections of the previous route. They finish their requests, such as a snapshot.
	rerouted(to, via string)
	// abortSilent aborts the retired connections that have received nothing since an instant. It reports
	// whether another still has a request.
	abortSilent(to string, since time.Time) (busy bool)
}

type route struct {
	via     string       // the relay; empty for the direct link
	dials   atomic.Int32 // in progress; a firewall may drop only new connections
	probing bool
	current context.Context // ends when via changes
	replace context.CancelFunc
}

func newRouter(relays *Relays, conns connections) *router {
	r := &router{Relays: relays, conns: conns, routes: map[string]*route{}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// routeTo returns the route to an address. r.mu is held.
func (r *router) routeTo(to string) *route {
	if r.routes[to] == nil {
		direct := &route{}
		direct.current, direct.replace = context.WithCancel(r.ctx)
		r.routes[to] = direct
	}
	return r.routes[to]
}

// dial connects by the current route. It fails as soon as that changes.
func (r *router) dial(to string, timeout time.Duration, kind byte) (net.Conn, error) {
	r.mu.Lock()
	route := r.routeTo(to)
	via, current := route.via, route.current
	r.mu.Unlock()
	route.dials.Add(1)
	defer route.dials.Add(-1)
	ctx, cancel := context.WithTimeout(current, timeout)
	defer cancel()
	return r.connect(ctx, via, to, kind)
}

// watch makes a request, and probes its link if it is overdue, or fails before ctx ends. r may be nil.
func (r *router) watch(ctx context.Context, to string, request func() error) error {
	if r == nil {
		return request()
	}
	defer time.AfterFunc(overdueAfter, func() { r.suspect(to) }).Stop()
	err := request()
	if err != nil && ctx.Err() == nil {
		r.suspect(to)
	}
	return err
}

func (r *router) suspect(to string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if route := r.routeTo(to); !route.probing && r.ctx.Err() == nil {
		route.probing = true
		r.running.Go(func() { r.maintain(to, route) })
	}
}

// maintain keeps a route up to date, until the direct link works or the member is dead.
func (r *router) maintain(to string, route *route) {
	directProbes := 0 // that have succeeded in a row, while a relay is in use
	for settled := false; !settled && r.ctx.Err() == nil; {
		relays := r.Candidates(to)
		if route.via != "" && len(relays) > 0 && r.probeWithin(probeTimeout, "", to) {
			directProbes++
		} else {
			directProbes = 0
		}
		if len(relays) == 0 || directProbes >= stableProbes {
			r.reroute(to, route, "")
			settled = true
		} else {
			works := r.check(to, route, relays)
			settled = works && route.via == ""
		}
		if r.conns.abortSilent(to, time.Now().Add(-maxRetiredSilence)) {
			settled = false
		}
		_ = wake.Sleep(r.ctx, probeInterval) // also once it is settled, which limits the rate of probes
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	route.probing = false
}

// check reports whether a probe gets through on the current route. If it loses the race against
// another route, that one takes over, unless the probe is merely late and all requests make progress.
func (r *router) check(to string, route *route, relays []string) (works bool) {
	began := time.Now()
	rivals := slices.DeleteFunc(append([]string{""}, relays...), func(via string) bool { return via == route.via })
	outcome, winner := r.race(to, route.via, rivals)
	switch {
	case outcome == won:
		return true
	case outcome == undecided:
		return false
	case outcome == late && route.dials.Load() == 0 && r.conns.flowing(to, began):
		return false
	}
	r.reroute(to, route, winner)
	// A refusal ends the race before an open connection has had time to show that it works.
	if early := overdueAfter - time.Since(began); early > 0 {
		r.conns.abortSilent(to, began.Add(-early))
		_ = wake.Sleep(r.ctx, early)
	}
	r.conns.abortSilent(to, began)
	return false
}

// reroute sets the relay of a route. Only the goroutine that maintains the route calls it.
func (r *router) reroute(to string, route *route, via string) {
	if via == route.via || r.ctx.Err() != nil {
		return
	}
	r.mu.Lock()
	route.via = via
	route.replace()
	route.current, route.replace = context.WithCancel(r.ctx)
	r.mu.Unlock()
	r.conns.rerouted(to, via)
}

// stop ends all probes, dials and relayed connections, without waiting for them.
func (r *router) stop() {
	r.mu.Lock() // so that suspect starts nothing afterwards
	defer r.mu.Unlock()
	r.cancel()
}
