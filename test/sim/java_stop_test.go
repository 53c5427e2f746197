//go:build !windows

package sim

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/rolling"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/tier"
)

// The last writes of a Java node that stops.

const noExpiry = "&metadata=preserved.heart.beat.timeout%3D3600000,preserved.ip.delete.timeout%3D3600000"

// withLastJava runs script in a cluster of one Nactor node and one Java node.
func withLastJava(t *testing.T, script func(c *javaCluster, nactor, java *machine)) {
	amongJava(t, *firstSeed, threeNodes[:2], func(c *javaCluster) {
		c.machines[0].must(byReplace)
		script(c, c.machines[0], c.machines[1])
	})
}

// checkStopRefused checks that nactor upgrade stop fails, and leaves the Java node accepting writes.
func (c *javaCluster) checkStopRefused(java *machine) {
	c.t.Helper()
	if err := java.launch("stop").wait(); err == nil || !strings.Contains(err.Error(), "--force") {
		c.t.Fatalf("upgrade stop did not refuse, or did not name --force: %v", err)
	}
	c.mustSend(java, "POST instance?serviceName=web&ip=127.0.0.1&port=1")
}

// Writes that the last Java node has acknowledged but does not list yet change no count and no checksum.
func TestLastJavaNodeKeepsUnlistedWrites(t *testing.T) {
	tier.CI(t)
	withLastJava(t, func(c *javaCluster, nactor, java *machine) {
		const db = "serviceName=DEFAULT_GROUP@@db"
		c.mustSend(java, "POST instance?ephemeral=false&ip=127.0.0.1&port=1&"+db)
		java.setQuirks(distrotest.Quirks{ListLag: time.Hour})
		c.mustSend(nactor, "POST instance?ephemeral=false&ip=127.0.0.1&port=1&weight=7&"+db)
		c.mustSend(java, "PUT service?protectThreshold=0.5&"+db)
		c.checkStopRefused(java)

		cmd := java.launch(byReplace)
		cmd.awaitOutput("take over")
		java.setQuirks(distrotest.Quirks{})
		if err := cmd.wait(); err != nil {
			c.t.Fatal(err)
		}
		for target, want := range map[string]string{"instance/list?": `"weight":7`, "service?": `"protectThreshold":0.5`} {
			if !c.shows(nactor, target+db, want) {
				c.t.Errorf("%s lacks %s", target, want)
			}
		}
	})
}

func TestLastJavaNodeStopsWithoutSuccessorOnlyByForce(t *testing.T) {
	withLastJava(t, func(c *javaCluster, nactor, java *machine) {
		c.node(nactor.name).die()
		c.checkStopRefused(java)
		if java.must("stop --force"); java.runsJava() {
			c.t.Error("the Java node is still running")
		}
	})
}

// An instance is deregistered and registered again just before its owner stops, and the other nodes get
// only the deregistration. The owner's list is then the same as the one that they had before the pause.
func TestStopAfterUndoneDeregistration(t *testing.T) {
	amongJava(t, *firstSeed, threeNodes[:2], func(c *javaCluster) {
		c.mustSend(c.machines[1], "POST instance?ephemeral=false&ip=127.0.0.1&port=1&serviceName=db") // without files, the final sync compares all lists
		// One of several stops, and then the last.
		for i, m := range c.machines {
			other, key := c.machines[1-i], movingService(c.machines[i:], m, nil)
			listed := func() bool { return c.shows(other, "instance/list?serviceName="+key.Name, `"port":8080`) }
			c.mustSend(m, "POST instance?ip=127.0.0.1&port=8080&serviceName="+key.Name+noExpiry)
			c.eventually("the other node has the instance", listed)
			m.simulated().OnPause(func() {
				if err := c.javaClient(other).Put(c.t.Context(), distro.Datums{key: {}}); err != nil {
					c.t.Errorf("push the deregistration: %v", err)
				}
			})
			if m.must(byReplace); !listed() {
				c.t.Errorf("the instance is lost with %s", m.name)
			}
		}
	})
}

// Only the owner knows the health of a persistent instance until its next status report. Services move
// away from the node that stops, and between the others.
func TestStopBeforeStatusReport(t *testing.T) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		owners, next := c.machines[:2], c.machines[2]
		service := func(owner *machine) string {
			return "clusterName=DEFAULT&serviceName=" + movingService(c.machines, owner, next).Grouped()
		}
		for _, owner := range owners {
			owner.setQuirks(distrotest.Quirks{NoStatusFor: time.Hour})
			c.mustSend(owner, "POST instance?ephemeral=false&healthy=false&ip=127.0.0.1&port=1&"+service(owner))
			c.mustSend(owner, "PUT cluster?checkPort=80&useInstancePort4Check=true&healthChecker="+url.QueryEscape(`{"type":"NONE"}`)+"&"+service(owner))
			c.mustSend(owner, "PUT health/instance?healthy=true&ip=127.0.0.1&port=1&"+service(owner))
		}
		// A health check, which the next owner would take seconds to pass.
		c.mustSend(owners[1], "PUT cluster?checkPort=80&useInstancePort4Check=true&healthChecker="+url.QueryEscape(`{"type":"TCP"}`)+"&"+service(owners[1]))
		c.machines[0].must(byReplace)
		for _, owner := range owners {
			if !c.shows(next, "instance/list?"+service(owner), `"healthy":true`) {
				c.t.Errorf("the new owner does not list a healthy instance from %s", owner.name)
			}
		}
	})
}

// Services move between the remaining nodes, which notice the stop at different times.
func TestWritesWhileOwnersChange(t *testing.T) {
	tier.CI(t)
	amongJava(t, 2, threeNodes, func(c *javaCluster) { // the timers of this seed are far apart
		cmd := c.machines[0].launch("stop")
		cmd.awaitOutput("stop Java")
		stop := c.keepRegistering(20*time.Millisecond, 13, c.machines[1:])
		cmd.awaitOutput("wait for heartbeats")
		time.Sleep(time.Second)
		acked := stop()
		if err := cmd.wait(); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(2 * distrotest.Real.Verify)
		if lost := c.lacking(c.machines[1], acked); len(lost) > 0 {
			c.t.Errorf("lost: %v", lost)
		}
	})
}

// movingService returns a service that moves between two owners when the first Java node stops. A nil to
// stands for any node.
func movingService(java []*machine, from, to *machine) naming.Key {
	var addresses []string
	for _, m := range java {
		addresses = append(addresses, m.address)
	}
	ring := distro.NewRing(addresses...)
	for i := 0; ; i++ {
		key := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: fmt.Sprintf("web-%d-%d", len(java), i)}
		if ring.Owner(key) == from.address && (to == nil || ring.Without(java[0].address).Owner(key) == to.address) {
			return key
		}
	}
}

// The others have no recent heartbeats of a node's instances, which must not expire when it stops.
func TestStopWithOldHeartbeats(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.startLoad(smallPlan)
		time.Sleep(distrotest.Real.Delete)
		c.Check()
		c.history.NodeDown(0, false)
		c.change(c.machines[0], upgradeByHand)
		c.checkOneCluster()
		if err := c.Check().Err(); err != nil {
			c.t.Error(err)
		}
	})
}

// A stop that is killed after Java has ended leaves the others rejecting writes, until it is run again.
func TestKilledStopIsFinished(t *testing.T) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		m := c.machines[0]
		cmd := m.launch("stop")
		c.eventually("Java stops", func() bool { return !m.runsJava() })
		cmd.kill()
		_ = cmd.wait()
		const register = "POST /instance?serviceName=a&ip=10.1.0.1&port=80"
		time.Sleep(20 * time.Second)
		if _, err := c.send(c.machines[1], register); err == nil {
			c.t.Fatal("the command was killed outside its pause")
		}
		if err := m.launch("stop").wait(); !errors.Is(err, rolling.ErrNotRunning) {
			c.t.Fatalf("the second run: %v", err)
		}
		for _, other := range c.machines[1:] {
			c.mustSend(other, register)
		}
	})
}

// A persistent service that is created during the leader change would be listed only by its owner.
func TestWritesAreRejectedWhileLeaderChanges(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		leader, other := c.machines[0], c.machines[1]
		raft := other.simulated().Raft
		service := movingService(c.machines, other, nil)
		cmd := leader.launch("stop")
		c.eventually("the leader changes", func() bool { return raft.Peers()[0] != leader.address })
		if !slices.Contains(raft.Peers(), leader.address) {
			c.t.Error("the change is already over")
		}
		if _, err := c.send(other, "POST /instance?ip=127.0.0.1&port=80&ephemeral=false&serviceName="+service.Name); err == nil {
			c.t.Error("a remaining node accepts writes")
		}
		if err := cmd.wait(); err != nil {
			c.t.Error(err)
		}
	})
}

// A Java node misses a service that is created during the leader change of a change of lead.
func TestRemainingJavaNodesAreRepaired(t *testing.T) {
	for _, command := range []string{byReplace, "stop"} {
		t.Run(command, func(t *testing.T) {
			amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
				java := c.machines[2]
				listed := func() bool { return c.shows(java, "instance/list?serviceName=db", `"port":8080`) }
				c.mustSend(java, "POST instance?serviceName=db&ip=127.0.0.1&port=8080&ephemeral=false")
				cmd := c.machines[0].launch(command)
				c.eventually("Java has stopped", func() bool { return !c.machines[0].runsJava() })
				java.simulated().MissServices()
				if listed() {
					c.t.Error("the node has not missed the service")
				}
				if err := cmd.wait(); err != nil || !listed() {
					c.t.Errorf("the node still lacks the service (%v):\n%s", err, cmd.printed())
				}
			})
		})
	}
}
