package connections

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorstest"
	"nactor/actors/clock"
	"nactor/actors/partitions"
	"nactor/actors/replication"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/events/eventstest"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// node is a node "a" that owns all services, and its connections.
type node struct {
	*actorstest.Node
	*Clients
	registry *flakyRegistry // of the connections
}

// flakyRegistry is a registry that is unavailable or slow at times.
type flakyRegistry struct {
	naming.Registry
	failing atomic.Bool
	slow    atomic.Bool // a command takes a second to arrive
}

func (r *flakyRegistry) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if r.failing.Load() {
		return naming.Result{}, errdefs.Unavailable("failing")
	}
	if r.slow.Load() {
		if err := wake.Sleep(ctx, time.Second); err != nil {
			return naming.Result{}, errdefs.Unavailable("canceled: %w", err)
		}
	}
	return r.Registry.Do(ctx, key, cmd)
}

func start(t *testing.T) node {
	t.Helper()
	return startWith(t, actors.Config{})
}

func startWith(t *testing.T, cfg actors.Config) node {
	t.Helper()
	n := actorstest.Start(t, cfg, func(string, string, proto.Message) {})
	system := actorstest.System(t)
	registry := &flakyRegistry{Registry: n}
	c := New(Config{
		Self: "a", System: system, Registry: registry, Views: n.Views, Clock: n.Clock, Querier: n.Querier,
		Process: n.Table.Process, Version: n.NewVersion,
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { c.Run(ctx); close(done) }()
	t.Cleanup(func() { cancel(); <-done })
	all := node{n, c, registry}
	all.setPeers("b1")
	return all
}

// setPeers sets the processes of other nodes in the topology.
func (n node) setPeers(processes ...string) {
	t := partitions.Topology{Process: "a1", Owner: func(int) string { return "a" }}
	for _, p := range processes {
		t.Peers = append(t.Peers, replication.Peer{ID: p[:1], Process: p})
	}
	n.SetTopology(t)
}

func (n node) connect(id string) naming.Connection {
	return n.Connect(naming.ConnectionInfo{
		ID: id, Addr: netip.MustParseAddrPort("10.0.0.9:4000"), Agent: "test", Changed: func(naming.Key, int) {},
	})
}

func key(i int) naming.Key { return naming.Key{Namespace: "n", Group: "g", Name: fmt.Sprint("s", i)} }

func instance(i int) *naming.Instance {
	return &naming.Instance{
		IP: fmt.Sprint("10.0.0.", i), Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true,
	}
}

// register registers an instance as if published over a connection of a process, or over HTTP if
// connection is "".
func (n node) register(t *testing.T, i int, process, connection string) {
	t.Helper()
	in := instance(i)
	var cmd naming.Command = naming.Register{Instance: in}
	if client := (&naming.Client{ID: connection, Node: process}); client.IsMirror() {
		in.Client = client
	} else if connection != "" {
		cmd = naming.Publish{Publication: naming.NewPublication(client, n.NewVersion(), []*naming.Instance{in})}
	}
	if _, err := n.Do(t.Context(), key(1), cmd); err != nil {
		t.Fatal(err)
	}
}

// limit sets the maximum number of instances in a service.
func (n node) limit(instances int) {
	rules := *n.Host.Rules()
	rules.MaxInstances = instances
	n.Host.SetRules(rules)
}

// end withdraws a connection's publication behind its back.
func (n node) end(t *testing.T, connection string) {
	t.Helper()
	withdrawal := n.Views.View(key(1)).Publications.Find(&naming.Client{ID: connection, Node: n.Table.Process()}).Withdrawal()
	if _, err := n.Do(t.Context(), key(1), naming.Publish{Publication: withdrawal}); err != nil {
		t.Fatal(err)
	}
}

// listed returns an instance of the first service as readers see it, or nil.
func (n node) listed(i int) *naming.Instance { return n.Listed(key(1), instance(i).Addr()) }

func TestConnection(t *testing.T) {
	publish := func(t *testing.T, c naming.Connection, which ...int) {
		t.Helper()
		var instances []*naming.Instance
		for _, i := range which {
			instances = append(instances, instance(i))
		}
		if err := c.Publish(t.Context(), key(1), instances); err != nil {
			t.Fatal(err)
		}
	}
	for name, test := range map[string]func(t *testing.T, n node){
		"instances need no heartbeats and end with the connection": func(t *testing.T, n node) {
			conn := n.connect("c1")
			publish(t, conn, 1)
			time.Sleep(10 * time.Minute)
			if in := n.listed(1); in == nil || !in.Healthy || in.Client == nil || in.Client.ID != "c1" {
				t.Fatalf("listed %+v", in)
			}
			conn.Close()
			time.Sleep(time.Second)
			if in := n.listed(1); in != nil {
				t.Errorf("listed %+v after Close", in)
			}
			if err := conn.Publish(t.Context(), key(1), []*naming.Instance{instance(1)}); err == nil {
				t.Error("Publish succeeds after Close")
			}
			if n.Len() != 0 {
				t.Errorf("%d connections", n.Len())
			}
		},
		"a publication replaces the previous one": func(t *testing.T, n node) {
			conn := n.connect("c1")
			publish(t, conn, 1)
			publish(t, conn, 2)
			if n.listed(1) != nil || n.listed(2) == nil {
				t.Error("want only the second instance listed")
			}
			publish(t, conn, 1, 2)
			if n.listed(1) == nil || n.listed(2) == nil {
				t.Error("a batch is not listed")
			}
			if err := conn.Withdraw(t.Context(), key(1), nil); err != nil || n.listed(1) != nil || n.listed(2) != nil {
				t.Errorf("withdrawn: %v", err)
			}
		},
		"closing a connection does not affect the client's next one": func(t *testing.T, n node) {
			before, after := n.connect("c1"), n.connect("c2")
			publish(t, before, 1)
			publish(t, after, 1)
			before.Close()
			time.Sleep(time.Minute)
			if in := n.listed(1); in == nil || in.Client.ID != "c2" {
				t.Errorf("listed %+v", in)
			}
		},
		"of two connections at an address, the later request is listed": func(t *testing.T, n node) {
			first, second := n.connect("c1"), n.connect("c2")
			publish(t, first, 1)
			publish(t, second, 1)
			publish(t, first, 1, 2)
			if in := n.listed(1); in == nil || in.Client.ID != "c1" || n.listed(2) == nil || len(n.Views.View(key(1)).Instances) != 2 {
				t.Errorf("listed %+v", in)
			}
			publish(t, first, 2)
			if in := n.listed(1); in == nil || in.Client.ID != "c2" {
				t.Errorf("listed %+v after the first connection withdrew it", in)
			}
		},
		"a connection to another node can have the same ID": func(t *testing.T, n node) {
			other := naming.NewPublication(&naming.Client{ID: "c1", Node: "b1"}, n.NewVersion(), []*naming.Instance{instance(2)})
			if _, err := n.Do(t.Context(), key(1), naming.Publish{Publication: other}); err != nil {
				t.Fatal(err)
			}
			conn := n.connect("c1")
			if publish(t, conn, 1); n.listed(1) == nil || n.listed(2) == nil {
				t.Errorf("listed %+v and %+v", n.listed(1), n.listed(2))
			}
			conn.Detach()
			if time.Sleep(time.Minute); n.listed(1) != nil || n.listed(2) == nil {
				t.Errorf("listed %+v and %+v after the first has closed", n.listed(1), n.listed(2))
			}
		},
		"a rejected publication leaves the previous one": func(t *testing.T, n node) {
			n.limit(1)
			conn := n.connect("c1")
			publish(t, conn, 1)
			if err := conn.Publish(t.Context(), key(1), []*naming.Instance{instance(2), instance(3)}); errdefs.KindOf(err) != errdefs.KindRejected {
				t.Errorf("a batch beyond the limit: %v", err)
			}
			if time.Sleep(time.Minute); n.listed(1) == nil || n.listed(2) != nil {
				t.Errorf("listed %v", n.Views.View(key(1)).Instances)
			}
		},
		"a client is reset if its lost publication cannot be restored": func(t *testing.T, n node) {
			var resets atomic.Int32
			n.limit(1)
			publish(t, n.Connect(naming.ConnectionInfo{ID: "c1", Reset: func() { resets.Add(1) }}), 1)
			n.end(t, "c1")
			publish(t, n.connect("c2"), 2)
			if time.Sleep(time.Minute); resets.Load() != 1 {
				t.Errorf("%d resets", resets.Load())
			}
		},
		"an ended publication returns only after a sign of life": func(t *testing.T, n node) {
			var alive atomic.Bool
			connected := time.Now()
			publish(t, n.Connect(naming.ConnectionInfo{ID: "c1", Idle: func() time.Duration {
				if alive.Load() {
					return 0
				}
				return time.Since(connected)
			}}), 1)
			n.end(t, "c1")
			if time.Sleep(2 * verifyEvery); n.listed(1) != nil {
				t.Error("a silent client was published again")
			}
			alive.Store(true)
			if time.Sleep(2 * verifyEvery); n.listed(1) == nil {
				t.Error("a live client was not published again")
			}
		},
		"a client deregisters what its previous connection published": func(t *testing.T, n node) {
			before := n.connect("c1")
			publish(t, before, 1)
			before.Detach()
			time.Sleep(time.Second)
			if err := n.connect("c2").Withdraw(t.Context(), key(1), new(instance(1).Addr())); err != nil || n.listed(1) != nil {
				t.Errorf("listed %+v: %v", n.listed(1), err)
			}
		},
		"an HTTP registration is not tied to the connection": func(t *testing.T, n node) {
			conn := n.connect("c1")
			publish(t, conn, 1)
			n.register(t, 1, "", "")
			conn.Close()
			time.Sleep(10 * time.Second)
			if in := n.listed(1); in == nil || in.Client != nil {
				t.Errorf("listed %+v", in)
			}
			time.Sleep(time.Minute)
			if n.listed(1) != nil {
				t.Error("still listed without heartbeats")
			}
		},
		"a lost instance is republished": func(t *testing.T, n node) {
			publish(t, n.connect("c1"), 1)
			n.Views.Clear()
			n.Views.Resume()
			time.Sleep(2 * verifyEvery)
			if n.listed(1) == nil {
				t.Error("not listed")
			}
		},
		"an address is reclaimed from a heartbeat client": func(t *testing.T, n node) {
			publish(t, n.connect("c1"), 1)
			// The owner considered this node lost for a long time.
			if _, err := n.Do(t.Context(), key(1), naming.Deregister{Addr: instance(1).Addr(), Ephemeral: true, Client: "c1"}); err != nil {
				t.Fatal(err)
			}
			n.register(t, 1, "", "")
			time.Sleep(2 * verifyEvery)
			if in := n.listed(1); in == nil || in.Client == nil || in.Client.ID != "c1" {
				t.Fatalf("listed %+v", in)
			}
			if _, err := n.Do(t.Context(), key(1), naming.Deregister{Addr: instance(1).Addr(), Ephemeral: true}); err != nil || n.listed(1) == nil {
				t.Errorf("removed by the other client's deregistration: %v", err)
			}
		},
		"orphaned instances are removed": func(t *testing.T, n node) {
			n.register(t, 1, "a1", "c0")
			conn := n.connect("c1")
			publish(t, conn, 2)
			n.register(t, 4, "a1", naming.MirrorClient("a1").ID)
			time.Sleep(3 * sweepEvery * verifyEvery)
			if n.listed(1) != nil || n.listed(2) == nil || n.listed(4) == nil {
				t.Error("an orphan is listed, or a live or mirrored instance is missing")
			}
		},
		"instances of a lost node get a grace period": func(t *testing.T, n node) {
			n.register(t, 1, "b1", "d1")
			n.register(t, 2, "b1", "d2")
			time.Sleep(time.Minute)
			n.setPeers() // b1 is gone
			time.Sleep(naming.ConnectionGrace - time.Second)
			if in := n.listed(1); in == nil || !in.Healthy {
				t.Fatalf("listed %+v within the grace period", in)
			}
			publish(t, n.connect("c1"), 2)
			time.Sleep(naming.ConnectionGrace)
			if n.listed(1) != nil || n.listed(2) == nil {
				t.Error("want only the instance whose client reconnected")
			}
		},
		"active and passivated grains notice a lost node": func(t *testing.T, n node) {
			passivated := instance(1)
			p := naming.NewPublication(&naming.Client{ID: "d1", Node: "b1"}, n.NewVersion(), []*naming.Instance{passivated})
			if _, err := n.Do(t.Context(), key(2), naming.Publish{Publication: p}); err != nil {
				t.Fatal(err)
			}
			n.register(t, 1, "b1", "d1")
			conn := n.connect("c1")
			wait := func(d time.Duration) (listed int) {
				for i := range int(d / time.Second) {
					publish(t, conn, 2+i%2) // keeps the first service active
					time.Sleep(time.Second)
				}
				return len(slices.DeleteFunc([]*naming.Instance{n.listed(1), n.Listed(key(2), passivated.Addr())}, func(in *naming.Instance) bool {
					return in == nil
				}))
			}
			wait(time.Minute)
			n.setPeers()
			if before, after := wait(naming.ConnectionGrace-2*time.Second), wait(4*time.Second); before != 2 || after != 0 {
				t.Errorf("%d instances are listed within the grace period, %d after it", before, after)
			}
		},
		"failed commands are retried although nothing has changed": func(t *testing.T, n node) {
			conn := n.connect("c1")
			for _, want := range [][]*naming.Instance{{instance(1)}, nil} {
				time.Sleep(time.Minute)
				n.registry.failing.Store(true)
				if err := conn.Publish(t.Context(), key(1), want); err == nil {
					t.Fatal("no error")
				}
				time.Sleep(time.Minute)
				n.registry.failing.Store(false)
				if time.Sleep(2 * sweepEvery * verifyEvery); (n.listed(1) != nil) != (want != nil) {
					t.Errorf("listed %+v, want %v", n.listed(1), want)
				}
			}
		},
		"a request that the client gives up is still executed": func(t *testing.T, n node) {
			n.registry.slow.Store(true)
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			_ = n.connect("c1").Publish(ctx, key(1), []*naming.Instance{instance(1)}) // nobody waits for the response
			time.Sleep(time.Second)
			if synctest.Wait(); n.listed(1) == nil {
				t.Error("not listed")
			}
		},
		"requests beyond the limit wait for their turn": func(t *testing.T, n node) {
			n.registry.slow.Store(true)
			conn := n.connect("c1")
			var wg sync.WaitGroup
			for i := range maxInFlight + 1 {
				wg.Go(func() {
					if err := conn.Publish(t.Context(), key(i), []*naming.Instance{instance(1)}); err != nil {
						t.Error(err)
					}
				})
			}
			time.Sleep(1500 * time.Millisecond)
			first := n.Views.Counts().Instances
			if wg.Wait(); first != maxInFlight || n.Views.Counts().Instances != maxInFlight+1 {
				t.Errorf("%d instances are listed after one round, %d in the end", first, n.Views.Counts().Instances)
			}
		},
		"an address is reclaimed from a lost node's connection": func(t *testing.T, n node) {
			publish(t, n.connect("c1"), 1)
			n.register(t, 1, "b1", "d1")
			time.Sleep(time.Minute)
			n.setPeers()
			time.Sleep(2 * verifyEvery)
			if in := n.listed(1); in == nil || in.Client.ID != "c1" {
				t.Errorf("listed %+v", in)
			}
		},
		"idle connections cause no work": func(t *testing.T, n node) {
			conn := n.connect("c1").(*connection)
			publish(t, conn, 1)
			time.Sleep(time.Minute + time.Millisecond)
			handled := func() uint64 { return conn.meter.Read("", conn.pid).Handled }
			before := handled()
			time.Sleep(10 * verifyEvery)
			if got := handled() - before; got != 10 {
				t.Errorf("%d messages in 10 intervals, want only those to verify", got)
			}
		},
		"a redirected client has time to reconnect": func(t *testing.T, n node) {
			conn, lost := n.connect("c1"), n.connect("c2")
			publish(t, conn, 1)
			if err := lost.Publish(t.Context(), key(2), []*naming.Instance{instance(2)}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute) // so that both have been swept
			conn.Detach()
			lost.Detach()
			time.Sleep(naming.ConnectionGrace - time.Second)
			if n.listed(1) == nil || n.Listed(key(2), instance(2).Addr()) == nil {
				t.Fatal("an instance was deregistered within the grace period")
			}
			publish(t, n.connect("c3"), 1)
			time.Sleep(2 * sweepEvery * verifyEvery)
			if in := n.listed(1); in == nil || in.Client.ID != "c3" {
				t.Errorf("listed %+v", in)
			}
			if n.Listed(key(2), instance(2).Addr()) != nil || len(n.detached) != 0 {
				t.Error("the instance of a client that did not reconnect is listed")
			}
		},
		"a client that reconnects twice stays listed": func(t *testing.T, n node) {
			first, second := n.connect("c1"), n.connect("c2")
			publish(t, first, 1)
			first.Detach()
			publish(t, second, 1)
			time.Sleep(reconnectWindow - time.Second)
			second.Close()
			if time.Sleep(reconnectWindow - time.Second); n.listed(1) == nil {
				t.Fatal("the instance was deregistered before the client could register again")
			}
			if time.Sleep(2 * time.Second); n.listed(1) != nil {
				t.Error("the instance of a client that has exited is listed")
			}
		},
		"an SDK with a slow redo gets the whole grace period": func(t *testing.T, n node) {
			first, second := n.connect("c1"), n.Connect(naming.ConnectionInfo{ID: "c2", SlowRedo: true})
			publish(t, first, 1)
			first.Detach()
			publish(t, second, 1)
			time.Sleep(reconnectWindow - time.Second)
			second.Close()
			if time.Sleep(naming.ConnectionGrace - time.Second); n.listed(1) == nil {
				t.Fatal("the instance was deregistered before the client could register again")
			}
			if time.Sleep(2 * time.Second); n.listed(1) != nil {
				t.Error("the instance of a client that has exited is listed")
			}
		},
		"many grace periods end on time": func(t *testing.T, n node) {
			conn := n.connect("c1")
			for i := range 4 * maxInFlight {
				if err := conn.Publish(t.Context(), key(i), []*naming.Instance{instance(1)}); err != nil {
					t.Fatal(err)
				}
			}
			conn.Detach()
			if time.Sleep(naming.ConnectionGrace + time.Second); n.Views.Counts().Instances > 0 {
				t.Errorf("%d instances are listed", n.Views.Counts().Instances)
			}
		},
		"a later exit is no reconnect": func(t *testing.T, n node) {
			first, second := n.connect("c1"), n.connect("c2")
			publish(t, first, 1)
			first.Detach()
			publish(t, second, 1)
			time.Sleep(reconnectWindow)
			second.Close()
			if synctest.Wait(); n.listed(1) != nil {
				t.Error("the instance is listed")
			}
		},
		"nor is the exit of a second process at an address": func(t *testing.T, n node) {
			first, second := n.connect("c1"), n.connect("c2")
			publish(t, first, 1)
			publish(t, second, 1)
			second.Close()
			if synctest.Wait(); n.listed(1) == nil || n.listed(1).Client.ID != "c1" {
				t.Errorf("listed %+v", n.listed(1))
			}
		},
		"a stopping node does not withdraw instances": func(t *testing.T, n node) {
			conn := n.connect("c1")
			publish(t, conn, 1)
			n.DetachAll()
			conn.Close()
			time.Sleep(time.Second)
			if n.listed(1) == nil {
				t.Error("the instance was deregistered")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, start(t))
			})
		})
	}
}

// pausable is a clock that can jump, as after a pause.
type pausable struct {
	clock.Clock
	paused atomic.Int64
}

func (p *pausable) Now() naming.Instant { return p.Clock.Now() + naming.Instant(p.paused.Load()) }

// A pause does not restart the grace period, but a client that has no other node still has time to reconnect.
func TestPauseCountsTowardTheGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := &pausable{Clock: clock.New()}
		steady := clock.NewSteady(base)
		run := func(d time.Duration) {
			for range d / clock.ObserveEvery {
				time.Sleep(clock.ObserveEvery)
				steady.Observe()
			}
		}
		n := startWith(t, actors.Config{Clock: steady})
		conn := n.connect("c1")
		if err := conn.Publish(t.Context(), key(1), []*naming.Instance{instance(1)}); err != nil {
			t.Fatal(err)
		}
		conn.Detach()
		base.paused.Store(int64(naming.ConnectionGrace))
		if run(reconnectWindow - time.Second); n.listed(1) == nil {
			t.Fatal("the instance was deregistered before the client could reconnect")
		}
		if run(2 * time.Second); n.listed(1) != nil {
			t.Error("the instance of a client that did not reconnect is listed")
		}
	})
}

// The timeline tells a frozen client from one that has exited.
func TestEventsOfClosedConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := eventstest.Recorder(t)
		n := startWith(t, actors.Config{Events: recorder})
		for i, end := range []func(naming.Connection){naming.Connection.Close, naming.Connection.Eject} {
			conn := n.connect(fmt.Sprint("c", i))
			if err := conn.Publish(t.Context(), key(1), []*naming.Instance{instance(i)}); err != nil {
				t.Fatal(err)
			}
			end(conn)
			time.Sleep(time.Second)
		}
		var got []string
		for _, e := range eventstest.Recorded(t, recorder, events.InstanceRemoved) {
			got = append(got, fmt.Sprint(e.Cause, ": ", e.Reason))
		}
		if want := []string{"connection-closed: ", "connection-closed: the client stopped responding"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// A subscribed connection is notified of each change until it closes.
func TestConnectionSubscribes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t)
		var notified []naming.Key
		conn := n.Connect(naming.ConnectionInfo{ID: "c1", Changed: func(key naming.Key, _ int) { notified = append(notified, key) }})
		conn.Subscribe(key(1), "x")
		if subs := n.Views.Subscribers(key(1)); len(subs) != 1 || subs[0].Connection != "c1" || subs[0].Clusters != "x" {
			t.Errorf("subscribers are %+v", subs)
		}
		n.Notify(key(1))
		n.Notify(key(2))
		if !slices.Equal(notified, []naming.Key{key(1)}) {
			t.Errorf("notified of %v", notified)
		}
		conn.Close()
		if left := n.Views.Counts().Subscribers; left != 0 || len(n.Views.SubscribedConns(key(1))) != 0 {
			t.Errorf("%d subscribers after Close", left)
		}
	})
}
