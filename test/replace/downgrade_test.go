package replace

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"nactor/test/distrotest"
	"nactor/test/javatest"
	"nactor/test/proctest"
)

// shutDown runs bin/shutdown.sh, and returns its output.
func shutDown(n *javatest.Node, args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(n.Home, "bin/shutdown.sh"), args...)
	cmd.Env = n.Env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestDowngradeWithPast downgrades two nodes by hand that are outside the raft group of the Java node.
func TestDowngradeWithPast(t *testing.T) {
	t.Parallel()
	proctest.Binary(t)
	nodes := javatest.SimulateWith(t, 3, javatest.Simulation{Quirks: distrotest.Quirks{ReplayDeletions: true, ReadBeforeJoining: true}})
	java, second, last := nodes[0], nodes[1], nodes[2]
	send := func(method, target string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, method+" "+target, func() error {
			return proctest.OK(proctest.Send(java.Addr, "", method, "/nacos/v1/ns/"+target, ""))
		})
	}
	const instance = "instance?ephemeral=false&ip=127.0.0.1&serviceName="
	send("POST", instance+"again&port=1")
	send("DELETE", "service?serviceName=again")
	send("POST", instance+"again&port=2")
	for _, n := range nodes[1:] {
		copyScripts(t, n, "bin", "bin-java")
		unpack(t, n)
		script(t, n, "shutdown.sh")
		script(t, n, "startup.sh", "-p", "embedded")
	}
	if peers := java.Simulated().Raft.Peers(); len(peers) != 1 {
		t.Fatalf("the raft group has %v", peers)
	}

	services := []string{"again"}
	for i, n := range nodes[1:] {
		if out, err := shutDown(n); err != nil || !strings.Contains(out, "start Java within") {
			t.Fatalf("%v: %s", err, out)
		}
		services = append(services, fmt.Sprint("meanwhile", i))
		send("POST", instance+services[i+1]+"&port=2")
		if n == second {
			if out, err := shutDown(last); err == nil || !strings.Contains(out, "needs its vote") || last.Successor() == 0 {
				t.Fatalf("the last witness was not kept running: %v: %s", err, out)
			}
		}
		n.Launch()
		n.WaitReady()
		for _, node := range nodes {
			for _, service := range services {
				proctest.Eventually(t, proctest.Timeout, node.Addr+" lists "+service, func() bool {
					a, err := proctest.Send(node.Addr, "", "GET", "/nacos/v1/ns/instance/list?serviceName="+service, "")
					return err == nil && strings.Contains(a.Body, `"port":2`)
				})
			}
		}
	}
}

// The Java node keeps its quorum, however the Nactor nodes are restarted and stopped.
func TestStopAllWitnesses(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	proctest.Binary(t)
	nodes := javatest.Simulate(t, 3)
	proctest.Eventually(t, proctest.Timeout, "a persistent instance is registered", func() error {
		return proctest.OK(proctest.Send(nodes[0].Addr, "", "POST", "/nacos/v1/ns/instance?ephemeral=false&ip=127.0.0.1&port=1&serviceName=s", ""))
	})
	for _, n := range nodes[1:] {
		unpack(t, n)
		script(t, n, "shutdown.sh")
		script(t, n, "startup.sh", "-p", "embedded")
	}
	awaitPeers := func(want int) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, fmt.Sprint("the raft group has ", want, " peers"), func() bool {
			return len(nodes[0].Simulated().Raft.Peers()) == want
		})
	}
	stop := func(n *javatest.Node, want string, peers int) {
		t.Helper()
		if out, err := shutDown(n, "--force"); err != nil || !strings.Contains(out, want) {
			t.Fatalf("%v: %s", err, out)
		}
		awaitPeers(peers)
	}
	start := func(n *javatest.Node) { script(t, n, "startup.sh", "-p", "embedded") }

	// A restart leaves nothing behind.
	stop(nodes[1], "", 3)
	start(nodes[1])
	awaitPeers(1)
	for _, name := range []string{"conf/application-default.properties", "data/protocol/raft/naming_persistent_service"} {
		if _, err := os.Stat(filepath.Join(nodes[1].Home, name)); err == nil {
			t.Errorf("%s is left", name)
		}
	}

	// Settings that do not load do not turn the check off.
	conf := filepath.Join(nodes[1].Home, "conf/application.properties")
	valid, err := os.ReadFile(conf)
	if err != nil {
		t.Fatal(err)
	}
	nodes[1].Configure("server.port=none\n")
	if out, err := shutDown(nodes[1]); err == nil || !strings.Contains(out, "keeps running") {
		t.Fatalf("%v: %s", err, out)
	}
	if err := os.WriteFile(conf, valid, 0o644); err != nil {
		t.Fatal(err)
	}

	// The last witness shrinks the group, also in a home without Java's data.
	stop(nodes[1], "", 3)
	if err := os.RemoveAll(filepath.Join(nodes[2].Home, "data/naming")); err != nil {
		t.Fatal(err)
	}
	stop(nodes[2], "lost their seats", 1)
}
