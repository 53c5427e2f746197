package node

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/connections"
	"nactor/actors/push"
	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/actors/upgrade"
	"nactor/internal/admission"
	"nactor/internal/healthcheck"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// buildRegistry builds service discovery: the service grains, their replica and the health checks.
func (n *Node) buildRegistry(context.Context) error {
	n.onStop(n.cluster.Stop) // here, because the registry's actors need the actor system to the end
	n.clock = clock.NewSteady(n.env.Clock)
	n.background(every(clock.ObserveEvery, n.clock.Observe))
	n.views = replica.New(n.clock.Now, n.serviceChanged)
	n.buildOutages()
	n.prober = healthcheck.New(healthcheck.Config{
		Logger:        n.logs.Naming,
		Switches:      func() *naming.Switches { return n.java.CheckSwitches(n.switches.Switches()) },
		AllowThisHost: n.cfg.CheckThisHost,
		Dial:          n.env.Network.DialFunc(),
		Report:        n.healthChecked,
	})
	n.cleanup(n.prober.Stop)
	c := actors.Config{
		Logger:        n.logs.Naming,
		Events:        n.events,
		Self:          n.directory.ID,
		Clock:         n.clock,
		Wall:          n.env.Wall,
		Store:         n.store,
		Saved:         n.store.Saved,
		Views:         n.views,
		Health:        n.prober,
		Rules:         new(n.rules(n.switches.Switches())),
		InitialLayout: upgrade.InitialLayout(n.cfg),
		MaxIdle:       admission.Scaled(service.MaxIdle, 64<<10), // 4% of the memory
	}
	if n.clustered {
		c.Log, c.Members, c.MinAcks = n.raft, n.directory.VoterIDs, n.cfg.MinAcks
		c.Peers, c.OnUnresponsive, c.OnPause = n.cluster, n.cluster.SetUnresponsive, n.paused
		c.Arriving = n.cluster.Arriving
	}
	n.services = actors.NewServices(c)
	return nil
}

// rules returns the naming rules for the switches and the settings.
func (n *Node) rules(sw *naming.Switches) naming.Rules {
	rules := naming.DefaultRules()
	rules.HealthCheck = n.java.CheckSwitches(sw).HealthCheckEnabled
	rules.CheckSince = naming.Instant(n.hooks.leadChangedAt.Load())
	rules.BeatInterval = sw.BeatInterval()
	rules.Expire = n.cfg.ExpireInstance
	rules.EmptyServiceTTL, rules.EmptyServiceSweep = n.cfg.EmptyServiceTTL, n.cfg.EmptyServiceSweep
	rules.OverrideTTL, rules.OverrideSweep = n.cfg.OverrideTTL, n.cfg.OverrideSweep
	rules.MaxInstances = n.cfg.MaxInstances
	return rules
}

func (n *Node) startRegistry(ctx context.Context) error {
	n.hooks.services.Store(n.services)
	n.services.Host.SetRules(n.rules(n.switches.Switches())) // they may have changed since buildRegistry
	if n.clustered {
		// Before any other node can request them.
		if err := n.restoreServices(ctx); err != nil {
			return err
		}
	}
	n.run(n.services.Run)
	return nil
}

func (n *Node) restoreServices(ctx context.Context) error {
	if err := n.loadServices(ctx); err != nil {
		return err
	}
	n.keepInstances()
	return n.adoptCopies()
}

func (n *Node) loadServices(ctx context.Context) error {
	if err := n.services.Load(ctx, n.store.Services()); err != nil {
		return fmt.Errorf("load the persistent services: %w", err)
	}
	return nil
}

// startClientActors starts the actors for UDP push and for 2.x clients.
func (n *Node) startClientActors(context.Context) (err error) {
	n.push, err = push.Start(n.cluster.System(), push.Config{
		Logger:       n.logs.Push,
		Events:       n.events,
		Views:        n.views,
		Subscribers:  n.views,
		Switches:     n.switches.Switches,
		Delay:        n.cfg.PushDelay,
		Network:      n.env.Network,
		Bind:         n.cfg.BindAddress,
		JavaMayServe: n.java.MayReturn,
		Packet: func(dst []byte, v *naming.View, clusters string, cacheMillis int64, now time.Time, ref int64) []byte {
			return wire.AppendPush(dst, v, wire.Query{Clusters: clusters, CacheMillis: cacheMillis, Now: now}, ref)
		},
	})
	if err != nil {
		return err
	}
	n.onStop(n.push.Stop)
	n.clients = connections.New(connections.Config{
		Self:     n.directory.ID,
		System:   n.cluster.System(),
		Clock:    n.clock,
		Registry: n.services.Router,
		Views:    n.views,
		Querier:  n.services.Querier,
		Process:  n.services.Table.Process,
		Version:  n.services.NewVersion,
		Admit: func(ctx context.Context, client netip.Addr) func() {
			return n.admission.Queue(ctx, admission.Registration, client)
		},
	})
	n.hooks.subscribers.Store(&subscribers{n.push, n.clients})
	n.run(n.clients.Run)
	n.background(every(5*time.Second, func() { n.views.ExpireSubscribers(n.switches.Switches().SubscriptionTTL()) }))
	return nil
}

// restoreStandalone loads the services of a standalone server, with the ephemeral instances of its
// last run.
func (n *Node) restoreStandalone(ctx context.Context) error {
	if n.clustered {
		return nil
	}
	return n.restoreServices(ctx)
}
