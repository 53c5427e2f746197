//go:build !windows

package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/sys/wake"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/tier"
)

// Clients register without a pause through both Nactor nodes while a Java node takes the lead. The raft
// follower learns of that last, by the latency of the network.
func TestWritesWhileJavaTakesLead(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.changeAll(upgradeByHand)
		c.awaitSwitch()
		java := c.machines[0]
		java.must("check-stop")
		java.stop()
		c.net.Delay(20*time.Millisecond, 0)
		java.startJava()
		time.Sleep(javaStartTime + distrotest.Real.Load)
		stop := c.keepRegistering(5*time.Millisecond, 41, c.machines[1:])
		c.awaitJava(java)
		if lost := c.lacking(java, stop()); len(lost) > 0 {
			c.t.Errorf("Java lacks %v", lost)
		}
	})
}

// registration is one that was acknowledged.
type registration struct {
	service string
	port    int
	at      float64 // as in the trace
}

// keepRegistering registers instances that never expire in some services, through the nodes in turn, until stop is called.
func (c *javaCluster) keepRegistering(every time.Duration, services int, through []*machine) (stop func() []registration) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var mu sync.Mutex
	var acked []registration
	var writers sync.WaitGroup
	writers.Go(func() {
		for port := 1; wake.Sleep(ctx, every) == nil; port++ {
			writers.Go(func() { // one that waits does not hold up the next
				service := fmt.Sprint("serviceName=s", port%services)
				if _, err := c.send(through[port%len(through)], fmt.Sprintf("POST instance?ip=127.0.0.1&port=%d&%s%s", port, service, noExpiry)); err == nil {
					mu.Lock()
					defer mu.Unlock()
					acked = append(acked, registration{service, port, c.seconds(time.Now())})
				}
			})
		}
	})
	return func() []registration {
		cancel()
		if writers.Wait(); len(acked) == 0 {
			c.t.Error("no write was acknowledged")
		}
		return acked
	}
}

// lacking returns the registrations that a node does not list.
func (c *javaCluster) lacking(m *machine, all []registration) []registration {
	lists := map[string]string{}
	return slices.DeleteFunc(all, func(r registration) bool {
		if lists[r.service] == "" {
			lists[r.service] = c.mustSend(m, "GET instance/list?"+r.service)
		}
		return strings.Contains(lists[r.service], fmt.Sprintf(`"port":%d,`, r.port))
	})
}

// besideJava runs script in a cluster in which only the first node runs Java.
func besideJava(t *testing.T, script func(c *javaCluster, java, second, last *machine)) {
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.machines[1].must(byReplace)
		c.machines[2].must(byReplace)
		script(c, c.machines[0], c.machines[1], c.machines[2])
	})
}

// The owner of a service has just joined. The other Java node gets its list a second later.
func TestOwnWriteAtNewOwner(t *testing.T) {
	tier.CI(t)
	besideJava(t, func(c *javaCluster, java, second, nactor *machine) {
		second.must(byReturn)
		java.setQuirks(busyJava)
		service := "serviceName=" + movingService(c.machines[:2], second, nil).Name
		for port := 80; port < 90; port++ {
			c.mustSend(nactor, fmt.Sprint("POST instance?ip=127.0.0.1&port=", port, "&", service))
			time.AfterFunc(10*time.Millisecond, func() { c.mustSend(nactor, "POST instance?ip=127.0.0.2&port=1&"+service) }) // keeps it suspect
			if !c.shows(nactor, "instance/list?"+service, fmt.Sprint(`"port":`, port)) {
				c.t.Fatalf("the node does not list its registration of port %d", port)
			}
			time.Sleep(time.Second)
		}
	})
}

// A joining node creates a persistent service, and the other Java node does not learn of it.
func TestOwnWriteOnlyAtNewOwner(t *testing.T) {
	tier.CI(t)
	besideJava(t, func(c *javaCluster, java, second, nactor *machine) {
		second.must(byReturn)
		java.setQuirks(distrotest.Quirks{ListLag: time.Minute, SlowReads: 400 * time.Millisecond})
		service := "serviceName=" + movingService(c.machines[:2], second, nil).Name
		register := "POST instance?ephemeral=false&ip=127.0.0.1&" + service
		c.mustSend(nactor, register+"&port=80")
		time.AfterFunc(10*time.Millisecond, func() { c.mustSend(nactor, register+"&port=81") }) // keeps it suspect
		if !c.shows(nactor, "instance/list?"+service, `"port":80`) {
			c.t.Error("the node does not list its registration")
		}
	})
}

// The only Java node with data dies while another joins, which lists the services as empty.
func TestJoiningNodeIsLeftAlone(t *testing.T) {
	tier.CI(t)
	besideJava(t, func(c *javaCluster, java, second, nactor *machine) {
		const db = "serviceName=db"
		c.mustSend(nactor, "POST instance?ephemeral=false&ip=127.0.0.1&port=8080&"+db)
		old := second.simulated()
		cmd := second.launch(byReturn)
		c.eventually("the node has the service", func() bool { return second.simulated() != old && len(second.simulated().Datums()) > 0 })
		java.stop()
		cmd.kill()
		time.Sleep(settleTime)
		if !c.shows(nactor, "instance/list?"+db, `"port":8080`) {
			c.t.Error("Nactor has dropped the last copy of the instance")
		}
	})
}

// A service is deleted while a joining node is being sent it, and is created again.
func TestDeletionWhileJavaJoins(t *testing.T) {
	besideJava(t, func(c *javaCluster, java, second, _ *machine) {
		db, register := "serviceName="+movingService(c.machines[:2], second, nil).Name, "POST instance?ephemeral=false&ip=127.0.0.1&port=1&"
		c.mustSend(java, register+db)
		c.mustSend(java, "POST instance?ip=127.0.0.1&port=1&namespaceId=other&"+db+noExpiry) // so the command has lists to relay
		java.setQuirks(busyJava)
		old := second.simulated()
		cmd := second.launch(byReturn)
		c.eventually("Java listens", func() bool { return second.simulated() != old })
		c.mustSend(java, "DELETE service?"+db)
		time.Sleep(4 * time.Second)
		c.mustSend(java, register+db)
		c.within(4*time.Second, "the other node lists the instance", func() bool { return c.shows(java, "instance/list?"+db, `"port":1,`) })
		if err := cmd.wait(); err != nil {
			c.t.Error(err)
		}
	})
}

// A node that joins by hand owns services at once, and the others notice it only at their next report.
// The last one has no Nactor node beside it. No write is lost outside the time that the checker allows.
func TestWritesWhileJavaJoinsByHand(t *testing.T) {
	tier.CI(t)
	amongJava(t, 2, threeNodes, func(c *javaCluster) { // the timers of this seed make them notice late
		m := c.machines[2]
		c.change(m, upgradeByHand)
		old := m.simulated()
		m.stop()
		m.startJava()
		c.eventually("Java listens", func() bool { return m.simulated() != old })
		allowed := c.seconds(time.Now().Add(loadtest.OverwriteTime + loadtest.NoticeTime))
		stop := c.keepRegistering(40*time.Millisecond, 13, c.machines)
		time.Sleep(2 * distrotest.Real.Verify)
		acked := stop()
		time.Sleep(2 * distrotest.Real.Verify)
		lost := c.lacking(m, acked)
		if slices.ContainsFunc(lost, func(r registration) bool { return r.at > allowed }) {
			c.t.Errorf("writes after %.3f are lost: %v", allowed, lost)
		}
	})
}

// Two nodes are downgraded by hand that are outside the raft group of the Java node. Its log is so long
// that without Nactor's snapshot they would reach an old deletion late enough to spread it.
func TestDowngradeWithPast(t *testing.T) {
	const entries, replayTime = 40, 500 * time.Millisecond
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		java, second, last := c.machines[0], c.machines[1], c.machines[2]
		send := func(request string) {
			c.eventually(request, func() bool { _, err := c.send(java, request); return err == nil })
		}
		const register = "POST instance?ephemeral=false&ip=127.0.0.1&serviceName="
		for i := range entries {
			send(fmt.Sprint(register, "past&port=1&weight=", i+1))
		}
		send(register + "again&port=1")
		send("DELETE service?serviceName=again")
		send(register + "again&port=2")
		for _, m := range c.machines[1:] {
			m.setQuirks(distrotest.Quirks{ReplayTime: replayTime, ReadBeforeJoining: true})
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
			c.eventually(m.name+" has replayed the log", func() bool { return !m.simulated().Replaying() })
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
	tier.CI(t)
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
		for _, name := range []string{"conf/application.yaml", "data/protocol/raft/naming_persistent_service"} {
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
	tier.CI(t)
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
