package mirror

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

func key(name string) naming.Key {
	return naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: name}
}

// do sends a client's request to a node.
func do(t *distrosim.T, method, address, path string, params ...string) string {
	t.Helper()
	query := url.Values{}
	for i := 0; i < len(params); i += 2 {
		query.Set(params[i], params[i+1])
	}
	req, err := http.NewRequest(method, "http://"+address+"/nacos/v1/ns"+path+"?"+query.Encode(), nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := t.HTTP().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%s %s at %s: %d %s %v", method, path, address, res.StatusCode, b, err)
	}
	return string(b)
}

func eventually(t *distrosim.T, what string, ok func() bool) {
	t.Helper()
	proctest.Eventually(t, time.Minute, what, ok)
}

// syncerConfig is that of a node that owns all services and has none.
func syncerConfig(t *distrosim.T, java ...string) SyncerConfig {
	return SyncerConfig{
		Client: t.Client(), Listings: &Listings{}, Logger: slog.New(slog.DiscardHandler),
		Nodes: func(naming.Key) []string { return slices.Clone(java) }, Settled: func(address string) string { return address },
		Local: func(naming.Key) *naming.View { return nil }, Owns: func(naming.Key) bool { return true },
		Expected: func(naming.Key) bool { return false },
		Unpushed: func(naming.Key) bool { return false }, Fetched: func(context.Context, naming.Key) bool { return true },
	}
}

// startSyncer simulates a Nactor node at address: a syncer and the routes that it needs.
func startSyncer(t *distrosim.T, address string, java ...string) *Syncer {
	t.Helper()
	f := NewSyncer(syncerConfig(t, java...))
	mux := http.NewServeMux()
	handle := func(pattern string, f func(r *http.Request, body []byte) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			if err == nil {
				err = f(r, body)
			}
			if err != nil {
				t.Errorf("%s: %v", pattern, err)
			}
			io.WriteString(w, "ok")
		})
	}
	handle("PUT /nacos/v1/ns/distro/datum", func(_ *http.Request, body []byte) error { return f.HandleDatums(body) })
	handle("PUT /nacos/v1/ns/distro/checksum", func(r *http.Request, body []byte) error {
		return f.HandleChecksums(r.URL.Query().Get("source"), body)
	})
	handle("POST /nacos/v1/ns/service/status", func(_ *http.Request, body []byte) error { return f.HandleStatus(body) })
	mux.HandleFunc("POST /nacos/v1/core/cluster/report", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(distro.ReportRejection.Header, distro.ReportRejection.Value)
		w.WriteHeader(distro.ReportRejection.Status)
		io.WriteString(w, distro.ReportRejection.Body)
	})
	t.ServeAt(address, mux)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { f.Run(ctx); close(done) }()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return f
}

// hasInstances reports whether the mirror has exactly these instances of a service, written as
// ip:port, with a trailing ! if unhealthy.
func hasInstances(m *Mirror, k naming.Key, want ...string) bool {
	var got []string
	if v := m.View(k); v != nil {
		for _, in := range v.Instances {
			s := fmt.Sprintf("%s:%d", in.IP, in.Port)
			if !in.Healthy {
				s += "!"
			}
			got = append(got, s)
		}
	}
	return slices.Equal(got, want)
}

func TestSyncer(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		java := t.Cluster(3, distrotest.Options{Timing: distrotest.NoExpiry})
		a, b, c := java[0].Address, java[1].Address, java[2].Address
		eventually(t, "all nodes accept persistent instances", func() bool {
			for _, n := range java {
				if !n.PersistentReady() {
					return false
				}
			}
			return true
		})
		do(t, "POST", a, "/instance", "serviceName", "eph", "ip", "1.1.1.1", "port", "80", "metadata", `{"stadt":"Zürich"}`)
		do(t, "POST", b, "/instance", "serviceName", "per", "ip", "2.2.2.2", "port", "80", "ephemeral", "false")
		do(t, "POST", c, "/service", "serviceName", "empty", "protectThreshold", "0.5")

		eventually(t, "all nodes have the instance", func() bool {
			return len(java[0].Datums()) == 1 && len(java[1].Datums()) == 1
		})

		java[2].Stop()
		f := startSyncer(t, c, a, b)
		eventually(t, "the mirror is complete", func() bool { return f.Mirror.CheckComplete() == nil })
		if !hasInstances(f.Mirror, key("eph"), "1.1.1.1:80") || !hasInstances(f.Mirror, key("per"), "2.2.2.2:80") {
			t.Errorf("the mirror has %v", f.Mirror.Services())
		}
		if v := f.Mirror.View(key("eph")); v != nil {
			if city, _ := v.Instances[0].Metadata.Get("stadt"); city != "Zürich" {
				t.Errorf("the mirrored metadata is %q", city)
			}
		}
		if v := f.Mirror.View(key("empty")); v == nil || v.Meta == nil || v.Meta.ProtectThreshold != 0.5 {
			t.Errorf("the explicitly created service is mirrored as %+v", v)
		}
		f.Mirror.TakeChanges()

		eventually(t, "the Nactor node is in no Java node's ring", func() bool {
			return !slices.Contains(distro.RingOf(java[0].Members()), c) && !slices.Contains(distro.RingOf(java[1].Members()), c)
		})
		do(t, "POST", a, "/instance", "serviceName", "eph", "ip", "1.1.1.2", "port", "80")
		eventually(t, "a registration arrives", func() bool { return hasInstances(f.Mirror, key("eph"), "1.1.1.1:80", "1.1.1.2:80") })
		<-f.Mirror.Changed()
		if got := f.Mirror.TakeChanges(); !slices.Equal(got, []naming.Key{key("eph")}) {
			t.Errorf("TakeChanges() = %v", got)
		}
		do(t, "DELETE", b, "/instance", "serviceName", "eph", "ip", "1.1.1.1", "port", "80")
		eventually(t, "a deregistration arrives", func() bool { return hasInstances(f.Mirror, key("eph"), "1.1.1.2:80") })
		do(t, "POST", b, "/instance", "serviceName", "per", "ip", "2.2.2.3", "port", "80", "ephemeral", "false", "healthy", "false")
		eventually(t, "a persistent instance arrives", func() bool { return hasInstances(f.Mirror, key("per"), "2.2.2.2:80", "2.2.2.3:80!") })
		do(t, "POST", b, "/instance", "serviceName", "per", "ip", "2.2.2.2", "port", "80", "ephemeral", "false", "weight", "5")
		eventually(t, "its new weight arrives", func() bool { v := f.Mirror.View(key("per")); return v != nil && v.Instances[0].Weight == 5 })
	})
}

// If a Java node is late to push a list, its listing reveals the change.
func TestLateList(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		late := distrotest.NoExpiry
		late.Push, late.Verify = time.Hour, time.Hour
		java := t.Cluster(2, distrotest.Options{Timing: late})
		a, b := java[0].Address, java[1].Address
		java[1].Stop()
		f := startSyncer(t, b, a)
		eventually(t, "the mirror is complete", func() bool { return f.Mirror.CheckComplete() == nil })
		do(t, "POST", a, "/instance", "serviceName", "eph", "ip", "1.1.1.1", "port", "80")
		eventually(t, "the registration arrives", func() bool { return hasInstances(f.Mirror, key("eph"), "1.1.1.1:80") })
	})
}

// The new owner of a service has seen no heartbeats. It deletes the instances unless they were sent
// to it with a fresh heartbeat time.
func TestFailback(t *testing.T) {
	for _, protected := range []bool{false, true} {
		t.Run(fmt.Sprintf("protected=%t", protected), func(t *testing.T) {
			distrosim.Run(t, func(t *distrosim.T) {
				timing := distrotest.Fast
				timing.Unhealthy, timing.Delete = 15*time.Second, 30*time.Second
				java := t.Cluster(2, distrotest.Options{Timing: timing})
				a, b := java[0].Address, java[1].Address
				ring := distro.NewRing(a, b)
				eventually(t, "both nodes are in the ring", func() bool {
					return len(distro.RingOf(java[0].Members())) == 2 && len(distro.RingOf(java[1].Members())) == 2
				})
				var k naming.Key
				for i := 0; ring.Owner(k) != b; i++ {
					k = key(fmt.Sprint("s", i))
				}
				do(t, "POST", b, "/instance", "serviceName", k.Name, "ip", "1.1.1.1", "port", "80")
				eventually(t, "the other node has the instance", func() bool { return len(java[0].Datums()[k]) == 1 })
				// Simulate an hour of heartbeats that only the owner has seen.
				java[0].Age(time.Hour)
				if protected {
					client := t.Client()
					d, err := client.Node(b).Datums(t.Context())
					if err != nil {
						t.Fatal(err)
					}
					if err := client.Node(a).Send(t.Context(), d); err != nil {
						t.Fatal(err)
					}
				}
				java[1].Stop()
				eventually(t, "the remaining node owns the service", func() bool { return len(distro.RingOf(java[0].Members())) == 1 })
				if !protected {
					eventually(t, "the instance is deleted", func() bool { return len(java[0].Datums()[k]) == 0 })
					return
				}
				time.Sleep(4 * timing.Expire) // the instance must survive several expiry checks
				if len(java[0].Datums()[k]) == 0 {
					t.Error("the instance was deleted")
				}
			})
		})
	}
}

// Any Java node may repeat a push, and one that does not own the service may be wrong about its health.
func TestPushDoesNotDecideHealth(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		java := t.Cluster(2, distrotest.Options{Timing: distrotest.NoExpiry})
		do(t, "POST", java[0].Address, "/instance", "serviceName", "s", "ip", "127.0.0.1", "port", "80")
		eventually(t, "all nodes have the instance", func() bool { return len(java[0].Datums()) == 1 && len(java[1].Datums()) == 1 })
		f := NewSyncer(syncerConfig(t, java[0].Address))
		if err := f.Fetch(t.Context(), key("s")); err != nil {
			t.Fatal(err)
		}
		pushed := f.Mirror.Datums()
		added := pushed[key("s")][0]
		added.Port, added.Healthy, pushed[key("s")][0].Healthy = 81, false, false
		pushed[key("s")] = append(pushed[key("s")], added)
		body, err := pushed.MarshalJSON()
		if err == nil {
			err = f.HandleDatums(body)
		}
		if err != nil {
			t.Fatal(err)
		}
		if !hasInstances(f.Mirror, key("s"), "127.0.0.1:80", "127.0.0.1:81!") || len(f.Suspects()) != 1 {
			t.Errorf("the mirror has %v, and is to fetch %v", f.Mirror.Datums(), f.Suspects())
		}
	})
}
