package observer

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

func persistentAt(ip string, weight float64) *naming.Instance {
	return &naming.Instance{IP: ip, Port: 80, Cluster: naming.DefaultCluster, Weight: weight, Enabled: true, Healthy: true}
}

// noListings fails the listings once it is set.
type noListings struct{ atomic.Bool }

func (n *noListings) intercept(r *http.Request) error {
	if n.Load() && strings.HasSuffix(r.URL.Path, "/service/names") {
		return errors.New("no listing")
	}
	return nil
}

// startWithJava starts a Java node that has a persistent instance of each service, and an observer.
func startWithJava(t *distrosim.T, change func(*Config), services ...string) (*Observer, *distrotest.Node) {
	members := t.Addresses(2)
	java := t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
	eventually(t, "it accepts persistent instances", java.PersistentReady)
	for _, name := range services {
		writeToJava(t, java, name, naming.Register{Instance: persistentAt("127.0.0.9", 1)})
	}
	o, _ := startObserver(t, members, members[1], change)
	eventually(t, "the initial sync is complete", func() bool { return o.Lead().Java && o.NotReadyReason() == "" })
	if err := o.SetLead(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	return o, java
}

func writeToJava(t *distrosim.T, java *distrotest.Node, service string, cmd naming.Command) {
	t.Helper()
	if _, err := t.Client().Node(java.Address).Do(t.Context(), key(service), cmd); err != nil {
		t.Fatal(err)
	}
}

// Java lists a write long after it has acknowledged it. The node that forwarded it fetches it without
// the help of listings, although another node owns the service.
func TestOwnWritesShow(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		cluster := naming.ClusterMeta{Name: naming.DefaultCluster, CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "TCP"}}
		cluster.Metadata = naming.MetadataOf(map[string]string{"zone": "a"})
		cases := map[string]struct {
			cmd   naming.Command
			shown func(*naming.View) bool
		}{
			"weight":     {naming.Register{Instance: persistentAt("127.0.0.9", 5)}, func(v *naming.View) bool { return v.Instances[0].Weight == 5 }},
			"deregister": {naming.Deregister{Addr: persistentAt("127.0.0.9", 1).Addr()}, func(v *naming.View) bool { return v == nil || len(v.Instances) == 0 }},
			"settings":   {naming.UpdateService{Meta: naming.ServiceMeta{ProtectThreshold: 0.5, Selector: naming.Selector{Type: "none"}}}, func(v *naming.View) bool { return v.Meta != nil }},
			"cluster":    {naming.UpdateCluster{Cluster: cluster}, func(v *naming.View) bool { return v.Meta != nil && len(v.Meta.Clusters) == 1 }},
			"remove":     {naming.RemoveService{}, func(v *naming.View) bool { return v == nil }},
		}
		var transport noListings
		o, java := startWithJava(t, func(c *Config) {
			c.Client.HTTP, c.Owns = t.Intercept(transport.intercept), func(naming.Key) bool { return false }
		}, "weight", "deregister", "settings", "cluster", "remove")
		java.SetQuirks(distrotest.Quirks{ListLag: time.Hour})
		for name, c := range cases {
			writeToJava(t, java, name, c.cmd)
			o.Written(key(name), c.cmd)
		}
		for name, c := range cases {
			if len(o.FresherNodes(key(name))) == 0 && !c.shown(o.Reader.View(key(name))) {
				t.Errorf("%s: the node serves the service without its write", name)
			}
		}
		transport.Store(true)
		java.SetQuirks(distrotest.Quirks{})
		for name, c := range cases {
			eventually(t, "the write shows: "+name, func() bool { return c.shown(o.Reader.View(key(name))) })
		}
		transport.Store(false)
		// After a minute it would stop waiting for the writes anyway.
		proctest.Eventually(t, 30*time.Second, "the node serves all services again", func() bool { return len(o.FresherNodes(naming.Key{})) == 0 })
	})
}

// Another Nactor node has synced a write that this node's mirror lacks, and then Java stops.
func TestStaleMirrorRevertsNothing(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		o, java := startWithJava(t, func(c *Config) { c.IsLeader = func() bool { return !c.Lead().Decided() } }, "p")
		eventually(t, "nothing is suspect", func() bool { return len(o.FresherNodes(naming.Key{})) == 0 })
		java.Stop()
		if _, err := o.Registry.Do(t.Context(), key("p"), naming.Register{Instance: persistentAt("127.0.0.8", 1)}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the difference is noticed", func() bool { return len(o.ActiveSyncer().Suspects()) > 0 })
		if err := o.SetLead(t.Context(), false); err != nil || !lists(o.Reader, "p", "127.0.0.8", "127.0.0.9") {
			t.Errorf("%v, and %+v is listed", err, o.Reader.View(key("p")))
		}
	})
}

// The owner of a service has not reconciled a change that this node knows of.
func TestStaleRegistryIsNotServed(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		o, java := startWithJava(t, func(c *Config) { c.Owns = func(naming.Key) bool { return false } }, "p", "other")
		writeToJava(t, java, "p", naming.Register{Instance: persistentAt("127.0.0.9", 5)})
		eventually(t, "the mirror has the change", func() bool {
			return o.ActiveSyncer().Mirror.View(key("p")).Instances[0].Weight == 5 && len(o.FresherNodes(naming.Key{})) == 0
		})
		if len(o.FresherNodes(key("p"))) != 1 {
			t.Error("the node serves the old weight")
		}
		eventually(t, "it serves other services", func() bool { return len(o.FresherNodes(key("other"))) == 0 })
	})
}

// The owner of a service may have started after its deletion, and would keep it as lost.
func TestDeletionNeedsNeitherOwnerNorListing(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		var transport noListings
		o, java := startWithJava(t, func(c *Config) {
			c.Client.HTTP, c.Owns = t.Intercept(transport.intercept), func(naming.Key) bool { return false }
		}, "p")
		transport.Store(true)
		writeToJava(t, java, "p", naming.RemoveService{})
		o.ActiveSyncer().Suspect(key("p"))
		eventually(t, "the service is removed", func() bool { return o.Reader.View(key("p")) == nil })
	})
}

// Another node's late command creates a service again after its deletion.
func TestEmptyServiceThatJavaLacksIsRemoved(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		o, _ := startWithJava(t, nil)
		if _, err := o.Registry.Do(t.Context(), key("gone"), naming.CreateService{}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the service is removed", func() bool { return o.Reader.View(key("gone")) == nil })
	})
}
