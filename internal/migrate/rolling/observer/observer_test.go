package observer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// fakeStore is an in-memory document store. value holds the lead document.
type fakeStore struct {
	mu            sync.Mutex
	value         []byte
	version       uint64
	freezeVersion uint64
	watchers      []func(string, []byte, uint64)
}

func (d *fakeStore) Document(name string) ([]byte, uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if name == freezeDocument {
		return nil, d.freezeVersion, nil
	}
	return d.value, d.version, nil
}

func (d *fakeStore) OnDocument(f func(string, []byte, uint64)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.watchers = append(d.watchers, f)
}

func (d *fakeStore) PutDocument(_ context.Context, name string, version uint64, value []byte) (uint64, error) {
	d.mu.Lock()
	switch {
	case name == freezeDocument:
		d.freezeVersion++
	case d.version != version:
		d.mu.Unlock()
		return 0, errors.New("another version")
	default:
		d.value, d.version = value, version+1
	}
	watchers := slices.Clone(d.watchers)
	d.mu.Unlock()
	for _, f := range watchers {
		f(name, value, version+1)
	}
	return version + 1, nil
}

// startObserver starts an observer whose node owns all services and is the raft leader.
func startObserver(t *distrosim.T, members []string, self string, change func(*Config)) (*Observer, *namingtest.Oracle) {
	t.Helper()
	registry := namingtest.NewOracle(namingtest.V1)
	cfg := Config{
		Logger: slog.New(slog.DiscardHandler), Self: self, Client: t.Client(), HTTP: t.HTTP(), Store: &fakeStore{},
		Members: func() []string { return members },
		Others: func() []string {
			return slices.DeleteFunc(slices.Clone(members), func(a string) bool { return a == self })
		},
		HasStore: func() bool { return true }, CaughtUp: func() bool { return true },
		IsLeader: func() bool { return true }, IsNew: func() bool { return true }, AnyReady: func() bool { return true },
		CheckFailback: func() error { return nil }, SyncStore: func(context.Context) error { return nil }, Switches: naming.DefaultSwitches,
		State: &mixed.State{}, OnLeadChange: func(mixed.Lead) {}, Registry: registry, Reader: registry, Owns: func(naming.Key) bool { return true },
	}
	if change != nil {
		change(&cfg)
	}
	o, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { o.Run(ctx); close(done) }()
	t.Cleanup(func() { cancel(); <-done })
	return o, registry
}

func eventually(t *distrosim.T, what string, cond func() bool) {
	t.Helper()
	proctest.Eventually(t, time.Minute, what, cond)
}

func register(t *distrosim.T, node, service, ip string) {
	t.Helper()
	r, err := t.HTTP().Post(fmt.Sprintf("http://%s/nacos/v1/ns/instance?serviceName=%s&ip=%s&port=80", node, service, ip), "", nil)
	if err != nil || r.StatusCode != 200 {
		t.Fatal(r, err)
	}
	r.Body.Close()
}

func key(service string) naming.Key {
	return naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: service}
}

// lists reports whether a registry lists exactly these addresses.
func lists(r naming.Reader, service string, ips ...string) bool {
	var have []string
	if v := r.View(key(service)); v != nil {
		for _, in := range v.Instances {
			have = append(have, in.IP)
		}
	}
	return slices.Equal(have, ips)
}

func TestMirrorsJavaAndTakesTheLead(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		java := t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
		register(t, members[0], "s", "1.1.1.1")
		o, registry := startObserver(t, members, members[1], nil)
		eventually(t, "the Java node leads, and the sync is complete", func() bool { return o.Lead().Java && o.NotReadyReason() == "" && lists(registry, "s", "1.1.1.1") })

		// While Java leads, an instance that exists only in the registry is removed.
		in := &naming.Instance{IP: "9.9.9.9", Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}
		if _, err := registry.Do(t.Context(), key("s"), naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
		if err := o.Reconcile(t.Context()); err != nil || !lists(registry, "s", "1.1.1.1") {
			t.Errorf("%v, and %+v is listed", err, registry.View(key("s")))
		}
		register(t, members[0], "s", "2.2.2.2")
		o.Written(key("s"), nil)
		eventually(t, "the write is mirrored", func() bool { return lists(registry, "s", "1.1.1.1", "2.2.2.2") })

		// A persistent service that the Java nodes have lost is kept. One that was removed explicitly
		// is not.
		persistent := *in
		persistent.Ephemeral = false
		if _, err := registry.Do(t.Context(), key("p"), naming.Register{Instance: &persistent}); err != nil {
			t.Fatal(err)
		}
		if err := o.Reconcile(t.Context()); err != nil || !lists(registry, "p", "9.9.9.9") {
			t.Errorf("%v, and %+v is listed", err, registry.View(key("p")))
		}
		o.Written(key("p"), nil)
		register(t, members[0], "s", "3.3.3.3") // a later write, to wait on
		o.Written(key("s"), nil)
		eventually(t, "the write is mirrored", func() bool { return lists(registry, "s", "1.1.1.1", "2.2.2.2", "3.3.3.3") })
		if !lists(registry, "p", "9.9.9.9") {
			t.Error("a persistent instance was removed by a write that did not remove the service")
		}
		o.Written(key("p"), naming.RemoveService{})
		eventually(t, "the removal is applied locally", func() bool { return registry.View(key("p")) == nil })

		java.Stop()
		eventually(t, "this cluster leads", func() bool { return !o.Lead().Java })
		if !lists(registry, "s", "1.1.1.1", "2.2.2.2", "3.3.3.3") {
			t.Errorf("after the change of lead %+v is listed", registry.View(key("s")))
		}
	})
}

// A service that is deleted directly on a Java node is deleted here. One that is lost with the only
// node that had it is given to the others.
func TestDeletedAndLostServices(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(3)
		var java []*distrotest.Node
		for i, service := range []string{"deleted", "lost"} { // separate raft groups
			files := map[naming.Key]distrotest.Service{key(service): {Instances: []distro.Instance{{IP: "127.0.0.9", Port: 80, Cluster: "DEFAULT", Enabled: true}}}}
			java = append(java, t.Start(members[i], members[i:i+1], distrotest.Options{Timing: distrotest.NoExpiry, Files: files}))
		}
		o, registry := startObserver(t, members, members[2], nil)
		eventually(t, "both are mirrored", func() bool { return lists(registry, "deleted", "127.0.0.9") && lists(registry, "lost", "127.0.0.9") })
		java[1].Stop()
		eventually(t, "the service is deleted on Java", func() bool {
			_, err := o.Client.Node(members[0]).Do(t.Context(), key("deleted"), naming.RemoveService{})
			return err == nil
		})
		eventually(t, "it is deleted here", func() bool { return registry.View(key("deleted")) == nil })
		eventually(t, "both sides have the lost service", func() bool {
			counts, _ := o.Client.Node(members[0]).Counts(t.Context())
			return counts[key("lost")] == 1 && lists(registry, "lost", "127.0.0.9")
		})
	})
}

// flaky fails the next request for a service's instances once it is armed.
type flaky struct{ armed atomic.Bool }

func (f *flaky) intercept(r *http.Request) error {
	if strings.HasSuffix(r.URL.Path, "/distro/datum") && f.armed.Swap(false) {
		return context.DeadlineExceeded
	}
	return nil
}

func TestRemovalSurvivesASlowJavaNode(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
		var java flaky
		o, registry := startObserver(t, members, members[1], func(c *Config) { c.Client.HTTP = t.Intercept(java.intercept) })
		eventually(t, "the initial sync is complete", func() bool { return o.Lead().Java && o.NotReadyReason() == "" })
		in := &naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true}
		if _, err := registry.Do(t.Context(), key("p"), naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
		java.armed.Store(true)
		o.Written(key("p"), naming.RemoveService{})
		eventually(t, "the service is removed", func() bool { return !java.armed.Load() && registry.View(key("p")) == nil })
	})
}

// An operator gives Nactor the lead before the last Java node stops. That node's latest writes are
// preserved.
func TestOperatorGivesLeadToNactor(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry}) // it does not push to this node
		o, registry := startObserver(t, members, members[1], func(c *Config) { c.Owns = func(naming.Key) bool { return false } })
		eventually(t, "the initial sync is complete", func() bool { return o.Lead().Java && o.NotReadyReason() == "" })
		register(t, members[0], "s", "1.1.1.1")
		if err := o.SetLead(t.Context(), false); err != nil || o.Lead().Java {
			t.Fatal(err)
		}
		if !lists(registry, "s", "1.1.1.1") {
			t.Errorf("%+v is listed", registry.View(key("s")))
		}
		for begin := time.Now(); time.Since(begin) < 3*mixed.ProbeInterval; time.Sleep(time.Millisecond) {
			if o.Lead().Java {
				t.Fatal("the operator's decision was reverted")
			}
		}
	})
}

// The last Java node crashes and restarts. Its clients keep using it, so it leads again.
func TestLastJavaNodeRestarts(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		java := t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
		o, registry := startObserver(t, members, members[1], nil)
		eventually(t, "the initial sync is complete", func() bool { return o.Lead().Java && o.NotReadyReason() == "" })
		java.Stop()
		eventually(t, "this cluster leads", func() bool { return !o.Lead().Java })
		in := &naming.Instance{IP: "1.1.1.1", Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}
		if _, err := registry.Do(t.Context(), key("s"), naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "its address is probed", func() bool { return o.Peers()[0].Kind == mixed.Down })
		java = t.Start(members[0], members, distrotest.Options{Timing: distrotest.NoExpiry})
		eventually(t, "the Java node leads again", func() bool { return o.Lead().Java })
		if len(java.Datums()[key("s")]) != 1 {
			t.Error("the Java node lacks the instance that was registered while it was down")
		}
	})
}

// The same, but the Nactor nodes were restarted too and did not see the Java node come back.
func TestLastJavaNodeRestartsUnobserved(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		t.Start(members[0], members, distrotest.Options{Timing: distrotest.NoExpiry})
		decided, err := json.Marshal(mixed.Lead{Cause: "no Java node is left", Awaited: members[:1]})
		if err != nil {
			t.Fatal(err)
		}
		o, _ := startObserver(t, members, members[1], func(c *Config) {
			c.Store, c.IsNew = &fakeStore{value: decided, version: 1}, func() bool { return false }
		})
		eventually(t, "the Java node leads again", func() bool { return o.Lead().Java })
	})
}

// Nactor does not take the lead without a complete mirror, whatever happens to the Java nodes.
func TestNoLeadWithIncompleteMirror(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		java := t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
		o, _ := startObserver(t, members, members[1], func(c *Config) { c.AnyReady = func() bool { return false } })
		eventually(t, "the Java node leads", func() bool { return o.Lead().Java })
		java.Stop()
		for begin := time.Now(); time.Since(begin) < 5*mixed.ProbeInterval; time.Sleep(time.Millisecond) {
			if !o.Lead().Java {
				t.Fatal("Nactor took the lead with an incomplete mirror")
			}
		}
	})
}

// A Java node treats this node as an owner and forwards client writes to it. They reach all other
// nodes.
func TestExecutesForwardedWrites(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(3)
		for _, a := range members[:2] {
			t.Start(a, members[:2], distrotest.Options{Timing: distrotest.NoExpiry})
		}
		o, registry := startObserver(t, members, members[2], nil)
		eventually(t, "this node is ready", func() bool { return o.Lead().Java && o.NotReadyReason() == "" })
		in := &naming.Instance{IP: "1.1.1.1", Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}
		const others = 50 // sequential writes that overlap with the pushes
		for port := 80; port <= 80+others; port++ {
			next := *in
			next.Port = port
			if _, err := o.Do(t.Context(), key("s"), naming.Register{Instance: &next}); err != nil {
				t.Fatal(err)
			}
		}
		r, err := o.Do(t.Context(), key("s"), naming.Beat{Addr: in.Addr()})
		if err != nil || !r.Known {
			t.Errorf("a heartbeat: %+v, %v", r, err)
		}
		eventually(t, "the registry is reconciled", func() bool { v := registry.View(key("s")); return v != nil && len(v.Instances) == 1+others })
		for _, a := range members[:2] {
			eventually(t, "the Java nodes have the instances", func() bool {
				d, err := o.Client.Node(a).Datums(t.Context())
				return err == nil && len(d[key("s")]) == 1+others
			})
		}
		in.Ephemeral = false
		if _, err := o.Do(t.Context(), key("s"), naming.Register{Instance: in}); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("a persistent instance: %v", err)
		}
		if _, err := o.Do(t.Context(), key("s"), naming.RemoveService{}); err != nil {
			t.Error(err)
		}
		eventually(t, "the registry is reconciled", func() bool { v := registry.View(key("s")); return v == nil || len(v.Instances) == 0 })
	})
}

// Until the lead is known the registry is empty, but heartbeats must not be reported as unknown.
func TestForwardedWritesBeforeLeadIsKnown(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
		for _, first := range []bool{true, false} { // a later node must join the store to learn it
			o, _ := startObserver(t, members, members[1], func(c *Config) {
				c.IsLeader = func() bool { return false }
				c.IsNew, c.CaughtUp = func() bool { return first }, func() bool { return first }
			})
			in := naming.Instance{IP: "1.1.1.1", Port: 80}
			if r, err := o.Do(t.Context(), key("s"), naming.Beat{Addr: in.Addr()}); err != nil || !r.Known {
				t.Errorf("a heartbeat: %+v, %v", r, err)
			}
			if r, err := o.Do(t.Context(), key("s"), naming.Register{Instance: &in}); errdefs.KindOf(err) != errdefs.KindUnavailable {
				t.Errorf("a registration: %+v, %v", r, err)
			}
		}
	})
}

// A Java node comes back. It is made equal to this cluster before it leads again.
func TestJavaLeadsAgain(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		o, registry := startObserver(t, members, members[1], func(c *Config) {
			c.Store = &fakeStore{value: []byte(`{"java":false}`), version: 2}
			c.IsLeader = func() bool { return false } // or it might hand over the lead before the operator does
		})
		in := &naming.Instance{IP: "1.1.1.1", Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true}
		if _, err := registry.Do(t.Context(), key("p"), naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
		if err := o.SetLead(t.Context(), true); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("without a Java node: %v", err)
		}
		stale := map[naming.Key]distrotest.Service{key("deleted"): {Instances: []distro.Instance{{IP: "127.0.0.9", Port: 80, Cluster: "DEFAULT"}}}}
		java := t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry, Files: stale})
		eventually(t, "the Java node is found", func() bool { return java.PersistentReady() && len(o.JavaNodes()) == 1 })
		for _, ip := range []string{"1.1.1.1", "1.1.1.2"} {
			in := *in
			in.Ephemeral, in.IP = true, ip
			if _, err := registry.Do(t.Context(), key("s"), naming.Register{Instance: &in}); err != nil {
				t.Fatal(err)
			}
		}
		// A client deregisters while the lead is being saved.
		frozen := false
		o.Store.OnDocument(func(name string, _ []byte, _ uint64) {
			frozen = frozen || o.Frozen()
			if name != leadDocument {
				return
			}
			gone := naming.Deregister{Addr: naming.Addr{IP: "1.1.1.2", Port: 80, Cluster: naming.DefaultCluster}, Ephemeral: true}
			if _, err := registry.Do(t.Context(), key("s"), gone); err != nil {
				t.Error(err)
			}
		})
		if err := o.SetLead(t.Context(), true); err != nil || !o.Lead().Java {
			t.Errorf("with a Java node: %v", err)
		}
		if !frozen || o.Frozen() {
			t.Errorf("writes not frozen before the failback: %v; still frozen after it: %v", !frozen, o.Frozen())
		}
		if d, err := o.Client.Node(members[0]).Datums(t.Context()); err != nil || len(d[key("s")]) != 1 {
			t.Errorf("the Java node has %v, %v", d[key("s")], err)
		}
		eventually(t, "this node is in sync", func() bool {
			return o.NotReadyReason() == "" && o.Reconcile(t.Context()) == nil && lists(registry, "p", "1.1.1.1")
		})
		counts, err := o.Client.Node(java.Address).Counts(t.Context())
		if want := map[naming.Key]int{key("p"): 1, key("s"): 1}; err != nil || !maps.Equal(counts, want) {
			t.Errorf("the Java node has %v, %v", counts, err)
		}
		if err := o.Client.Node(java.Address).CheckServing(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// Datums come from this node's own mirror, not from what another Nactor node has synced.
func TestDatums(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java := t.Cluster(1, distrotest.Options{Timing: distrotest.NoExpiry})[0]
		register(t, java.Address, "s", "10.0.0.1")
		o, registry := startObserver(t, []string{java.Address}, "", nil)
		eventually(t, "the instance is mirrored", func() bool { return lists(registry, "s", "10.0.0.1") })
		more := naming.Register{Instance: &naming.Instance{IP: "10.0.0.2", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}}
		if _, err := registry.Do(t.Context(), key("s"), more); err != nil {
			t.Fatal(err)
		}
		body, err := o.Datums()
		if err != nil {
			t.Fatal(err)
		}
		d, err := distro.ParseDatums(body)
		if err != nil || len(d[key("s")]) != 1 {
			t.Errorf("got %+v, %v", d, err)
		}
	})
}
