//go:build ci || full

package rolling

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/test/harness/javatest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// cluster is a cluster of Java nodes under a small load, without official clients.
type cluster struct {
	*load
	t      *testing.T
	saved  int           // persistent instances that the test has added
	settle time.Duration // how long a change may take to show its effects
}

// smallPlan has no configs, because simulated nodes do not serve them.
var smallPlan = loadtest.Plan{
	Services: 10, Permanent: 30, Beat: [2]loadtest.Seconds{1, 1}, PersistentServices: 1, PersistentInstances: 1, Probed: true, Lists: 20,
}

func start(t *testing.T, nodes []*javatest.Node) *cluster {
	return &cluster{t: t, load: startLoad(t, nodes, smallPlan)}
}

// registerPersistent registers a persistent instance of a new service through n.
func (c *cluster) registerPersistent(n *javatest.Node) {
	c.t.Helper()
	in := c.history.NewInstance(smallPlan.AllServices()+c.saved, true)
	c.saved++
	proctest.Eventually(c.t, proctest.Timeout, "an instance is registered", func() error {
		return c.RegisterPersistent(in, c.endpoints[slices.Index(c.nodes, n)])
	})
}

// awaitComplete waits until all nodes list all instances.
func (c *cluster) awaitComplete() {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, "all nodes list everything", func() error { return c.Complete(c.endpoints...) })
}

// step runs nactor upgrade and waits until all nodes list all instances.
func (c *cluster) step(n *javatest.Node, args ...string) {
	c.t.Helper()
	c.markChanging(n)
	if err := upgrade(c.t, n, args...); err != nil {
		c.t.Fatal(err)
	}
	c.awaitComplete()
}

// fault is a failure injected while a node is rolled back to Java.
type fault string

const (
	interrupted fault = "the command is interrupted"
	killed      fault = "the command is killed"
	javaKilled  fault = "the Java node dies"
	otherKilled fault = "another Java node dies"
)

// returnSteps is the number of steps of nactor upgrade return.
const returnSteps = 7

// rollBackWithFault starts rolling back target and injects a fault when the given step begins.
func (c *cluster) rollBackWithFault(target *javatest.Node, step int, kind fault, other *javatest.Node) {
	c.t.Helper()
	cmd := launch(c.t, target, nil, "return")
	if !cmd.waitForOutput(fmt.Sprintf("[%d/%d]", step, returnSteps)) {
		c.t.Fatalf("the command ended before step %d: %v", step, cmd.wait())
	}
	c.t.Logf("in step %d %s", step, kind)
	c.inject(cmd, target, kind, other)
	_ = cmd.wait() // may or may not fail
}

func (c *cluster) inject(cmd *command, target *javatest.Node, kind fault, other *javatest.Node) {
	switch kind {
	case interrupted:
		_ = cmd.Process.Signal(os.Interrupt) // it may have just exited
	case killed:
		_ = cmd.Process.Kill()
	case otherKilled:
		other.Kill()
	case javaKilled:
		proctest.Eventually(c.t, proctest.Timeout, "Java runs", func() bool {
			java, _ := machine.FindJava(target.Home)
			return java != nil && proctest.Signal(java.PID, syscall.SIGKILL) == nil
		})
	}
}

// resume does what an operator does after a fault: it reruns the command on each node whose
// rollback is incomplete.
func (c *cluster) resume(nodes ...*javatest.Node) {
	c.t.Helper()
	for range 3 {
		failed := false
		for _, n := range nodes {
			if java, _ := machine.FindJava(n.Home); java == nil || javahome.InRollback(n.Home) {
				failed = upgrade(c.t, n, "return") != nil || failed
			}
		}
		if !failed {
			c.awaitComplete()
			return
		}
	}
	c.t.Fatal("rerunning the command does not complete the rollback")
}

// checkRejoined checks that the Java nodes form one cluster again: none is paused, and a persistent
// instance registered on one reaches all.
func (c *cluster) checkRejoined() {
	c.t.Helper()
	for _, n := range c.nodes {
		if s, err := (&distro.Client{}).Node(n.Addr).Switches(context.Background()); err != nil || distro.Paused(s) {
			c.t.Errorf("%s is still paused, %v", n.Addr, err)
		}
		c.registerPersistent(n)
	}
	c.awaitComplete()
}

// TestRollbackFaultsWithJava injects faults with real Java nodes. Each round has some for the
// rollback of the first, second and last node.
func TestRollbackFaultsWithJava(t *testing.T) {
	tier.Full(t)
	type injection struct {
		step int
		kind fault
	}
	for i, round := range [][3][]injection{
		{{{3, killed}, {5, javaKilled}}, {{4, killed}, {5, interrupted}}, {{5, killed}, {6, otherKilled}}},
		{{{2, interrupted}, {3, javaKilled}}, {{3, interrupted}, {6, killed}}, {{5, javaKilled}, {7, killed}}},
		{{{2, killed}, {5, interrupted}}, {{3, otherKilled}, {5, javaKilled}}, {{3, killed}, {4, javaKilled}}},
	} {
		t.Run(fmt.Sprint("round ", i+1), func(t *testing.T) {
			proctest.Binary(t)
			c := start(t, javatest.Start(t, javatest.Nacos1, javatest.Nacos1, javatest.Nacos1))
			for _, n := range c.nodes {
				c.step(n, "replace")
			}
			c.step(c.nodes[0], "status", "--wait", "v2")
			for i, n := range c.nodes {
				for _, m := range round[i] {
					c.rollBackWithFault(n, m.step, m.kind, c.nodes[0])
				}
				c.resume(c.nodes[:i+1]...)
			}
			c.checkRejoined()
		})
	}
}

// TestRebootInRollbackWithJava restarts a machine while its Java node starts. That must not join the others
// before they are paused: they would expire the offline instances of the services that move between them.
func TestRebootInRollbackWithJava(t *testing.T) {
	tier.Full(t)
	proctest.Binary(t)
	withEachStorage(t, 3, "", rebootInRollback)
}

func withEachStorage(t *testing.T, size int, settings string, test func(*testing.T, []*javatest.Node)) {
	for _, storage := range []string{"database", "embedded"} {
		t.Run(storage, func(t *testing.T) {
			nodes := javatest.Cluster(t, slices.Repeat([]string{javatest.Nacos1}, size)...)
			if storage == "database" {
				javatest.UseDatabase(t, nodes)
			}
			for _, n := range nodes {
				n.Configure("spring.profiles.active=production") // it must not hide the gate
				n.Configure(settings)
			}
			test(t, javatest.StartNodes(t, nodes))
		})
	}
}

func rebootInRollback(t *testing.T, nodes []*javatest.Node) {
	const services, beatInterval = 24, 11 * time.Second // rare heartbeats leave time for an expiry
	last, peers := nodes[0], nodes[1:]
	managed := filepath.Join(t.TempDir(), "managed.yaml") // the gate must also work beside a linked file
	if err := errors.Join(os.WriteFile(managed, []byte("own: 1\n"), 0o644), os.Symlink(managed, filepath.Join(last.Home, "conf/application.yaml"))); err != nil {
		t.Fatal(err)
	}
	if err := upgrade(t, last, "replace"); err != nil {
		t.Fatal(err)
	}
	client := nacosclient.New(peers[0].Addr, nacosclient.Options{})
	t.Cleanup(client.Close)
	instance := func(i int) url.Values {
		return url.Values{"serviceName": {fmt.Sprint("DEFAULT_GROUP@@s", i)}, "clusterName": {"DEFAULT"}, "ip": {"127.0.0.1"}, "port": {"1"}, "enabled": {"false"}}
	}
	for i := range services {
		proctest.Eventually(t, proctest.Timeout, "an instance is registered", func() error {
			_, err := client.Send(t.Context(), http.MethodPost, "/v1/ns/instance", instance(i))
			return err
		})
	}
	var beats sync.WaitGroup
	t.Cleanup(beats.Wait)
	for i := range services {
		beats.Go(func() {
			wake.Every(t.Context(), beatInterval, func() {
				_, _ = client.Send(t.Context(), http.MethodPut, "/v1/ns/instance/beat", instance(i)) // its owner may be paused
			})
		})
	}
	checkKept := func(d time.Duration, nodes []*javatest.Node) {
		t.Helper()
		_ = wake.Sleep(t.Context(), d) // an expired instance does not return
		for _, n := range nodes {
			lists, err := javatest.Client().Node(n.Addr).Datums(t.Context())
			maps.DeleteFunc(lists, func(_ naming.Key, list []distro.Instance) bool { return len(list) == 0 })
			if len(lists) != services {
				t.Fatalf("%s has kept %d of %d instances; %v", n.Addr, len(lists), services, err)
			}
		}
	}
	checkKept(naming.DefaultDeleteTimeout, peers) // the heartbeats that the other node knows grow old

	killInStart(t, last)
	boot(t, last)
	checkKept(2*beatInterval, peers)
	last.Terminate() // a waiting node can be stopped
	boot(t, last)
	if err := upgrade(t, last, "return"); err != nil {
		t.Fatal(err)
	}
	checkKept(beatInterval, nodes)
}

// TestPowerCutInRollbackWithJava restarts both machines of a cluster while one waits at the gate. With
// warm-up, the other serves only once it has loaded the instances of that one.
func TestPowerCutInRollbackWithJava(t *testing.T) {
	tier.Full(t)
	proctest.Binary(t)
	withEachStorage(t, 2, distro.WarmUpKey+"=true", powerCutInRollback)
}

func powerCutInRollback(t *testing.T, nodes []*javatest.Node) {
	last, peer := nodes[0], nodes[1]
	const services, config = 8, "/nacos/v1/cs/configs?group=g&dataId=c"
	proctest.Eventually(t, proctest.Timeout, "a config is published", func() error {
		return proctest.OK(proctest.Send(peer.Addr, "", http.MethodPost, config+"&content=kept", ""))
	})
	for i := range services {
		proctest.Eventually(t, proctest.Timeout, "an instance is registered", func() error {
			return proctest.OK(proctest.Send(peer.Addr, "", http.MethodPost, fmt.Sprint("/nacos/v1/ns/instance?ephemeral=false&ip=127.0.0.1&port=7&serviceName=s", i), ""))
		})
	}
	if err := upgrade(t, last, "replace"); err != nil {
		t.Fatal(err)
	}
	killInStart(t, last)
	peer.Kill()
	boot(t, last, peer)
	if javatest.Client().Node(peer.Addr).CheckUp(t.Context()) == nil {
		t.Fatal("the peer does not need the waiting node")
	}
	cmd := launch(t, last, nil, "return")
	err := cmd.wait()
	if err == nil && !strings.Contains(cmd.printed(), "Done.") { // it sends the operator to the peer
		err = upgrade(t, peer, "return")
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		if a, err := proctest.Send(n.Addr, "", http.MethodGet, config, ""); err != nil || a.Body != "kept" {
			t.Errorf("%s lacks the config: %v, %v", n.Addr, a, err)
		}
		for i := range services {
			a, err := proctest.Send(n.Addr, "", http.MethodGet, fmt.Sprint("/nacos/v1/ns/instance/list?serviceName=s", i), "")
			if err != nil || !strings.Contains(a.Body, `"port":7`) {
				t.Errorf("%s lacks the instance of s%d: %v, %v", n.Addr, i, a, err)
			}
		}
	}
}

func runsJava(n *javatest.Node) bool {
	java, _ := machine.FindJava(n.Home)
	return java != nil
}

// killInStart runs upgrade return, and kills it and Java as soon as that runs.
func killInStart(t *testing.T, n *javatest.Node) {
	t.Helper()
	cmd := launch(t, n, nil, "return")
	proctest.Eventually(t, n.Timeout, "Java runs", func() bool { return runsJava(n) })
	_ = cmd.Process.Kill()
	_ = cmd.wait()
	n.Kill()
}

// boot starts Java nodes that have been told to stop. The first must wait at the gate, and the others listen.
func boot(t *testing.T, nodes ...*javatest.Node) {
	t.Helper()
	for _, n := range nodes {
		proctest.Eventually(t, proctest.Timeout, "Java has exited", func() bool { return !runsJava(n) })
		n.Launch()
	}
	for i, n := range nodes {
		waits := func() bool { return strings.Contains(n.Output(), "Nacos waits for nactor upgrade return") }
		proctest.Eventually(t, n.Timeout, "Java waits or listens", func() bool {
			_, err := javatest.Client().Node(n.Addr).Nodes(t.Context())
			return err == nil || waits()
		})
		if waits() != (i == 0) {
			t.Fatalf("%s waits at the gate: %t", n.Addr, waits())
		}
	}
}
