package javanodes_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// Equal counts are not enough: the weight of a persistent instance and the cluster of an ephemeral one differ.
func TestAwaitEqual(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		var nodes []string
		for i, address := range t.Addresses(2) {
			n := t.Start(address, []string{address}, distrotest.Options{Timing: distrotest.NoExpiry})
			proctest.Eventually(t, time.Minute, "the node accepts persistent services", n.PersistentReady)
			register(t, address, "same", "")
			register(t, address, "weighted", []string{"&ephemeral=false", "&ephemeral=false&weight=2"}[i])
			register(t, address, "moved", []string{"&clusterName=a", "&clusterName=b"}[i])
			nodes = append(nodes, address)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var names []string
		_, err := javanodes.AwaitEqual(ctx, t.Client(), nodes[0], nodes, func(_ context.Context, _ string, keys []naming.Key) error {
			for _, k := range keys {
				names = append(names, k.Name)
			}
			cancel()
			return nil
		})
		if !slices.Equal(names, []string{"moved", "weighted"}) || err == nil || !strings.Contains(err.Error(), "in 2 services") {
			t.Fatalf("the services %v differ: %v", names, err)
		}

		register(t, nodes[0], "weighted", "&ephemeral=false&weight=2")
		register(t, nodes[0], "moved", "&clusterName=b")
		register(t, nodes[1], "moved", "&clusterName=a")
		if n, err := javanodes.AwaitEqual(t.Context(), t.Client(), nodes[0], nodes, nil); n != 3 || err != nil {
			t.Errorf("%d services are equal, want 3: %v", n, err)
		}
	})
}
