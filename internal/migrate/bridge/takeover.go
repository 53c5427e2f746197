package bridge

import (
	"context"
	"iter"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// With [Settings.TakeOver], package services keeps the mirrored instances complete, and package copies
// turns their values into overrides.

// takeover is the state of a takeover on one node. Applications arrive at every node, and after the remote
// has ended, so it is independent of the sessions.
type takeover struct {
	// frozen is set once the remote has stopped its pushes, in order to send its clients away. Its lists
	// are then no longer updated.
	frozen atomic.Bool
	beats  beatForwarder

	ephemeral, persistent registrations

	subscribers atomic.Pointer[subscribers] // nil until they have been read
}

// takeoverID returns the ID of the bridge if it takes over, and otherwise "".
func (b *Bridge) takeoverID() string {
	if settings, _ := b.claims.settings.Load(); settings != nil && settings.TakeOver {
		return settings.ID
	}
	return ""
}

// TakingOver returns the ID of the bridge if it takes a service over, and otherwise "". It does not block.
func (b *Bridge) TakingOver(key naming.Key) string {
	if settings, _ := b.claims.settings.Load(); settings != nil && settings.TakeOver && settings.selects(key) {
		return settings.ID
	}
	return ""
}

// Claimed reports whether an application has registered a persistent instance here during this bridge.
func (b *Bridge) Claimed(key naming.Key, in *naming.Instance) bool {
	b.claims.mu.RLock()
	defer b.claims.mu.RUnlock()
	shard := b.claims.shards[claimsDocumentName(key)]
	return shard.Bridge == b.TakingOver(key) && shard.Counts[key.String()][instancePart(in)] > 0
}

// Registered returns what applications have recently registered on the remote at the address of an
// instance, as far as that is known. The latest come first.
func (b *Bridge) Registered(key naming.Key, in *naming.Instance) []*naming.Instance {
	switch t := b.takeover.Load(); {
	case t == nil:
		return nil
	case in.Ephemeral:
		return t.ephemeral.of(key, in)
	default:
		return t.persistent.of(key, in)
	}
}

// runTakeovers runs the tasks of each takeover, until ctx is done.
func (b *Bridge) runTakeovers(ctx context.Context) {
	for wake.Sleep(ctx, pollInterval) == nil {
		if id := b.takeoverID(); id != "" {
			b.runTakeover(ctx, id)
		}
	}
}

func (b *Bridge) runTakeover(ctx context.Context, id string) {
	t := &takeover{}
	b.takeover.Store(t)
	defer b.takeover.Store(nil)
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { b.withRemote(ctx, t, b.watchPushes) })
	wg.Go(func() { b.withRemote(ctx, t, b.readEphemeral) })
	wg.Go(func() { b.withRemote(ctx, t, b.readPersistent) })
	wg.Go(func() { b.readSubscribers(ctx, t) })
	wg.Go(func() { b.pushToSubscribers(ctx, t) })
	wg.Go(func() { b.removeStopped(ctx, t) })
	for b.takeoverID() == id && wake.Sleep(ctx, pollInterval) == nil {
	}
}

// withRemote runs a task on a reachable remote server, and again whenever it gives up, until ctx is done.
func (b *Bridge) withRemote(ctx context.Context, t *takeover, task func(context.Context, *takeover, *nacos.Server)) {
	const pause = 3 * time.Second
	for {
		settings, _ := b.claims.settings.Load()
		if s, err := b.probe(ctx, *settings); err == nil { // the status reports an unreachable remote
			task(ctx, t, s.server)
			s.server.Close()
		}
		if wake.Sleep(ctx, pause) != nil {
			return
		}
	}
}

func (b *Bridge) watchPushes(ctx context.Context, t *takeover, server *nacos.Server) {
	defer t.beats.remote.Store(nil)
	for {
		frozen, err := server.API.Frozen(ctx)
		if err != nil {
			return
		}
		t.frozen.Store(frozen)
		t.beats.remote.Store(server)
		if wake.Sleep(ctx, pollInterval) != nil {
			return
		}
	}
}

// offlineByItself reports whether an ephemeral instance of the remote is known to be offline by its own registration.
// t may be nil.
func (t *takeover) offlineByItself(key naming.Key, in *naming.Instance) bool {
	offline := func(own *naming.Instance) bool { return !own.Enabled }
	return t != nil && offline(in) && slices.ContainsFunc(t.ephemeral.of(key, in), offline)
}

// deregisterEnded passes on the deregistrations of 1.x instances whose heartbeats still went to the remote.
// Its consumers would otherwise wait for their timeout. Once it holds writes, they are about to move.
func (s *session) deregisterEnded(ctx context.Context, key naming.Key, ended []*naming.Instance) {
	for _, in := range ended {
		in := *in
		in.Ephemeral = true
		if err := s.server.API.WriteInstance(failIfHeld(ctx), http.MethodDelete, key, &in); err != nil {
			s.cfg.Logger.Debug("cannot deregister an instance on the remote server", "service", key.String(), "err", err)
		}
	}
}

// takenOver yields the instances of the services that are taken over.
func (b *Bridge) takenOver() iter.Seq2[naming.Key, *naming.Instance] {
	return func(yield func(naming.Key, *naming.Instance) bool) {
		for key := range b.cfg.Views.Services("") {
			view := b.cfg.Views.View(key)
			if view == nil || b.TakingOver(key) == "" {
				continue
			}
			for _, in := range view.Registered() {
				if !yield(key, in) {
					return
				}
			}
		}
	}
}

// keepDrains stores the operators' drains of the mirrored instances, for applications that arrive after the takeover.
func (b *Bridge) keepDrains(ctx context.Context) {
	for key, in := range b.takenOver() {
		if !in.Client.IsMirror() || in.Enabled || b.takeover.Load().offlineByItself(key, in) {
			continue
		}
		b.cfg.Logger.Info("an offline instance has yet to register here, and gets an override; nactor instance reset ends that",
			"service", key.String(), "instance", instancePart(in))
		if err := execute(ctx, b.cfg.Registry, key, naming.Patch{Addr: in.Addr(), Enabled: new(false)}); err != nil {
			b.cfg.Logger.Warn("cannot keep an instance offline that has yet to register here", "service", key.String(), "err", err)
		}
	}
}
