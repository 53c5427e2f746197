package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/sys/wake"
	"nactor/test/distrotest"
)

// Clients register without a pause through both Nactor nodes while a Java node takes the lead. The raft
// follower learns of that last, by the latency of the network.
func TestWritesWhileJavaTakesLead(t *testing.T) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.changeAll(upgradeByHand)
		c.awaitSwitch()
		java := c.machines[0]
		java.must("check-stop")
		java.stop()
		c.net.Delay(20*time.Millisecond, 0)
		java.startJava()
		time.Sleep(javaStartTime + distrotest.Real.Load)
		ctx, cancel := context.WithCancel(c.t.Context())
		defer cancel()
		var acked sync.Map // port → service
		var writers sync.WaitGroup
		writers.Go(func() {
			for port := 1; wake.Sleep(ctx, 5*time.Millisecond) == nil; port++ {
				writers.Go(func() { // one that waits does not hold up the next
					service := fmt.Sprint("serviceName=s", port%41)
					if _, err := c.send(c.machines[1+port%2], fmt.Sprintf("POST instance?ip=127.0.0.1&port=%d&%s%s", port, service, noExpiry)); err == nil {
						acked.Store(port, service)
					}
				})
			}
		})
		c.awaitJava(java)
		cancel()
		writers.Wait()
		lists := map[any]string{}
		for port, service := range acked.Range {
			if lists[service] == "" {
				lists[service] = c.mustSend(java, fmt.Sprint("GET instance/list?", service))
			}
			if !strings.Contains(lists[service], fmt.Sprintf(`"port":%d,`, port)) {
				c.t.Errorf("Java lacks registration %d in %s", port, service)
			}
		}
		if len(lists) == 0 {
			c.t.Error("no write was acknowledged")
		}
	})
}

// Two nodes are downgraded by hand that are outside the raft group of the Java node.
func TestDowngradeWithPast(t *testing.T) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		java, second, last := c.machines[0], c.machines[1], c.machines[2]
		send := func(request string) {
			c.eventually(request, func() bool { _, err := c.send(java, request); return err == nil })
		}
		const register = "POST instance?ephemeral=false&ip=127.0.0.1&serviceName="
		send(register + "again&port=1")
		send("DELETE service?serviceName=again")
		send(register + "again&port=2")
		for _, m := range c.machines[1:] {
			m.setQuirks(distrotest.Quirks{ReplayDeletions: true, ReadBeforeJoining: true})
			c.change(m, upgradeByHand)
		}
		c.awaitPeers(java, 1)

		services := []string{"again"}
		for _, m := range c.machines[1:] {
			m.must("check-stop")
			m.stop()
			services = append(services, "without-"+m.name)
			send(register + "without-" + m.name + "&port=2")
			if m == second {
				if err := last.launch("check-stop").wait(); err == nil || !strings.Contains(err.Error(), "needs its vote") {
					c.t.Fatalf("the last witness may stop: %v", err)
				}
			}
			m.startJava()
			c.awaitJava(m)
			for _, at := range c.machines {
				for _, service := range services {
					c.eventually(at.name+" lists "+service, func() bool { return c.shows(at, "instance/list?serviceName="+service, `"port":2`) })
				}
			}
		}
	})
}

func (c *javaCluster) awaitPeers(java *machine, n int) {
	c.t.Helper()
	c.eventually(fmt.Sprint("the raft group has ", n, " peers"), func() bool { return len(java.simulated().Raft.Peers()) == n })
}

// The Java node keeps its quorum, however the Nactor nodes are restarted and stopped.
func TestStopAllWitnesses(t *testing.T) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		java, second, last := c.machines[0], c.machines[1], c.machines[2]
		c.mustSend(java, "POST instance?ephemeral=false&ip=127.0.0.1&port=1&serviceName=s")
		c.change(second, upgradeByHand)
		c.change(last, upgradeByHand)

		// A restart leaves nothing behind.
		second.stop()
		c.awaitPeers(java, 3)
		c.startNactor(second)
		c.awaitPeers(java, 1)
		for _, name := range []string{"conf/application-default.properties", "data/protocol/raft/naming_persistent_service"} {
			if _, err := os.Stat(filepath.Join(second.home, name)); err == nil {
				c.t.Errorf("%s is left", name)
			}
		}

		// Settings that do not load do not turn the check off.
		undo := second.configure("server.port=none")
		if err := second.launch("check-stop").wait(); err == nil || !strings.Contains(err.Error(), "keeps running") {
			c.t.Errorf("the node may stop: %v", err)
		}
		undo()

		// The last witness shrinks the group, also in a home without Java's data.
		second.stop()
		c.awaitPeers(java, 3)
		if err := os.RemoveAll(filepath.Join(last.home, "data/naming")); err != nil {
			c.t.Fatal(err)
		}
		last.stop()
		c.awaitPeers(java, 1)
	})
}

// The status lists each address once throughout a rollback, and does not advise removing a member.
func TestStatusDuringRollback(t *testing.T) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.changeAll(upgradeByHand)
		c.awaitSwitch()
		ctx, cancel := context.WithCancel(c.t.Context())
		defer cancel()
		responses, wrong := 0, ""
		var watch sync.WaitGroup
		watch.Go(func() {
			wake.Every(ctx, 50*time.Millisecond, func() {
				if e := c.explain(c.machines[2]); e.Members != nil { // or the coordinator is moving
					responses++
					if text, _ := json.Marshal(e); len(e.Members) != len(c.machines) || strings.Contains(string(text), "members remove") {
						wrong = string(text)
					}
				}
			})
		})
		c.change(c.machines[0], downgradeByHand)
		c.change(c.machines[1], byReturn)
		cancel()
		watch.Wait()
		if responses == 0 || wrong != "" {
			c.t.Errorf("of %d responses, the last wrong one was %s", responses, wrong)
		}
	})
}
