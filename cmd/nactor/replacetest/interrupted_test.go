package replacetest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/cmd/nactor/javahome"
	"nactor/cmd/nactor/proctest"
	"nactor/cmd/nactor/proctest/javatest"
	"nactor/distro"
)

// cluster is Java nodes with instances that send heartbeats, and one that is persistent.
type cluster struct {
	t     *testing.T
	nodes []*javatest.Node
	saved int // persistent instances, each of a service of its own
}

// hang is the timeout of all waits for an event.
const hang = time.Minute

// How many services send heartbeats, and with how many instances each.
const (
	beating   = 10
	instances = 3
)

func startSimulated(t *testing.T) *cluster {
	t.Parallel()
	proctest.Binary(t)
	return start(t, javatest.Simulate(t, 3))
}

func start(t *testing.T, nodes []*javatest.Node) *cluster {
	c := &cluster{t: t, nodes: nodes}
	c.save(c.nodes[0])
	for i := range beating {
		for ip := range instances {
			c.register(c.nodes[ip], fmt.Sprint("s", i), ip, "")
		}
	}
	sendHeartbeats(t, c.nodes, beating, instances)
	return c
}

func (c *cluster) register(n *javatest.Node, service string, ip int, more string) {
	c.t.Helper()
	proctest.Eventually(c.t, hang, "an instance is registered", func() error {
		return proctest.OK(proctest.Send(n.Addr, "", http.MethodPost, fmt.Sprintf("/nacos/v1/ns/instance?serviceName=%s&ip=127.1.0.%d&port=80%s", service, ip, more), ""))
	})
}

// save registers one more persistent instance at a node.
func (c *cluster) save(n *javatest.Node) {
	c.t.Helper()
	c.register(n, fmt.Sprint("persistent", c.saved), 0, "&ephemeral=false")
	c.saved++
}

// complete fails the test unless all nodes list everything.
func (c *cluster) complete() {
	c.t.Helper()
	for _, n := range c.nodes {
		for i := range beating {
			proctest.Eventually(c.t, hang, "all instances are listed at "+n.Addr, func() error { return lists(n, fmt.Sprint("s", i), instances) })
		}
		for i := range c.saved {
			proctest.Eventually(c.t, hang, "the persistent instances are listed at "+n.Addr, func() error { return lists(n, fmt.Sprint("persistent", i), 1) })
		}
	}
}

// step runs nactor upgrade. Everything is at all nodes then.
func (c *cluster) step(n *javatest.Node, args ...string) {
	c.t.Helper()
	if err := upgrade(c.t, n, args...); err != nil {
		c.t.Fatal(err)
	}
	c.complete()
}

// accident is what may happen while a Java node comes back.
type accident string

const (
	interrupted accident = "the command is interrupted"
	killed      accident = "the command is killed"
	javaKilled  accident = "the Java node dies"
	otherKilled accident = "another Java node dies"
)

// returnSteps is how many steps nactor upgrade return has.
const returnSteps = 7

// strike begins to give a node back and lets an accident happen when a step begins.
func (c *cluster) strike(back *javatest.Node, step int, what accident, other *javatest.Node) {
	c.t.Helper()
	cmd := command(c.t, back, "return")
	out := &watched{until: fmt.Sprintf("[%d/%d]", step, returnSteps), seen: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-out.seen:
		c.happen(cmd, back, what, other)
	case err := <-ended:
		c.t.Fatalf("the command ended before step %d: %v\n%s", step, err, out.text.String())
	}
	err := <-ended
	c.t.Logf("in step %d %s: %v\n%s", step, what, err, out.text.String())
}

func (c *cluster) happen(cmd *exec.Cmd, back *javatest.Node, what accident, other *javatest.Node) {
	switch what {
	case interrupted:
		_ = cmd.Process.Signal(os.Interrupt) // it may just have ended
	case killed:
		_ = cmd.Process.Kill()
	case otherKilled:
		other.Kill()
	case javaKilled:
		proctest.Eventually(c.t, hang, "Java runs", func() bool {
			java, _ := javahome.Find(back.Home)
			return java != nil && syscall.Kill(java.PID, syscall.SIGKILL) == nil
		})
	}
}

// watched is the output of a command. It tells when something was written.
type watched struct {
	text  strings.Builder
	until string
	seen  chan struct{}
}

func (w *watched) Write(b []byte) (int, error) {
	before := strings.Contains(w.text.String(), w.until)
	n, err := w.text.Write(b)
	if !before && strings.Contains(w.text.String(), w.until) {
		close(w.seen)
	}
	return n, err
}

// goOn does what an operator does after an accident: the same again, at each node whose return has not come to its end.
func (c *cluster) goOn(nodes ...*javatest.Node) {
	c.t.Helper()
	for range 3 {
		failed := false
		for _, n := range nodes {
			if java, _ := javahome.Find(n.Home); java == nil || javahome.IsReturning(n.Home) {
				failed = upgrade(c.t, n, "return") != nil || failed
			}
		}
		if !failed {
			c.complete()
			return
		}
	}
	c.t.Fatal("there is no way out by repeating the command")
}

// together fails the test unless the Java nodes are one cluster again: none is paused, and what is saved at one is at all.
func (c *cluster) together() {
	c.t.Helper()
	for _, n := range c.nodes {
		if s, err := (&distro.Client{}).Node(n.Addr).Switches(context.Background()); err != nil || distro.Paused(s) {
			c.t.Errorf("%s is still paused, %v", n.Addr, err)
		}
		c.save(n)
	}
	c.complete()
}

// TestAccidentsOnTheWayBack lets each accident happen in each step, for the first, the second and the last Java node that
// comes back. Run a part of it with -run '/the_Java_node_dies/step_5'.
func TestAccidentsOnTheWayBack(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	for _, what := range []accident{interrupted, killed, javaKilled, otherKilled} {
		t.Run(string(what), func(t *testing.T) {
			t.Parallel()
			for step := 1; step <= returnSteps; step++ {
				if what == javaKilled && step < 3 {
					continue // it does not run yet
				}
				t.Run(fmt.Sprint("step ", step), func(t *testing.T) { accidentInStep(t, what, step) })
			}
		})
	}
}

func accidentInStep(t *testing.T, what accident, step int) {
	c := startSimulated(t)
	for _, n := range c.nodes {
		c.step(n, "replace")
	}
	c.step(c.nodes[0], "status", "--wait", "v2")
	for i, n := range c.nodes {
		if what == otherKilled && i == 0 { // there is no other yet
			c.step(n, "return")
			continue
		}
		c.strike(n, step, what, c.nodes[0])
		c.goOn(c.nodes[:i+1]...)
	}
	c.together()
}

// TestAccidentsOfJava lets accidents happen to real Java nodes: in each lap some to the first, to the second and to the last
// one that comes back.
func TestAccidentsOfJava(t *testing.T) {
	proctest.Long(t)
	type mishap struct {
		step int
		what accident
	}
	for i, lap := range [][3][]mishap{
		{{{3, killed}, {5, javaKilled}}, {{4, killed}, {5, interrupted}}, {{5, killed}, {6, otherKilled}}},
		{{{2, interrupted}, {3, javaKilled}}, {{3, interrupted}, {6, killed}}, {{5, javaKilled}, {7, killed}}},
		{{{2, killed}, {5, interrupted}}, {{3, otherKilled}, {5, javaKilled}}, {{3, killed}, {4, javaKilled}}},
	} {
		t.Run(fmt.Sprint("lap ", i+1), func(t *testing.T) {
			proctest.Binary(t)
			c := start(t, javatest.Start(t, javatest.Nacos1, javatest.Nacos1, javatest.Nacos1))
			for _, n := range c.nodes {
				c.step(n, "replace")
			}
			c.step(c.nodes[0], "status", "--wait", "v2")
			for i, n := range c.nodes {
				for _, m := range lap[i] {
					c.strike(n, m.step, m.what, c.nodes[0])
				}
				c.goOn(c.nodes[:i+1]...)
			}
			c.together()
		})
	}
}

// TestReplaceInstead has Nactor take a place again whose return was interrupted.
func TestReplaceInstead(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	for _, step := range []int{3, 4, 5, 6} {
		t.Run(fmt.Sprint("step ", step), func(t *testing.T) {
			c := startSimulated(t)
			for _, n := range c.nodes {
				c.step(n, "replace")
			}
			c.step(c.nodes[0], "status", "--wait", "v2")
			c.strike(c.nodes[0], step, killed, nil)
			c.step(c.nodes[0], "replace")
			c.step(c.nodes[0], "return")
			c.strike(c.nodes[1], step, killed, nil)
			c.step(c.nodes[1], "replace")
			c.save(c.nodes[0])
			c.complete()
		})
	}
}
