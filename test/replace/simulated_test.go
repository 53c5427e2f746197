//go:build ci || full

package rolling

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"nactor/internal/migrate/machine"
	"nactor/test/harness/javatest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// The commands find, signal and start real processes, and the new server takes over their ports.
func TestCommands(t *testing.T) {
	t.Parallel()
	proctest.Binary(t)
	c := start(t, javatest.Simulate(t, 2))
	first, last := c.nodes[0], c.nodes[1]
	c.report("before")

	// The command survives a closed stdout.
	reader, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	c.markChanging(first)
	if err := launch(t, first, output, "replace").wait(); err != nil {
		t.Fatalf("replace fails when its stdout is closed: %v", err)
	}
	output.Close()
	c.step(last, "replace", "--restart", "cd "+last.Home+" && bin/shutdown.sh && bin/startup.sh")
	c.step(first, "status", "--wait", "v2")
	c.checkNoViolations("replaced")

	c.markChanging(last)
	end := c.history.Allow(loadtest.StaleHealth)
	c.rollBackWithFault(last, 5, interrupted, nil)
	c.resume(last)
	end()
	c.checkNoViolations("returned")
}

// The scripts stop Java and Nactor, and keep a node running that Java needs.
func TestScripts(t *testing.T) {
	t.Parallel()
	proctest.Binary(t)
	nodes := javatest.Simulate(t, 3)
	proctest.Eventually(t, proctest.Timeout, "a persistent instance is registered", func() error {
		return proctest.OK(proctest.Send(nodes[0].Addr, "", "POST", "/nacos/v1/ns/instance?ephemeral=false&ip=127.0.0.1&port=1&serviceName=s", ""))
	})
	for _, n := range nodes[1:] {
		unpack(t, n)
		script(t, n, "shutdown.sh")
		if java, err := machine.FindJava(n.Home); java != nil || err != nil {
			t.Fatalf("Java is still running: %v", err)
		}
		script(t, n, "startup.sh") // shutdown.sh has carried over the storage
	}
	shutDown := func(n *javatest.Node, stops bool, want string, args ...string) {
		t.Helper()
		cmd := exec.Command(filepath.Join(n.Home, "bin/shutdown.sh"), args...)
		cmd.Env = n.Env
		if out, err := cmd.CombinedOutput(); (err == nil) != stops || (n.Successor() == 0) != stops || !strings.Contains(string(out), want) {
			t.Fatalf("want it to stop: %t, and to print %q: %v: %s", stops, want, err, out)
		}
	}
	shutDown(nodes[1], true, "start Java within")
	shutDown(nodes[2], false, "needs its vote")
	shutDown(nodes[2], true, "lost their seats", "--force")
}
