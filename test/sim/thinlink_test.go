package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/timeouts"
	"nactor/test/harness/listcheck"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// largeSize is the size of a large instance.
const largeSize = 15_000

// registry is a number of services with large instances.
type registry struct{ services, instances int }

func (r registry) bytes() int { return r.services * r.instances * largeSize }

// withLargeRegistries runs a script for registries that need longer at 1 Mbit/s than tombstones live.
func withLargeRegistries(t *testing.T, script func(*world, registry)) {
	tier.CI(t)
	for _, r := range []registry{{1, 600}, {12, 50}, {600, 1}} {
		t.Run(fmt.Sprint("services=", r.services), func(t *testing.T) {
			if r.services > 1 {
				tier.Full(t)
			}
			inWorld(t, *firstSeed, threeNodes, func(w *world) { script(w, r) })
		})
	}
}

// largeInstance returns an ephemeral instance that needs no heartbeats.
func largeInstance(i int) *naming.Instance {
	in := instance(fmt.Sprintf("10.1.%d.%d", i/250, i%250), true)
	in.Metadata = naming.MetadataOf(map[string]string{
		"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000", "m": fmt.Sprint(i, strings.Repeat("m", largeSize)),
	})
	return in
}

// fill registers the instances through a.
func (w *world) fill(r registry) {
	for _, key := range keys(r.services) {
		for i := range r.instances {
			w.must(w.node("a"), key, naming.Register{Instance: largeInstance(i)})
		}
	}
}

// churn runs f while clients of a and b write, also to the services of r. No write may fail, and
// none may wait unless c owns services.
func (w *world) churn(r registry, f func()) {
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		all := keys(r.services)
		for i := 0; !closed(done); i++ {
			in := instance(fmt.Sprint("10.2.0.", i/2%50), true)
			var cmd naming.Command = naming.Register{Instance: in}
			if i%2 == 1 {
				cmd = naming.Deregister{Addr: in.Addr(), Ephemeral: true}
			}
			if _, err := w.request(w.node("b"), all[i/2%len(all)], cmd); err != nil {
				w.violation("a write through b has failed: %v", err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}()
	defer func() { close(done); <-ended }()
	seen := w.probe(true, func() []*node { return []*node{w.node("a"), w.node("b")} }, f)
	if seen.failed > 0 || w.flags["c"].remote && seen.longest > gracefulLimit {
		w.violation("the clients of other nodes have noticed the thin link: %+v", seen)
	}
}

// expectSentOnce returns a function that checks that little more than size bytes were sent to c since this call.
func (w *world) expectSentOnce(size int) func() {
	before, began := w.net.Inbound("c"), time.Now()
	return func() {
		sent := w.net.Inbound("c") - before
		w.t.Logf("%d kB were sent for %d kB, in %v", sent/1000, size/1000, time.Since(began))
		if sent > size*3/2 {
			w.violation("%d kB were sent for %d kB", sent/1000, size/1000)
		}
	}
}

// A node gets each instance about once, from one peer or another, while clients go on changing the services.
func TestRegistryOverThinLink(t *testing.T) {
	withLargeRegistries(t, func(w *world, r registry) {
		w.startAll()
		w.loseAndAwaitLeader("c")
		w.fill(r)
		w.net.SetBandwidth("c", simnet.Megabit)
		defer w.expectNoBrokenLink()()
		w.churn(r, func() {
			defer w.expectSentOnce(r.bytes())()
			w.within(r.transferLimit(), "c has caught up", w.start("c").serving)
			w.expectComplete("c", r)
			w.expectServing(15 * time.Second)
		})
		w.awaitConvergence(mergeLimit, keys(r.services))
	})
}

// A burst of changes takes long to reach a node behind a thin link. That node works, and stays in the ring.
func TestBurstOverThinLink(t *testing.T) {
	withLargeRegistries(t, func(w *world, r registry) {
		w.flags["c"] = flags{remote: true}
		w.startAll()
		w.awaitNearLeader()
		w.net.SetBandwidth("c", simnet.Megabit)
		defer w.expectSentOnce(r.bytes())()
		w.fill(r)
		w.churn(r, func() {
			w.expectServing(r.transferLimit() / 2)
			w.must(w.node("c"), serviceKey("forwarded"), naming.Register{Instance: largeInstance(0)})
			w.expectServing(r.transferLimit() / 2)
			w.expectComplete("c", r)
		})
		w.awaitConvergence(mergeLimit, keys(r.services))
	})
}

// Removals wait behind a burst for longer than their tombstones live. The node that lacks them must not bring the instances back.
func TestRemovalsOverThinLink(t *testing.T) {
	tier.Full(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.flags["c"] = flags{remote: true}
		w.startAll()
		w.awaitNearLeader()
		r, key, a := registry{1, 900}, keys(1)[0], w.node("a")
		beating, connected := largeInstance(r.instances), instance("10.3.0.1", true)
		w.must(a, key, naming.Register{Instance: beating})
		conn := w.publish("a", key, connected)
		gone := func(name string) bool {
			n := w.node(name)
			return n.findInstance(key, beating.IP, true) == nil && n.findInstance(key, connected.IP, true) == nil
		}
		time.Sleep(time.Second)
		w.net.SetBandwidth("c", simnet.Megabit)
		w.fill(r)
		w.must(a, key, naming.Deregister{Addr: beating.Addr(), Ephemeral: true})
		conn.Close()
		time.Sleep(time.Second)
		w.holds(r.transferLimit(), "the instances stay removed", func() bool { return gone("a") && gone("b") })
		if !gone("c") {
			w.t.Error("c still lists a removed instance")
		}
	})
}

// A publication is never split, and may need longer than tombstones live.
func TestLargePublicationOverThinLink(t *testing.T) {
	tier.Full(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.startAll()
		w.loseAndAwaitLeader("c")
		r := registry{1, 500}
		var all []*naming.Instance
		for i := range r.instances {
			all = append(all, largeInstance(i))
		}
		w.publish("a", keys(1)[0], all...)
		w.net.SetBandwidth("c", simnet.Megabit)
		w.within(2*r.transferLimit(), "c has caught up", w.start("c").serving) // both peers send it
		w.expectComplete("c", r)
	})
}

// A publication that is withdrawn on its way arrives when its tombstone is over a minute old.
func TestLatePublicationStaysWithdrawn(t *testing.T) {
	tier.Full(t)
	inWorld(t, *firstSeed, fiveNodes, func(w *world) {
		w.flags["c"] = flags{remote: true}
		w.startAll()
		w.awaitNearLeader()
		r, key := registry{1, 700}, keys(1)[0]
		var all []*naming.Instance
		for i := range r.instances {
			all = append(all, largeInstance(i))
		}
		lists := func(name string) bool { return w.node(name).findInstance(key, all[0].IP, true) != nil }
		w.net.SetBandwidth("c", simnet.Megabit)
		conn := w.publish("a", key, all...)
		time.Sleep(2 * time.Second)
		conn.Close()
		w.within(r.transferLimit(), "the publication arrives", func() bool { return lists("c") })
		arrived := time.Now()
		w.holds(r.transferLimit(), "it is withdrawn, and stays so", func() bool {
			return !slices.ContainsFunc(fiveNodes, func(name string) bool {
				return lists(name) && (name != "c" || time.Since(arrived) > timeouts.Request)
			})
		})
	})
}

// publish registers instances through a new connection.
func (w *world) publish(through string, key naming.Key, instances ...*naming.Instance) naming.Connection {
	w.t.Helper()
	conn := w.node(through).Clients.Connect(naming.ConnectionInfo{
		ID: "1", Addr: netip.MustParseAddrPort("10.3.0.1:40000"), Changed: func(naming.Key, int) {}, Idle: func() time.Duration { return 0 },
	})
	if err := conn.Publish(w.t.Context(), key, instances); err != nil {
		w.t.Fatal(err)
	}
	return conn
}

// A node that stops goes on sending a backlog that it has left to anti-entropy.
func TestStopBehindThinLink(t *testing.T) {
	tier.Full(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.startAll()
		w.awaitProgress()
		c := w.node("c")
		owned := slices.DeleteFunc(keys(600), func(key naming.Key) bool { return w.owner(key) != c })[:72]
		w.net.SetBandwidth("c", simnet.Megabit)
		var writers sync.WaitGroup
		for _, key := range owned { // 17 s for both peers
			writers.Go(func() { w.must(c, key, naming.Register{Instance: largeInstance(0)}) })
		}
		writers.Wait()
		time.Sleep(8 * time.Second)
		c.leave()
		for _, key := range owned {
			w.within(mergeLimit, "a lists the instance of "+key.Name, func() bool { return w.node("a").findInstance(key, largeInstance(0).IP, true) != nil })
		}
	})
}

// Only b reaches c, and relays what a sends.
func TestThinLinkBehindRelay(t *testing.T) {
	tier.Full(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.flags["c"] = flags{remote: true}
		w.startAll()
		w.awaitNearLeader()
		w.net.Cut("a", "c")
		time.Sleep(listcheck.Relay)
		r := registry{12, 50}
		w.net.SetBandwidth("c", simnet.Megabit)
		defer w.expectSentOnce(r.bytes())()
		w.fill(r)
		w.churn(r, func() {
			w.expectServing(r.transferLimit())
			w.expectComplete("c", r)
		})
		w.awaitConvergence(mergeLimit, keys(r.services))
	})
}

// transferLimit is how long a node may need for r at 1 Mbit/s.
func (r registry) transferLimit() time.Duration {
	return time.Duration(r.bytes()) * time.Second / simnet.Megabit * 4 / 3
}

func (w *world) expectComplete(name string, r registry) {
	w.t.Helper()
	for _, key := range keys(r.services) {
		for i := range r.instances {
			if ip := largeInstance(i).IP; w.node(name).findInstance(key, ip, true) == nil {
				w.t.Fatalf("%s lacks %s of %s", name, ip, key.Name)
			}
		}
	}
}

func (w *world) expectServing(d time.Duration) {
	w.t.Helper()
	w.holds(d, "c serves, and the others know that", func() bool {
		return w.node("c").serving() && w.node("a").members().Find("c").Up() && w.node("b").members().Find("c").Up()
	})
}
