//go:build !windows

package sim

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming"
	"nactor/internal/sys/network"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/tier"
)

// returnFault is a failure while a node is rolled back to Java.
type returnFault string

const (
	commandInterrupted returnFault = "the command is interrupted"
	commandKilled      returnFault = "the command is killed"
	javaKilled         returnFault = "the Java node dies"
	otherJavaKilled    returnFault = "another Java node dies"
)

// returnSteps is the number of steps of nactor upgrade return.
const returnSteps = 7

// afterUpgrade runs script in a cluster under load whose Java nodes have all been replaced.
func afterUpgrade(t *testing.T, script func(*javaCluster)) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.startLoad(smallPlan)
		c.changeAll(byReplace)
		c.awaitSwitch()
		c.Check()
		script(c)
	})
}

// returnWithFault starts rolling back a node, and injects a fault just after a step has begun.
func (c *javaCluster) returnWithFault(m *machine, step int, fault returnFault, other *machine) {
	c.t.Helper()
	cmd := m.launch(byReturn)
	cmd.awaitOutput(fmt.Sprintf("[%d/%d]", step, returnSteps))
	c.trace("in step %d %s", step, fault)
	switch fault {
	case commandInterrupted:
		cmd.interrupt()
	case commandKilled:
		cmd.kill()
	case otherJavaKilled:
		other.stop()
	case javaKilled:
		c.eventually("Java runs", m.runsJava)
		m.stop()
	}
	_ = cmd.wait() // may or may not fail
}

// resume does what an operator does after a fault: it reruns the command on each node whose rollback is incomplete.
func (c *javaCluster) resume(machines ...*machine) {
	c.t.Helper()
	for range 3 {
		failed := false
		for _, m := range machines {
			if !m.runsJava() || javahome.InRollback(m.home) {
				failed = m.launch(byReturn).wait() != nil || failed
			}
		}
		if !failed {
			c.awaitComplete()
			return
		}
	}
	c.t.Fatal("rerunning the command does not complete the rollback")
}

// checkOneCluster checks that no Java node is paused, and that a persistent instance of each node reaches all.
func (c *javaCluster) checkOneCluster() {
	c.t.Helper()
	for i, m := range c.machines {
		if m.runsJava() {
			if s, err := c.javaClient(m).Switches(c.t.Context()); err != nil || distro.Paused(s) {
				c.t.Errorf("%s is still paused, %v", m.name, err)
			}
		}
		in := c.history.NewInstance(c.AllServices()+i, true)
		c.eventually("an instance is registered", func() bool { return c.RegisterPersistent(in, c.endpoints[i]) == nil })
	}
	c.awaitComplete()
}

// Clients see nothing wrong while a rollback goes through one fault after another.
func TestReturnResumes(t *testing.T) {
	tier.CI(t)
	afterUpgrade(t, func(c *javaCluster) {
		first, second, last := c.machines[2], c.machines[1], c.machines[0]
		silent := c.history.NewInstance(0, false)
		c.Attempt(silent, loadtest.Register, c.endpoints[0])
		for _, listed := range []bool{true, false} { // expiry is paused only during the replacement
			c.eventually("an instance without heartbeats is listed, and expires", func() bool {
				time.Sleep(time.Second)
				list, err := c.endpoints[0].List(0)
				return err == nil && slices.ContainsFunc(list, func(s loadtest.ListedInstance) bool { return s.ID == silent.ID }) == listed
			})
		}
		for i := range c.machines {
			c.history.NodeDown(i, false)
		}
		end := c.history.Allow(loadtest.StaleHealth)
		c.returnWithFault(first, 5, commandKilled, nil)
		if second.launch(byReturn).wait() == nil {
			c.t.Error("a node was rolled back while another still lacked data")
		}
		c.resume(first)
		c.returnWithFault(second, 5, commandKilled, nil)
		c.returnWithFault(second, 5, otherJavaKilled, first)
		c.resume(second, first)
		c.returnWithFault(last, 4, javaKilled, nil)
		c.resume(last)
		end()
		c.checkOneCluster()
		c.ReadBack()
		if err := c.Check().Err(); err != nil {
			c.t.Error(err)
		}
	})
}

// Offline instances outlast a fault while Java starts. They get a lease only if Java would not wait for the pause
// of the other nodes, because those would push their lists.
func TestReturnKeepsOfflineInstances(t *testing.T) {
	tier.CI(t)
	for name, tc := range map[string]struct{ suspended, killed, rebooted, noGate bool }{
		"no fault":                {},
		"suspended":               {suspended: true},
		"killed":                  {killed: true},
		"reboot":                  {killed: true, rebooted: true},
		"reboot without the gate": {killed: true, rebooted: true, noGate: true},
	} {
		t.Run(name, func(t *testing.T) {
			amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
				const services = 6 // one for each pair of owners
				last, peers := c.machines[0], c.machines[1:]
				if tc.noGate {
					for _, name := range []string{"conf/application.yaml", "conf/application.yml"} {
						if err := os.Symlink("managed.yaml", filepath.Join(last.home, name)); err != nil { // return leaves a link alone
							c.t.Fatal(err)
						}
					}
				}
				last.must(byReplace)
				for i := range services {
					c.mustSend(peers[0], fmt.Sprint("POST instance?ip=127.0.0.1&port=1&enabled=false&serviceName=s", i))
				}
				leased, lastBeat := false, time.Now()
				live := func(d time.Duration, done func() bool) {
					for began := time.Now(); time.Since(began) < d && !done(); time.Sleep(500 * time.Millisecond) {
						if time.Since(lastBeat) > 14*time.Second { // rare heartbeats leave time for an expiry
							lastBeat = time.Now()
							for i := range services {
								_, _ = c.send(peers[0], fmt.Sprint("PUT instance/beat?ip=127.0.0.1&port=1&clusterName=DEFAULT&serviceName=DEFAULT_GROUP@@s", i)) // its owner may be paused
							}
						}
						for _, m := range peers {
							for _, list := range m.simulated().Datums() {
								leased = leased || len(list) > 0 && list[0].LastBeat > time.Now().UnixMilli()
							}
						}
					}
				}
				never := func() bool { return false }
				live(time.Minute, never) // the heartbeats that the other nodes know grow old
				cmd := last.launch(byReturn)
				if tc.suspended {
					cmd.stall.Store(int64(20 * time.Second))
				}
				live(commandLimit, last.runsJava)
				lastBeat = time.Time{} // so that none follows right after Java has joined
				if tc.killed {
					cmd.kill()
					if tc.rebooted {
						last.stop()
						last.startJava()
					}
					live(time.Minute, never)
					cmd = last.launch(byReturn)
				}
				live(commandLimit, func() bool { return !cmd.Alive() })
				live(20*time.Second, never)
				if err := cmd.wait(); err != nil || leased != tc.noGate {
					c.t.Errorf("leased: %t, want %t; %v", leased, tc.noGate, err)
				}
				for _, m := range c.machines {
					lists := m.simulated().Datums()
					maps.DeleteFunc(lists, func(_ naming.Key, list []distro.Instance) bool { return len(list) == 0 })
					if len(lists) != services {
						c.t.Errorf("%s has kept %d of %d instances", m.name, len(lists), services)
					}
				}
			})
		})
	}
}

// A Java node that a boot starts in a rollback fails no write, and the next run restarts it.
func TestReturnRestartsWaitingJava(t *testing.T) {
	tier.CI(t)
	for _, step := range []int{3, 5} { // before and after it has first listened
		t.Run(fmt.Sprint("step ", step), func(t *testing.T) {
			amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
				last, peer := c.machines[0], c.machines[1]
				last.must(byReplace)
				c.returnWithFault(last, step, javaKilled, nil)
				last.startJava()
				booted, _ := last.running()
				for i := range 20 {
					time.Sleep(time.Second)
					c.mustSend(peer, fmt.Sprint("POST instance?ip=127.0.0.1&port=1&serviceName=s", i))
				}
				last.must(byReturn)
				if booted.running() {
					c.t.Error("a node has joined that does not delay its cleaning of empty services")
				}
				if distro.GateClosed(last.home) {
					c.t.Error("the next boot would start no server")
				}
			})
		})
	}
}

// A rerun keeps a starting Java node that the other one needs for its quorum.
func TestReturnKeepsJavaForTheQuorum(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes[:2], func(c *javaCluster) {
		m, peer := c.machines[0], c.machines[1]
		m.must(byReplace)
		c.returnWithFault(m, 5, commandKilled, nil)
		m.stop()
		c.eventually("the peer has no leader", func() bool {
			return javanodes.CheckLeader(network.With(c.t.Context(), c.network), peer.address) != nil
		})
		m.startJava()
		booted, _ := m.running()
		m.must(byReturn)
		if !booted.running() {
			c.t.Error("the node was killed while its peer had no quorum")
		}
	})
}

// Both machines of a cluster restart in a rollback. The peer serves only once it has this node's vote, and with warm-up its data.
func TestReturnAfterBothNodesRestart(t *testing.T) {
	tier.CI(t)
	for _, step := range []int{3, 5} { // before and after it has first listened
		for _, boots := range []bool{true, false} {
			t.Run(fmt.Sprintf("step %d/starts at boot %t", step, boots), func(t *testing.T) {
				amongJava(t, *firstSeed, threeNodes[:2], func(c *javaCluster) {
					m, peer := c.machines[0], c.machines[1]
					const service = "serviceName=DEFAULT_GROUP@@db"
					c.mustSend(peer, "POST instance?ephemeral=false&ip=127.0.0.1&port=7&"+service)
					peer.configure(distro.WarmUpKey + "=true")
					m.must(byReplace)
					cmd := m.launch(byReturn)
					cmd.awaitOutput(fmt.Sprintf("[%d/%d]", step, returnSteps))
					c.eventually("Java runs", m.runsJava)
					cmd.kill()
					m.stop()
					peer.stop()
					peer.startJava()
					c.eventually("the peer listens", func() bool { // the simulator starts a new raft log if an empty node comes first
						_, err := c.javaClient(peer).Nodes(c.t.Context())
						return err == nil
					})
					if boots {
						m.startJava()
					}
					time.Sleep(time.Minute)
					m.must(byReturn)
					for _, node := range c.machines {
						c.mustSend(node, "POST instance?ip=127.0.0.1&port=1&serviceName="+node.name)
						if !c.shows(node, "instance/list?"+service, `"port":7`) {
							c.t.Errorf("%s has lost a persistent instance", node.name)
						}
					}
				})
			})
		}
	}
}

// TestReturnFaults injects each fault in each step of the rollback of the first, second and last node.
func TestReturnFaults(t *testing.T) {
	tier.Full(t)
	for _, fault := range []returnFault{commandInterrupted, commandKilled, javaKilled, otherJavaKilled} {
		for step := 1; step <= returnSteps; step++ {
			if fault == javaKilled && step < 3 {
				continue // Java is not running yet
			}
			t.Run(fmt.Sprintf("%s/step %d", fault, step), func(t *testing.T) {
				afterUpgrade(t, func(c *javaCluster) {
					for i, m := range c.machines {
						if fault != otherJavaKilled || i > 0 {
							c.returnWithFault(m, step, fault, c.machines[0])
						}
						c.resume(c.machines[:i+1]...)
					}
					c.checkOneCluster()
				})
			})
		}
	}
}

// A node is replaced again instead of completing its rollback.
func TestReplaceAfterKilledReturn(t *testing.T) {
	tier.Full(t)
	for _, step := range []int{3, 4, 5, 6} {
		t.Run(fmt.Sprint("step ", step), func(t *testing.T) {
			afterUpgrade(t, func(c *javaCluster) {
				for _, m := range c.machines[:2] {
					c.returnWithFault(m, step, commandKilled, nil)
					m.must(byReplace)
					c.awaitComplete()
					if m == c.machines[0] {
						m.must(byReturn)
					}
				}
				c.checkOneCluster()
			})
		})
	}
}

// A replacement that cannot work leaves Java serving, and return undoes what it has done.
func TestReplaceWithAnotherKey(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		first, second := c.machines[0], c.machines[1]
		const service = "serviceName=DEFAULT_GROUP@@db"
		c.mustSend(second, "POST instance?ephemeral=false&ip=127.0.0.1&port=1&"+service)
		c.mustSend(second, "PUT cluster?clusterName=DEFAULT&checkPort=80&useInstancePort4Check=true&healthChecker=%7B%22type%22:%22TCP%22%7D&metadata=room%3D7&"+service)
		first.must(byReplace)
		undo := second.configure("nactor.cluster.key=which the other node does not have")
		if cmd := second.launch(byReplace); cmd.wait() == nil || !second.runsJava() {
			c.t.Fatalf("a Java node was stopped for one that cannot join the others: %v", cmd.err)
		}
		undo()
		second.must(byReturn)
		second.must(byReplace)
		c.machines[2].must(byReplace)
		c.awaitSwitch()
		if !c.shows(first, "catalog/service?"+service, `"room":"7"`) {
			c.t.Error("a cluster has lost the metadata that only one Java node reported")
		}
	})
}
