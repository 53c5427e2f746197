package pushtest

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/loadtest"
)

const (
	// sampleEvery is the interval between two lists of a service. Pushes show shorter glitches.
	sampleEvery = 500 * time.Millisecond
	// settleWithin is how long Finish waits for the current list after the last exception has ended.
	settleWithin = 15 * time.Second
)

// Run records and checks the clients of one cluster. Its methods are for the test's goroutine.
type Run struct {
	t        testing.TB
	services int
	began    time.Time
	stop     chan struct{}
	halt     func()
	wg       sync.WaitGroup

	mu      sync.Mutex
	history history
	latest  map[string][]observation // by observer and service
}

// Start starts to list the given number of services on each node.
func Start(t testing.TB, services int, nodes []*loadtest.Endpoint) *Run {
	r := &Run{t: t, services: services, began: time.Now(), stop: make(chan struct{}), latest: map[string][]observation{}}
	loadtest.MeasureStalls()
	r.history.stalls = func(from, to instant) time.Duration {
		return min(loadtest.MaxStall, loadtest.Stalled(r.began.Add(from), r.began.Add(to+loadtest.MaxStall)))
	}
	r.halt = sync.OnceFunc(func() {
		close(r.stop)
		r.wg.Wait()
	})
	t.Cleanup(r.halt)
	for i, e := range nodes {
		r.addObserver(Node(i))
		r.wg.Go(func() { r.poll(Node(i), e) })
	}
	return r
}

// Node is the name of a node in exceptions and reports.
func Node(i int) string { return fmt.Sprint("node ", i) }

func serviceName(i int) string { return fmt.Sprint("watched-", i) }

func (r *Run) now() instant { return time.Since(r.began) }

// Logf logs an event with the time since the start, by which violations are reported.
func (r *Run) Logf(format string, args ...any) {
	r.t.Helper()
	r.t.Logf("%5.1f s: %s", r.now().Seconds(), fmt.Sprintf(format, args...))
}

func (r *Run) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *Run) addObserver(name string) {
	r.locked(func() { r.latest[name] = make([]observation, r.services) })
}

func (r *Run) record(observations ...observation) {
	r.locked(func() {
		r.history.observations = append(r.history.observations, observations...)
		for _, o := range observations {
			r.latest[o.observer][o.service] = o
		}
	})
}

func newView(hosts []clienttest.Host) view {
	v := view{}
	for _, h := range hosts {
		s := v[h.IP]
		v[h.IP] = shown{newState(s.state, Instance{h.Port, h.Metadata["protocol"]}), s.unhealthy || !h.Healthy}
	}
	return v
}

// Ready returns an error, with the node's reason, unless it is ready.
func Ready(node *loadtest.Endpoint) error {
	return node.Do(http.MethodGet, "/v1/console/health/readiness", nil, loadtest.ReadTimeout, nil)
}

// poll records the lists of a node that is ready both before and after it returns them.
func (r *Run) poll(name string, node *loadtest.Endpoint) {
	for loadtest.Pause(sampleEvery, r.stop) {
		if Ready(node) != nil {
			continue
		}
		var lists []observation
		for s := range r.services {
			var list struct{ Hosts []clienttest.Host }
			call := r.now()
			if node.Get("/v1/ns/instance/list?serviceName="+serviceName(s), &list) != nil {
				break
			}
			lists = append(lists, observation{name, listed, s, call, r.now(), newView(list.Hosts)})
		}
		if Ready(node) == nil {
			r.record(lists...)
		}
	}
}

// Subscribe subscribes a client to all services, and records its pushes.
func (r *Run) Subscribe(name string, c *clienttest.Client) {
	r.t.Helper()
	r.addObserver(name)
	services := map[string]int{}
	for s := range r.services {
		services[serviceName(s)] = s
	}
	r.wg.Go(func() {
		views := map[int]view{}
		tick := time.NewTicker(sampleEvery)
		defer tick.Stop()
		for {
			select {
			case p := <-c.Pushes:
				s, at := services[p.Service], p.At.Sub(r.began)
				views[s] = newView(p.Hosts)
				r.record(observation{name, pushed, s, at, at + time.Millisecond, views[s]}) // clients round down
			case <-tick.C:
				if now := r.now(); len(c.Pushes) == 0 {
					for s, v := range views {
						r.record(observation{name, cached, s, now, now, v})
					}
				}
			case <-r.stop:
				return
			}
		}
	})
	for s := range r.services {
		c.Must(clienttest.Args{Op: "subscribe", Service: serviceName(s)})
	}
}

// Provider is a client that registers the same instances in several services.
type Provider struct {
	r        *Run
	client   *clienttest.Client
	timeline *timeline
}

// Provider adds a provider in all services. It has no instances yet.
func (r *Run) Provider(name string, c *clienttest.Client) *Provider {
	return r.ProviderIn(r.services, name, c)
}

// ProviderIn adds a provider in the first n services.
func (r *Run) ProviderIn(n int, name string, c *clienttest.Client) *Provider {
	p := &Provider{r: r, client: c}
	r.locked(func() {
		p.timeline = newTimeline(name, fmt.Sprint("127.0.1.", 1+len(r.history.providers)), n)
		r.history.providers = append(r.history.providers, p.timeline)
	})
	return p
}

// Publish replaces the provider's instances; several are one batch. A rejection fails the test.
func (p *Provider) Publish(instances ...Instance) *Provider {
	p.r.t.Helper()
	args := clienttest.Args{Op: "batch"}
	for _, in := range instances {
		args.Batch = append(args.Batch, clienttest.Host{IP: p.timeline.ip, Port: in.Port, Metadata: map[string]string{"protocol": in.Protocol}})
	}
	if only := args.Batch[0]; len(instances) == 1 {
		args = clienttest.Args{Op: "register", IP: only.IP, Port: only.Port, Metadata: only.Metadata}
	}
	p.send(newState(nil, instances...), args)
	return p
}

// Deregister deregisters the provider's only instance.
func (p *Provider) Deregister() {
	p.r.t.Helper()
	p.r.Logf("%q deregisters", p.timeline.name)
	p.send(nil, clienttest.Args{Op: "deregister", IP: p.timeline.ip, Port: p.timeline.current()[0].Port})
}

// send executes an operation in each of the provider's services.
func (p *Provider) send(s state, args clienttest.Args) {
	p.r.t.Helper()
	args.Cluster, args.Weight, args.Enabled, args.Ephemeral = "DEFAULT", 1, true, true
	p.record(s, func() bool {
		errs := make([]error, p.timeline.services)
		var wg sync.WaitGroup
		for i := range errs {
			args := args
			args.Service = serviceName(i)
			wg.Go(func() { _, errs[i] = p.client.Do(args) })
		}
		wg.Wait()
		if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) > 0 {
			p.r.t.Errorf("%s by %q fails in %d of %d services: %v", args.Op, p.timeline.name, len(errs), p.timeline.services, errs[0])
		}
		return len(errs) == 0
	})
}

// Kill kills the provider's process, which closes its connection.
func (p *Provider) Kill() {
	p.r.t.Helper()
	p.r.Logf("%q dies", p.timeline.name)
	p.record(nil, func() bool {
		p.client.Kill()
		return true
	})
}

// Close shuts down the provider's 2.x client, which closes its connection without deregistering.
func (p *Provider) Close() {
	p.r.t.Helper()
	p.r.Logf("%q closes", p.timeline.name)
	p.record(nil, func() bool {
		p.client.Must(clienttest.Args{Op: "close"})
		return true
	})
}

func (p *Provider) record(s state, do func() (acknowledged bool)) {
	req := request{s, p.r.now(), never}
	if do() {
		req.ret = p.r.now()
	}
	p.r.locked(func() { p.timeline.requests = append(p.timeline.requests, req) })
}

// MayLinger allows the provider's current instances to be shown for d from now, beside whatever it
// requests next, because their connection has been lost or reset.
func (p *Provider) MayLinger(d time.Duration) {
	p.r.locked(func() {
		p.timeline.leftovers = append(p.timeline.leftovers, leftover{p.timeline.current(), p.r.now(), d})
	})
}

// KillDuringOutage kills the provider while no node is running. Call resumed once one is ready.
func (p *Provider) KillDuringOutage() (resumed func()) {
	p.r.t.Helper()
	i := len(p.timeline.leftovers)
	p.MayLinger(never)
	p.Kill()
	return func() {
		p.r.locked(func() { p.timeline.leftovers[i].within = p.r.now() - p.timeline.leftovers[i].from + AfterOutage })
	}
}

// Delay allows nodes or subscribers to show what they may show now, until settle after end is
// called. Instances that are live throughout must still be there.
func (r *Run) Delay(settle time.Duration, observers ...string) (end func()) {
	return r.except(&exception{parties: observers}, settle)
}

// Partition declares that the named nodes, subscribers and providers are separated from all others.
// Until settle after healed is called, each side may miss the providers of the other.
func (r *Run) Partition(settle time.Duration, side ...string) (healed func()) {
	return r.except(&exception{parties: side, partition: true}, settle)
}

func (r *Run) except(e *exception, settle time.Duration) (end func()) {
	e.from, e.end, e.until = r.now(), never, never
	r.locked(func() { r.history.exceptions = append(r.history.exceptions, e) })
	return func() { r.locked(func() { e.end, e.until = r.now(), r.now()+settle }) }
}

// AwaitCurrent waits until all nodes are ready, and they and all subscribers show exactly the last
// request of each provider. Otherwise the test fails, but continues.
func (r *Run) AwaitCurrent() {
	r.t.Helper()
	r.awaitCurrent(r.history.providers)
}

// AwaitCurrent is [Run.AwaitCurrent] for one provider.
func (p *Provider) AwaitCurrent() {
	p.r.t.Helper()
	p.r.awaitCurrent([]*timeline{p.timeline})
}

func (r *Run) awaitCurrent(providers []*timeline) {
	r.t.Helper()
	begin := r.now()
	limit := begin
	for _, p := range providers {
		for _, l := range p.leftovers {
			limit = max(limit, l.from+l.within)
		}
	}
	for err := r.checkCurrent(providers, begin); err != nil; err = r.checkCurrent(providers, begin) {
		if r.now() > limit+settleWithin {
			r.t.Errorf("R3: not the current list at %.1f s: %v", r.now().Seconds(), err)
			return
		}
		time.Sleep(sampleEvery / 10)
	}
}

func (r *Run) checkCurrent(providers []*timeline, since instant) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(r.latest)) {
		for _, o := range r.latest[name] {
			if o.from < since {
				return errors.New(name + " is not ready, or has no list")
			}
			for _, p := range providers {
				if err := p.checkCurrent(o); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// SmallestList returns how many providers still have instances, and the fewest of them that any
// subscriber has had in a list since a time, or -1 if there was no list.
func (r *Run) SmallestList(since time.Time) (smallest, live int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	providers := slices.DeleteFunc(slices.Clone(r.history.providers), func(p *timeline) bool { return len(p.current()) == 0 })
	smallest = -1
	for _, o := range r.history.observations {
		if o.source == listed || o.from < since.Sub(r.began) {
			continue
		}
		n := 0
		for _, p := range providers {
			if got := o.view[p.ip]; len(got.state) > 0 && !got.unhealthy {
				n++
			}
		}
		if smallest < 0 || n < smallest {
			smallest = n
		}
	}
	return smallest, len(providers)
}

// Finish waits for the current list, stops recording, and fails the test for each violated rule.
// It returns a summary for a report.
func (r *Run) Finish() (summary string, ok bool) {
	r.t.Helper()
	r.AwaitCurrent()
	r.halt()
	violations := r.history.check()
	if len(violations) > 0 {
		r.t.Errorf("violations:\n%s", strings.Join(summarize(violations), "\n"))
	}
	count := map[source]int{}
	for _, o := range r.history.observations {
		count[o.source]++
	}
	summary = fmt.Sprintf("%d in %d pushes and %d lists", len(violations), count[pushed], count[listed])
	r.Logf("violations: %s", summary)
	return summary, len(violations) == 0
}
