package replace

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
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

// The Java node keeps its quorum if both Nactor nodes are stopped at once.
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
	nodes[1].Terminate()
	if out, err := shutDown(nodes[2], "--force"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	proctest.Eventually(t, 2*proctest.Timeout, "the other node exits", func() bool { return nodes[1].Successor() == 0 })
	if peers := nodes[0].Simulated().Raft.Peers(); !slices.Equal(peers, []string{nodes[0].Addr}) {
		t.Errorf("the raft group has %v", peers)
	}
}
