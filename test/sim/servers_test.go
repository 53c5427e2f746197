package sim

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/tier"
)

// The other tests enter below the servers, which is cheaper and lets the checker see inside.

// application is a machine whose requests take the network.
type application struct {
	w       *world
	network network.Network
}

func (w *world) newApplication() application {
	host := w.net.Boot("application")
	w.t.Cleanup(host.Kill)
	return application{w, host.Network()}
}

// at returns a client for one server.
func (a application) at(name string) *nacosclient.Client {
	transport := &http.Transport{DialContext: a.network.DialFunc(), DisableKeepAlives: true}
	return nacosclient.New(a.w.address(name), nacosclient.Options{HTTP: &http.Client{Transport: transport}})
}

// register registers an instance of the service s0 over HTTP.
func (a application) register(name, ip string) error {
	_, err := a.at(name).Send(a.w.t.Context(), http.MethodPost, "/v1/ns/instance", url.Values{"serviceName": {"DEFAULT_GROUP@@s0"}, "ip": {ip}, "port": {"8080"}})
	return err
}

// lists reports whether a server responds to a query with that instance.
func (a application) lists(name, ip string) bool {
	body, err := a.at(name).Get(a.w.t.Context(), "/v1/ns/instance/list", url.Values{"serviceName": {"DEFAULT_GROUP@@s0"}})
	return err == nil && bytes.Contains(body, []byte(`"`+ip+`"`))
}

// keepBeating sends the heartbeats of that instance to one server. It never registers again, so a loss shows.
func (a application) keepBeating(ctx context.Context, name, ip string) {
	wake.Every(ctx, beatInterval, func() {
		body, err := a.try(name, "PUT", "/v1/ns/instance/beat?serviceName=DEFAULT_GROUP@@s0&port=8080&ip="+ip)
		if ctx.Err() == nil && !strings.Contains(body, `"code":10200`) {
			a.w.t.Errorf("a heartbeat at %s got %s, %v; want code 10200", name, body, err)
		}
	})
}

// healthyIPs returns the healthy instances in the response to a query, or in a push.
func healthyIPs(body []byte) (ips []string) {
	type host struct {
		IP      string
		Healthy bool
	}
	var list struct {
		Hosts       []host
		ServiceInfo struct{ Hosts []host }
	}
	if err := json.Unmarshal(body, &list); err != nil {
		return []string{err.Error()}
	}
	for _, h := range append(list.Hosts, list.ServiceInfo.Hosts...) {
		if h.Healthy {
			ips = append(ips, h.IP)
		}
	}
	slices.Sort(ips)
	return ips
}

// The main job, through HTTP and gRPC only: clients register, send heartbeats, query and are pushed, while
// the cluster switches from 1.x to 2.0 and back.
func TestEndToEnd(t *testing.T) {
	const beating, silent, connected = "10.1.0.1", "10.1.0.2", "10.1.0.3"
	inWorld(t, 1, threeNodes, func(w *world) {
		w.settings = nil
		w.setVersion("c", oldVersion)
		w.startAll()
		app := w.newApplication()
		must := func(err error) {
			w.t.Helper()
			if err != nil {
				w.t.Fatal(err)
			}
		}
		expectListed := func(when string, want ...string) {
			w.t.Helper()
			time.Sleep(visibilityLimit)
			for _, name := range w.names {
				if got := healthyIPs([]byte(app.must(name, "GET", "/v1/ns/instance/list?serviceName=s0"))); !slices.Equal(got, want) {
					w.t.Fatalf("%s, %s lists %v as healthy, want %v", when, name, got, want)
				}
			}
		}
		expectUpgraded := func(want bool) {
			w.t.Helper()
			for _, name := range w.others("c") {
				app.await(upgradeLimit, name, "/v1/ns/upgrade/ops/metrics?json=true", fmt.Sprintf(`"upgraded":%v`, want))
			}
		}
		restartAs := func(version string) {
			w.terminate("c")
			w.setVersion("c", version)
			w.restart("c")
		}

		expectUpgraded(false)
		must(app.register("c", beating))
		ctx, stopBeating := context.WithCancel(w.t.Context())
		defer stopBeating()
		w.wg.Go(func() { app.keepBeating(ctx, "a", beating) })
		expectListed("in 1.x", beating)

		restartAs(newVersion)
		expectUpgraded(true)
		expectListed("after the switch", beating)

		var pushed atomic.Pointer[[]string]
		pushed.Store(new([]string))
		expectPushed := func(when string, want ...string) {
			w.t.Helper()
			expectListed(when, want...)
			if got := *pushed.Load(); !slices.Equal(got, want) {
				w.t.Fatalf("%s, the last push has %v as healthy, want %v", when, got, want)
			}
		}
		conn, err := app.at("b").Dial(network.With(w.t.Context(), app.network), nacosclient.DialOptions{
			OnPush: func(kind string, body []byte) {
				if kind == "NotifySubscriberRequest" {
					pushed.Store(new(healthyIPs(body)))
				}
			},
		})
		must(err)
		defer conn.Close()
		must(conn.Request("SubscribeServiceRequest", map[string]any{"serviceName": "s0", "groupName": "DEFAULT_GROUP", "subscribe": true}, nil))
		must(conn.Request("InstanceRequest", map[string]any{
			"serviceName": "s0", "groupName": "DEFAULT_GROUP", "type": "registerInstance",
			"instance": map[string]any{"ip": connected, "port": 8080, "weight": 1, "healthy": true, "enabled": true, "ephemeral": true},
		}, nil))
		must(app.register("a", silent))
		expectPushed("after two registrations", beating, silent, connected)
		time.Sleep(naming.DefaultBeatTimeout + time.Second)
		expectPushed("after a heartbeat timeout", beating, connected)
		conn.Close()
		expectListed("after the connection has closed", beating)

		restartAs(oldVersion)
		expectUpgraded(false)
		time.Sleep(naming.DefaultBeatTimeout + expirySlack)
		expectListed("after the downgrade", beating)
		if app.lists("a", silent) {
			w.t.Error("a still lists the instance without heartbeats, want it removed")
		}
		stopBeating()
		app.must("b", "DELETE", "/v1/ns/instance?serviceName=s0&port=8080&ip="+beating)
		expectListed("after the deregistration")
	})
}

// With a cluster key, clients register over HTTP and are pushed over gRPC. A node that yields sends
// its 2.x clients away, rejects queries and forwards registrations.
func TestThroughServers(t *testing.T) {
	tier.CI(t)
	inWorld(t, 1, threeNodes, func(w *world) {
		w.settings = append(w.settings, "nactor.cluster.key="+rand.Text()+rand.Text())
		w.startAll()
		app := w.newApplication()
		var pushed, reset atomic.Bool
		conn, err := app.at("c").Dial(network.With(w.t.Context(), app.network), nacosclient.DialOptions{
			OnPush: func(kind string, body []byte) {
				pushed.CompareAndSwap(false, bytes.Contains(body, []byte("10.1.0.1")))
				reset.CompareAndSwap(false, kind == "ConnectResetRequest")
			},
		})
		if err != nil {
			w.t.Fatal(err)
		}
		defer conn.Close()
		subscribe := map[string]any{"serviceName": "s0", "groupName": "DEFAULT_GROUP", "subscribe": true}
		if err := conn.Request("SubscribeServiceRequest", subscribe, nil); err != nil {
			w.t.Fatal(err)
		}
		if err := app.register("a", "10.1.0.1"); err != nil {
			w.t.Fatal(err)
		}
		w.within(visibilityLimit, "the subscriber at c is pushed", pushed.Load)

		w.setDiskLatency("c", hangingWrite)
		w.within(yieldLimit, "c resets its connection", reset.Load)
		if err := app.register("c", "10.1.0.2"); err != nil {
			w.t.Errorf("c does not forward a registration: %v", err)
		}
		w.within(visibilityLimit, "b lists what c has forwarded", func() bool { return app.lists("b", "10.1.0.2") })
		if app.lists("c", "10.1.0.2") {
			w.t.Error("c responds to a query while it yields")
		}
		w.setDiskLatency("c", 0)
		w.within(yieldLimit, "c responds to queries again", func() bool { return app.lists("c", "10.1.0.2") })
	})
}

// A node among Java nodes mirrors their instances, and passes registrations on to them.
func TestAmongJavaNodes(t *testing.T) {
	inWorld(t, 1, threeNodes, func(w *world) {
		w.settings = nil
		group := distrotest.NewRaft()
		for _, name := range []string{"b", "c"} {
			o := distrotest.Options{Network: w.net.Boot(name).Network(), Raft: group, Timing: distrotest.NoExpiry}
			defer distrotest.Start(w.t, w.address(name), w.addresses(), o).Stop()
		}
		app := w.newApplication()
		w.within(5*time.Second, "the Java nodes accept a registration", func() bool { return app.register("b", "10.1.0.1") == nil })
		a := w.start("a")
		w.within(15*time.Second, "a is serving", a.serving)
		if !a.Directory.Java.Lead() || a.findInstance(serviceKey("s0"), "10.1.0.1", true) == nil {
			w.t.Errorf("a is ready without the Java nodes' instance; they lead: %v", a.Directory.Java.Lead())
		}
		if err := app.register("a", "10.1.0.2"); err != nil {
			w.t.Fatal(err)
		}
		w.within(visibilityLimit, "all nodes list it", func() bool {
			return app.lists("a", "10.1.0.2") && app.lists("b", "10.1.0.2") && app.lists("c", "10.1.0.2")
		})
	})
}
