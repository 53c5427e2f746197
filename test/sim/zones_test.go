package sim

import (
	"bytes"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/network"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// startZones starts a cluster whose far node is remote, and whose leader is a.
func (w *world) startZones() application {
	_, _, far := w.zones()
	w.flags[far] = flags{remote: true}
	w.spread(betweenCities)
	w.startAll()
	w.awaitNearLeader()
	for _, name := range w.names {
		w.awaitRing(name, w.others(far)...)
	}
	app := w.newApplication()
	if err := app.admin("b").TransferLeader(w.t.Context(), w.address("a")); err != nil {
		w.t.Fatal(err)
	}
	return app
}

func (w *world) awaitNearLeader() {
	w.t.Helper()
	w.within(ownerLossLimit, "a near node leads", func() bool {
		return slices.ContainsFunc(w.serving(), func(n *node) bool { return !n.flags.remote && n.raft.IsLeader() })
	})
}

// expectNoFarRoundTrip checks each kind of write through each near node.
func (w *world) expectNoFarRoundTrip(app application) {
	w.t.Helper()
	_, _, far := w.zones()
	for _, name := range w.others(far) {
		for _, key := range keys(8) {
			for _, request := range []string{
				"/v1/ns/instance?ip=127.2.0.1&port=1&serviceName=" + name + key.Name,
				"/v1/ns/instance?ip=127.2.0.1&port=1&ephemeral=false&serviceName=p" + name + key.Name,
				configPath + "&content=" + key.Name,
			} {
				began := time.Now()
				app.must(name, "POST", request)
				if took := time.Since(began); took >= betweenCities {
					w.t.Fatalf("%s at %s took %v", request, name, took)
				}
			}
		}
	}
}

// Raft takes a route through the third zone, so all nodes go on serving everything.
func TestCutBetweenZones(t *testing.T) {
	raftPort := func(action simnet.Action) func(w *world, a, b string) {
		return func(w *world, a, b string) { w.block(a, b, firewall{[]simnet.Port{simnet.RaftPort}, action, true}) }
	}
	for name, tt := range map[string]struct {
		nodes []string
		cut   func(w *world, a, b string)
		quick bool
	}{
		"2+2+1":             {nodes: fiveNodes, cut: func(w *world, a, b string) { w.net.Cut(a, b) }},
		"from the leader":   {nodes: threeNodes, cut: func(w *world, a, b string) { w.net.CutOneWay(a, b) }, quick: true},
		"to the leader":     {nodes: threeNodes, cut: func(w *world, a, b string) { w.net.CutOneWay(b, a) }},
		"raft port dropped": {nodes: threeNodes, cut: raftPort(simnet.Discard)},
		"raft port refused": {nodes: threeNodes, cut: raftPort(simnet.Refuse)},
	} {
		t.Run(name, func(t *testing.T) {
			if !tt.quick {
				tier.Full(t)
			}
			inWorld(t, *firstSeed, tt.nodes, func(w *world) {
				w.settings = append(w.settings, frequentSnapshots, withKey())
				app := w.startZones()
				zoneA, zoneB, _ := w.zones()
				behind := zoneB[0]
				eachLink(zoneA, zoneB, func(a, b string) { tt.cut(w, a, b) })
				w.holds(yieldLimit, "all nodes are ready", func() bool { return len(w.serving()) == len(w.names) })
				app.must(behind, "POST", configPath+"&content=from-b")
				app.await(visibilityLimit, "a", configPath, "from-b")
				app.must("a", "POST", "/v1/ns/instance?ip=127.2.0.1&port=1&ephemeral=false&serviceName=s0")
				w.within(visibilityLimit, "zone B lists a persistent instance", func() bool { return app.lists(behind, "127.2.0.1") })
				if !tt.quick {
					w.restartFromSnapshot(app, behind)
				}
				w.net.Heal()
				time.Sleep(mergeLimit)
				w.expectNoFarRoundTrip(app)
			})
		})
	}
}

// restartFromSnapshot restarts a node after the others have compacted what it has missed.
func (w *world) restartFromSnapshot(app application, name string) {
	w.loseAndAwaitLeader(name)
	for i := range 25 {
		app.must("a", "POST", fmt.Sprint(configPath, "&content=missed-", i))
	}
	time.Sleep(40 * time.Second) // raft checks the length of its log at least that often
	w.restart(name)
	app.await(0, name, configPath, "missed-24")
	if w.linesWith(name+" INFO raft: Installed remote snapshot") == "" {
		w.t.Errorf("%s has not needed a snapshot", name)
	}
}

func TestDrainNamesUnreachableNode(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		app := w.startZones()
		w.kill("b")
		app.await(yieldLimit, "a", "/v1/ns/catalog/host?address=10.1.0.1", fmt.Sprintf(`"downNodes":[%q]`, w.address("b")))
	})
}

// No relay helps a node whose raft port is cut from all others.
func TestDiscoveryWithoutLeader(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		app := w.startZones()
		for _, other := range w.others("b") {
			w.block(other, "b", firewall{[]simnet.Port{simnet.RaftPort}, simnet.Discard, true})
		}
		app.await(yieldLimit, "b", readinessPath, "no contact with the raft leader")
		app.await(0, "b", configPath, "503")
		var pushed atomic.Bool
		conn, err := app.at("b").Dial(network.With(w.t.Context(), app.network), nacosclient.DialOptions{
			OnPush: func(_ string, body []byte) { pushed.CompareAndSwap(false, bytes.Contains(body, []byte("10.1.0.1"))) },
		})
		if err != nil {
			w.t.Fatal(err)
		}
		defer conn.Close()
		subscribe := map[string]any{"serviceName": "s0", "groupName": "DEFAULT_GROUP", "subscribe": true}
		if err := conn.Request("SubscribeServiceRequest", subscribe, nil); err != nil {
			w.t.Fatal(err)
		}
		w.register(w.node("a"), serviceKey("s0"), "10.1.0.1")
		w.within(visibilityLimit, "a new subscriber is pushed", pushed.Load)
		app.await(0, "a", "/v1/ns/catalog/host?address=10.1.0.1", fmt.Sprintf(`"staleNodes":[%q]`, w.address("b")))
		w.net.Heal()
		w.within(mergeLimit, "b is ready", func() bool {
			if !app.lists("b", "10.1.0.1") {
				w.t.Fatal("b does not list the instance")
			}
			return w.node("b").serving()
		})
	})
}

func TestRemoteNode(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		app := w.startZones()
		w.expectNoFarRoundTrip(app)
		for _, name := range w.others("c") {
			for _, key := range keys(8) {
				began := time.Now()
				w.register(w.node(name), key, w.net.IP(name).String())
				if took := time.Since(began); took > 2*betweenZones {
					w.t.Errorf("a registration at %s took %v: the near copy was not sent first", name, took)
				}
			}
		}
		app.await(mergeLimit, "a", membersPath, `"remote":true,"roundTripMillis":35.4`)
		app.await(mergeLimit, "a", "/actuator/prometheus", fmt.Sprintf("nactor_node_round_trip_seconds{peer=%q} 0.0024", w.address("b")))

		if err := w.node("a").raft.MakeLeader(w.t.Context(), "c"); err != nil {
			w.t.Fatal(err)
		}
		w.awaitNearLeader()

		w.terminate("a")
		w.lose("b")
		w.awaitRing("c", "c")
		w.register(w.node("c"), serviceKey("alone"), "10.1.0.1")

		w.flags["a"] = flags{remote: true}
		w.restart("a")
		w.awaitRing("c", "a", "c")
		w.must(w.node("c"), serviceKey("all-remote"), naming.Register{Instance: instance("10.1.0.1", false)})

		w.restart("b")
		w.awaitRing("c", "b")
		w.awaitNearLeader()
	})
}

func TestTransferLeader(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		app := w.startZones()
		for _, tt := range []struct{ api, through, to string }{{"/v1", "a", "b"}, {"/v2", "c", "a"}, {"/v3/admin", "b", "b"}, {"/v1", "a", "b"}} {
			command := map[string]string{"command": "transferLeader", "value": fmt.Sprint(w.net.IP(tt.to), ":", simnet.RaftPort)}
			body, err := app.at(tt.through).Post(w.t.Context(), tt.api+"/core/ops/raft", command)
			if err != nil || bytes.Contains(body, []byte(`"code":500`)) || !w.node(tt.to).raft.IsLeader() {
				w.t.Fatalf("%+v: the leader has not moved: %s, %v", tt, body, err)
			}
		}
		w.lose("a")
		for target, want := range map[string]string{w.address("a"): "it is not up", w.address("c"): "it is remote", "": "no Nactor node"} {
			if err := app.admin("b").TransferLeader(w.t.Context(), target); !mentions(err, want) {
				w.t.Errorf("transfer to %q: %v, want %q", target, err, want)
			}
		}
	})
}
