package service_test

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/service"
	"nactor/internal/naming"
)

// A change reaches local readers first, then the other nodes, then the caller.
func TestPublishedBeforeResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.holdAcks = true
		response := r.doAsync(naming.Register{Instance: instance(1, true)})
		synctest.Wait()
		if r.listed() != 1 || len(r.published) != 1 {
			t.Errorf("%d instances are listed, and %d changes published", r.listed(), len(r.published))
		}
		if len(response) > 0 {
			t.Error("responded before another node has the change")
		}
		r.release(&r.waiting)
		if err := <-response; err != nil {
			t.Error(err)
		}
		if r.batches != 0 {
			t.Error("an ephemeral instance is persisted")
		}
	})
}

// A heartbeat that restores health does not wait for the other nodes.
func TestHeartbeatDoesNotWaitForReplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, in := start(t, false), instance(1, true)
		in.Healthy = false
		r.do(naming.Register{Instance: in})
		r.holdAcks = true
		response := r.doAsync(naming.Beat{Addr: in.Addr()})
		synctest.Wait()
		if len(response) == 0 || len(r.published) != 2 {
			t.Errorf("%d responses, and %d changes published; want 1 and 2", len(response), len(r.published))
		}
		r.release(&r.waiting)
	})
}

func TestConcurrentRegistrations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		const n = 2000
		var wg sync.WaitGroup
		for i := range n {
			wg.Go(func() { r.do(naming.Register{Instance: instance(i, i%2 == 0)}) })
		}
		wg.Wait()
		if r.listed() != n || r.records != n/2 {
			t.Errorf("%d instances are listed, not %d; %d records are written, not %d", r.listed(), n, r.records, n/2)
		}
	})
}

// Concurrent commands are published as one batch, and each gets its own response.
func TestCommandsOfOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		responses := 0
		var requests []service.Request
		for i := range 100 {
			requests = append(requests, service.Request{
				Key: key, Command: naming.Register{Instance: instance(i, true)}, Version: naming.Version{Time: uint64(i) + 1, Node: 7},
				Reply: func(_ naming.Result, changes []naming.Registration, err error) {
					if err != nil || len(changes) != 1 || changes[0].Addr != instance(i, true).Addr() || changes[0].Version.Node != 7 {
						t.Errorf("response %d: %v, %v", i, changes, err)
					}
					responses++
				},
			})
		}
		r.DoAll(requests)
		synctest.Wait()
		if responses != 100 || len(r.published) != 1 {
			t.Errorf("%d responses, %d times published", responses, len(r.published))
		}
	})
}

// The node of a closed connection must not get its tombstone ahead of what the client has published
// since, also if the owner has withdrawn the publication already.
func TestClosedConnectionGetsNoTombstone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		p := naming.NewPublication(&naming.Client{ID: "old", Node: "b"}, naming.Version{Time: 5, Node: 7}, []*naming.Instance{instance(1, true)})
		r.do(naming.Publish{Publication: p})
		orphaned := naming.NewPublication(p.Client, naming.Version{Time: 6, Node: 8}, nil)
		for i, tombstone := range []*naming.Publication{orphaned, p.Withdrawal()} {
			r.DoAll([]service.Request{{From: "b", Key: key, Command: naming.Publish{Publication: tombstone, Closed: true},
				Reply: func(_ naming.Result, changes []naming.Registration, err error) {
					if err != nil || len(changes) > 0 {
						t.Errorf("response %d: %v, %v", i, changes, err)
					}
				}}})
			synctest.Wait()
		}
		if len(r.published) != 3 {
			t.Errorf("%d of 3 changes were replicated", len(r.published))
		}
	})
}

// A late or duplicate command does not undo a later one.
func TestLateCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		in := instance(1, true)
		send := func(at uint64, cmd naming.Command) (sent []naming.Registration) {
			r.DoAll([]service.Request{{Key: key, Command: cmd, Version: naming.Version{Time: at, Node: 7},
				Reply: func(_ naming.Result, changes []naming.Registration, err error) {
					if err != nil {
						t.Error(err)
					}
					sent = changes
				}}})
			synctest.Wait()
			return sent
		}
		register, deregister := naming.Register{Instance: in}, naming.Deregister{Addr: in.Addr(), Ephemeral: true}
		send(5, register)
		send(7, register)
		if send(6, deregister); r.listed() != 1 {
			t.Error("a deregistration undid a later registration")
		}
		send(9, deregister)
		if sent := send(8, register); r.listed() != 0 || len(sent) != 1 || sent[0].Version.Time != 9 || sent[0].Health != naming.Expired {
			t.Errorf("%d instances are listed, the sender learns of %v", r.listed(), sent)
		}
		r.Beats(key, []service.Heartbeat{{Addr: in.Addr(), At: r.clock.Now()}})
		if res := r.do(naming.Beat{Addr: in.Addr()}); res.Known || r.listed() != 0 {
			t.Error("a heartbeat revived a deregistered instance")
		}
		// A deregistration arrives before its registration, which is still in flight.
		other := instance(2, true)
		send(21, naming.Deregister{Addr: other.Addr(), Ephemeral: true})
		if send(20, naming.Register{Instance: other}); r.listed() != 0 {
			t.Error("a registration was applied after the deregistration that overtook it")
		}
	})
}

// A full heartbeat that arrives just after the deregistration must not register the instance again.
func TestHeartbeatOvertakenByDeregistration(t *testing.T) {
	for _, standalone := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := start(t, standalone)
			in := instance(1, true)
			beat := naming.Beat{Addr: in.Addr(), Instance: in}
			r.do(naming.Register{Instance: in})
			r.do(naming.Deregister{Addr: in.Addr(), Ephemeral: true})
			if res := r.do(beat); !res.Known || r.listed() != 0 {
				t.Errorf("%+v, and %d instances are listed", res, r.listed())
			}
			time.Sleep(time.Second)
			if r.do(beat); r.listed() != 1 {
				t.Error("a client that keeps sending heartbeats is not listed")
			}
			time.Sleep(naming.DefaultDeleteTimeout + time.Second)
			if r.listed() != 0 {
				t.Error("it did not expire")
			}
			if r.do(beat); r.listed() != 1 {
				t.Error("a client that resumes after expiring is not listed after its first heartbeat")
			}
		})
	}
}

// The same when a mirrored instance has replaced the instance.
func TestHeartbeatOvertakenByABridge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		in, mirrored := instance(1, true), instance(1, true)
		mirrored.Client = naming.MirrorClient("here")
		beat := naming.Beat{Addr: in.Addr(), Instance: in}
		r.do(naming.Register{Instance: in})
		r.do(naming.Register{Instance: mirrored})
		r.do(naming.Deregister{Addr: in.Addr(), Ephemeral: true})
		if res := r.do(beat); !res.Known || !r.views.View(key).Instances[0].Client.IsMirror() {
			t.Errorf("%+v, and listed %+v", res, r.views.View(key).Instances[0])
		}
		time.Sleep(time.Second)
		if r.do(beat); r.views.View(key).Instances[0].Client != nil {
			t.Error("a client that keeps sending heartbeats is not listed")
		}
	})
}

// The owner times out instances. A forwarded heartbeat counts from when the other node received it.
func TestMissedHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		in := instance(1, true)
		r.do(naming.Register{Instance: in})
		time.Sleep(10 * time.Second)
		r.Beats(key, []service.Heartbeat{{Addr: in.Addr(), At: r.clock.Now().Add(-4 * time.Second)}})
		for _, step := range []struct {
			wait    time.Duration
			listed  int
			healthy bool
		}{
			{naming.DefaultBeatTimeout - 5*time.Second, 1, true},
			{2 * time.Second, 1, false},
			{naming.DefaultDeleteTimeout - naming.DefaultBeatTimeout, 0, false},
		} {
			time.Sleep(step.wait)
			if r.listed() != step.listed || step.listed > 0 && r.views.View(key).Instances[0].Healthy != step.healthy {
				t.Errorf("after %v more: %d are listed, %v", step.wait, r.listed(), r.views.View(key).Instances)
			}
		}
	})
}

// An instance without heartbeats is removed even if the clock goes back just as it times out.
func TestMissedHeartbeatsWhileTheClockGoesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.do(naming.Register{Instance: instance(1, true)})
		r.base.mu.Lock()
		r.base.at = r.base.Clock.Now().Add(naming.DefaultBeatTimeout)
		r.base.mu.Unlock()
		time.Sleep(naming.DefaultDeleteTimeout + 2*time.Second)
		if r.listed() != 0 {
			t.Error("the instance never expires")
		}
	})
}

// Heartbeats that bypass the grain keep an instance healthy, even if some of them are late.
func TestHeartbeatsBypassTheGrain(t *testing.T) {
	for _, standalone := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := start(t, standalone)
			in := instance(1, true)
			r.do(naming.Register{Instance: in})
			for i := range 30 {
				pause := naming.DefaultBeatInterval
				if i%5 == 0 {
					pause = naming.DefaultBeatTimeout - time.Millisecond
				}
				time.Sleep(pause)
				if i%3 == 0 { // some clients register again
					r.do(naming.Register{Instance: instance(1, true)})
				} else if res := r.do(naming.Beat{Addr: in.Addr()}); !res.Known {
					t.Errorf("heartbeat %d: %+v", i, res)
				}
				if !r.views.View(key).Instances[0].Healthy {
					t.Fatalf("it is unhealthy after heartbeat %d", i)
				}
			}
			changed := instance(1, true)
			changed.Weight = 7
			r.do(naming.Register{Instance: changed})
			if now := r.views.View(key).Instances[0]; now.Weight != 7 {
				t.Errorf("registered with another weight: %+v", now)
			}
			time.Sleep(naming.DefaultBeatTimeout + time.Second)
			if r.views.View(key).Instances[0].Healthy {
				t.Error("it is healthy without heartbeats")
			}
		})
	}
}

// An owner that is still syncing does not time out instances.
func TestNoTimeoutsBeforeSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.do(naming.Register{Instance: instance(1, true)})
		r.setSyncing(true)
		time.Sleep(time.Minute)
		if r.listed() != 1 || !r.views.View(key).Instances[0].Healthy {
			t.Error("the instance timed out during the sync")
		}
		r.setSyncing(false)
		time.Sleep(time.Second)
		if r.listed() != 0 {
			t.Error("the instance did not time out after the sync")
		}
	})
}

func TestPersistentIsVisibleOnceDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.slow = true
		persistent := r.doAsync(naming.Register{Instance: instance(1, false)})
		synctest.Wait()
		r.do(naming.Register{Instance: instance(2, true)}) // does not wait for the disk
		if r.listed() != 1 || len(persistent) > 0 {
			t.Errorf("%d instances are listed before the write", r.listed())
		}
		r.release(&r.writes)
		if err := <-persistent; err != nil || r.listed() != 2 {
			t.Errorf("%v, %d instances are listed", err, r.listed())
		}
	})
}

func TestFailedCommitIsUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.slow, r.storeErr = true, errors.New("disk is full")
		persistent := r.doAsync(naming.Register{Instance: instance(1, false)})
		synctest.Wait()
		r.do(naming.Register{Instance: instance(2, true)})
		storeErr := r.storeErr
		r.release(&r.writes)
		if err := <-persistent; !errors.Is(err, storeErr) {
			t.Errorf("the caller got %v", err)
		}
		r.storeErr = nil
		r.do(naming.Register{Instance: instance(1, false)})
		if r.records != 2 || r.listed() != 2 {
			t.Errorf("the retry was treated as a no-op: %d records, %d instances are listed", r.records, r.listed())
		}
	})
}

func TestServiceOfAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.foreign = true
		if err := <-r.doAsync(naming.Register{Instance: instance(1, true)}); !errors.Is(err, service.ErrMoved) ||
			r.listed() != -1 || r.Stats().Grains != 0 {
			t.Errorf("%v, %d instances are listed, %d grains are active", err, r.listed(), r.Stats().Grains)
		}
	})
}

func TestEmptyServiceRetires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		for range 3 {
			r.do(naming.Register{Instance: instance(1, true)})
			if n := r.Stats().Grains; n != 1 {
				t.Fatalf("%d grains are active", n)
			}
			r.do(naming.Deregister{Addr: instance(1, true).Addr(), Ephemeral: true})
			time.Sleep(naming.DefaultRules().EmptyServiceTTL + time.Second)
			if r.Stats().Grains != 0 || r.listed() != -1 {
				t.Errorf("%d grains are active, %d instances are listed", r.Stats().Grains, r.listed())
			}
		}
	})
}

func TestCallsDuringRetirementComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		rules := naming.DefaultRules()
		rules.EmptyServiceTTL = 0
		r.SetRules(rules)
		var wg sync.WaitGroup
		for i := range 8 {
			wg.Go(func() {
				for range 500 {
					r.do(naming.Register{Instance: instance(i, true)})
					r.do(naming.Deregister{Addr: instance(i, true).Addr(), Ephemeral: true})
				}
			})
		}
		wg.Wait()
		time.Sleep(time.Second)
		if n := r.Stats().Grains; n != 0 {
			t.Errorf("%d grains are active", n)
		}
	})
}

// A service that leaves publishes everything, returns its pending calls for a retry, and forwards
// the last heartbeat of each instance.
func TestRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.do(naming.Register{Instance: instance(1, true)})
		lastBeat := r.clock.Clock.Now()
		time.Sleep(3 * time.Second)
		r.slow = true
		persistent := r.doAsync(naming.Register{Instance: instance(2, false)})
		synctest.Wait()
		released := make(chan struct{})
		r.Release(key.Partition(), func() { close(released) })
		second := r.doAsync(naming.Register{Instance: instance(3, false)})
		synctest.Wait()
		select {
		case <-released:
			t.Error("released during a write")
		default:
		}
		r.release(&r.writes)
		<-released
		if err := <-persistent; err != nil {
			t.Errorf("the write in flight returned %v", err)
		}
		if err := <-second; !errors.Is(err, service.ErrMoved) {
			t.Errorf("the queued write returned %v", err)
		}
		if at, ok := r.forwarded[instance(1, true).Addr()]; !ok || at != lastBeat {
			t.Errorf("the forwarded last heartbeat is %v, want %v", at, lastBeat)
		}
		synctest.Wait() // the grain stops after its last reply
		if n := r.Stats().Grains; n != 0 {
			t.Errorf("%d grains are active", n)
		}
	})
}

// Instances still expire in a service that moves back to this node before its change of owner has
// finished.
func TestAdoptDuringRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.do(naming.Register{Instance: instance(1, true)})
		r.slow = true
		persistent := r.doAsync(naming.Register{Instance: instance(2, false)})
		synctest.Wait()
		r.Release(key.Partition(), func() {})
		r.Adopt(key.Partition())
		r.release(&r.writes)
		if err := <-persistent; err != nil {
			t.Error(err)
		}
		time.Sleep(naming.DefaultDeleteTimeout + time.Second)
		if n := r.listed(); n != 1 {
			t.Errorf("%d instances are listed", n)
		}
	})
}

// The removal of an override waits for the other nodes. A grain that leaves or fails meanwhile does
// not write it, because that could undo a write of the next grain.
func TestOverrideRemovalIsLeftToTheNextGrain(t *testing.T) {
	for name, meanwhile := range map[string]func(*rig){
		"it leaves": func(r *rig) { r.Release(key.Partition(), func() {}) },
		"it fails":  func(r *rig) { r.fail("health", 1); r.Changed(key) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, false)
				update := naming.Update{Addr: instance(1, true).Addr(), Ephemeral: true, Override: naming.Override{Weight: 2}}
				r.do(naming.Register{Instance: instance(1, true)})
				r.do(update)
				r.SetLayout(naming.Layout{Serves: naming.V1, DoubleWrite: true})
				synctest.Wait()
				r.holdAcks = true
				response := r.doAsync(update)
				synctest.Wait()
				meanwhile(r)
				synctest.Wait()
				r.release(&r.waiting)
				if err := <-response; !errors.Is(err, service.ErrMoved) || len(r.views.View(key).Overrides) != 1 {
					t.Errorf("the response is %v, and the overrides are %v", err, r.views.View(key).Overrides)
				}
			})
		})
	}
}

// In 1.x a client may be registered in two clusters, in 2.0 only in one. Its requests during the
// switch must not leave the grain with an instance that no replica lists.
func TestDeregisteredDuringASwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.useLayout(naming.Layout{Serves: naming.V1, DoubleWrite: true})
		one, two := instance(1, true), instance(1, true)
		one.Cluster, two.Cluster = "one", "two"
		r.do(naming.Register{Instance: one})
		r.do(naming.Register{Instance: two})
		r.views.SetDataModel(naming.V2) // the first step of SetLayout
		r.do(naming.Deregister{Addr: two.Addr(), Ephemeral: true})
		r.SetLayout(naming.Layout{Serves: naming.V2, DoubleWrite: true})
		listed := r.views.View(key).Find(one.Addr()) != nil
		if known := r.do(naming.Beat{Addr: one.Addr()}).Known; known != listed {
			t.Errorf("listed: %v, known to heartbeats: %v", listed, known)
		}
	})
}

// A 1.x client's deregistration does not remove an instance that a connection has published at the
// same address, on any node.
func TestDeregisteredBesideAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		in := instance(1, true)
		p := naming.NewPublication(&naming.Client{ID: "c", Node: "b"}, naming.Version{Time: 1}, []*naming.Instance{in})
		r.do(naming.Publish{Publication: p})
		r.do(naming.Register{Instance: instance(1, true)})
		r.do(naming.Deregister{Addr: in.Addr(), Ephemeral: true})
		if r.listed() != 1 {
			t.Errorf("%d instances are listed", r.listed())
		}
		r.do(naming.Publish{Publication: p.Withdrawal(), Closed: true})
		if r.listed() != 0 {
			t.Error("the instance is listed after its connection closed")
		}
	})
}
