//go:build full && linux

package cutover

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/nacosclient"
	"nactor/internal/sys/wake"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

func TestReturnWithFirewall(t *testing.T) {
	if !proctest.InOwnNetwork(t) {
		return
	}
	l := newLab(t)
	run := func(name string, nodes int, test func(*cluster)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := l.newCluster(t, nodes).start()
			c.replace()
			c.send(c.nodes[0], slices.Concat(registrations, edits)...)
			test(c)
			for _, n := range c.nodes {
				if rule := machine.FindClosedPorts(n.Home); rule != nil {
					t.Errorf("%s is left on %s", rule.Name, n.Addr)
				}
			}
		})
	}
	run("standalone", 1, func(c *cluster) { testClosedReturn(c) })
	run("cluster", 3, func(c *cluster) { testClosedReturn(c) })
	run("first machine is killed", 3, func(c *cluster) { testClosedReturn(c, first) })
	run("last machine is killed", 3, func(c *cluster) { testClosedReturn(c, last) })
	run("only one has the flag", 3, func(c *cluster) {
		fail("--firewall", c.launch(c.nodes[first], "return", "--yes", "--firewall"), c.launch(c.nodes[last], "return", "--yes"))
	})
	run("interrupted and replaced again", 1, func(c *cluster) {
		cmd := c.launch(c.nodes[0], "return", "--firewall")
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

	commands, open := c.launchAll("return", "--firewall"), c.nodes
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
		if got, err := outsideView(ctx, n); got != want {
			c.t.Fatalf("before the clients are back, %s has\n%s(%v), want\n%s", n.Addr, got, err, want)
		}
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
