package cutover

import (
	"context"
	"slices"
	"sync"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

const (
	copyInterval = time.Second
	// copyQuietTime without a returning client shows that Java has worked off their registrations.
	copyQuietTime = 10 * time.Second
	// maxCopyTime ends the copies on a Java that is too busy to tell, in time for [rollback.repairReplicas].
	maxCopyTime = 2 * time.Minute
)

// handover ends each copy once its client is back, has deregistered it, has stopped, or has had the time
// to come back.
type handover struct {
	saved           map[naming.Key][]*naming.Instance                     // also those without a copy
	registered      func(context.Context) (nacosclient.Registered, error) // by the other clients
	earlier         nacosclient.Registered                                // before the clients have left, as in a rerun; may be nil
	replicated      bool                                                  // registered reports only what all of Java's nodes have
	deregistrations func() []deregistration
	ports           network.Ports // probed before the clients have left

	mu     sync.Mutex // guards the rest
	copies *ephemeralCopies
	back   map[registrant]bool // Nactor's clients that have registered again
	seen   map[registrant]bool // Java's clients whose instances are known
}

// registrant is a client in one service. It registers all of its instances there at once.
type registrant struct {
	service naming.Key
	client  string
}

// run returns when all copies have ended, with those whose clients it has not seen.
func (h *handover) run(ctx context.Context) (unseen []string) {
	h.back, h.seen = map[registrant]bool{}, map[registrant]bool{}
	h.recordNeighbors()
	h.copies.end(func(_ naming.Key, in *naming.Instance) bool { return isPlaceholder(in) }) // the probe
	ctx, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer stop()
	// Not in the loop below, for which a busy Java needs seconds.
	watchers.Go(func() {
		for wake.Sleep(ctx, restoreRetry) == nil {
			h.endDeregistered(h.deregistrations())
		}
	})
	watchers.Go(func() {
		for ctx.Err() == nil {
			_ = wake.Sleep(ctx, h.endStopped(ctx)) // the loop checks ctx
		}
	})

	began := time.Now()
	quietSince, most := began, 0
	var latest nacosclient.Registered
	for held := true; held && wake.Sleep(ctx, copyInterval) == nil; {
		waited := time.Since(began)
		settled := time.Since(quietSince) > copyQuietTime
		// latest is a round old, so that Java has replicated those registrations.
		held = h.end(func(key naming.Key, in *naming.Instance) bool {
			if h.back[registrant{key, clientID(in)}] {
				return true
			}
			due := max(naming.ConnectionGrace, 2*naming.BeatInterval(in.Metadata))
			expired := (settled && waited > due) || waited > maxCopyTime
			if unknown := latest == nil || len(latest[key][naming.Addr{}]) > 0; expired && !unknown {
				unseen = append(unseen, addressOf(key, in))
			}
			return expired
		})
		now, err := h.registered(ctx)
		mayBeBusy := err != nil && (!nacosclient.NoSuchAPI(err) || waited < naming.ConnectionGrace)
		if err == nil {
			latest = now
			h.record(now)
		}
		if h.replicated {
			held = h.end(func(key naming.Key, in *naming.Instance) bool { return h.back[registrant{key, clientID(in)}] })
		}
		if count := latest.Count(); count > most || mayBeBusy {
			quietSince, most = time.Now(), max(most, count)
		}
		progress.Report(ctx, "registrations of clients", most, 0)
	}
	return unseen
}

// end withdraws some copies, and reports whether any are left.
func (h *handover) end(ends func(naming.Key, *naming.Instance) bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.copies.end(ends)
	return len(h.copies.held) > 0
}

func (h *handover) record(now nacosclient.Registered) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, instances := range h.saved {
		for _, in := range instances {
			if len(now[key][in.Addr()]) > 0 {
				h.back[registrant{key, clientID(in)}] = true
			}
		}
		for addr, clients := range now[key] {
			for _, client := range clients {
				if addr != (naming.Addr{}) {
					h.seen[registrant{key, client}] = true
				}
			}
		}
	}
}

// recordNeighbors keeps the deregistration of a client that was in Java already from ending a copy at its IP address.
func (h *handover) recordNeighbors() {
	for key, service := range h.earlier {
		for addr, clients := range service {
			copied := slices.ContainsFunc(h.saved[key], func(in *naming.Instance) bool { return in.Addr() == addr })
			for _, client := range clients {
				if !copied && addr != (naming.Addr{}) {
					h.seen[registrant{key, client}] = true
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

// endDeregistered ends the copies of an origin once each of its clients is back or has deregistered.
func (h *handover) endDeregistered(all []deregistration) {
	if len(all) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	awaited := map[origin]map[registrant]bool{}
	for key, instances := range h.saved {
		for _, in := range instances {
			o, r := origin{key, sourceOf(clientID(in))}, registrant{key, clientID(in)}
			if !h.back[r] {
				addTo(awaited, o, r)
			}
			if in.Client == nil { // also if it is back, because such a request may be for any of them
				addTo(awaited, origin{source: o.source}, r)
			}
		}
	}
	requests := map[origin]map[deregistration]bool{} // a set, because Java's replicas log them too
	for _, d := range all {
		if !h.seen[registrant{d.Service, d.Client}] {
			addTo(requests, origin{d.Service, sourceOf(d.Client)}, d)
		}
	}
	h.copies.end(func(key naming.Key, in *naming.Instance) bool {
		accountedFor := func(o origin) bool {
			return awaited[o][registrant{key, clientID(in)}] && len(requests[o]) >= len(awaited[o])
		}
		source := sourceOf(clientID(in))
		return !behindProxy(in) && (accountedFor(origin{key, source}) || accountedFor(origin{source: source}))
	})
}

func addTo[K, V comparable](sets map[K]map[V]bool, key K, value V) {
	if sets[key] == nil {
		sets[key] = map[V]bool{}
	}
	sets[key][value] = true
}
