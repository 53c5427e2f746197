package replace

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/javahome"
	"nactor/test/javatest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// cluster is Java nodes under a small load without official clients.
type cluster struct {
	*load
	t     *testing.T
	saved int // persistent instances that the test has added
}

// small has no configs, which simulated nodes do not serve.
var small = loadtest.Plan{
	Services: 10, Lasting: 30, Beat: [2]loadtest.Seconds{1, 1}, Saved: 1, SavedIn: 1, Probed: true, Lists: 20,
}

func startSimulated(t *testing.T) *cluster {
	t.Parallel()
	proctest.Binary(t)
	return start(t, javatest.Simulate(t, 3))
}

func start(t *testing.T, nodes []*javatest.Node) *cluster {
	return &cluster{t: t, load: startLoad(t, nodes, small)}
}

// save registers a persistent instance in a new service at a node.
func (c *cluster) save(n *javatest.Node) {
	c.t.Helper()
	in := c.history.NewInstance(small.AllServices()+c.saved, true)
	c.saved++
	proctest.Eventually(c.t, proctest.Timeout, "an instance is registered", func() error {
		return c.Save(in, c.endpoints[slices.Index(c.nodes, n)])
	})
}

// complete fails the test unless all nodes list everything.
func (c *cluster) complete() {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, "all nodes list everything", func() error { return c.Complete(c.endpoints...) })
}

// step runs nactor upgrade. Everything is at all nodes then.
func (c *cluster) step(n *javatest.Node, args ...string) {
	c.t.Helper()
	c.change(n)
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
	cmd := launch(c.t, back, nil, "return")
	if !cmd.prints(fmt.Sprintf("[%d/%d]", step, returnSteps)) {
		c.t.Fatalf("the command ended before step %d: %v", step, cmd.wait())
	}
	c.t.Logf("in step %d %s", step, what)
	c.happen(cmd, back, what, other)
	_ = cmd.wait() // it may fail or not
}

func (c *cluster) happen(cmd *command, back *javatest.Node, what accident, other *javatest.Node) {
	switch what {
	case interrupted:
		_ = cmd.Process.Signal(os.Interrupt) // it may just have ended
	case killed:
		_ = cmd.Process.Kill()
	case otherKilled:
		other.Kill()
	case javaKilled:
		proctest.Eventually(c.t, proctest.Timeout, "Java runs", func() bool {
			java, _ := javahome.Find(back.Home)
			return java != nil && syscall.Kill(java.PID, syscall.SIGKILL) == nil
		})
	}
}

// goOn does what an operator does after an accident: the same again, at each node whose return has not come to its end.
func (c *cluster) goOn(nodes ...*javatest.Node) {
	c.t.Helper()
	for range 3 {
		failed := false
		for _, n := range nodes {
			if java, _ := javahome.Find(n.Home); java == nil || javahome.InRollback(n.Home) {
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
