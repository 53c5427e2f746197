package replica

import (
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

func service(k naming.Key) naming.Record {
	return naming.Record{Kind: naming.RecordService, Key: k, Service: &naming.ServiceMeta{}}
}

// The keys of a Java node's data are not validated, and "" also stands for all namespaces.
func TestServiceWithoutNamespace(t *testing.T) {
	s, key := New(func() naming.Instant { return 0 }, nil), naming.Key{Group: "g", Name: "a"}
	s.Apply([]naming.Record{service(key)})
	if got := slices.Collect(s.Services("")); !slices.Equal(got, []naming.Key{key}) {
		t.Errorf("all services: %v", got)
	}
}

func TestNames(t *testing.T) {
	s := New(func() naming.Instant { return 0 }, nil)
	for _, n := range []string{"b", "c", "a"} {
		s.Apply([]naming.Record{
			service(naming.Key{Namespace: "n1", Group: "g", Name: n}), service(naming.Key{Namespace: "n2", Group: n, Name: "x"}),
		})
	}
	names := func(ns string) (out string) {
		for k := range s.Services(ns) {
			out += k.Group + k.Name + " "
		}
		return
	}
	if got := names("n1") + names("n2") + names("n3") + names(""); got != "ga gb gc ax bx cx ga gb gc ax bx cx " {
		t.Errorf("%q", got)
	}
	s.Apply([]naming.Record{{Kind: naming.RecordService, Key: naming.Key{Namespace: "n1", Group: "g", Name: "b"}, Delete: true}})
	if got := names("n1"); got != "ga gc " {
		t.Errorf("%q", got)
	}
	if got := fmt.Sprint(s.Namespaces()); got != "[n1 n2]" {
		t.Error(got)
	}
}

// Pages of the index match those of a sorted list after any additions and removals.
func TestPagesOfNames(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var n names
	all := map[naming.Key]bool{} // true if the service has instances
	for range 3 * batch {
		k := naming.Key{Namespace: "n", Group: string(rune('a' + random.IntN(3))), Name: fmt.Sprint(random.IntN(2 * batch))}
		if random.IntN(4) > 0 {
			all[k] = random.IntN(3) > 0
			n.add(k, !all[k])
		} else {
			delete(all, k)
			n.remove(k)
		}
	}
	sorted := slices.SortedFunc(maps.Keys(all), naming.Key.Compare)
	list := n.services("n")
	for range 2 { // the iterator is reusable
		if got := slices.Collect(list); len(got) <= batch || !slices.Equal(got, sorted) {
			t.Fatalf("%d names, want %d", len(got), len(sorted))
		}
	}
	for range 200 {
		group, no, size := []string{"", "a", "b", "c", "d"}[random.IntN(5)], random.IntN(12)-1, random.IntN(batch/4)-1
		nonEmpty := random.IntN(2) == 0
		got, total := n.page("n", group, nonEmpty, no, size)
		if want, count := namingtest.PageOf(serviceList{sorted, all}, "n", group, nonEmpty, no, size); total != count ||
			!slices.Equal(got, want) {
			t.Fatalf("page %d of %d in %q, nonEmpty %v: %v of %d, want %v of %d", no, size, group, nonEmpty, got, total, want, count)
		}
	}
}

// serviceList is a plain list of services, the reference for the index.
type serviceList struct {
	keys     []naming.Key
	nonEmpty map[naming.Key]bool
}

func (l serviceList) Services(string) iter.Seq[naming.Key] { return slices.Values(l.keys) }
func (l serviceList) View(k naming.Key) *naming.View {
	var instances []*naming.Instance
	if l.nonEmpty[k] {
		instances = append(instances, nil)
	}
	return &naming.View{Instances: instances}
}

func BenchmarkNames(b *testing.B) {
	for _, size := range []int{10_000, 1_000_000} {
		var n names
		for i := range size {
			n.add(naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: fmt.Sprintf("service-%d", i)}, false)
		}
		b.Run(fmt.Sprintf("page of %d", size), func(b *testing.B) {
			for b.Loop() {
				n.page("public", "DEFAULT_GROUP", true, 500, 10)
			}
		})
		b.Run(fmt.Sprintf("scan of %d", size), func(b *testing.B) {
			for b.Loop() {
				naming.PageOf(n.services("public"), 1, 10)
			}
		})
		b.Run(fmt.Sprintf("add to %d", size), func(b *testing.B) {
			key := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "service-5000-new"}
			for b.Loop() {
				n.add(key, false)
				n.remove(key)
			}
		})
	}
}

func TestSubscribersAreNotifiedAndExpire(t *testing.T) {
	r := newRig(naming.V2)
	r.Apply([]naming.Record{service(key)})
	if len(r.notices) != 0 {
		t.Fatal("a notice without subscribers")
	}
	r.Subscribe(key, subscriber(1))
	r.checkConsistent(t)
	r.Subscribe(key, subscriber(1)) // refresh
	r.Subscribe(key, subscriber(2))
	r.Apply([]naming.Record{service(key)})
	if n := r.notices; len(n) != 3 || n[0].New.Addr.Port() != 1 || n[1].New.Addr.Port() != 2 || n[2].New != nil {
		t.Fatalf("%+v", n)
	}
	other := subscriber(1)
	other.Clusters = "c"
	r.Subscribe(key, other)
	if len(r.notices) != 4 || len(r.Subscribers(key)) != 3 { // one subscription per set of clusters
		t.Errorf("other clusters: %d notices, %v", len(r.notices), r.Subscribers(key))
	}
	r.clock = r.clock.Add(20 * time.Second)
	r.Subscribe(key, subscriber(2))
	r.clock = r.clock.Add(11 * time.Second)
	r.ExpireSubscribers(31 * time.Second)
	if n := r.Counts().Subscribers; n != 3 {
		t.Errorf("%d subscribers before the timeout", n)
	}
	r.ExpireSubscribers(30 * time.Second)
	if subs := r.Subscribers(key); len(subs) != 1 || subs[0].Addr.Port() != 2 || r.Counts().Subscribers != 1 {
		t.Errorf("after 31 s: %v, %+v", subs, r.Counts())
	}
	r.Apply([]naming.Record{{Kind: naming.RecordService, Key: key, Delete: true}})
	r.clock = r.clock.Add(30 * time.Second)
	r.ExpireSubscribers(29 * time.Second)
	sh := r.shard(key)
	if n := len(sh.entries) + len(sh.expiring); n != 0 {
		t.Errorf("%d entries leaked", n)
	}
}

// A change is returned once, and is not lost when services come and go between calls.
func TestTakeChanged(t *testing.T) {
	r := newRig(naming.V2)
	var same []naming.Key // of one partition
	for i := 0; len(same) < 3; i++ {
		if k := (naming.Key{Namespace: "n", Group: "g", Name: fmt.Sprint(i)}); k.Partition() == 0 {
			same = append(same, k)
		}
	}
	register := func(k naming.Key, at uint64) {
		r.Merge(k, []naming.Registration{ephemeral("1", "a", at).Registration()}, FromOwner, nil)
	}
	wantChanged := func(when string, want ...naming.Key) {
		t.Helper()
		got := maps.Collect(r.TakeChanged(false))
		if len(got) != len(want) || slices.ContainsFunc(want, func(k naming.Key) bool { return len(got[k]) != 1 }) {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	register(same[0], 1)
	register(same[1], 1)
	wantChanged("at first", same[0], same[1])
	wantChanged("without a change")
	for at := range uint64(2) {
		register(same[1], 2+at)
		wantChanged("after a change", same[1])
	}
	register(same[0], 2)
	for range 100 {
		r.Apply([]naming.Record{service(same[2])})
		r.Apply([]naming.Record{{Kind: naming.RecordService, Key: same[2], Delete: true}})
	}
	if n := len(r.shards[0].changed); n > 4 {
		t.Errorf("%d changes are tracked for 3 services", n)
	}
	wantChanged("after many services have come and gone", same[0], same[1])
	for _, ip := range []string{"3", "0", "2"} {
		r.Merge(same[0], []naming.Registration{ephemeral(ip, "a", 1).Registration()}, FromOwner, nil)
		wantChanged("without the instances that it had", same[0])
	}
}

func TestConcurrentUse(t *testing.T) {
	s := New(func() naming.Instant { return 0 }, nil)
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			for i := range uint64(500) {
				k := naming.Key{Namespace: "n", Group: "g", Name: fmt.Sprint(i % 50)}
				timestamp := func() uint64 { return i }
				s.Merge(k, []naming.Registration{ephemeral(fmt.Sprint(g), "a", 2*i+1).Registration()}, FromOwner, timestamp)
				s.Subscribe(k, subscriber(uint16(g+1)))
				s.View(k)
				for range s.Services("n") {
				}
				if i%10 == 0 {
					for range s.TakeChanged(i%7 == 0) {
					}
				}
				s.Registrations(k.Partition())
				if i < 250 {
					s.Merge(k, []naming.Registration{(&rig{}).tombstone(fmt.Sprint(g), "a", 2*i+2)}, FromOwner, timestamp)
				}
			}
		})
	}
	wg.Wait()
	(&rig{Views: s}).checkConsistent(t)
	if c := s.Counts(); c != (naming.Counts{Services: 50, Instances: 200, Subscribers: 200}) {
		t.Errorf("%+v", c)
	}
}

func subscriptionsLike(s *Views, pattern naming.Key) []naming.Subscription {
	list, _ := s.Subscriptions(naming.SubscriptionFilter{Service: pattern}, 0, 100)
	return list
}

// The query matches substrings of names and groups; the services need not exist.
func TestSubscribersLike(t *testing.T) {
	s := New(func() naming.Instant { return 1 }, nil)
	key := func(ns, group, name string) naming.Key { return naming.Key{Namespace: ns, Group: group, Name: name} }
	for _, k := range []naming.Key{
		key("n", "shop", "orders"), key("n", "shop", "other"), key("n", "g", "orders"), key("m", "shop", "orders"),
	} {
		s.Subscribe(k, naming.Subscriber{App: "udp"})
	}
	s.SubscribeConn(key("n", "shop", "orders"), naming.Subscriber{Connection: "c"})
	got := subscriptionsLike(s, key("n", "sho", "der"))
	if len(got) != 2 || got[0].Key != key("n", "shop", "orders") || got[1].Key != got[0].Key || got[0].Subscriber == got[1].Subscriber {
		t.Errorf("%+v", got)
	}
}

// A polling subscriber is listed, is not expected to confirm pushes, and does not replace the
// subscriber whose address it names.
func TestPollingSubscriber(t *testing.T) {
	r := newRig(naming.V2)
	r.Subscribe(key, subscriber(1))
	r.takeNotices()
	for _, port := range []uint16{1, 2} {
		polling := subscriber(port)
		polling.Polling = true
		r.Subscribe(key, polling)
	}
	if pushed := r.SubscriberAddresses(key); r.takeNotices() != 0 || len(subscriptionsLike(r.Views, key)) != 3 || len(pushed) != 1 || pushed[0].String() != subscriber(1).Addr.String() {
		t.Errorf("listed %v, pushed %v", subscriptionsLike(r.Views, key), pushed)
	}
}

// Clients may declare the same address, so deliveries go by the peer's.
func TestSubscriberIsListedByDeclaredAddress(t *testing.T) {
	r, sub := newRig(naming.V2), subscriber(1)
	sub.Connection, sub.Declared = "c", sub.Addr.Addr().Next()
	r.SubscribeConn(key, sub)
	if listed, pushed := subscriptionsLike(r.Views, key), r.SubscriberAddresses(key); listed[0].Addr.String() != "127.0.0.2:1" || pushed[0] != sub.Addr {
		t.Errorf("listed %v, pushed %v", listed, pushed)
	}
}

func TestOnUnavailable(t *testing.T) {
	r, called := newRig(naming.V2), false
	r.OnUnavailable(func(naming.Key, *naming.View, *naming.View) { called = true })
	connect := func() { r.SubscribeConn(key, naming.Subscriber{Connection: "c"}) }
	for _, step := range []struct {
		name string
		do   func()
		want bool
	}{
		{"a UDP subscriber", func() { r.Subscribe(key, subscriber(1)) }, true},
		{"its renewal", func() { r.Subscribe(key, subscriber(1)) }, false},
		{"its expiry", func() { r.clock++; r.ExpireSubscribers(0) }, true},
		{"a connection", connect, true},
		{"its end", func() { r.UnsubscribeConn(key, "c") }, true},
		{"the first instance", func() { r.merge(FromOwner, ephemeral("a", "", 1).Registration()) }, true},
		{"the second", func() { r.merge(FromOwner, ephemeral("b", "", 1).Registration()) }, false},
		{"a subscriber to them", connect, false},
		{"their loss", func() { r.merge(FromOwner, r.tombstone("a", "", 2), r.tombstone("b", "", 2)) }, true},
		{"a recovery", func() { r.merge(FromOwner, ephemeral("a", "", 3).Registration()) }, true},
	} {
		called = false
		if step.do(); called != step.want {
			t.Errorf("%s: called is %v", step.name, called)
		}
	}
}
