//go:build (ci || full) && linux

package faults

import (
	"testing"
	"time"

	"nactor/test/harness/loadtest"
)

// healLimit is how soon after a partition heals all nodes must have converged.
const healLimit = 10 * time.Second

// partition partitions the network until heal is called.
func (r *run) partition(side map[int]int) (heal func()) {
	r.t.Helper()
	endFault := r.history.Begin(loadtest.NetworkFault{Side: side, Settle: healLimit})
	r.network.partition(r.t, side)
	r.history.Effective()
	return func() {
		r.t.Helper()
		r.network.heal(r.t)
		endFault()
	}
}

// partitionFor partitions the network for d, under load, and waits until the cluster has recovered.
func (r *run) partitionFor(side map[int]int, d time.Duration) {
	r.t.Helper()
	heal := r.partition(side)
	r.runLoad(d)
	heal()
	begin := time.Now()
	r.awaitMembers()
	agreed := time.Since(begin)
	r.awaitSingleActivations()
	deduplicated := time.Since(begin)
	r.measure("healed → members agree", agreed)
	r.measure("healed → one activation per service", deduplicated)
	r.runLoad(healLimit + 4*time.Second - time.Since(begin)) // keep reading past the point where lists must be complete
}

// F14: both sides of a partition by nftables keep serving, and merge without a restart.
func TestPartition(t *testing.T) {
	long(t)
	r := beginRun(t, "F14 partition", newNamespaces(t), 3, defaultPlan)
	r.partitionFor(map[int]int{2: 1}, 20*time.Second)
	r.end()
}
