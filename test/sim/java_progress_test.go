//go:build !windows

package sim

import (
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming/switchover"
	"nactor/internal/sys/network"
	"nactor/test/harness/tier"
)

// awaitProgress waits until the first node reports a progress.
func (c *javaCluster) awaitProgress(limit time.Duration, what string, cond func(*switchover.Progress) bool) {
	c.t.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(200 * time.Millisecond) {
		p := c.explain(c.machines[0]).Progress
		if p != nil && cond(p) {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("got the progress %+v, want that %s", p, what)
		}
	}
}

// expectMetrics checks the first node's metrics of the upgrade.
func (c *javaCluster) expectMetrics(lines ...string) {
	c.t.Helper()
	time.Sleep(5 * time.Second) // they are cached
	err := c.endpoints[0].Do("GET", "/actuator/prometheus", nil, time.Minute, func(body []byte) error {
		for _, line := range lines {
			if !strings.Contains(string(body), "\nnactor_upgrade_"+line+"\n") {
				c.t.Errorf("the metrics lack nactor_upgrade_%s", line)
			}
		}
		return nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// The progress leads an operator from the first replaced node to the switch.
func TestProgressAmongJava(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		first, second, last := c.machines[0], c.machines[1], c.machines[2]
		awaitTurn := func(m *machine, replaced int) {
			c.t.Helper()
			c.awaitProgress(10*time.Second, m.name+" may be replaced", func(p *switchover.Progress) bool {
				n := p.Nodes[replaced-1]
				finished := n.Vote == switchover.VoteWaiting && n.Counts != nil && n.Counts.Instances == 1
				return finished && p.Replaced == replaced && p.Next.Allowed && p.Next.Address == m.address && p.Warning() == ""
			})
		}
		c.mustSend(first, "POST instance?serviceName=orders&ip=127.2.0.1&port=8080&ephemeral=false")
		c.change(first, byReplace)
		awaitTurn(second, 1)
		c.expectMetrics("mode 1", "double_write 1", "nodes 3", "nodes_replaced 1", "votes 0", "blocked 0", `waiting{cause="old-nodes"} 1`)

		ctx := network.With(c.t.Context(), c.network)
		if err := c.javaClient(last).Pause(ctx, distro.RejectWrites); err != nil {
			c.t.Fatal(err)
		}
		c.awaitProgress(5*time.Second, "a paused Java node holds it back", func(p *switchover.Progress) bool {
			return !p.Next.Allowed && strings.Contains(p.Nodes[2].Pending, "paused")
		})
		if _, err := c.javaClient(last).Resume(ctx); err != nil {
			c.t.Fatal(err)
		}
		c.change(second, upgradeByHand)
		awaitTurn(last, 2)

		last.must("stop")
		c.awaitProgress(4*time.Minute, "the missing node blocks the switch", func(p *switchover.Progress) bool {
			return p.Blocked && strings.Contains(p.Reason, last.address)
		})
		c.expectMetrics("mode 1", "blocked 1", `waiting{cause="node-down"} 1`)

		c.startNactor(last)
		c.awaitProgress(time.Minute, "only double write is left", func(p *switchover.Progress) bool { return p.Step == switchover.StepClose })
		time.Sleep(10 * time.Second) // the votes spread by gossip
		c.expectMetrics("mode 2", "nodes_replaced 3", "votes 3", "blocked 0", `waiting{cause="node-down"} 0`)
	})
}
