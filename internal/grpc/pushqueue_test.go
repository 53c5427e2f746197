package grpc

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/test/harness/randtest"
)

// subscriber returns a client without a connection, subscribed to count services.
func subscriber(t testing.TB, r *rig, count int) (*client, []naming.Key) {
	t.Helper()
	c := newClient(r.server, &transport{id: "x"}, identity{})
	t.Cleanup(c.close)
	keys := make([]naming.Key, count)
	for i := range keys {
		keys[i] = naming.Key{Namespace: "public", Group: "g", Name: fmt.Sprint("s", i)}
		if err := c.addSubscription(keys[i], "", auth.Identity{}); err != nil {
			t.Fatal(err)
		}
	}
	return c, keys
}

// acknowledge acks the pending push of a service, if any.
func (c *client) acknowledge(key naming.Key) {
	c.mu.Lock()
	id := c.subs[key].pendingID
	c.mu.Unlock()
	c.handleAck(id, time.Now())
}

// provide registers the only instance of a cluster, without notifying subscribers.
func (r *rig) provide(key naming.Key, cluster string, enabled bool) {
	r.t.Helper()
	in := &naming.Instance{IP: "127.0.0.1", Port: int(cluster[0]), Cluster: cluster, Weight: 1, Enabled: enabled, Healthy: true, Ephemeral: true}
	if _, err := r.Do(r.t.Context(), key, naming.Register{Instance: in}); err != nil {
		r.t.Fatal(err)
	}
}

// A list without an available instance waits for the window, whatever made its push due.
func TestGapIsHeld(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "g", Name: "s"}
	causes := map[string]func(*client, time.Time){
		"a subscription": func(*client, time.Time) {},
		"a change":       func(c *client, _ time.Time) { c.serviceChanged(key, 1) },
		"a retry": func(c *client, now time.Time) {
			c.nextPush(now)
			c.nextPush(now.Add(ackTimeout))
		},
	}
	for name, makeDue := range causes {
		for _, recovers := range []bool{false, true} {
			r := newRig(t, nil)
			r.provide(key, "a", true)
			r.provide(key, "b", true)
			c, _ := subscriber(t, r, 0)
			c.addSubscription(key, "a", auth.Identity{})
			makeDue(c, time.Now().Add(time.Second))
			r.provide(key, "a", false)
			now := time.Now().Add(time.Minute)
			push, delay := c.nextPush(now)
			if push != nil || delay != defaultPushWindow || len(c.acks) != 0 {
				t.Fatalf("%s: pushed %v, next check in %v, %d pending acks", name, push != nil, delay, len(c.acks))
			}
			if recovers {
				r.provide(key, "a", true)
				c.serviceChanged(key, 1)
				delay = minCoalesceDelay
			}
			push, _ = c.nextPush(now.Add(delay))
			if push == nil || strings.Contains(string(push.payload().GetBody().GetValue()), `"ip"`) != recovers {
				t.Fatalf("%s, recovery %v: the current list is not pushed after %v", name, recovers, delay)
			}
			c.acknowledge(key)
			if push, _ := c.nextPush(now.Add(time.Hour)); push != nil {
				t.Errorf("%s, recovery %v: pushed twice", name, recovers)
			}
		}
	}
}

// The first change is pushed immediately, changes soon after it are coalesced into one push, and a
// change after a quiet period is pushed immediately again.
func TestPushWindow(t *testing.T) {
	r := newRig(t, nil)
	c, keys := subscriber(t, r, 1)
	r.provide(keys[0], "a", true)
	now := time.Now().Add(defaultPushWindow) // no later push is due for the subscription
	c.serviceChanged(keys[0], 1)
	if push, _ := c.nextPush(now); push == nil {
		t.Fatal("the first change is not pushed at once")
	}
	c.acknowledge(keys[0])
	for range 3 {
		c.serviceChanged(keys[0], 1)
		if push, delay := c.nextPush(now.Add(minCoalesceDelay / 2)); push != nil || delay != minCoalesceDelay/2 {
			t.Fatalf("pushed again too soon, or next check in %v", delay)
		}
	}
	if push, _ := c.nextPush(now.Add(minCoalesceDelay)); push == nil {
		t.Fatal("the coalesced changes are not pushed")
	}
	c.acknowledge(keys[0])
	if push, delay := c.nextPush(now.Add(time.Hour)); push != nil || delay < time.Minute {
		t.Fatalf("pushed without a change, or next check in %v", delay)
	}
	c.serviceChanged(keys[0], 1)
	if push, _ := c.nextPush(now.Add(time.Hour)); push == nil {
		t.Fatal("not pushed at once after a quiet period")
	}
}

func TestCoalesceDelay(t *testing.T) {
	for size, want := range map[int]time.Duration{
		0: minCoalesceDelay, 300: minCoalesceDelay, pushRate / 4: time.Second / 4, pushRate: defaultPushWindow, 100 * pushRate: defaultPushWindow,
	} {
		if got := coalesceDelay(size, 1, defaultPushWindow); got != want {
			t.Errorf("%d bytes: %v, want %v", size, got, want)
		}
	}
	few, many := coalesceDelay(2000, 20, defaultPushWindow), coalesceDelay(2000, 1000, defaultPushWindow)
	if few != minCoalesceDelay || many < 10*few {
		t.Errorf("%v for 20 subscribers and %v for 1,000, want the minimum and much more", few, many)
	}
	if got := coalesceDelay(300, 1, time.Millisecond); got != time.Millisecond {
		t.Errorf("%v, the window is 1 ms", got)
	}
}

// For any order of events: only changed subscriptions without a pending ack are pushed, no change
// is lost, and the queue stays consistent with the subscriptions.
func TestPushQueue(t *testing.T) {
	c, keys := subscriber(t, newRig(t, nil), 20)
	random := randtest.New(t)
	now := time.Now()
	changed := map[naming.Key]bool{}
	for range 20_000 {
		key := keys[random.IntN(len(keys))]
		switch random.IntN(5) {
		case 0:
			c.serviceChanged(key, 1)
			changed[key] = true
		case 1:
			c.acknowledge(key)
		case 2:
			now = now.Add(time.Duration(random.IntN(2000)) * time.Millisecond)
		case 3:
			if random.IntN(20) == 0 {
				c.removeSubscription(key)
				c.addSubscription(key, "", auth.Identity{})
				delete(changed, key)
			}
		case 4:
			before := make(map[naming.Key]string, len(keys))
			for k, sub := range c.subs {
				before[k] = sub.pendingID
			}
			if push, _ := c.nextPush(now); push != nil {
				i := slices.IndexFunc(keys, func(k naming.Key) bool { return c.subs[k].pendingID != "" && c.subs[k].pendingID != before[k] })
				if i < 0 {
					t.Fatal("a push without a pending ack")
				}
				delete(changed, keys[i])
			}
		}
		for k := range changed {
			if sub := c.subs[k]; sub.ticket == 0 {
				t.Fatalf("a change of %s was lost", k.Name)
			}
		}
		for i, sub := range c.serviceQueue.tree.Items() {
			idle := !sub.dirty && sub.pendingID == "" && sub.forceAt.IsZero()
			if !sub.queuedFor.Equal(sub.dueAt()) || c.subs[sub.key] != sub || idle {
				t.Fatalf("index %d holds %+v", i, sub)
			}
		}
	}
	// Every change is eventually pushed.
	for push, delay := c.nextPush(now); c.serviceQueue.first() != nil; push, delay = c.nextPush(now) {
		if push == nil {
			now = now.Add(delay)
		}
		for _, k := range keys {
			c.acknowledge(k)
		}
	}
	if len(c.acks) != 0 {
		t.Errorf("%d pending acks", len(c.acks))
	}
}

// Measures the cost per push for a client whose many subscriptions all change.
func BenchmarkPushes(b *testing.B) {
	for _, count := range []int{100, 10_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			r := newRig(b, nil)
			c, keys := subscriber(b, r, count)
			now := time.Now()
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				now = now.Add(time.Second)
				b.StartTimer()
				for _, k := range keys {
					c.serviceChanged(k, 1)
				}
				for push, _ := c.nextPush(now); push != nil; push, _ = c.nextPush(now) {
				}
				for _, k := range keys {
					c.acknowledge(k)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*count), "ns/push")
		})
	}
}

// Subscribing or resubscribing causes one push of the current state, at the end of the push window,
// even after an earlier push of a change. An unknown service is pushed only once its
// providers have had time to reconnect.
func TestPushAfterSubscription(t *testing.T) {
	r := newRig(t, nil)
	key := naming.Key{Namespace: "public", Group: "g", Name: "s0"}
	c, _ := subscriber(t, r, 1)
	if push, _ := c.nextPush(time.Now().Add(naming.ConnectionGrace / 2)); push != nil {
		t.Fatal("an unknown service is pushed within the grace period")
	}
	late, _ := subscriber(t, r, 1)
	if push, _ := late.nextPush(time.Now().Add(naming.ConnectionGrace)); push == nil {
		t.Fatal("the subscriber of an unknown service keeps its cached list")
	}
	if _, err := r.Do(t.Context(), key, naming.Register{Instance: &naming.Instance{IP: "10.0.0.1", Port: 80,
		Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}}); err != nil {
		t.Fatal(err)
	}
	expect := func(after time.Duration, want bool) {
		t.Helper()
		push, _ := c.nextPush(time.Now().Add(after))
		if got := push != nil; got != want {
			t.Fatalf("pushed %v, want %v", got, want)
		}
		if want && !strings.Contains(string(push.payload().GetBody().GetValue()), `"ip":"10.0.0.1"`) {
			t.Fatalf("pushed %s", push.payload().GetBody().GetValue())
		}
		c.acknowledge(key)
	}
	for range 2 {
		c.addSubscription(key, "", auth.Identity{})
		expect(0, false)
		expect(defaultPushWindow, true)
		expect(time.Hour, false)
	}
	c.addSubscription(key, "", auth.Identity{})
	c.serviceChanged(key, 1)
	expect(time.Second, true)
	expect(time.Hour, false)
	subscribed := time.Now()
	c, _ = subscriber(t, r, 1)
	c.serviceChanged(key, 1)
	if push, _ := c.nextPush(subscribed); push == nil { // it may overtake the response
		t.Fatal("a change after the subscription waits")
	}
	c.acknowledge(key)
	expect(defaultPushWindow, true)
	expect(time.Hour, false)
	c.addSubscription(key, "", auth.Identity{})
	c.removeSubscription(key)
	if push, _ := c.nextPush(time.Now().Add(time.Hour)); push != nil {
		t.Fatal("pushed after unsubscribing")
	}
}

func TestSubscriptionsAreBounded(t *testing.T) {
	c, keys := subscriber(t, newRig(t, nil), maxSubscriptions)
	if err := c.addSubscription(naming.Key{Namespace: "public", Group: "g", Name: "more"}, "",
		auth.Identity{}); errdefs.KindOf(err) != errdefs.KindRejected {
		t.Errorf("one more: %v", err)
	}
	if err := c.addSubscription(keys[0], "other", auth.Identity{}); err != nil {
		t.Errorf("existing subscription: %v", err)
	}
}
