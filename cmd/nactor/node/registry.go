package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/connections"
	"nactor/actors/push"
	"nactor/actors/replica"
	"nactor/internal/healthcheck"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// registry is service discovery: the service grains, their views, health checks and subscribers.
type registry struct {
	*env
	storage    *storage
	membership *membership
	migration  *migration
	readiness  *readiness
	tasks      *tasks

	clock    *clock.Steady
	views    *replica.Views
	prober   *healthcheck.Prober
	services *actors.Services
	live     atomic.Pointer[actors.Services] // same as services, for callbacks that may run before start
	push     *push.Push
	clients  *connections.Clients
}

// open creates the services without starting them, because migration.open needs them.
func (r *registry) open(context.Context) error {
	r.clock = clock.NewSteady(nil)
	r.tasks.Go(func() { r.every(clock.ObserveEvery, r.clock.Observe) })
	r.views = replica.New(r.clock.Now, func(notice replica.Notice) {
		if r.push != nil {
			r.push.Notify(notice)
		}
		if r.clients != nil && notice.New == nil {
			r.clients.Notify(notice.Key)
		}
	})
	rules := r.rules(r.storage.settings.Switches())
	r.prober = healthcheck.New(healthcheck.Config{
		Logger: r.logs.Naming, Switches: r.checkSwitches, AllowThisHost: r.cfg.CheckThisHost,
		Report: func(ctx context.Context, key naming.Key, cmd naming.SetHealth) error {
			_, err := r.services.Router.Do(ctx, key, cmd)
			return err
		},
	})
	services := actors.Config{
		Logger: r.logs.Naming, Clock: r.clock, Store: r.storage.store, Views: r.views, Rules: &rules,
		Self: r.storage.id(), Health: r.prober, InitialLayout: r.migration.initialLayout(), Saved: r.storage.store.Saved,
	}
	if clustered(r.cfg) {
		services.Log, services.Members = r.storage.raft, r.storage.voterIDs
		services.Peers, services.OnUnresponsive = r.membership.cluster, r.membership.cluster.SetUnresponsive
		services.MinAcks, services.OnStall = r.cfg.MinAcks, r.readiness.onStall
	}
	r.services = actors.NewServices(services)
	return nil
}

func (r *registry) start(ctx context.Context) error {
	r.live.Store(r.services)
	r.services.Host.SetRules(r.rules(r.storage.settings.Switches())) // they may have changed since open
	if clustered(r.cfg) {
		// Load the stored services before any other node can request them.
		if err := r.load(ctx); err != nil {
			return err
		}
	}
	r.tasks.run(r.services.Run)
	return nil
}

func (r *registry) load(ctx context.Context) error {
	if err := r.services.Load(ctx, r.storage.store.Services()); err != nil {
		return fmt.Errorf("load the persistent services: %w", err)
	}
	return nil
}

// startClients starts the actors for UDP push and for 2.x clients, which need the actor system.
func (r *registry) startClients(context.Context) (err error) {
	system := r.membership.cluster.System()
	r.push, err = push.Start(system, push.Config{
		Logger: r.logs.Push, Views: r.views, Subscribers: r.views, Switches: r.storage.settings.Switches,
		Delay: r.cfg.PushDelay, Bind: r.cfg.BindAddress, Packet: appendPushPacket,
	})
	if err != nil {
		return err
	}
	r.clients = connections.New(connections.Config{
		Self: r.storage.id(), System: system, Registry: r.services.Router, Views: r.views, Clock: r.clock,
		Querier: r.services.Querier, Process: r.services.Table.Process, Version: r.services.NewVersion,
	})
	r.tasks.run(r.clients.Run)
	r.tasks.Go(func() {
		r.every(5*time.Second, func() { r.views.ExpireSubscribers(r.storage.settings.Switches().SubscriptionTTL()) })
	})
	return nil
}

func (r *registry) stop(ctx context.Context) error {
	r.tasks.stop()
	if r.prober != nil {
		r.prober.Stop()
	}
	if r.push == nil {
		return nil
	}
	return r.push.Stop(ctx)
}

// applySwitches applies changed switches. It does nothing until the services are running.
func (r *registry) applySwitches(sw *naming.Switches) {
	if s := r.live.Load(); s != nil {
		s.Host.SetRules(r.rules(sw))
		r.prober.Retune()
	}
}

// rules derives the naming rules from the switches and the settings.
func (r *registry) rules(sw *naming.Switches) naming.Rules {
	rules := naming.DefaultRules()
	rules.HealthCheck = sw.HealthCheckEnabled && !r.migration.java.Lead()
	if r.migration.java != nil {
		rules.CheckSince = naming.Instant(r.migration.java.checkSince.Load())
	}
	rules.Expire = r.cfg.ExpireInstance
	rules.EmptyServiceTTL = r.cfg.EmptyServiceTTL
	rules.MaxInstances = r.cfg.MaxInstances
	return rules
}

// checkSwitches returns the switches for active health checks. The checks are off while Java nodes
// lead, because those nodes run them.
func (r *registry) checkSwitches() *naming.Switches {
	sw := r.storage.settings.Switches()
	if r.live.Load() == nil || !r.migration.java.Lead() { // health checks are set up before it is known who leads
		return sw
	}
	off := *sw
	off.HealthCheckEnabled, off.HealthCheckWhiteList = false, nil
	return &off
}

// appendPushPacket appends the UDP push payload for a subscriber to dst.
func appendPushPacket(dst []byte, v *naming.View, clusters string, cacheMillis int64, now time.Time, ref int64) []byte {
	return wire.AppendPush(dst, v, wire.Query{Clusters: clusters, CacheMillis: cacheMillis, Now: now}, ref)
}
