//go:build !windows

package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/distrotest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/tier"
)

// busyJava is as slow as a real node on a busy machine, and has its other quirks.
var busyJava = distrotest.Quirks{SlowReads: 50 * time.Millisecond, ListLag: 300 * time.Millisecond, NoStatusFor: time.Minute, ReplayTime: 20 * time.Millisecond}

// startChurn starts a load that changes persistent data too, and makes the Java nodes busy.
func (c *javaCluster) startChurn(passingServices int) {
	p := smallPlan
	p.Instances, p.Life = p.Services, [2]loadtest.Seconds{8, 20}
	p.ChangingPersistent, p.PersistentLife = 2, [2]loadtest.Seconds{8, 20}
	p.PassingServices, p.PassingLife = passingServices, [2]loadtest.Seconds{4, 10}
	c.startLoad(p)
	c.fill(loadtest.Bulk{Services: 24, Twins: 2, WriteEvery: 250 * time.Millisecond, Lists: 10})
	for _, m := range c.machines {
		m.setQuirks(busyJava)
	}
}

// The commands replace all nodes, and return them.
func TestReplaceAndReturn(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.startChurn(0)
		for _, way := range []string{byReplace, byReturn} {
			for _, m := range c.machines {
				c.step(m, way)
			}
			c.endRound(way)
		}
	})
}

// TestThereAndBack mixes the commands with the manual steps, while services come and go. An even seed and the
// next one have each way for each node, and sixteen seeds have all mixtures. Only the full suite goes on after the rollback.
func TestThereAndBack(t *testing.T) {
	tier.CI(t)
	for i := range max(1, *seeds/10) {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			amongJava(t, seed, threeNodes, func(c *javaCluster) {
				c.startChurn(4)
				for _, ways := range [][2]string{{upgradeByHand, byReplace}, {downgradeByHand, byReturn}, {byReplace, upgradeByHand}} {
					var taken []string
					for node, m := range c.machines {
						way := ways[(seed+uint64(node)+seed>>(node+1))&1]
						c.step(m, way)
						taken = append(taken, way)
					}
					if c.endRound(strings.Join(taken, "+")); !tier.IsFull && ways[1] == byReturn {
						return
					}
				}
				c.mustSend(c.machines[0], "PUT operator/switches?entry=doubleWriteEnabled&value=false")
				c.ReadBack()
				c.audit("without double write", true)
				c.judge("without double write")
			})
		})
	}
}
