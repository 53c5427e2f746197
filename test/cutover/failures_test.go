//go:build (ci || full) && linux

package cutover

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"nactor/bin"
	"nactor/cmd/nactor/homedir"
	"nactor/internal/migrate/machine"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// The machines that fail.
const (
	first = 0
	last  = 2
)

// What a command prints about the outcome of the vote.
const (
	decided = "The switch is decided"
	undone  = "Nothing was switched"
	inDoubt = "cannot tell whether the others have"
)

type fault string

const (
	interrupted fault = "Ctrl+C"
	serverDies  fault = "the server dies"
	killed      fault = "kill -9"
	machineDies fault = "the machine dies"
)

func (c *cluster) inject(f fault, cmd *command, n *javatest.Node) {
	defer cmd.release()
	switch f {
	case interrupted:
		_ = cmd.Process.Signal(os.Interrupt) // it may have just exited
	case killed:
		_ = cmd.Process.Kill()
	case serverDies:
		n.Kill()
	case machineDies:
		c.inject(killed, cmd, n)
		<-cmd.done
		n.Kill()
		c.awaitNoServer(n)
	}
}

func (c *cluster) awaitNoServer(n *javatest.Node) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, "the server has exited", func() bool {
		java, _ := machine.FindJava(n.Home)
		return java == nil && n.Successor() == 0
	})
}

// holdJava delays the matching requests to a Java node until resume. arrived waits for the first.
func (c *cluster) holdJava(n *javatest.Node, matches func(*http.Request) bool) (arrived, resume func()) {
	held, resume := context.WithCancel(c.t.Context())
	var seen atomic.Bool
	c.java.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Host == n.Addr && matches(r) {
			seen.Store(true)
			<-held.Done()
		}
		return false
	})
	return func() { proctest.Eventually(c.t, proctest.Timeout, "Java gets the request", seen.Load) }, resume
}

// secondListing matches when all machines have staged the first copy.
func secondListing() func(*http.Request) bool {
	var listings atomic.Int32
	const namespaces = 2
	return func(r *http.Request) bool {
		return r.FormValue("withInstances") == "true" && listings.Add(1) > namespaces
	}
}

func without[T any](all []T, i int) []T { return slices.Delete(slices.Clone(all), i, i+1) }

// What a command prints in the steps before the decision.
const (
	checkStep   = "check this machine"
	prepareStep = "copy the binary"
	waitStep    = "waiting for"
	copyStep    = "copy the services"
)

// testEarlyFailures fails one machine in each step before the decision, and then replaces the cluster.
func testEarlyFailures(c *cluster, victim int) {
	c.start()
	for _, f := range []fault{interrupted, serverDies, killed} { // the last leaves files behind
		for _, step := range []string{checkStep, prepareStep, waitStep, copyStep} {
			if tier.IsFull || f == interrupted || step == copyStep {
				c.run(fmt.Sprint(f, " at ", step), func(c *cluster) { c.failEarly(victim, f, step) })
			}
		}
	}
	c.replace()
}

func (c *cluster) failEarly(victim int, f fault, step string) {
	n := c.nodes[victim]
	outcome, cleaned := undone, c.nodes
	if f == killed {
		cleaned = without(c.nodes, victim)
	}
	if f == killed && victim == first && step == copyStep { // it could have decided
		outcome, cleaned = inDoubt, nil
	}
	check := c.unchanged(cleaned...)
	copied, resume := c.holdJava(c.nodes[first], secondListing())
	defer resume()

	// The third machine starts only if the failure needs it, and so holds the others in their wait.
	others := []*command{c.launch(c.nodes[last-victim], "replace", "--yes")}
	others[0].await(waitStep)
	cmd := c.launch(n, "replace", "--yes")
	cmd.hold(step)
	switch step {
	case checkStep, prepareStep:
		others[0].await(n.Addr + " (preparing)")
	case copyStep:
		others = append(others, c.launch(c.nodes[1], "replace", "--yes"))
		copied()
	}
	cmd.await(step)
	c.inject(f, cmd, n)
	if f == serverDies { // only the copy is sure to notice
		resume()
		if step != copyStep {
			third := c.launch(c.nodes[1], "replace", "--yes")
			third.await(checkStep)
			<-cmd.done
			c.inject(interrupted, third, c.nodes[1]) // it may have come too late to learn of it
			others = append(others, third)
		}
	}
	if f != killed {
		fail(undone, cmd)
	}
	fail(outcome, others...)
	if f == serverDies {
		c.startJava(n)
	}
	check()
}

// lateStep is a moment after the decision. The victim finishes the step with that title.
type lateStep struct {
	replace, back string
	serverStops   bool
}

// testLateFailures fails one machine after the decision, in the replacement and in the rollback.
func testLateFailures(c *cluster, victim int) {
	c.start()
	faults := []fault{killed, machineDies, interrupted}
	for i, step := range []lateStep{
		{copyStep, "agree on the switch", false},
		{"stop Java", "stop Nactor", true},
		{"start Nactor", "start Java", false},
	} {
		for j, f := range faults {
			if tier.IsFull || j == i*(1+victim/last)%len(faults) {
				c.run(fmt.Sprint(f, " at ", step.replace), func(c *cluster) { c.failReplace(victim, f, step) })
				c.run(fmt.Sprint(f, " at ", step.back), func(c *cluster) { c.failReturn(victim, f, step) })
			}
		}
	}
}

// failLate runs a switch in which one machine fails. The others must finish.
func (c *cluster) failLate(verb string, victim int, f fault, title string, serverStops bool) {
	c.t.Helper()
	commands := c.launchAll(verb)
	cmd := commands[victim]
	cmd.hold(title)
	commands[1].answer("y")
	for _, other := range without(commands, victim) {
		other.await(decided)
	}
	cmd.await(title)
	if serverStops {
		c.awaitNoServer(c.nodes[victim])
	}
	if f == machineDies && title == "start Nactor" { // Kill needs the PID file
		proctest.Eventually(c.t, proctest.Timeout, "Nactor runs", func() bool { return c.nodes[victim].Successor() != 0 })
	}
	c.inject(f, cmd, c.nodes[victim])
	<-cmd.done
	succeed(without(commands, victim)...)
}

func (c *cluster) failReplace(victim int, f fault, step lateStep) {
	n, witness := c.nodes[victim], c.nodes[1]
	c.send(witness, `POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=8`) // failReturn removes it
	want := c.data(witness)
	c.failLate("replace", victim, f, step.replace, step.serverStops)
	c.checkData(want, without(c.nodes, victim)...)
	c.send(witness, registrations...)
	c.send(witness, fmt.Sprintf(`POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=9&metadata={"at":"%d"}`, time.Now().UnixNano()))
	if f == killed && step.replace == copyStep {
		if report := c.doctor(witness); !strings.Contains(report, "stop Nacos at "+n.Addr) {
			c.t.Errorf("doctor does not name the Java node: %s", report)
		}
	}
	succeed(c.launch(n, "replace"))
	c.send(witness, registrations...) // in place of heartbeats
	c.awaitData(c.data(witness), c.nodes...)
}

func (c *cluster) failReturn(victim int, f fault, step lateStep) {
	witness := c.nodes[1]
	c.send(witness, registrations...)
	c.send(witness, `PUT /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=8&weight=5`,
		`DELETE /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=8`)
	want := c.data(witness)
	c.failLate("return", victim, f, step.back, step.serverStops)
	c.send(witness, registrations...)
	c.checkData(want, witness)

	c.send(witness, `POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=9&metadata={"at":"after"}`) // the rerun must keep it
	want = c.data(witness)
	succeed(c.launch(c.nodes[victim], "return"))
	c.send(witness, registrations...)
	c.checkJava(want)
}

// A run that failed to kill Java has swapped the scripts. Once its copy is in doubt, a reboot must start Java.
func testJavaDoesNotStop(c *cluster) {
	n := c.start().nodes[0]
	want := c.data(n)
	cmd := c.launch(n, "replace")
	cmd.hold(copyStep)
	cmd.answer("y")
	plan := filepath.Join(homedir.DataDir(n.Home), "cutover", "plan.json")
	var staged []byte
	proctest.Eventually(c.t, proctest.Timeout, "the copy is staged", func() (err error) {
		staged, err = os.ReadFile(plan)
		return err
	})
	c.inject(killed, cmd, n)
	<-cmd.done
	must(c.t, os.WriteFile(plan, bytes.Replace(staged, []byte("replace-staged"), []byte("replacing"), 1), 0o600))
	_, err := machine.Activate(n.Home, bin.Scripts)
	must(c.t, err)

	rerun := c.launch(n, "replace")
	rerun.answer("n")
	fail(inDoubt, rerun)
	c.checkJava(want)
	c.replace()
}

// If Java does not start, a replacement brings Nactor back, with Java's settings.
func testJavaDoesNotStart(c *cluster) {
	c.start().replace()
	n := c.nodes[0]
	starting, resume := c.holdJava(n, func(*http.Request) bool { return true })
	cmd := c.launch(n, "return", "--yes")
	starting()
	c.inject(serverDies, cmd, n)
	resume()
	fail("nactor upgrade replace", cmd)
	succeed(c.launch(n, "replace"))
	must(c.t, proctest.OK(proctest.Send(n.Addr, "", http.MethodPost, "/nacos/v1/cs/configs", "dataId=a&group=G&content=b")))
	c.goBack()
}

// A closed terminal sends two hangups. After the decision, the command finishes its job anyway.
func testLostTerminal(c *cluster) {
	c.start().replace()
	n := c.nodes[0]
	starting, resume := c.holdJava(n, func(*http.Request) bool { return true })
	cmd := c.launch(n, "return", "--yes")
	starting()
	for range 2 {
		must(c.t, cmd.Process.Signal(syscall.SIGHUP))
	}
	resume()
	succeed(cmd)
}

// Java gets the services from the first machine's store, which must be current when the switch is decided.
func testOutdatedStore(c *cluster) {
	c.start().replace()
	commands := c.launchAll("return")
	commands[1].await(prompt)
	c.inject(serverDies, commands[first], c.nodes[first])
	c.awaitNoServer(c.nodes[first])
	commands[1].answer("y")
	fail("may lack recent changes", commands...)
	succeed(c.launch(c.nodes[first], "replace")) // it rejoins nodes that had lent their gossip ports
}

// After a manual rollback, a machine whose Java is down must not bring back the old store.
func testManualRollback(c *cluster) {
	c.start().replace()
	for _, n := range c.nodes {
		n.Kill()
		c.awaitNoServer(n)
		must(c.t, machine.Uninstall(n.Home))
	}
	c.startJava(c.nodes[first])
	fail("Java serves at "+c.nodes[first].Addr, c.launch(c.nodes[last], "replace", "--yes"))
}
