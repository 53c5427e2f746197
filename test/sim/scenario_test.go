package sim

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

var threeNodes = []string{"a", "b", "c"}

// failoverLimit is how long a dead node's services may be without an owner.
const failoverLimit = 3500 * time.Millisecond

func serviceKey(name string) naming.Key {
	return naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: name}
}

// keys returns the keys of n services.
func keys(n int) []naming.Key {
	var out []naming.Key
	for i := range n {
		out = append(out, serviceKey(fmt.Sprintf("s%d", i)))
	}
	return out
}

func instance(ip string, ephemeral bool) *naming.Instance {
	return &naming.Instance{
		IP: ip, Port: 8080, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral,
	}
}

// must executes a command that has to succeed.
func (w *world) must(n *node, key naming.Key, cmd naming.Command) naming.Result {
	w.t.Helper()
	r, err := w.request(n, key, cmd)
	if err != nil {
		w.t.Fatalf("%s: %T of %s: %v", n.name, cmd, key.Name, err)
	}
	return r
}

func (w *world) register(n *node, key naming.Key, ip string) {
	w.t.Helper()
	w.must(n, key, naming.Register{Instance: instance(ip, true)})
}

// findInstance returns the instance that a node lists at an address, or nil.
func (n *node) findInstance(key naming.Key, ip string, ephemeral bool) *naming.Instance {
	if v := n.Views.View(key); v != nil {
		return v.FindClient(ip, 8080, ephemeral)
	}
	return nil
}

// healthyEverywhere reports whether all serving nodes list the instance as healthy.
func (w *world) healthyEverywhere(key naming.Key, ip string) bool {
	return !slices.ContainsFunc(w.serving(), func(n *node) bool {
		in := n.findInstance(key, ip, true)
		return in == nil || !in.Healthy
	})
}

// awaitRing waits until a node's ring consists of exactly these owners.
func (w *world) awaitRing(name string, owners ...string) {
	w.t.Helper()
	w.within(15*time.Second, fmt.Sprintf("%s sees the ring of %v", name, owners), func() bool {
		return slices.Equal(w.node(name).members().Ring().Owners(), owners)
	})
}

func TestStart(t *testing.T) {
	tier.CI(t)
	for _, order := range [][]string{{"a", "b", "c"}, {"c", "a", "b"}, {"b", "c", "a"}} {
		for _, pause := range []time.Duration{0, 3 * time.Second} {
			inWorld(t, 1, threeNodes, func(w *world) {
				for _, name := range order {
					w.start(name)
					time.Sleep(pause)
				}
				took := w.within(10*time.Second, "all nodes are serving", func() bool { return len(w.serving()) == 3 })
				w.t.Logf("order %v, %v apart: all serving %v after the last start", order, pause, took+pause)
				w.awaitConvergence(5*time.Second, nil)
			})
		}
	}
}

func TestOwnerDies(t *testing.T) {
	inWorld(t, 2, threeNodes, func(w *world) {
		w.startAll()
		all := keys(40)
		for i, key := range all {
			w.register(w.node(threeNodes[i%3]), key, "10.1.0.1")
		}
		w.within(time.Second, "every node lists every instance", func() bool {
			return !slices.ContainsFunc(all, func(key naming.Key) bool { return !w.healthyEverywhere(key, "10.1.0.1") })
		})
		dead := w.owner(all[0])
		w.kill(dead.name)
		killed := time.Now()
		for _, n := range w.serving() {
			for _, key := range all {
				if n.findInstance(key, "10.1.0.1", true) == nil {
					w.t.Errorf("%s lost %s when its owner died", n.name, key.Name)
				}
			}
		}
		for _, n := range w.serving() {
			w.within(failoverLimit-time.Since(killed), "writes recover at "+n.name, func() bool {
				ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
				defer cancel()
				_, err := n.Services.Router.Do(ctx, all[0], naming.Register{Instance: instance("10.1.0.2", true)})
				return err == nil
			})
		}
		w.t.Logf("writes recovered after %v", time.Since(killed))
		for _, key := range all {
			if !w.healthyEverywhere(key, "10.1.0.1") {
				w.t.Errorf("%s is not listed as healthy everywhere", key.Name)
			}
		}
		w.awaitConvergence(2*time.Second, all)
		w.restart(dead.name)
		for _, key := range all {
			if !w.healthyEverywhere(key, "10.1.0.1") {
				w.t.Errorf("%s is not listed as healthy everywhere after the restart", key.Name)
			}
		}
		w.awaitConvergence(2*time.Second, all)
	})
}

// Soon after an owner has died, re-registering existing instances through any node is as fast as
// before.
func TestRepeatedRegistrationsAfterOwnerDies(t *testing.T) {
	tier.CI(t)
	kills := 20
	if !tier.IsFull {
		kills = 3
	}
	inWorld(t, 4, threeNodes, func(w *world) {
		w.startAll()
		all := keys(40)
		registerAll := func() (slowest time.Duration) {
			for i, key := range all {
				for _, n := range w.serving() {
					begun := time.Now()
					w.register(n, key, fmt.Sprintf("10.1.0.%d", i))
					slowest = max(slowest, time.Since(begun))
				}
			}
			return slowest
		}
		registerAll()
		worst := time.Duration(0)
		for i := range kills {
			dead := w.owner(all[i])
			w.kill(dead.name)
			time.Sleep(3 * time.Second)
			for range 10 {
				worst = max(worst, registerAll())
				time.Sleep(100 * time.Millisecond)
			}
			w.restart(dead.name)
		}
		w.t.Logf("%d kills: slowest registration took %v", kills, worst)
		if worst > 100*time.Millisecond {
			w.t.Errorf("a registration took %v", worst)
		}
	})
}

func TestPartitionUnion(t *testing.T) {
	tier.CI(t)
	for _, isolated := range threeNodes {
		inWorld(t, 3, threeNodes, func(w *world) {
			w.startAll()
			all := keys(12)
			for _, key := range all[:6] {
				w.register(w.node("a"), key, "10.1.0.1")
			}
			time.Sleep(time.Second)
			others := w.others(isolated)
			w.net.Partition([]string{isolated}, others)
			w.awaitRing(isolated, isolated)
			w.awaitRing(others[0], others...)
			w.awaitRing(others[1], others...)
			for _, key := range all {
				w.register(w.node(isolated), key, "10.1.0.2")
				w.register(w.node(others[0]), key, "10.1.0.3")
			}
			w.net.Heal()
			for _, name := range threeNodes {
				w.awaitRing(name, threeNodes...)
			}
			took := w.within(5*time.Second, "all nodes list both sides' registrations", func() bool {
				return !slices.ContainsFunc(all, func(key naming.Key) bool {
					return !w.healthyEverywhere(key, "10.1.0.2") || !w.healthyEverywhere(key, "10.1.0.3")
				})
			})
			w.t.Logf("%s isolated: both sides' registrations are listed %v after the ring merged", isolated, took)
			for _, key := range all[:6] {
				if !w.healthyEverywhere(key, "10.1.0.1") {
					w.t.Errorf("%s: the instance registered before the partition is missing on some node", key.Name)
				}
			}
			w.awaitConvergence(10*time.Second, all)
		})
	}
}

// An instance deregistered on one side of a partition is not resurrected by the other side.
func TestDeregisterDuringPartition(t *testing.T) {
	for _, isolated := range threeNodes {
		inWorld(t, 4, threeNodes, func(w *world) {
			w.startAll()
			all := keys(12)
			for _, key := range all {
				w.register(w.node("a"), key, "10.1.0.1")
				w.register(w.node("a"), key, "10.1.0.2")
			}
			time.Sleep(time.Second)
			others := w.others(isolated)
			w.net.Partition([]string{isolated}, others)
			w.awaitRing(isolated, isolated)
			w.awaitRing(others[0], others...)
			for _, key := range all {
				w.must(w.node(others[0]), key, naming.Deregister{Addr: instance("10.1.0.1", true).Addr(), Ephemeral: true})
			}
			w.net.Heal()
			for _, name := range threeNodes {
				w.awaitRing(name, threeNodes...)
			}
			w.awaitConvergence(10*time.Second, all)
			for _, key := range all {
				for _, n := range w.serving() {
					if n.findInstance(key, "10.1.0.1", true) != nil {
						w.t.Errorf("%s isolated: %s lists the deregistered instance of %s", isolated, n.name, key.Name)
					}
					if n.findInstance(key, "10.1.0.2", true) == nil {
						w.t.Errorf("%s isolated: %s does not list the remaining instance of %s", isolated, n.name, key.Name)
					}
				}
			}
		})
	}
}

// A new owner does not expire instances for heartbeats it could not have received: the timeout
// counts from the move. In the services that stay, it counts from the last heartbeat.
func TestMoveRestartsHeartbeatTimeout(t *testing.T) {
	const ip = "10.1.0.1"
	stay := func(*world) {}
	leave := func(w *world) { w.terminate("c") }
	join := func(w *world) {
		w.restart("c")
		for _, name := range w.names {
			w.awaitRing(name, threeNodes...)
		}
	}
	for name, tt := range map[string]struct{ prepare, afterBeat, move func(*world) }{
		"leave":                     {stay, stay, leave},
		"join":                      {leave, stay, join},
		"back to the earlier owner": {leave, join, leave},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 5, threeNodes, func(w *world) {
				w.startAll()
				time.Sleep(time.Second)
				all := keys(24)
				moving := slices.DeleteFunc(keys(24), func(key naming.Key) bool { return w.owner(key).name != "c" })
				if len(moving) == 0 || len(moving) == len(all) {
					w.t.Fatalf("%d of %d services move, want some", len(moving), len(all))
				}
				tt.prepare(w)
				lastBeat := time.Now()
				for _, key := range all {
					w.register(w.node("a"), key, ip)
				}
				tt.afterBeat(w)
				time.Sleep(5 * time.Second) // after 7.5 s the instances would be late, and get no new timeout
				moveBegan := time.Now()
				tt.move(w)
				moveEnded := time.Now()

				expect := func(at time.Time, healthy []naming.Key, when string) {
					time.Sleep(time.Until(at.Add(naming.DefaultBeatTimeout)))
					for _, n := range w.serving() {
						for _, key := range all {
							want := slices.Contains(healthy, key)
							if in := n.findInstance(key, ip, true); in == nil || in.Healthy != want {
								w.t.Fatalf("%s, %s lists %s in %s; want healthy: %v", when, n.name, render(n.Views.View(key)), key.Name, want)
							}
						}
					}
				}
				expect(lastBeat.Add(-100*time.Millisecond), all, "just within the timeout of the last heartbeat")
				expect(moveBegan.Add(-100*time.Millisecond), moving, "just within the timeout of the move")
				expect(moveEnded.Add(time.Second), nil, "after the timeout of the move")
			})
		})
	}
}

// Dead instances are not revived when their service moves away and back to a freshly started
// process.
func TestMoveKeepsMissedHeartbeats(t *testing.T) {
	inWorld(t, 5, threeNodes, func(w *world) {
		w.startAll()
		all := keys(12)
		for _, key := range all {
			w.register(w.node("a"), key, "10.1.0.1")
		}
		time.Sleep(naming.DefaultBeatTimeout + time.Second)
		gone := w.owner(all[0]).name
		w.node(gone).leave()
		w.within(5*time.Second, "two nodes are serving", func() bool { return len(w.serving()) == 2 })
		w.start(gone)
		w.within(5*time.Second, "three nodes are serving", func() bool { return len(w.serving()) == 3 })
		w.within(naming.DefaultDeleteTimeout/2+2*time.Second, "all instances are gone", func() bool {
			return !slices.ContainsFunc(w.serving(), func(n *node) bool {
				return slices.ContainsFunc(all, func(key naming.Key) bool { return n.findInstance(key, "10.1.0.1", true) != nil })
			})
		})
	})
}

// A node that was partitioned catches up on all changes when it returns.
func TestSlowPeer(t *testing.T) {
	tier.CI(t)
	inWorld(t, 6, threeNodes, func(w *world) {
		w.startAll()
		all := keys(12)
		for _, key := range all {
			w.register(w.node("a"), key, "10.1.0.1")
		}
		for _, name := range []string{"a", "b"} {
			w.net.Block("c", name, simnet.ActorPort, simnet.Discard)
			w.net.Block(name, "c", simnet.ActorPort, simnet.Discard)
		}
		w.awaitRing("a", "a", "b")
		const changes = 2000
		in := instance("10.1.0.2", true)
		for i := range changes {
			next := *in
			next.Weight = float64(i%2 + 1)
			w.must(w.node("a"), all[i%len(all)], naming.Register{Instance: &next})
		}
		if w.node("c").findInstance(all[0], "10.1.0.2", true) != nil {
			w.t.Fatal("c received the changes despite the partition")
		}
		w.net.Heal()
		w.awaitRing("a", threeNodes...)
		w.awaitRing("c", threeNodes...)
		took := w.awaitConvergence(15*time.Second, all)
		w.t.Logf("the slow node converged %v after it is back in the ring", took)
	})
}

// An acknowledged registration survives even if the node that acknowledged it dies immediately
// afterward.
func TestKillAfterAck(t *testing.T) {
	tier.CI(t)
	for seed := range uint64(8) {
		inWorld(t, 100+seed, threeNodes, func(w *world) {
			w.startAll()
			all := keys(60)
			w.net.Delay(2*time.Millisecond, time.Millisecond)
			acked := make(chan naming.Key, len(all))
			victim := w.node(w.anyNode())
			for _, key := range all {
				w.wg.Go(func() {
					time.Sleep(w.randDuration(0, 10*time.Millisecond))
					if _, err := w.request(victim, key, naming.Register{Instance: instance("10.1.0.1", true)}); err == nil {
						acked <- key
					}
				})
			}
			time.Sleep(time.Duration(4+2*seed) * time.Millisecond)
			w.trace("crash %s", victim.name)
			victim.host.Crash()
			victim.kill()
			w.wg.Wait()
			close(acked)
			var ackedKeys []naming.Key
			for key := range acked {
				ackedKeys = append(ackedKeys, key)
			}
			time.Sleep(failoverLimit + 4*time.Second)
			for _, key := range ackedKeys {
				if !w.healthyEverywhere(key, "10.1.0.1") {
					w.t.Errorf("seed %d: %s was acknowledged but is missing on some node", seed, key.Name)
				}
			}
			w.t.Logf("killed after %d acknowledgments", len(ackedKeys))
			w.awaitConvergence(5*time.Second, all)
		})
	}
}

// Persistent instances survive the simultaneous death of all nodes.
func TestPersistentSurvives(t *testing.T) {
	inWorld(t, 7, threeNodes, func(w *world) {
		w.startAll()
		all := keys(12)
		for i, key := range all {
			w.must(w.node(threeNodes[i%3]), key, naming.Register{Instance: instance("10.1.0.1", false)})
		}
		for _, name := range threeNodes {
			w.kill(name)
		}
		w.startAll()
		for _, key := range all {
			for _, n := range w.serving() {
				w.within(2*time.Second, n.name+" lists "+key.Name, func() bool { return n.findInstance(key, "10.1.0.1", false) != nil })
			}
		}
		w.awaitConvergence(12*time.Second, all)
	})
}
