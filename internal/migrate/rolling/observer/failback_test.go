package observer

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

// startBeforeFailback starts an observer that leads, and a Java node as nactor upgrade return does.
func startBeforeFailback(t *distrosim.T, change func(*Config)) (*Observer, *distrotest.Node) {
	members := t.Addresses(2)
	java := t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
	o, _ := startObserver(t, members, members[1], func(c *Config) {
		c.Store = &fakeStore{value: []byte(`{"java":false}`), version: 2}
		if change != nil {
			change(c)
		}
	})
	eventually(t, "the Java node is ready", func() bool {
		return java.PersistentReady() && len(o.JavaNodes()) == 1 && o.Client.Node(java.Address).Pause(t.Context(), distro.RejectInstances) == nil
	})
	return o, java
}

func registerLocally(t *distrosim.T, o *Observer, service string, port int, ephemeral bool) {
	t.Helper()
	in := &naming.Instance{IP: "127.0.0.9", Port: port, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral}
	if _, err := o.Registry.Do(t.Context(), key(service), naming.Register{Instance: in}); err != nil {
		t.Error(err)
	}
}

func countOnJava(t *distrosim.T, java *distrotest.Node, service string) int {
	t.Helper()
	counts, err := t.Client().Node(java.Address).Counts(t.Context())
	if err != nil {
		t.Error(err)
	}
	return counts[key(service)]
}

// If the last changes take too long, writes go on, and the failback tries again.
func TestSlowChangesEndTheFreeze(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		o, java := startBeforeFailback(t, nil)
		var first sync.Once
		o.Store.OnDocument(func(name string, value []byte, _ uint64) {
			switch {
			case name != freezeDocument:
			case len(value) > 0:
				first.Do(func() {
					java.SetQuirks(distrotest.Quirks{ListLag: time.Hour})
					registerLocally(t, o, "s", 80, false)
				})
			default:
				registerLocally(t, o, "s", 81, false)
				java.SetQuirks(distrotest.Quirks{})
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := o.SetLead(ctx, true); err != nil || countOnJava(t, java, "s") != 2 {
			t.Errorf("the Java node has %d of 2 instances: %v", countOnJava(t, java, "s"), err)
		}
		if h := o.Failback(); h.Task != "" || h.PauseMillis < 2000 {
			t.Errorf("the longer pause is not reported: %+v", h)
		}
		if err := o.Client.Node(java.Address).CheckServing(t.Context()); err != nil {
			t.Errorf("the Java node leads, but: %v", err)
		}
	})
}

// The copy goes on after its request has ended, but only another request moves the lead. That also
// repairs what others have written to the Java node meanwhile.
func TestFailbackOutlivesItsRequest(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		o, java := startBeforeFailback(t, nil)
		const services = 200
		for i := range services {
			registerLocally(t, o, fmt.Sprint("s", i), 80, false)
		}
		node := o.Client.Node(java.Address)
		java.SetQuirks(distrotest.Quirks{ListLag: time.Hour})
		ctx, cancel := context.WithCancel(t.Context())
		o.failback.Switches = func() *naming.Switches { cancel(); return naming.DefaultSwitches() }
		if err := o.SetLead(ctx, true); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Fatalf("a request that ends early: %v", err)
		}
		java.SetQuirks(distrotest.Quirks{})
		eventually(t, "all services are copied", func() bool { h := o.Failback(); return h != nil && h.Done == services })
		if o.Lead().Java {
			t.Fatal("the lead has moved without a request")
		}
		gone := naming.Deregister{Addr: naming.Addr{IP: "127.0.0.9", Port: 80, Cluster: naming.DefaultCluster}}
		if _, err := node.Do(t.Context(), key("s0"), gone); err != nil {
			t.Fatal(err)
		}
		if err := o.SetLead(t.Context(), true); err != nil || !o.Lead().Java || countOnJava(t, java, "s0") != 1 {
			t.Errorf("the next request: %v; the Java node has %d instances", err, countOnJava(t, java, "s0"))
		}
	})
}

// A failback finishes even if no request lasts as long as the comparison with the Java node.
func TestFailbackWithShortRequests(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		var endRequest atomic.Pointer[context.CancelFunc]
		o, _ := startBeforeFailback(t, func(c *Config) {
			c.Client.HTTP = t.Intercept(func(r *http.Request) error {
				if end := endRequest.Load(); end != nil && strings.HasSuffix(r.URL.Path, "/catalog/services") {
					(*end)()
				}
				return nil
			})
		})
		registerLocally(t, o, "s", 80, false)
		for range 20 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			endRequest.Store(&cancel)
			if o.SetLead(ctx, true) == nil || o.Lead().Java {
				return
			}
		}
		t.Error("each request has started the comparison anew")
	})
}
