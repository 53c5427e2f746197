//go:build full && linux

package cutover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/nacosclient"
	"nactor/internal/sys/wake"
	"nactor/test/harness/grpctest"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

func TestFirewall(t *testing.T) {
	if !proctest.InOwnNetwork(t) {
		return
	}
	l := newLab(t)
	l.firewall = true
	onJava := func(name string, nodes int, test func(*cluster)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := l.newCluster(t, nodes).start()
			test(c)
			for _, n := range c.nodes {
				if table := tableOf(n); table != "" || machine.RecordsClosedPorts(n.Home) {
					t.Errorf("the rule %q or its record is left on %s", table, n.Addr)
				}
			}
		})
	}
	onJava("writes up to the switch", 3, testWritesUpToTheSwitch)
	onJava("Java is too slow behind the fence", 3, testSlowCopyCallsTheSwitchOff)
	onJava("another Java stalls behind the fence", 3, testStalledMemberCallsTheSwitchOff)
	onJava("another Java disagrees with the copy", 3, testDisagreeingMemberCallsTheSwitchOff)
	onJava("a fence is flushed", 3, testFlushedFenceCallsTheSwitchOff)
	onJava("the command dies behind its fence", 1, testFenceOutlivesNoCommand)

	run := func(name string, nodes int, test func(*cluster)) {
		onJava(name, nodes, func(c *cluster) {
			c.replace()
			c.send(c.nodes[0], slices.Concat(registrations, edits)...)
			test(c)
		})
	}
	run("the rule is flushed", 1, testFlushedRuleIsAddedAgain)
	run("standalone", 1, func(c *cluster) { testClosedReturn(c) })
	run("cluster", 3, func(c *cluster) { testClosedReturn(c) })
	run("first machine is killed", 3, func(c *cluster) { testClosedReturn(c, first) })
	run("last machine is killed", 3, func(c *cluster) { testClosedReturn(c, last) })
	run("first machine is killed once the ports are open", 3, testCopiesOutliveACommand)
	run("providers leave before they are back", 3, testCopiesEndWithTheirProviders)
	run("an idle gRPC client", 1, testIdleClientIsResetAtOnce)
	run("a machine reboots", 3, testRebootKeepsPortsClosed)
	run("a service has turned ephemeral", 1, func(c *cluster) {
		c.send(c.nodes[0], `POST /instance serviceName=redis&ephemeral=false&ip=127.0.0.1&port=10`, `POST /instance serviceName=redis&ip=127.0.0.1&port=11`)
		fail("both persistent and ephemeral instances", c.launchAll("return", "--yes")...)
		c.send(c.nodes[0], `DELETE /instance serviceName=redis&ephemeral=false&ip=127.0.0.1&port=10`)
		c.send(c.nodes[0], `POST /instance serviceName=redis&ip=127.0.0.1&port=10`)
		want, err := outsideView(c.t.Context(), c.nodes[0])
		must(c.t, err)
		cmd := c.launch(c.nodes[0], "return", "--yes")
		cmd.await("] wait for the clients")
		c.checkOutsideView(want, c.nodes[0])
		c.send(c.nodes[0], append(slices.Clone(registrations),
			`POST /instance serviceName=redis&ip=127.0.0.1&port=10`, `POST /instance serviceName=redis&ip=127.0.0.1&port=11`)...)
		succeed(cmd)
	})
	run("only one has the flag", 3, func(c *cluster) {
		fail("--firewall=false", c.launch(c.nodes[first], "return", "--yes"), c.launch(c.nodes[last], "return", "--yes", "--firewall=false"))
	})
	run("interrupted and replaced again", 1, func(c *cluster) {
		cmd := c.launch(c.nodes[0], "return")
		cmd.hold("] start Java")
		_, resume := c.holdJava(c.nodes[0], func(*http.Request) bool { return true })
		cmd.answer("y")
		cmd.await("] start Java")
		c.inject(interrupted, cmd, c.nodes[0])
		fail("nft delete table", cmd)
		c.inject(machineDies, cmd, c.nodes[0])
		resume()
		succeed(c.launchAll("replace", "--yes")...)
	})
}

// outsideView returns the online instances that a client on another machine gets from a node.
func outsideView(ctx context.Context, n *javatest.Node) (string, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 99)}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	lists, err := nacosclient.New(n.Addr, nacosclient.Options{HTTP: &http.Client{Transport: transport}, Timeout: 5 * time.Second}).Lists(ctx)
	var lines []string
	for key, list := range lists {
		for _, in := range list.Instances {
			if in.Enabled {
				lines = append(lines, fmt.Sprintln(key, in.Addr(), in.Weight, in.Metadata.Map()))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, ""), err
}

func (c *cluster) checkOutsideView(want string, n *javatest.Node) {
	c.t.Helper()
	if got, err := outsideView(c.t.Context(), n); got != want {
		c.t.Fatalf("before the clients are back, %s has\n%s(%v), want\n%s", n.Addr, got, err, want)
	}
}

func testCopiesOutliveACommand(c *cluster) {
	c.awaitData(c.data(c.nodes[0]), c.nodes...)
	want, err := outsideView(c.t.Context(), c.nodes[0])
	must(c.t, err)
	commands := c.launchAll("return", "--yes")
	for _, cmd := range commands {
		cmd.await("] wait for the clients")
	}
	connections := func() (ids []string) {
		body, _ := c.client(c.nodes[last]).Get(c.t.Context(), "/v2/ns/client/list", nil) // an error shows as none
		var list struct{ Data []string }
		_ = json.Unmarshal(body, &list)
		for _, id := range list.Data {
			if connection, _, inBatch := strings.Cut(id, "/"); inBatch {
				ids = append(ids, connection)
			}
		}
		return slices.Compact(ids)
	}
	proctest.Eventually(c.t, proctest.Timeout, "two commands hold copies", func() bool { return len(connections()) == 2 })
	c.inject(killed, commands[first], c.nodes[first])
	proctest.Eventually(c.t, proctest.Timeout, "Java has dropped the first set", func() bool { return len(connections()) == 1 })
	c.checkOutsideView(want, c.nodes[last])
	c.send(c.nodes[last], registrations...)
	succeed(without(commands, first)...)
}

func testCopiesEndWithTheirProviders(c *cluster) {
	provider, err := net.Listen("tcp", "127.0.0.1:0")
	must(c.t, err)
	defer provider.Close()
	// Copies that end by time would outlast the test's timeouts.
	const slow = `&metadata={"preserved.heart.beat.interval":"600000","preserved.heart.beat.timeout":"1800000","preserved.ip.delete.timeout":"1800000"}`
	c.awaitData(c.data(c.nodes[0]), c.nodes...)
	want, err := outsideView(c.t.Context(), c.nodes[0])
	must(c.t, err)
	c.send(c.nodes[0], `POST /instance serviceName=deregisters&ip=127.0.0.1&port=20`+slow,
		fmt.Sprint(`POST /instance serviceName=stops&ip=127.0.0.1&port=`, provider.Addr().(*net.TCPAddr).Port, slow))
	c.awaitData(c.data(c.nodes[0]), c.nodes...)
	commands := c.launchAll("return", "--yes")
	for _, cmd := range commands {
		cmd.await("] wait for the clients")
	}
	if got, err := outsideView(c.t.Context(), c.nodes[last]); !strings.Contains(got, "deregisters") || !strings.Contains(got, "stops") {
		c.t.Fatalf("got\n%s(%v), want copies of both providers", got, err)
	}
	c.send(c.nodes[0], registrations...)
	provider.Close()
	// The last machine holds no copies. Simulated Java writes no such log.
	must(c.t, os.WriteFile(filepath.Join(c.nodes[last].Home, "logs", "naming-server.log"),
		[]byte("WARN remove instance from non-exist client: 127.0.0.1:20#true\n"), 0o644))
	proctest.Eventually(c.t, proctest.Timeout, "both copies have ended", func() bool {
		got, _ := outsideView(c.t.Context(), c.nodes[last])
		return got == want
	})
	succeed(commands...)
}

func testIdleClientIsResetAtOnce(c *cluster) {
	n := c.nodes[0]
	addr := netip.MustParseAddrPort(n.Addr)
	client, err := grpctest.Connect(c.t.Context(), netip.AddrPortFrom(addr.Addr(), addr.Port()+1000).String(), nil)
	must(c.t, err)
	defer client.Close()
	proctest.Eventually(c.t, proctest.Timeout, "the client registers", func() error {
		return client.Register(c.t.Context(), "idle", "127.0.0.1", 30, "a", "b")
	})
	cmd := c.launch(n, "return")
	cmd.hold("] close the ports")
	cmd.answer("y")
	select {
	case <-client.Ended():
	case <-time.After(10 * time.Second): // after 15 s, a TCP keepalive would reset it too
		c.t.Error("the client has not noticed the closed port")
	}
	cmd.release()
	cmd.await("] wait for the clients")
	if got, err := outsideView(c.t.Context(), n); !strings.Contains(got, "idle") {
		c.t.Errorf("got\n%s(%v), want a copy of the client's instance", got, err)
	}
	c.send(n, append(slices.Clone(registrations), `POST /instance serviceName=idle&ip=127.0.0.1&port=30`)...)
	succeed(cmd)
}

func testRebootKeepsPortsClosed(c *cluster) {
	n := c.nodes[last]
	commands := c.launchAll("return")
	commands[0].await(prompt)
	commands[last].hold("] start Java")
	commands[0].answer("y")
	commands[last].await("] start Java")
	c.inject(machineDies, commands[last], n)
	rule := machine.FindClosedPorts(n.Home)
	must(c.t, rule.Tool.Remove(rule.Name))
	if report, _ := exec.Command(c.binary, "doctor", "--home", n.Home).Output(); !strings.Contains(string(report), rule.Name) {
		c.t.Errorf("doctor does not name the rule that the next start adds:\n%s", report)
	}

	boot := exec.Command("sh", filepath.Join(n.Home, "bin", "startup.sh"))
	boot.Env = n.Env
	must(c.t, boot.Run())
	n.Launch(c.flags...) // the simulated script starts nothing
	proctest.Eventually(c.t, proctest.Timeout, "Java responds to a member", func() error {
		// The rule rejects list queries.
		_, err := nacosclient.New(n.Addr, nacosclient.Options{}).State(c.t.Context())
		return err
	})
	if got, err := outsideView(c.t.Context(), n); !errors.Is(err, syscall.ECONNREFUSED) {
		c.t.Errorf("after the reboot, a client got\n%s(%v), want a closed port", got, err)
	}
	commands[0].await("] wait for the clients")
	c.send(c.nodes[0], registrations...)
	succeed(append(without(commands, last), c.launch(n, "return"))...)
	if script, _ := os.ReadFile(boot.Args[1]); strings.Contains(string(script), rule.Name) {
		c.t.Errorf("the rule is left in startup.sh:\n%s", script)
	}
}

// testClosedReturn checks every response that a client gets, while the commands on some machines are killed.
func testClosedReturn(c *cluster, victims ...int) {
	data := c.data(c.nodes[0])
	c.awaitData(data, c.nodes...)
	want, err := outsideView(c.t.Context(), c.nodes[0])
	must(c.t, err)
	ctx, stop := context.WithCancel(c.t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for _, n := range c.nodes {
		clients.Go(func() {
			for wake.Sleep(ctx, 20*time.Millisecond) == nil {
				if got, err := outsideView(ctx, n); err == nil && got != want {
					c.t.Errorf("a client got from %s\n%swant\n%s", n.Addr, got, want)
					return
				}
			}
		})
	}

	commands, open := c.launchAll("return"), c.nodes
	commands[0].await(prompt)
	c.send(c.nodes[0], registrations...) // in the place of heartbeats
	for _, i := range victims {
		commands[i].hold("] start Java")
	}
	commands[0].answer("y")
	for _, i := range victims {
		commands[i].await("] start Java")
		c.inject(killed, commands[i], c.nodes[i])
		commands, open = without(commands, i), without(open, i)
	}
	for i, n := range open {
		commands[i].await("] wait for the clients")
		c.checkOutsideView(want, n)
	}
	c.send(open[0], registrations...)
	succeed(commands...)

	for _, i := range victims {
		n := c.nodes[i]
		if report, _ := exec.Command(c.binary, "doctor", "--home", n.Home).Output(); !strings.Contains(string(report), "nft delete table") {
			c.t.Errorf("doctor does not name the rule:\n%s", report)
		}
		succeed(c.launch(n, "return"))
		_, err := outsideView(ctx, n)
		must(c.t, err)
	}
	c.checkJava(data)
}
