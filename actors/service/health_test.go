package service_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/internal/naming"
)

func probe(i int, healthy bool) naming.SetHealth {
	return naming.SetHealth{Addr: instance(i, false).Addr(), Healthy: healthy, Probe: true}
}

// inBothModes runs a test on a standalone server and on a node of a cluster, each with one persistent
// instance.
func inBothModes(t *testing.T, test func(*testing.T, *rig)) {
	for _, standalone := range []bool{true, false} {
		t.Run(fmt.Sprint("standalone=", standalone), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, standalone)
				r.do(register())
				test(t, r)
			})
		})
	}
}

// change changes the fakes while the grain is at rest.
func (r *rig) change(f func()) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// wantHealth checks the health of the first instance for readers and in the store.
func (r *rig) wantHealth(served, stored bool) {
	r.t.Helper()
	synctest.Wait()
	if in := r.views.View(key).Instances[0]; in.Healthy != served || (in.Healthy != in.Unsaved) != stored {
		r.t.Errorf("healthy: %v, in the store: %v; want %v, %v", in.Healthy, in.Healthy != in.Unsaved, served, stored)
	}
}

func TestResultIsServedAtOnceAndStoredWhenPossible(t *testing.T) {
	for name, obstruct := range map[string]func(r *rig, on bool){
		"full disk": func(r *rig, on bool) { r.storeErr = map[bool]error{true: errors.New("full")}[on] },
		"minority":  func(r *rig, on bool) { r.minority = on },
		"syncing":   func(r *rig, on bool) { r.syncing = on },
	} {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(t *testing.T, r *rig) {
				r.change(func() { obstruct(r, true) })
				r.do(probe(1, false))
				r.wantHealth(false, true)
				time.Sleep(time.Minute)
				r.wantHealth(false, true)
				r.change(func() {
					if obstruct(r, false); r.batches > 40 {
						t.Errorf("%d writes in a minute", r.batches)
					}
				})
				time.Sleep(3 * time.Second)
				r.wantHealth(false, false)
				r.do(probe(1, true))
				r.wantHealth(true, true)
				time.Sleep(2 * service.IdleTime)
				if n := r.Stats().Activations; n != 0 {
					t.Errorf("%d grains are still active", n)
				}
			})
		})
	}
}

func TestSlowWriteKeepsLaterResult(t *testing.T) {
	inBothModes(t, func(t *testing.T, r *rig) {
		r.change(func() { r.slow = true })
		r.do(probe(1, false))
		synctest.Wait()
		r.do(probe(1, true))
		r.release(&r.writes)
		r.wantHealth(true, true)
	})
}

func TestResultDoesNotUndoDeregistration(t *testing.T) {
	inBothModes(t, func(t *testing.T, r *rig) {
		r.change(func() { r.storeErr = errors.New("full") })
		r.do(probe(1, false))
		r.change(func() { r.storeErr, r.slow = nil, true })
		done := r.doAsync(deregister)
		time.Sleep(3 * time.Second) // the retry is due
		r.release(&r.writes)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); r.listed() > 0 {
			t.Error("the instance is back")
		}
	})
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.do(register())
		r.writeRemotely(nil, naming.Record{Kind: naming.RecordInstance, Key: key, Addr: persistent.Addr(), Delete: true})
		r.do(probe(1, false))
		if synctest.Wait(); r.listed() > 0 {
			t.Error("the instance that another owner deregistered is back")
		}
	})
}

func TestResultTakesTurnsWithClients(t *testing.T) {
	inBothModes(t, func(t *testing.T, r *rig) {
		r.change(func() { r.slow = true })
		r.doAsync(naming.Register{Instance: instance(2, false)})
		synctest.Wait()
		r.do(probe(1, false))
		for i := range 2 { // a client's write is always waiting
			r.doAsync(naming.Register{Instance: instance(3+i, false)})
			var write func()
			r.change(func() { write, r.writes = r.writes[0], r.writes[1:] })
			write()
			synctest.Wait()
		}
		r.wantHealth(false, false)
		r.release(&r.writes)
	})
}

func TestNewOwnerStoresResultOfTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.views.Apply([]naming.Record{stored})
		failed := naming.Registration{Addr: persistent.Addr(), Health: naming.Unhealthy, HealthTime: r.time.Timestamp()}
		r.views.Merge(key, []naming.Registration{failed}, replica.FromOwner, r.time.Timestamp)
		r.Adopt(key.Partition())
		r.wantHealth(false, false)
	})
}

// A record can overwrite a result in the replica, but not in the grain.
func TestRepeatedResultReachesReaders(t *testing.T) {
	inBothModes(t, func(t *testing.T, r *rig) {
		r.do(probe(1, false))
		synctest.Wait()
		r.views.Apply([]naming.Record{stored})
		r.do(probe(1, false))
		r.wantHealth(false, false)
	})
}

func TestMassFailureTakesFewWrites(t *testing.T) {
	const n = 2000
	inBothModes(t, func(t *testing.T, r *rig) {
		for i := range n {
			r.do(naming.Register{Instance: instance(i, false)})
		}
		r.change(func() { r.slow, r.batches = true, 0 })
		for i := range n {
			r.do(probe(i, false))
		}
		r.release(&r.writes)
		synctest.Wait()
		for _, in := range r.views.View(key).Instances {
			if in.Healthy || in.Unsaved {
				t.Fatalf("%+v", in)
			}
		}
		if r.batches > 5 {
			t.Errorf("%d writes", r.batches)
		}
	})
}

func TestFailingServicesLeaveRoomInTheStore(t *testing.T) {
	const n = 1500
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.slow = true
		keyOf := func(i int) naming.Key { return naming.Key{Namespace: "n", Group: "g", Name: fmt.Sprint(i)} }
		for i := range n {
			record := stored
			record.Key = keyOf(i)
			r.views.Apply([]naming.Record{record})
			if _, err := r.Do(t.Context(), record.Key, probe(1, false), naming.Version{}); err != nil {
				t.Fatal(err)
			}
		}
		r.change(func() {
			if len(r.writes) > n/2 {
				t.Errorf("%d writes are waiting", len(r.writes))
			}
		})
		r.release(&r.writes)
		time.Sleep(time.Second)
		for i := range n {
			if in := r.views.View(keyOf(i)).Instances[0]; in.Healthy || in.Unsaved {
				t.Fatalf("service %d: %+v", i, in)
			}
		}
	})
}

// The health of a persistent instance reaches another node through the store and through replication.
// However the two interleave, the nodes end with equal digests, without anti-entropy.
func TestStoredHealthConverges(t *testing.T) {
	set := func(healthy bool) naming.Command {
		return naming.SetHealth{Addr: probe(1, true).Addr, Healthy: healthy}
	}
	for name, script := range map[string]func(*rig){
		"checks": func(r *rig) {
			for _, healthy := range []bool{false, true, false} {
				r.do(probe(1, healthy))
				synctest.Wait()
			}
		},
		"an operator": func(r *rig) {
			r.do(naming.UpdateCluster{Cluster: naming.ClusterMeta{Name: "DEFAULT", Checker: naming.HealthChecker{Type: "NONE"}}})
			r.do(set(false))
			r.do(set(true))
		},
		"registered again before a result is stored": func(r *rig) {
			r.change(func() { r.minority = true })
			r.do(probe(1, false))
			r.do(register())
		},
	} {
		t.Run(name, func(t *testing.T) {
			var messages int
			for order := 0; order < 1<<messages; order++ { // a bit for each message: whether it is the store's
				synctest.Test(t, func(t *testing.T) {
					r := start(t, false)
					r.views.Resume()
					r.do(register())
					script(r)
					synctest.Wait()
					other := replica.New(r.base.Now, nil)
					other.Resume()
					other.Apply(r.log[0])
					log, changes := r.log[1:], r.published
					messages = len(log) + len(changes)
					for bits := order; len(log)+len(changes) > 0; bits >>= 1 {
						if len(changes) == 0 || len(log) > 0 && bits&1 == 1 {
							other.Apply(log[0])
							log = log[1:]
							continue
						}
						response := other.Merge(key, changes[0], replica.FromOwner, r.time.Timestamp).Newer
						changes = changes[1:]
						if applied := r.views.Merge(key, response, replica.AtOwner, r.time.Timestamp).Applied; len(applied) > 0 {
							changes = append(changes, applied)
						}
					}
					if p := key.Partition(); other.Checksum(p) != r.views.Checksum(p) {
						a, b := r.views.View(key).Instances[0], other.View(key).Instances[0]
						t.Fatalf("order %b: healthy is %v at the owner, and %v with a time %+d ns on the other node",
							order, a.Healthy, b.Healthy, int64(b.HealthTime-a.HealthTime))
					}
				})
			}
		})
	}
}
