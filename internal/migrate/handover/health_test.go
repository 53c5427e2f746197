package handover_test

import (
	"testing"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// Only a heartbeat makes an ephemeral instance healthy, and its client's next one may be 5 s away.
func TestFixHealthOfAnEphemeralInstance(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes := distro.NewRing(t.Addresses(2)...)
		key := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: "s"}
		next := nodes.Without(nodes.Owner(key))
		for _, address := range nodes {
			n := t.Start(address, []string{address}, distrotest.Options{Timing: distrotest.NoExpiry})
			proctest.Eventually(t, time.Minute, "the node is ready", n.PersistentReady)
			register(t, address, key.Name, map[bool]string{true: "&healthy=false"}[address == next[0]])
		}
		cluster := handover.Cluster{Client: t.Client(), Nodes: nodes}
		fixes, err := cluster.WrongHealth(t.Context(), next)
		if err != nil || len(fixes) != 1 {
			t.Fatalf("got %v, %v, want one fix", fixes, err)
		}
		if err := cluster.FixHealth(t.Context(), fixes); err != nil {
			t.Fatal(err)
		}
		if fixes, err = cluster.WrongHealth(t.Context(), next); err != nil || len(fixes) != 0 {
			t.Errorf("got %v, %v, want nothing more to fix", fixes, err)
		}
	})
}
