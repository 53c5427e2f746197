package rolling

import (
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// A Java node that is kept gets the ephemeral instances that it lacks. A difference that stays is an error.
func TestCompareNodes(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		timing := distrotest.NoExpiry
		timing.Verify = time.Hour // Java does not repair it
		nodes := t.Cluster(2, distrotest.Options{Timing: timing})
		for _, n := range nodes {
			proctest.Eventually(t, time.Minute, "the node is ready", n.PersistentReady)
		}
		key := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: "s"}
		owner, kept := nodes[0], nodes[1]
		if distro.NewRing(owner.Address, kept.Address).Owner(key) != owner.Address {
			owner, kept = kept, owner
		}
		seed := func(ephemeral bool) {
			in := distro.Instance{IP: "127.0.0.9", Port: 80, Cluster: naming.DefaultCluster, Ephemeral: ephemeral}
			distrotest.Seed([]*distrotest.Node{owner}, map[naming.Key]distrotest.Service{key: {Instances: []distro.Instance{in}}})
		}
		r := &rollback{localNode: newLocalNode(machine.Options{Client: t.Client()}), others: []string{owner.Address}}
		r.Self = kept.Address

		seed(true)
		if _, err := r.compareNodes(t.Context()); err != nil || len(kept.Datums()[key]) != 1 {
			t.Errorf("%v; the node has %v", err, kept.Datums())
		}

		kept.SetQuirks(distrotest.Quirks{ListLag: time.Hour})
		seed(false)
		if _, err := r.compareNodes(t.Context()); err == nil || !strings.Contains(err.Error(), "upgrade return") {
			t.Errorf("got %v", err)
		}
	})
}
