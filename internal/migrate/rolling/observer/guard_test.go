package observer

import (
	"fmt"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// startGuarded starts two Java nodes with some services, and an observer that mirrors them.
func startGuarded(t *distrosim.T) (*Observer, []*distrotest.Node) {
	nodes := t.Cluster(2, distrotest.Options{Timing: distrotest.NoExpiry})
	eventually(t, "the nodes see each other", func() bool {
		return len(distro.RingOf(nodes[0].Members())) == 2 && len(distro.RingOf(nodes[1].Members())) == 2
	})
	const services = 10
	for i := range services {
		register(t, nodes[0].Address, fmt.Sprint("s", i), "127.0.0.9")
	}
	eventually(t, "both have all services", func() bool { return len(nodes[0].Datums()) == services && len(nodes[1].Datums()) == services })
	self := t.Addresses(1)[0]
	o, _ := startObserver(t, []string{nodes[0].Address, nodes[1].Address, self}, self, nil)
	eventually(t, "the sync is complete", func() bool { return o.Lead().Java && o.NotReadyReason() == "" })
	return o, nodes
}

// sinceLastBeat returns the age of a node's newest heartbeat among the services that it owns in
// ring, and that of its oldest among the others.
func sinceLastBeat(n *distrotest.Node, ring distro.Ring) (newestOwned, oldestOther time.Duration) {
	newestOwned, oldestOther = time.Hour, -time.Hour
	for k, list := range n.Datums() {
		if age := time.Since(time.UnixMilli(list[0].LastBeat)); ring.Owner(k) == n.Address {
			newestOwned = min(newestOwned, age)
		} else {
			oldestOther = max(oldestOther, age)
		}
	}
	return newestOwned, oldestOther
}

// A lease makes Java push the list, so nactor upgrade return does without it.
func TestGuardLeasesOfflineInstances(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		o, nodes := startGuarded(t)
		k := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "offline"}
		proctest.Require(t, proctest.OK(t.Send(nodes[0].Address, "POST", "/nacos/v1/ns/instance?ip=127.0.0.9&port=80&enabled=false&serviceName="+k.Name)))
		eventually(t, "all have it", func() bool {
			return nodes[0].Datums()[k] != nil && nodes[1].Datums()[k] != nil && o.CompleteMirror().Datums()[k] != nil
		})
		for _, byCommand := range []bool{true, false} {
			proctest.Require(t, o.guard.PrepareForJava(t.Context(), byCommand))
			if leased := max(nodes[0].Datums()[k][0].LastBeat, nodes[1].Datums()[k][0].LastBeat) > time.Now().UnixMilli(); leased == byCommand {
				t.Errorf("by the command: %t; leased: %t", byCommand, leased)
			}
		}
	})
}

// When a Java node stops, the other gets fresh timeouts for the services that it takes over.
func TestGuardRefreshes(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		o, nodes := startGuarded(t)
		ring, survivor := distro.NewRing(nodes[0].Address, nodes[1].Address), nodes[0]
		const age = 20 * time.Minute
		survivor.Age(age)
		time.Sleep(4 * mixed.ProbeInterval) // the guard sees the settled cluster
		if _, other := sinceLastBeat(survivor, ring); other < age {
			t.Error("lists were resent in a settled cluster")
		}
		if err := o.guard.PrepareForJava(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		if owned, other := sinceLastBeat(survivor, ring); owned < age || other >= 0 {
			t.Errorf("with a lease, the last heartbeats are %v old for its own services, and %v for the others", owned, other)
		}
		survivor.Age(age)
		nodes[1].Stop()
		eventually(t, "the timeouts are reset", func() bool { _, other := sinceLastBeat(survivor, ring); return other < age/2 })
		if owned, _ := sinceLastBeat(survivor, ring); owned < age {
			t.Error("the node's own lists were overwritten")
		}
	})
}
