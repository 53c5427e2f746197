package observer

import (
	"testing"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

// Only the given services are synced, whichever node owns them.
func TestSyncServices(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		t.Start(members[0], members[:1], distrotest.Options{Timing: distrotest.NoExpiry})
		o, registry := startObserver(t, members, members[1], func(c *Config) { c.Owns = func(naming.Key) bool { return false } })
		eventually(t, "the initial sync is complete", func() bool { return o.Lead().Java && o.NotReadyReason() == "" })
		register(t, members[0], "s", "1.1.1.1")
		register(t, members[0], "other", "1.1.1.1")
		in := &naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true}
		if _, err := registry.Do(t.Context(), key("deleted"), naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
		keys := []naming.Key{key("s"), key("deleted"), key("unknown")}
		if err := o.SyncServices(t.Context(), keys); err != nil {
			t.Fatal(err)
		}
		if !lists(registry, "s", "1.1.1.1") || !lists(registry, "other") || registry.View(key("deleted")) != nil {
			t.Errorf("the registry has %+v, %+v and %+v", registry.View(key("s")), registry.View(key("other")), registry.View(key("deleted")))
		}
		if err := o.SetLead(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		if err := o.SyncServices(t.Context(), keys); errdefs.KindOf(err) != errdefs.KindInvalid || o.Lead().Java {
			t.Errorf("while Nactor leads: %v", err)
		}
	})
}
