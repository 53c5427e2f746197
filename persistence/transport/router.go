package transport

import (
	"context"
	"net"
	"sync"
	"time"

	"nactor/internal/sys/wake"
)

// A relay is in use after overdueAfter and one probeTimeout, which is within the default election timeout.
const (
	overdueAfter  = 500 * time.Millisecond // how long a request may take before its link is probed
	probeTimeout  = time.Second            // for each hop
	probeInterval = time.Second
	// stableProbes must succeed in a row before a relay is left, because each change aborts connections.
	stableProbes = 3
)

// router finds a way to a member whose direct link is broken, through a third member. Raft would
// leave that member without a leader, although the cluster is connected. While requests succeed in
// time, the router sends nothing.
type router struct {
	*Relays
	// changed is called after the route to an address has changed. via is empty for the direct link.
	changed func(to, via string)

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	routes map[string]*route // by address
}

type route struct {
	via     string
	probing bool
	current context.Context // ends when via changes
	replace context.CancelFunc
}

func newRouter(relays *Relays, changed func(to, via string)) *router {
	r := &router{Relays: relays, changed: changed, routes: map[string]*route{}}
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
	route := *r.routeTo(to)
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(route.current, timeout)
	defer cancel()
	return r.connect(ctx, route.via, to, kind)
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
	succeeded := 0
	for settled := false; !settled && r.ctx.Err() == nil; {
		candidates := r.Candidates(to)
		succeeded++
		if len(candidates) > 0 && !r.probe("", to) {
			succeeded = 0
		}
		direct := succeeded >= stableProbes || (succeeded > 0 && route.via == "")
		settled = len(candidates) == 0 || direct
		switch {
		case settled:
			r.reroute(to, route, "")
		case route.via == "" || !r.probe(route.via, to):
			r.reroute(to, route, r.fastest(candidates, to))
		}
		_ = wake.Sleep(r.ctx, probeInterval) // also once it is settled, which limits the rate of probes
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	route.probing = false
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
	r.changed(to, via)
}

// probe reports whether a member accepts connections, through a relay unless via is empty.
func (r *router) probe(via, to string) bool {
	timeout := probeTimeout
	if via != "" {
		timeout *= 2
	}
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()
	c, err := r.connect(ctx, via, to, kindProbe)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// fastest returns the relay that reaches a member first, or "" if none does.
func (r *router) fastest(candidates []string, to string) string {
	results := make(chan string, len(candidates))
	for _, via := range candidates {
		r.running.Go(func() {
			if r.probe(via, to) {
				results <- via
			} else {
				results <- ""
			}
		})
	}
	for range candidates {
		if via := <-results; via != "" {
			return via
		}
	}
	return ""
}

// stop ends all probes, dials and relayed connections, without waiting for them.
func (r *router) stop() {
	r.mu.Lock() // so that suspect starts nothing afterwards
	defer r.mu.Unlock()
	r.cancel()
}
