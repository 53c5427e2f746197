package query_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorpb"
	"nactor/actors/actorstest"
	"nactor/actors/query"
	grain "nactor/actors/service"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
)

func service(i int) naming.Key {
	return naming.Key{Namespace: "n", Group: "g", Name: fmt.Sprint("s", i)}
}

func instance(i int) *naming.Instance {
	return &naming.Instance{
		IP: fmt.Sprint("10.0.0.", i), Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true,
	}
}

// startWithPeer starts a node "a" whose queries to node b are handled by respond.
func startWithPeer(t *testing.T, cfg actors.Config, respond func(request proto.Message) proto.Message) *actorstest.Node {
	var n *actorstest.Node
	n = actorstest.Start(t, cfg, func(to, inbox string, m proto.Message) {
		if inbox == query.Inbox && to == "b" {
			if a := respond(m); a != nil {
				n.Inboxes(nil)[query.Inbox]("b", a)
			}
		}
	})
	return n
}

// The result includes the subscribers of the other nodes that respond.
func TestSubscribersOfAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		subscribed := func(key naming.Key, ip string) naming.Subscription {
			return naming.Subscription{
				Key: key, Subscriber: naming.Subscriber{
					Addr: netip.MustParseAddrPort(ip + ":54321"), Agent: "Nacos-Go-Client:v1.1.6", App: "shop", Clusters: "a,b",
				},
			}
		}
		mine, theirs := subscribed(service(1), "10.0.0.1"), subscribed(service(1), "10.0.0.2")
		theirs.Connection = "c"
		var sent *actorpb.SubscribersAnswer
		n := startWithPeer(t, actors.Config{}, func(m proto.Message) proto.Message {
			switch m := m.(type) {
			case *actorpb.SubscribersQuery:
				if m.Like.Naming() == service(1) {
					return actorpb.FromSubscriptions(m.Id, []naming.Subscription{theirs})
				}
			case *actorpb.SubscribersAnswer:
				sent = m
			}
			return nil
		})
		n.SetTopology(actorstest.OwnedBy("a", "b", "silent"))
		n.Views.Subscribe(mine.Key, mine.Subscriber)
		n.Views.Subscribe(naming.Key{Namespace: "other", Group: "g", Name: "s1"}, mine.Subscriber)
		if got, _ := n.Querier.Subscriptions(t.Context(), naming.SubscriptionFilter{Service: service(1)}, false); !slices.Equal(got, []naming.Subscription{mine}) {
			t.Errorf("of this node: %v", got)
		}
		if got, _ := n.Querier.Subscriptions(t.Context(), naming.SubscriptionFilter{Service: service(1)}, true); !slices.Equal(got, []naming.Subscription{mine, theirs}) {
			t.Errorf("of all nodes: %v", got)
		}
		n.Inboxes(nil)[query.Inbox]("b", &actorpb.SubscribersQuery{Id: 7, Like: actorpb.FromKey(service(1))})
		synctest.Wait()
		if sent.GetId() != 7 || !slices.Equal(sent.Naming(), []naming.Subscription{mine}) {
			t.Errorf("node b received %v", sent)
		}
	})
}

// Each data model can be queried, including the one that is not serving.
func TestDataModels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := actorstest.Start(t, actors.Config{InitialLayout: naming.Layout{Serves: naming.V1, DoubleWrite: true}}, nil)
		do := func(i int, cmd naming.Command) {
			t.Helper()
			if _, err := n.Do(t.Context(), service(i), cmd); err != nil {
				t.Fatalf("%T: %v", cmd, err)
			}
		}
		has := func(x naming.DataModel, want ...int) {
			t.Helper()
			var keys []naming.Key
			for _, i := range want {
				keys = append(keys, service(i))
				if v, err := n.Querier.ViewIn(t.Context(), service(i), x); err != nil || v == nil || len(v.Instances) != 1 {
					t.Errorf("service %d in %v: %v, %v", i, x, v, err)
				}
			}
			for _, ns := range []string{"", "n"} {
				if got, err := n.Querier.ServicesIn(t.Context(), ns, x); err != nil || !slices.Equal(got, keys) {
					t.Errorf("namespace %q in %v: %v, %v, want %v", ns, x, got, err, keys)
				}
			}
		}
		do(1, naming.Register{Instance: instance(1)})
		has(naming.V1, 1)
		has(naming.V2, 1)

		// An operator writes to the non-serving data model.
		do(2, naming.InDataModel{DataModel: naming.V2, Command: naming.Register{Instance: instance(2)}})
		time.Sleep(time.Second)
		has(naming.V1, 1)
		has(naming.V2, 1, 2)
		if c := n.Census(n.Host.Repaired()); !slices.Equal(c.OnlyV2, []string{"n##g@@s2"}) {
			t.Errorf("Census().OnlyV2: %v", c.OnlyV2)
		}
		if count, d := n.Host.Differing(); count != 1 || len(d) != 1 || len(d[0].Differences) != 2 {
			t.Errorf("%d services differ: %+v", count, d)
		}
		time.Sleep(fsm.RepairTime)
		has(naming.V2, 1)
		if count, _ := n.Host.Differing(); count != 0 || n.Stats().Grains != 1 {
			t.Errorf("after the repair: %d differ, %d active", count, n.Stats().Grains)
		}

		do(3, naming.InDataModel{DataModel: naming.V1, Command: naming.Register{Instance: instance(3)}})
		has(naming.V1, 1, 3)
	})
}

func TestUnmaintainedDataModel(t *testing.T) {
	for _, tt := range []struct {
		layout naming.Layout
		x      naming.DataModel
	}{{naming.Layout{Serves: naming.V1}, naming.V2}, {naming.Layout{Serves: naming.V2}, naming.V1}} {
		t.Run(tt.x.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := actorstest.Start(t, actors.Config{InitialLayout: tt.layout}, nil)
				if _, err := n.Do(t.Context(), service(1), naming.Register{Instance: instance(1)}); err != nil {
					t.Fatal(err)
				}
				if v, err := n.Querier.ViewIn(t.Context(), service(1), tt.x); v != nil || err != nil {
					t.Errorf("%v, %v", v, err)
				}
				if all, err := n.Querier.ServicesIn(t.Context(), "n", tt.x); len(all) > 0 || err != nil {
					t.Errorf("%v, %v", all, err)
				}
				for _, i := range []int{1, 2} {
					_, err := n.Do(t.Context(), service(i), naming.InDataModel{
						DataModel: tt.x, Command: naming.Deregister{Addr: instance(1).Addr(), Ephemeral: true},
					})
					if errdefs.KindOf(err) != errdefs.KindInvalid {
						t.Errorf("service %d: %v", i, err)
					}
				}
			})
		})
	}
}

// Listing the non-serving data model includes the services of other nodes.
func TestDataModelsOfOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var response *actorpb.StructureAnswer
		n := startWithPeer(t, actors.Config{
			InitialLayout: naming.Layout{Serves: naming.V1, DoubleWrite: true},
		}, func(m proto.Message) proto.Message {
			if q, ok := m.(*actorpb.StructureQuery); ok && response != nil {
				a := proto.Clone(response).(*actorpb.StructureAnswer)
				a.Id = q.Id
				return a
			}
			return nil
		})
		n.SetTopology(actorstest.OwnedBy("b", "b"))
		for i := range 3 {
			n.Views.Load(naming.Saved{Key: service(i), Meta: &naming.ServiceMeta{}})
		}
		if _, err := n.Querier.ServicesIn(t.Context(), "n", naming.V2); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("without a response: %v", err)
		}
		response = &actorpb.StructureAnswer{}
		if all, err := n.Querier.ServicesIn(t.Context(), "n", naming.V2); err != nil || len(all) != 3 {
			t.Errorf("of an owner that runs as 1.x: %v, %v", all, err)
		}
		response = &actorpb.StructureAnswer{
			Missing: []*actorpb.Key{actorpb.FromKey(service(1))}, Repaired: []*actorpb.View{actorpb.FromView(&naming.View{Key: service(7)})},
		}
		want := []naming.Key{service(0), service(2), service(7)}
		if all, err := n.Querier.ServicesIn(t.Context(), "n", naming.V2); err != nil || !slices.Equal(all, want) {
			t.Errorf("%v, %v, want %v", all, err, want)
		}
	})
}

// A node's rate includes the actors that it does not list.
func TestRateOfNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startWithPeer(t, actors.Config{}, func(m proto.Message) proto.Message {
			if q, ok := m.(*actorpb.ActorsQuery); ok {
				return &actorpb.ActorsAnswer{Id: q.Id, Total: 5, Rate: new(uint64(9)), Actors: []*actorpb.Activation{{Stats: &actorpb.ActorStats{Rate: 7}}}}
			}
			return nil
		})
		n.SetTopology(actorstest.OwnedBy("a", "b"))
		var clients sync.WaitGroup
		defer clients.Wait()
		for s := range 15 { // each counts as one heartbeat in 5 s
			clients.Go(func() {
				time.Sleep(time.Second / 2)
				if _, err := n.Do(t.Context(), service(s), naming.Register{Instance: instance(1)}); err != nil {
					t.Error(err)
				}
			})
		}
		got := n.Querier.Actors(t.Context(), query.Filter{Sort: "rate", Limit: 1}).Nodes
		want := map[string]query.Share{"a": {Total: 15, Rate: 3}, "b": {Total: 5, Rate: 9}}
		if !maps.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// An actor is found on whichever node hosts it.
func TestActorsOfOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startWithPeer(t, actors.Config{}, func(m proto.Message) proto.Message {
			switch q := m.(type) {
			case *actorpb.ActorsQuery:
				if q.Active != nil {
					return &actorpb.ActorsAnswer{Id: q.Id}
				}
				return &actorpb.ActorsAnswer{Id: q.Id, Total: 5, Actors: []*actorpb.Activation{{Identity: "n@@g@@s0", Pid: "p"}}}
			case *actorpb.ActorQuery:
				return &actorpb.ActorAnswer{Id: q.Id, Pid: "p", Stats: &actorpb.ActorStats{Handled: 7}, Instances: 3, LastBeat: int64(time.Second)}
			}
			return nil
		})
		n.SetTopology(actorstest.OwnedBy("a", "b"))
		if _, err := n.Do(t.Context(), service(1), naming.Register{Instance: instance(1)}); err != nil {
			t.Fatal(err)
		}
		l := n.Querier.Actors(t.Context(), query.Filter{Name: "s", Limit: 10})
		total, list := l.Total, l.Actors
		slices.SortFunc(list, func(a, b query.Actor) int { return query.Compare("")(a.Activation, b.Activation) })
		if total != 6 || len(list) != 2 || list[0].Node != "b" || list[1].Node != "a" || list[1].Identity != service(1).String() {
			t.Errorf("%d: %+v", total, list)
		}
		if list[0].Active || !list[1].Active {
			t.Errorf("states: %+v", list)
		}
		for active, want := range map[bool]int{true: 1, false: 0} {
			if l := n.Querier.Actors(t.Context(), query.Filter{Active: &active, Limit: 10}); l.Total != want || len(l.Actors) != want {
				t.Errorf("active %v: %+v", active, l)
			}
		}
		if info, err := n.Querier.Inspect(t.Context(), service(1).String()); err != nil || info.Node != "a" || info.V2 != 1 ||
			len(info.V2State.Instances) != 1 {
			t.Errorf("local: %+v, %v", info, err)
		}
		n.SetTopology(actorstest.OwnedBy("b", "b"))
		if info, err := n.Querier.Inspect(t.Context(), service(1).String()); err != nil || info.Node != "b" || info.V2 != 3 ||
			info.Handled != 7 || info.LastBeat != time.Second {
			t.Errorf("remote: %+v, %v", info, err)
		}
		if _, err := n.Querier.Inspect(t.Context(), "nonsense"); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("nonsense: %v", err)
		}
	})
}

// The first page comes from an index, which must follow changes and agree with a scan.
func TestFirstActorsEqualScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startWithPeer(t, actors.Config{}, func(proto.Message) proto.Message { return nil })
		n.SetTopology(actorstest.OwnedBy("a"))
		for _, namespace := range []string{"n", "n1"} { // "n1@@" sorts first
			for i := range 200 {
				key := naming.Key{Namespace: namespace, Group: "g", Name: fmt.Sprint(i)}
				if _, err := n.Do(t.Context(), key, naming.Register{Instance: instance(1)}); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			got, want := n.Querier.Actors(t.Context(), query.Filter{Limit: 2}), n.Querier.Actors(t.Context(), query.Filter{Name: "@", Limit: 2})
			if got.Total != want.Total || !slices.Equal(got.Actors, want.Actors) {
				t.Errorf("with the namespace %s: got %+v, want %+v", namespace, got, want)
			}
		}
	})
}

// A node sorts before it cuts its list. The sample of this node runs while the others take theirs.
func TestSortedActors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startWithPeer(t, actors.Config{}, func(proto.Message) proto.Message { return nil })
		n.SetTopology(actorstest.OwnedBy("a", "silent"))
		register := func(s, i int) {
			if _, err := n.Do(t.Context(), service(s), naming.Register{Instance: instance(i)}); err != nil {
				t.Error(err)
			}
		}
		for s, count := range []int{1, 2, 1} {
			for i := range count {
				register(s, i)
			}
		}
		for sort, first := range map[string]int{"": 0, "instances": 1, "rate": 2} {
			time.AfterFunc(time.Second/2, func() {
				for range 3 {
					register(2, 0)
				}
			})
			began := time.Now()
			l := n.Querier.Actors(t.Context(), query.Filter{Sort: sort, Limit: 1})
			if l.Total != 3 || len(l.Actors) != 1 || l.Actors[0].Identity != service(first).String() || l.Actors[0].Measured != (sort != "") ||
				!slices.Equal(l.Silent, []string{"silent"}) || time.Since(began) > query.Timeout {
				t.Errorf("by %q, after %v: %+v", sort, time.Since(began), l)
			}
		}
	})
}

// A node accepts events only if its webhooks do.
func TestPassWebhookEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a, b *query.Querier
		a = query.New(query.Config{Send: func(_, _ string, m proto.Message) { b.Receive("a", m) }})
		b = query.New(query.Config{Send: func(_, _ string, m proto.Message) { a.Receive("b", m) }})
		began := time.Now()
		if a.PassWebhookEvents(t.Context(), "b", []byte("wanted")) || time.Since(began) > 0 {
			t.Error("a node without webhooks must decline at once")
		}
		b.HandleWebhookEvents(func(batch []byte) bool { return string(batch) == "wanted" })
		for batch, want := range map[string]bool{"wanted": true, "other": false} {
			if got := a.PassWebhookEvents(t.Context(), "b", []byte(batch)); got != want {
				t.Errorf("%s: accepted is %v", batch, got)
			}
		}
	})
}

// Another node's subscriptions arrive whole, however many it has.
func TestManySubscriptionsOfAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const services, clients = 120, 100
		var a, b *actorstest.Node
		b = actorstest.Start(t, actors.Config{}, func(_, inbox string, m proto.Message) {
			if answer, ok := m.(*actorpb.SubscribersAnswer); ok {
				a.Inboxes(nil)[inbox]("b", answer)
			}
		})
		a = startWithPeer(t, actors.Config{}, func(m proto.Message) proto.Message {
			b.Inboxes(nil)[query.Inbox]("a", m)
			return nil
		})
		a.SetTopology(actorstest.OwnedBy("a", "b"))
		keyOf := func(i int) naming.Key { return naming.Key{Namespace: "public", Group: "g", Name: fmt.Sprint("s", i)} }
		for i := range services * clients {
			addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, byte(i % clients)}), 1)
			b.Views.SubscribeConn(keyOf(i/clients), naming.Subscriber{Addr: addr, Connection: addr.String()})
		}
		check := func(f naming.SubscriptionFilter, want int) {
			t.Helper()
			if got, coverage := a.Querier.Subscriptions(t.Context(), f, true); len(got) != want || coverage != naming.Complete {
				t.Errorf("%+v: got %d with coverage %d, want all %d", f, len(got), coverage, want)
			}
		}
		check(naming.SubscriptionFilter{}, services*clients)
		check(naming.SubscriptionFilter{Clients: []string{"127.0.0.7"}}, services)
		check(naming.SubscriptionFilter{UDP: true}, 0)
		check(naming.SubscriptionFilter{Service: keyOf(1), Exact: true}, clients)
		if hosts, coverage := a.Querier.Hosts(t.Context(), []string{"public:g:*"}); len(hosts) != clients || hosts[10] != "127.0.0.10" || coverage != naming.Complete {
			t.Errorf("got the hosts %v with coverage %d", hosts, coverage)
		}
		for _, resources := range [][]string{nil, {"dev:*:*", "public:g:config/*"}} {
			if hosts, _ := a.Querier.Hosts(t.Context(), resources); len(hosts) > 0 {
				t.Errorf("%v reveal the hosts %v", resources, hosts)
			}
		}
	})
}

func TestFirstEqualsSortedPrefix(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for size := range 40 {
		var list []grain.Activation
		for _, i := range random.Perm(size) {
			list = append(list, grain.Activation{Identity: fmt.Sprint(i), Mailbox: random.Int64N(3)})
		}
		want := slices.SortedFunc(slices.Values(list), query.Compare("mailbox"))[:min(size, size%7*2)]
		got := query.First(list, "mailbox", uint32(size%7*2))
		if !slices.EqualFunc(got, want, func(m *actorpb.Activation, a grain.Activation) bool { return m.Identity == a.Identity }) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
