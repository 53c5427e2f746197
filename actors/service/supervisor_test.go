package service_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/service"
	"nactor/internal/naming"
)

// The supervisor restarts a grain under the same PID. The grain keeps its instances and their
// timeouts. It also keeps a mirrored registration that is shadowed by the application's at the same
// address, which no replica has.
func TestSupervisorRestartsAGrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		mirrored := instance(2, true)
		mirrored.Client = naming.MirrorClient("b")
		for _, in := range []*naming.Instance{instance(1, true), mirrored, instance(2, true)} {
			r.do(naming.Register{Instance: in})
		}
		before := r.inspect()
		time.Sleep(5 * time.Second)
		if err := <-r.doAsync(naming.Register{}); err == nil {
			t.Fatal("a registration without an instance did not panic")
		}
		if after := r.inspect(); after.PID != before.PID || before.Restarts != 0 || after.Restarts != 1 || after.V2 != 2 {
			t.Errorf("before: %+v\nafter: %+v", before, after)
		}
		r.do(naming.Deregister{Addr: mirrored.Addr(), Ephemeral: true})
		if r.listed() != 2 {
			t.Error("the shadowed registration is lost")
		}
		time.Sleep(naming.DefaultBeatTimeout - 4*time.Second)
		if r.views.View(key).Instances[0].Healthy {
			t.Error("the restart reset the heartbeat timeout")
		}
	})
}

// A panic fails its own request and those in the same batch. No caller waits for a timeout, and the
// service resumes from the published view.
func TestPanicStaysInItsGrain(t *testing.T) {
	invalid := naming.Register{} // panics: it has no instance
	other := naming.Key{Namespace: "n", Group: "g", Name: "other"}
	for name, failure := range map[string]func(*rig) error{
		"in a command": func(r *rig) error { return <-r.doAsync(invalid) },
		"in the middle of a batch": func(r *rig) error {
			var failed, responses = error(nil), 0
			reply := func(_ naming.Result, _ []naming.Registration, err error) {
				failed, responses = errors.Join(failed, err), responses+1
			}
			r.DoAll([]service.Request{
				{Key: key, Command: naming.Register{Instance: instance(8, true)}, Reply: reply},
				{Key: key, Command: invalid, Reply: reply},
				{Key: key, Command: naming.Register{Instance: instance(9, true)}, Reply: reply},
			})
			synctest.Wait()
			if responses != 3 {
				r.t.Errorf("%d of 3 got a response", responses)
			}
			return failed
		},
		"while it publishes": func(r *rig) error {
			r.fail("replicas", 1)
			return <-r.doAsync(naming.Register{Instance: instance(9, true)})
		},
		"while it starts health checks": func(r *rig) error {
			r.do(naming.Register{Instance: instance(9, false)})
			synctest.Wait() // the grain responds before it starts the health check
			r.fail("health", 1)
			return <-r.doAsync(naming.SetHealth{Addr: instance(9, false).Addr(), Probe: true})
		},
		"during a data model switch": func(r *rig) error {
			synctest.Wait()
			r.fail("clock", 1)
			r.SetLayout(naming.Layout{Serves: naming.V1, DoubleWrite: true})
			synctest.Wait()
			return errors.New("no caller to fail")
		},
		"during activation": func(r *rig) error {
			third := naming.Key{Namespace: "n", Group: "g", Name: "third"}
			r.views.Load(naming.Saved{Key: third, Instances: []*naming.Instance{instance(1, false)}})
			r.fail("health", 11)
			for range 11 {
				r.Changed(third)
			}
			if _, err := r.Do(r.t.Context(), third, naming.Register{Instance: instance(2, true)}, naming.Version{}); err != nil {
				r.t.Errorf("the service does not recover: %v", err)
			}
			return errors.New("no caller to fail")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, false)
				r.do(naming.Register{Instance: instance(1, true)})
				if _, err := r.Do(t.Context(), other, naming.Register{Instance: instance(1, true)}, naming.Version{}); err != nil {
					t.Fatal(err)
				}
				before, started := r.views.View(other), time.Now()
				if err := failure(r); err == nil {
					t.Error("no error was returned")
				}
				if n := r.Stats().Restarts; n == 0 {
					t.Error("no restart was counted")
				}
				r.do(naming.Register{Instance: instance(2, true)})
				if v := r.views.View(key); v.Find(instance(1, true).Addr()) == nil || v.Find(instance(2, true).Addr()) == nil {
					t.Errorf("listed %v", v.Instances)
				}
				if !slices.Equal(r.views.View(other).Instances, before.Instances) {
					t.Error("another service was touched")
				}
				if d := time.Since(started); d > 0 {
					t.Errorf("a caller waited for %v", d)
				}
			})
		})
	}
}

// However often a service fails, it keeps its instances, and times them out even if it gets no more
// commands.
func TestRepeatedPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.do(naming.Register{Instance: instance(1, true)})
		for range 15 {
			if err := <-r.doAsync(naming.Register{}); err == nil {
				t.Fatal("a registration without an instance did not panic")
			}
		}
		if res := r.do(naming.Beat{Addr: instance(1, true).Addr()}); !res.Known {
			t.Error("the instance is forgotten")
		}
		time.Sleep(naming.DefaultDeleteTimeout + 2*time.Second)
		if r.listed() != 0 {
			t.Error("the instance never expires")
		}
	})
}

// A commit that was in flight when the grain failed is visible to its successor.
func TestCommitOutlivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.slow = true
		persistent := r.doAsync(naming.Register{Instance: instance(1, false)})
		synctest.Wait()
		if err := <-r.doAsync(naming.Register{}); err == nil {
			t.Fatal("a registration without an instance did not panic")
		}
		r.release(&r.writes)
		if err := <-persistent; err != nil || r.listed() != 1 {
			t.Errorf("%v, %d instances are listed", err, r.listed())
		}
		r.do(naming.Deregister{Addr: instance(1, false).Addr()})
		if r.records != 2 || r.listed() != 0 {
			t.Errorf("it cannot be deregistered: %d records, %d instances are listed", r.records, r.listed())
		}
	})
}

// A caller that waits for the store gets a response even if the grain fails again while handling
// the outcome.
func TestPanicWhileHandlingACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.slow = true
		persistent := r.doAsync(naming.Register{Instance: instance(1, false)})
		synctest.Wait()
		if err := <-r.doAsync(naming.Register{}); err == nil {
			t.Fatal("a registration without an instance did not panic")
		}
		r.fail("health", 1)
		r.release(&r.writes)
		synctest.Wait()
		if failed := r.Stats().Restarts; failed != 2 || len(persistent) == 0 {
			t.Errorf("after %d failures the caller has %d responses", failed, len(persistent))
		}
		if info, err := r.Inspect(t.Context(), key); err != nil || info.Mailbox != 0 {
			t.Errorf("%+v, %v", info, err)
		}
	})
}

func TestPanicDuringRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.slow = true
		r.doAsync(naming.Register{Instance: instance(1, false)})
		synctest.Wait()
		released := 0
		r.Release(key.Partition(), func() { released++ })
		r.fail("health", 1)
		r.release(&r.writes)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if stats := r.Stats(); released != 1 || stats.Restarts != 1 || stats.Grains != 0 {
			t.Errorf("released %d times: %+v", released, stats)
		}
	})
}

// A repair does not survive a restart of its grain. Otherwise the node would never be ready for
// 2.0.
func TestRepairEndsWithItsGrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.useLayout(naming.Layout{Serves: naming.V1, DoubleWrite: true})
		r.do(naming.Register{Instance: instance(1, true)})
		r.do(naming.InDataModel{DataModel: naming.V2, Command: naming.Deregister{Addr: instance(1, true).Addr(), Ephemeral: true}})
		if n, _ := r.Differing(); n != 1 {
			t.Fatalf("%d services differ after a repair", n)
		}
		if err := <-r.doAsync(naming.Register{}); err == nil { // without an instance
			t.Fatal("a registration without an instance did not panic")
		}
		r.do(naming.Register{Instance: instance(1, true)})
		if n, what := r.Differing(); n != 0 {
			t.Errorf("the data models still differ: %v", what)
		}
	})
}
