package copies

import (
	"context"
	"slices"
	"sync"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

const (
	pollInterval = time.Second
	logInterval  = 250 * time.Millisecond

	// stayTime is how long a connection must last. An SDK that has met closed ports can reconnect a second time.
	stayTime = 5 * time.Second

	// QuietTime without an arriving client shows that Java has worked off the clients' registrations.
	QuietTime = 10 * time.Second
	// MaxHoldTime ends the copies on a Java that is too busy to tell. It is less than the three minutes after
	// which Nacos 2.2 drops the clients whose replicas a rollback has yet to repair.
	MaxHoldTime = 2 * time.Minute
)

// Release follows clients from Nactor to Java. A copy keeps an instance listed while its client moves, but
// also hides what that client changes. So a release ends each copy as soon as its client has stayed, has
// deregistered it, has stopped, or has had the time to arrive.
type Release struct {
	// Saved has Nactor's ephemeral instances, including those without a copy.
	Saved map[naming.Key][]*naming.Instance
	// Copies must not be used by the caller during [Release.Run], except within [Held.Keep].
	Copies *Held

	// Registered returns what applications have registered in Java.
	Registered func(context.Context) (nacosclient.Registered, error)
	// Replicated says that Registered returns only what all Java nodes have, and that no port was closed.
	// Then a client need not stay.
	Replicated bool
	// Earlier is what Java had before the clients left, as in a rerun. It may be nil.
	Earlier nacosclient.Registered

	// Deregistrations returns all that Java has logged so far.
	Deregistrations func() []Deregistration
	// Ports were recorded before the clients left.
	Ports Ports

	mu   sync.Mutex          // guards Copies and the rest
	back map[registrant]bool // Nactor's clients that have registered again
	seen map[registrant]bool // Java's clients whose instances are known

	visits map[registrant]visit      // Nactor's clients that Java has now
	former map[registrant]registrant // Java's clients, and what they were in Nactor
}

// visit is an uninterrupted registration in Java.
type visit struct {
	client      string // Java's
	first, last time.Time
}

// hasStayed reports whether an instance no longer needs its copy.
func (r *Release) hasStayed(key naming.Key, in *naming.Instance) bool {
	v, found := r.visits[registrant{key, ClientID(in)}]
	switch {
	case r.Replicated:
		return found
	case in.Client == nil: // it has no connection to lose, but Java needs a moment to replicate it
		return v.last.After(v.first)
	}
	return v.last.Sub(v.first) >= stayTime
}

// HasArrived reports whether an instance's client has registered in Java. Call it only within [Held.Keep].
func (r *Release) HasArrived(key naming.Key, in *naming.Instance) bool {
	return r.back[registrant{key, ClientID(in)}]
}

// registrant is a client in one service. It registers all of its instances there at once.
type registrant struct {
	service naming.Key
	client  string
}

// Run returns when all copies have ended, with those whose clients it has not seen.
func (r *Release) Run(ctx context.Context) (unseen []string) {
	r.back, r.seen = map[registrant]bool{}, map[registrant]bool{}
	r.former = map[registrant]registrant{}
	r.recordNeighbors()
	ctx, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer stop()
	// A busy Java needs seconds for each round of the loop below, so the log and the ports have loops of their own.
	watchers.Go(func() {
		for wake.Sleep(ctx, logInterval) == nil {
			r.endDeregistered(r.Deregistrations())
		}
	})
	watchers.Go(func() {
		for ctx.Err() == nil {
			_ = wake.Sleep(ctx, r.endStopped(ctx)) // the loop checks ctx
		}
	})

	began := time.Now()
	quietSince, most := began, 0
	var latest nacosclient.Registered
	for held := true; held && wake.Sleep(ctx, pollInterval) == nil; {
		waited := time.Since(began)
		settled := time.Since(quietSince) > QuietTime
		r.end(func(key naming.Key, in *naming.Instance) bool {
			due := max(naming.ConnectionGrace, 2*naming.BeatInterval(in.Metadata))
			expired := (settled && waited > due) || waited > MaxHoldTime
			_, isBack := r.visits[registrant{key, ClientID(in)}]
			if unknown := latest == nil || len(latest[key][naming.Addr{}]) > 0; expired && !unknown && !isBack {
				unseen = append(unseen, AddressOf(key, in))
			}
			return expired
		})
		now, err := r.Registered(ctx)
		mayBeBusy := err != nil && (!nacosclient.NoSuchAPI(err) || waited < naming.ConnectionGrace)
		if err == nil {
			latest = now
			r.record(now)
		}
		held = r.end(r.hasStayed)
		if count := latest.Count(); count > most || mayBeBusy {
			quietSince, most = time.Now(), max(most, count)
		}
		progress.Report(ctx, "registrations of clients", most, 0)
	}
	return unseen
}

// end withdraws some copies, and reports whether any are left.
func (r *Release) end(ends func(naming.Key, *naming.Instance) bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Copies.End(ends)
	return len(r.Copies.Instances) > 0
}

func (r *Release) record(now nacosclient.Registered) {
	r.mu.Lock()
	defer r.mu.Unlock()
	earlier, at := r.visits, time.Now()
	r.visits = map[registrant]visit{}
	for key, instances := range r.Saved {
		for _, in := range instances {
			clients, former := now[key][in.Addr()], registrant{key, ClientID(in)}
			if len(clients) == 0 {
				continue
			}
			v := earlier[former]
			if !slices.Contains(clients, v.client) {
				v = visit{client: clients[0], first: at}
			}
			v.last = at
			r.visits[former], r.back[former] = v, true
			r.former[registrant{key, v.client}] = former
		}
		for addr, clients := range now[key] {
			for _, client := range clients {
				if addr != (naming.Addr{}) {
					r.seen[registrant{key, client}] = true
				}
			}
		}
	}
}

// recordNeighbors keeps the deregistration of a client that was in Java already from ending a copy at its IP address.
func (r *Release) recordNeighbors() {
	for key, service := range r.Earlier {
		for addr, clients := range service {
			copied := slices.ContainsFunc(r.Saved[key], func(in *naming.Instance) bool { return in.Addr() == addr })
			for _, client := range clients {
				if !copied && addr != (naming.Addr{}) {
					r.seen[registrant{key, client}] = true
				}
			}
		}
	}
}

// origin is what a client has in common before and after a reconnect. Several can have the same.
type origin struct {
	service naming.Key // zero for all services of a 1.x client
	source  string
}

// behindProxy reports whether an instance's client connects from another address. A request from there
// may be anybody's.
func behindProxy(in *naming.Instance) bool {
	return in.Client != nil && sourceOf(in.Client.ID) != canonicalIP(in.IP)
}

// endStopped ends the copies whose ports have closed, and returns the pause before the next call.
func (r *Release) endStopped(ctx context.Context) time.Duration {
	r.mu.Lock()
	held := flatten(r.Copies.Instances)
	r.mu.Unlock()
	hasStopped, pause := r.Ports.Check(ctx, held, true)
	r.end(func(_ naming.Key, in *naming.Instance) bool { return hasStopped(in) })
	return pause
}

// endDeregistered ends the copies of an origin once each of its clients is back or has deregistered.
func (r *Release) endDeregistered(all []Deregistration) {
	if len(all) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	awaited := map[origin]map[registrant]bool{}
	for key, instances := range r.Saved {
		for _, in := range instances {
			o, client := origin{key, sourceOf(ClientID(in))}, registrant{key, ClientID(in)}
			if !r.back[client] {
				addTo(awaited, o, client)
			}
			if in.Client == nil { // also if it is back, because such a request may be for any of them
				addTo(awaited, origin{source: o.source}, client)
			}
		}
	}
	requests := map[origin]map[Deregistration]bool{} // a set, because Java's replicas log them too
	left := map[registrant]bool{}                    // after their arrival
	for _, d := range all {
		if former, found := r.former[registrant{d.Service, d.Client}]; found {
			left[former] = true
		}
		if !r.seen[registrant{d.Service, d.Client}] {
			addTo(requests, origin{d.Service, sourceOf(d.Client)}, d)
		}
	}
	r.Copies.End(func(key naming.Key, in *naming.Instance) bool {
		accountedFor := func(o origin) bool {
			return awaited[o][registrant{key, ClientID(in)}] && len(requests[o]) >= len(awaited[o])
		}
		if left[registrant{key, ClientID(in)}] {
			return true
		}
		source := sourceOf(ClientID(in))
		return !behindProxy(in) && (accountedFor(origin{key, source}) || accountedFor(origin{source: source}))
	})
}

func addTo[K, V comparable](sets map[K]map[V]bool, key K, value V) {
	if sets[key] == nil {
		sets[key] = map[V]bool{}
	}
	sets[key][value] = true
}
