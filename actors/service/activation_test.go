package service_test

import (
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/cluster"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

func named(i int) naming.Key { return naming.Key{Namespace: "n", Group: "g", Name: strconv.Itoa(i)} }

func (r *rig) inspect() *service.Info {
	r.t.Helper()
	info, err := r.Inspect(r.t.Context(), key)
	if err != nil {
		r.t.Fatal(err)
	}
	return info
}

// running reports whether the actor system has a process.
func (r *rig) running(pid string) bool {
	_, ok := r.system.ProcessRegistry.GetLocal(pid)
	return ok
}

// activations returns a function that reports how many actors have been spawned since this call.
func (r *rig) activations() func() uint64 {
	spawned := func() uint64 { return atomic.LoadUint64(&r.system.ProcessRegistry.SequenceID) }
	before := spawned()
	return func() uint64 { return spawned() - before }
}

// replicate merges a registration from another node.
func (r *rig) replicate(i int) {
	in := instance(i, true)
	in.Clock, in.Version = &naming.BeatClock{}, r.time.Next()
	r.views.Merge(key, []naming.Registration{in.Registration()}, replica.FromOwner, r.time.Timestamp)
}

func TestIdleGrainPassivates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.useLayout(naming.Layout{Serves: naming.V2, DoubleWrite: true})
		r.do(naming.Register{Instance: instance(1, true)})
		time.Sleep(service.IdleTime - time.Second)
		first := r.inspect() // does not count as activity
		if !first.Active || !r.running(first.PID) || first.Handled != 1 || first.Mailbox != 0 || first.Idle != service.IdleTime-time.Second {
			t.Errorf("active: %+v", first)
		}
		time.Sleep(2 * time.Second)
		idle := r.inspect()
		if idle.Active || idle.PID != "" || r.running(first.PID) || idle.Handled != 1 || idle.V1 != 1 || idle.V2 != 1 ||
			idle.LastBeat != service.IdleTime+time.Second {
			t.Errorf("passivated: %+v", idle)
		}
		if list := r.List("", nil); len(list) != 1 || list[0] != idle.Activation || r.Stats().Activations != 0 {
			t.Errorf("listed: %+v, %+v", list, r.Stats())
		}
		r.do(naming.Register{Instance: instance(2, true)})
		if again := r.inspect(); !r.running(again.PID) || again.PID == first.PID || again.Handled != 2 || again.V2 != 2 {
			t.Errorf("reactivated: %+v", again)
		}
		if _, err := r.Inspect(t.Context(), named(0)); errdefs.KindOf(err) != errdefs.KindNotFound {
			t.Errorf("an unknown service: %v", err)
		}
	})
}

func TestHeartbeatsAndQueriesActivateNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.useLayout(naming.Layout{Serves: naming.V2, DoubleWrite: true})
		connected := instance(2, true)
		connected.Client = naming.MirrorClient("b")
		r.do(naming.Register{Instance: instance(1, true)})
		r.do(naming.Register{Instance: connected})
		spawned := r.activations()
		addr := instance(1, true).Addr()
		for i := range 30 {
			time.Sleep(naming.DefaultBeatTimeout - time.Second)
			switch i % 3 {
			case 0:
				r.do(naming.Beat{Addr: addr})
			case 1:
				r.Beats(key, []service.Heartbeat{{Addr: addr, At: r.clock.Now()}})
			case 2:
				r.do(naming.Register{Instance: instance(1, true)})
			}
			if i == 15 {
				r.SetLayout(naming.Layout{Serves: naming.V1, DoubleWrite: true})
			}
			for _, model := range []naming.DataModel{naming.V1, naming.V2} {
				if v := r.do(naming.Inspect{DataModel: model}).View; v.DataModel != model || len(v.Instances) != 2 || !v.Instances[0].Healthy {
					t.Fatalf("round %d, %v: %+v", i, model, v)
				}
			}
			r.inspect()
		}
		if spawned() != 0 {
			t.Errorf("%d activations", spawned())
		}
	})
}

func TestReactivationDoesNotResetTimeouts(t *testing.T) {
	for _, standalone := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := start(t, standalone)
			in := instance(1, true)
			r.do(naming.Register{Instance: in})
			time.Sleep(8 * time.Second)
			r.do(naming.Register{Instance: instance(1, true)}) // late, so that the grain handles it
			time.Sleep(service.IdleTime + time.Second)
			r.do(naming.Register{Instance: instance(2, false)})
			time.Sleep(naming.DefaultBeatTimeout - service.IdleTime - 2*time.Second)
			if !r.views.View(key).Find(in.Addr()).Healthy {
				t.Error("unhealthy too early")
			}
			time.Sleep(2 * time.Second)
			if r.views.View(key).Find(in.Addr()).Healthy {
				t.Error("still healthy")
			}
			time.Sleep(naming.DefaultDeleteTimeout - naming.DefaultBeatTimeout)
			if r.listed() != 1 || r.Stats().Activations != 0 {
				t.Errorf("%d instances, %+v", r.listed(), r.Stats())
			}
		})
	}
}

// A partition that is adopted, changes during the sync, and is released costs no activation. Its
// instances still time out.
func TestMovesActivateNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.replicate(1)
		time.Sleep(time.Hour)
		spawned := r.activations()
		r.Adopt(key.Partition())
		time.Sleep(naming.DefaultBeatInterval)
		r.do(naming.Beat{Addr: instance(1, true).Addr()})
		lastBeat := r.clock.Now()
		released := 0
		r.Release(key.Partition(), func() { released++ })
		if released != 1 || r.Stats().Grains != 0 || r.forwarded[instance(1, true).Addr()] != lastBeat {
			t.Errorf("released %d times, %+v, forwarded %v", released, r.Stats(), r.forwarded)
		}

		r.setSyncing(true)
		r.Adopt(key.Partition())
		time.Sleep(time.Minute)
		r.replicate(2)
		r.Changed(key)
		if spawned() != 0 || r.listed() != 2 {
			t.Errorf("%d activations, %d instances", spawned(), r.listed())
		}
		r.setSyncing(false)
		time.Sleep(naming.DefaultBeatTimeout - time.Second)
		if v := r.views.View(key); len(v.Instances) != 1 || !v.Instances[0].Healthy {
			t.Errorf("want only the later instance, still healthy: %v", v.Instances)
		}
		time.Sleep(naming.DefaultDeleteTimeout + naming.DefaultRules().EmptyServiceTTL)
		if r.listed() != -1 || r.Stats().Grains != 0 {
			t.Errorf("%d instances, %+v", r.listed(), r.Stats())
		}
	})
}

// Messages that come faster than reminders do not keep an instance from expiring.
func TestMessagesDoNotPostponeTimeouts(t *testing.T) {
	for name, message := range map[string]func(*rig){
		"changes":    func(r *rig) { r.replicate(2); r.Changed(key) },
		"heartbeats": func(r *rig) { r.Beats(key, []service.Heartbeat{{Addr: instance(2, true).Addr(), At: r.clock.Now()}}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r := start(t, false)
			r.replicate(1)
			r.Changed(key)
			for range 310 {
				message(r)
				time.Sleep(100 * time.Millisecond)
			}
			if r.views.View(key).Find(instance(1, true).Addr()) != nil {
				t.Errorf("%s keep the instance from expiring", name)
			}
		})
	}
}

func TestChangeDuringPassivationIsHealthChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.do(naming.Register{Instance: instance(1, false)})
		synctest.Wait()
		in := instance(2, false)
		r.views.Apply([]naming.Record{{Kind: naming.RecordInstance, Key: key, Addr: in.Addr(), Instance: in}})
		time.Sleep(service.IdleTime + time.Second)
		r.Changed(key)
		if n := len(r.watched.Load().Instances); n != 2 {
			t.Errorf("%d of 2 instances are checked", n)
		}
	})
}

// Late heartbeats go to an active grain, but do not keep it active.
func TestSlowHeartbeatsLetAGrainPassivate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.do(naming.Register{Instance: instance(1, true)})
		for range 3 {
			time.Sleep(8 * time.Second)
			r.do(naming.Beat{Addr: instance(1, true).Addr()})
		}
		if info := r.inspect(); info.Active {
			t.Errorf("%+v", info)
		}
	})
}

func TestLargeServiceStaysActive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		for i := range 300 {
			r.replicate(i)
		}
		r.Changed(key)
		spawned := r.activations()
		for range 10 {
			r.Beats(key, []service.Heartbeat{{Addr: instance(999, true).Addr(), At: r.clock.Now()}})
		}
		if n := spawned(); n > 2 { // the guardian and the grain
			t.Errorf("%d actors were spawned", n)
		}
	})
}

// Beyond MaxIdle every command activates and passivates a grain, so this also races the two.
func TestIdleGrainsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		base := r.actors()
		register := func(service, i int) {
			if _, err := r.Do(t.Context(), named(service), naming.Register{Instance: instance(i, i%8 > 0)}, naming.Version{}); err != nil {
				t.Error(err)
			}
		}
		for s := range service.MaxIdle {
			register(s, 1)
		}
		const more, each = 20, 100
		var wg sync.WaitGroup
		for i := range more * each {
			wg.Go(func() { register(service.MaxIdle+i/each, i) })
		}
		wg.Wait()
		synctest.Wait()
		for s := range more {
			if n := len(r.views.View(named(service.MaxIdle + s)).Instances); n != each {
				t.Errorf("service %d has %d instances", s, n)
			}
		}
		if s := r.Stats(); s.Activations != service.MaxIdle || s.Grains != service.MaxIdle+more {
			t.Errorf("%+v", s)
		}
		time.Sleep(service.IdleTime + time.Second)
		if n := r.actors() - base; n != 1 || r.Stats().Activations != 0 {
			t.Errorf("%d actors, where only the guardian should be left: %+v", n, r.Stats())
		}
	})
}

// The real cluster finds a service by its identity.
func TestIdentityLookup(t *testing.T) {
	r := start(t, true)
	c := cluster.New()
	if err := c.StartStandalone(cluster.Config{Logger: slog.New(slog.DiscardHandler), Hosts: []cluster.Host{r.Host}}); err != nil {
		t.Fatal(err)
	}
	defer c.Stop(t.Context())
	r.SetSystem(c.System())
	r.do(naming.Register{Instance: instance(1, true)})
	pid := c.Activate(service.Kind, key.String())
	if info := r.inspect(); pid == nil || pid.Id != info.PID {
		t.Fatalf("the lookup finds %v, inspection %q", pid, info.PID)
	}
	if _, err := c.System().Root.RequestFuture(pid, &actor.Touch{}, time.Minute).Result(); err != nil {
		t.Error(err)
	}
	for _, identity := range []string{named(1).String(), named(2).String(), "no identity"} {
		if pid := c.Activate(service.Kind, identity); pid != nil {
			t.Errorf("%q: %v", identity, pid)
		}
		r.foreign = true // the first is unknown, the second is owned by another node
	}
}
