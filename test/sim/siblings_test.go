package sim

import (
	"slices"
	"testing"
	"time"

	"nactor/test/harness/tier"
)

// Registrations acknowledged on both sides of a partition survive, even if one side's owner stops
// just as the partition heals. Its next incarnation must not be assumed to have merged the other
// side's state.
func TestOwnerStopsAsPartitionHeals(t *testing.T) {
	tier.CI(t)
	for _, how := range []string{"leave", "kill"} {
		t.Run(how, func(t *testing.T) {
			inWorld(t, 8, threeNodes, func(w *world) {
				w.startAll()
				all := keys(24)
				for _, key := range all {
					w.register(w.node("a"), key, "10.1.0.1")
				}
				time.Sleep(time.Second)
				w.net.Partition([]string{"a"}, []string{"b", "c"})
				w.awaitRing("a", "a")
				w.awaitRing("b", "b", "c")
				w.awaitRing("c", "b", "c")
				for _, key := range all {
					w.register(w.node("a"), key, "10.1.0.2")
					w.register(w.node("b"), key, "10.1.0.3")
				}
				w.net.Heal()
				if how == "leave" {
					w.node("b").leave()
				} else {
					w.kill("b")
				}
				w.restart("b")
				for _, name := range threeNodes {
					w.awaitRing(name, threeNodes...)
				}
				time.Sleep(3 * time.Second)
				missing := 0
				for _, key := range all {
					if slices.ContainsFunc([]string{"10.1.0.1", "10.1.0.2", "10.1.0.3"}, func(ip string) bool { return !w.healthyEverywhere(key, ip) }) {
						missing++
						for _, at := range w.serving() {
							w.t.Log(at.describe(key))
						}
					}
				}
				if missing > 0 {
					w.t.Errorf("%d of %d services are missing an instance on some node", missing, len(all))
				}
				w.awaitConvergence(12*time.Second, all)
			})
		})
	}
}
