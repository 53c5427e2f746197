package replication

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// Nodes converge despite lost, duplicated and reordered messages.
func TestNodesConverge(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := connect(t, seed, "a", "b", "c")
				n.setLossy(true)
				random := rand.New(rand.NewPCG(seed, 1))
				for range 300 {
					key := service(random.IntN(10))
					owner := n.nodes[n.nodes["a"].cfg.Owner(key.Partition())]
					owner.publish(key, random.IntN(5), naming.Health(random.IntN(3)), nil)
					time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond)
				}
				n.setLossy(false)
				time.Sleep(3 * time.Second)
				if err := n.converged(); err != nil {
					t.Error(err)
				}
				if !n.nodes["a"].Idle() || !n.nodes["a"].Synced() {
					t.Error("a is not idle and synced")
				}
			})
		})
	}
}

// A change is acknowledged once another node has merged it, not on arrival, and even while this
// node is busy merging.
func TestAcknowledgedMeansMerged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		time.Sleep(5 * time.Second)
		key, busy := a.owned(), make(chan struct{})
		a.changed = func(naming.Key) { <-busy }
		b.publish(key, 9, naming.Healthy, nil) // a merges a change to a service that it owns
		time.Sleep(100 * time.Millisecond)
		started, merged := time.Now(), make(chan bool, 1)
		a.publish(key, 1, naming.Healthy, func() {
			_, ok := b.views.Lookup(key, instance(1).Addr())
			merged <- ok
		})
		if !<-merged {
			t.Error("acknowledged before b has the change")
		}
		if d := time.Since(started); d > 100*time.Millisecond {
			t.Errorf("it is acknowledged after %v", d)
		}
		close(busy)
	})
}

// A new node gets the whole state of a peer, however large.
func TestDigestsInParts(t *testing.T) {
	for _, lossy := range []bool{false, true} {
		t.Run(fmt.Sprint("lossy ", lossy), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := connect(t, 7, "a")
				a := n.nodes["a"]
				long := naming.NewMetadata(naming.Pair{Key: "k", Value: string(make([]byte, 2000))})
				for i := range 2000 {
					r := a.publish(service(i/2), i, naming.Healthy, nil)
					r.Instance.Metadata = long
				}
				b := n.start("b", time.Minute, []string{"a"})
				var parts atomic.Int64
				n.onSend = func(_, _ string, m proto.Message) {
					if k, ok := m.(*actorpb.Known); ok && len(k.Services) > 0 {
						parts.Add(1)
						if size := proto.Size(k); size > 2*messageSize {
							t.Errorf("a message of %d bytes", size)
						}
					}
				}
				n.setLossy(lossy)
				a.setPeers("a", "b")
				b.setPeers("a", "b")
				time.Sleep(time.Millisecond)
				if b.Synced() || b.SyncedWith("a") {
					t.Error("b reports being synced too early")
				}
				for started := time.Now(); !b.SyncedWith("a"); time.Sleep(10 * time.Millisecond) {
					if time.Since(started) > time.Minute {
						t.Fatal("b does not sync with a")
					}
				}
				if b.Synced() {
					t.Error("b does not wait for heartbeats that are in flight")
				}
				if err := n.converged(); err != nil {
					t.Error(err)
				}
				if parts.Load() < 4 {
					t.Errorf("%d messages", parts.Load())
				}
				time.Sleep(timeouts.NewOwnerGrace)
				if !b.Synced() {
					t.Error("b is not synced after the grace period")
				}
			})
		})
	}
}

// A node that was away for more changes than are kept compares digests instead.
func TestNodeThatIsTooFarBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second) // past the first anti-entropy round; the next is after the test
		n.dropTo("b")
		key := a.owned()
		for i := range maxLag + maxUnacked + 10 {
			a.publish(key, i%10, naming.Healthy, nil)
		}
		time.Sleep(time.Second)
		n.dropTo("")
		for i := range 10 { // later changes must not hide the gap
			a.publish(service(i), 11, naming.Healthy, nil)
		}
		time.Sleep(2 * time.Second)
		if err := n.converged(); err != nil {
			t.Error(err)
		}
	})
}

// A health check fails while the owner is still syncing with a third node. The others ignore the
// result, and compare again soon.
func TestHealthStateOfANewOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		b.views.Resume() // a starting node accepts every later result
		peers := []string{"a", "b"}
		for i := range 100 { // so that b does not pick a by chance
			peers = append(peers, fmt.Sprint("silent", i))
		}
		b.setPeers(peers...)
		time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second)
		key, in := a.owned(), instance(0)
		in.Ephemeral = false
		for _, d := range n.nodes {
			d.views.Apply([]naming.Record{{Kind: naming.RecordInstance, Key: key, Addr: in.Addr(), Instance: in}})
		}
		a.setPeers("a", "b", "c") // c does not respond
		unhealthy := in.Registration()
		unhealthy.Health, unhealthy.HealthTime = naming.Unhealthy, a.time.Timestamp()
		a.Publish(key, a.views.Merge(key, []naming.Registration{unhealthy}, replica.FromOwner, a.time.Timestamp).Applied, false, "")
		time.Sleep(100 * time.Millisecond)
		healthy := func(d *node) bool { return d.views.View(key).Instances[0].Healthy }
		if healthy(a) || !healthy(b) {
			t.Fatalf("healthy at a: %v, at b: %v", healthy(a), healthy(b))
		}
		time.Sleep(timeouts.MaxPause + 3*timeouts.NewOwnerGrace)
		if healthy(b) {
			t.Error("b lacks the owner's health check result")
		}
	})
}

// A node that was cut off has failed its checks. The others, whose checks passed, never had a change
// to replicate.
func TestReturningOwnerLearnsThatChecksPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		key, in := a.owned(), instance(0)
		in.Ephemeral = false
		for _, d := range n.nodes {
			d.views.Apply([]naming.Record{in.Record(key)})
			d.views.Resume()
			d.setPeers(d.id)
		}
		unhealthy := in.Registration()
		unhealthy.Health, unhealthy.HealthTime = naming.Unhealthy, a.time.Timestamp()
		time.Sleep(time.Minute)
		a.views.Merge(key, []naming.Registration{unhealthy}, replica.FromOwner, a.time.Timestamp)
		b.setPeers("a", "b")
		a.setPeers("a", "b")
		time.Sleep(2 * compareEvery)
		for id, d := range n.nodes {
			if !d.views.View(key).Instances[0].Healthy {
				t.Errorf("unhealthy at %s", id)
			}
		}
	})
}

// An unresponsive node is reported, and a sync with it times out.
func TestUnresponsiveNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a")
		a := n.nodes["a"]
		a.setPeers("a", "b")
		time.Sleep(timeouts.MaxPause)
		synctest.Wait()
		if a.unresponsive["b"] || a.Synced() {
			t.Error("reported unresponsive or synced before the timeout")
		}
		time.Sleep(timeouts.NewOwnerGrace + timeouts.RetryInterval)
		synctest.Wait()
		if !a.unresponsive["b"] || !a.Synced() || a.SyncedWith("b") {
			t.Errorf("unresponsive: %v, synced: %v", a.unresponsive["b"], a.Synced())
		}
		b := n.start("b", 0, []string{"a"})
		b.setPeers("a", "b")
		time.Sleep(2 * timeouts.RetryInterval)
		synctest.Wait()
		if a.unresponsive["b"] || !a.SyncedWith("b") {
			t.Error("b is not reported responsive and synced after it starts")
		}
	})
}
