//go:build ci || full

package rolling

import (
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/test/harness/javatest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// unpack copies Nactor's scripts and binary over a home, as unpacking the archive does.
func unpack(t *testing.T, n *javatest.Node) {
	t.Helper()
	for from, to := range map[string]string{proctest.Binary(t): "target/nactor", "../../bin/startup.sh": "bin/startup.sh", "../../bin/shutdown.sh": "bin/shutdown.sh"} {
		if out, err := exec.Command("install", from, filepath.Join(n.Home, to)).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
}

// script runs a script in the home's bin. If it fails, so does the test, which goes on if a retry works.
func script(t *testing.T, n *javatest.Node, name string, args ...string) {
	t.Helper()
	for range 3 {
		cmd := exec.Command(filepath.Join(n.Home, "bin", name), args...)
		cmd.Env = append(n.Env, "STARTUP_TIMEOUT=300")
		out, err := cmd.CombinedOutput()
		t.Logf("%s of %s:\n%s", name, n.Addr, out)
		if err == nil {
			return
		}
		t.Errorf("%s of %s: %v", name, n.Addr, err)
	}
	t.Fatalf("%s of %s keeps failing", name, n.Addr)
}

// upgradeManually stops a Java node, unpacks Nactor and starts it. With unpackFirst, Nactor's script
// stops Java, as the guide advises; otherwise the node's last writes may be lost.
func (c *cluster) upgradeManually(n *javatest.Node, unpackFirst bool, args ...string) {
	c.t.Helper()
	c.markChanging(n)
	copyScripts(c.t, n, "bin", "bin-java")
	if unpackFirst {
		unpack(c.t, n)
		script(c.t, n, "shutdown.sh")
	} else {
		n.Terminate()
		proctest.Eventually(c.t, n.Timeout, "Java exits", func() bool { java, _ := machine.FindJava(n.Home); return java == nil })
		unpack(c.t, n)
	}
	script(c.t, n, "startup.sh", args...)
}

// downgradeManually stops Nactor, restores Java's scripts, and starts Java.
func (c *cluster) downgradeManually(n *javatest.Node) {
	c.t.Helper()
	c.markChanging(n)
	script(c.t, n, "shutdown.sh")
	copyScripts(c.t, n, "bin-java", "bin")
	node := slices.Index(c.nodes, n)
	n.Launch()
	deprioritizeStartup(c.t.Context(), n)
	n.WaitReady()
	i := slices.IndexFunc(c.nodes, func(other *javatest.Node) bool { return other.Successor() != 0 })
	proctest.Eventually(c.t, n.Timeout, "Java leads", func() bool {
		if i < 0 {
			return true
		}
		lead := c.explain(i).Lead
		return lead != nil && lead.By == "java"
	})
	proctest.Eventually(c.t, proctest.Timeout, "Java is resumed", func() error { _, err := c.endpoints[node].List(0); return err })
}

// copyScripts copies the files in one directory of a home to another, if the first exists.
func copyScripts(t *testing.T, n *javatest.Node, from, to string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(n.Home, from)); err != nil {
		return
	}
	if out, err := exec.Command("cp", "-R", filepath.Join(n.Home, from)+"/.", filepath.Join(n.Home, to)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// TestManual follows the upgrade and downgrade steps of the Nacos manual.
func TestManual(t *testing.T) {
	tier.Full(t)
	proctest.Binary(t)
	nodes := javatest.Cluster(t, slices.Repeat([]string{javatest.Nacos1}, 3)...)
	javatest.UseDatabase(t, nodes)
	javatest.StartNodes(t, nodes)
	c := &cluster{t: t, load: startLoad(t, nodes, loadtest.Plan{
		Services: *services, Permanent: *services * *perService, Beat: [2]loadtest.Seconds{5, 5},
		PersistentServices: *persistent, PersistentInstances: 2 * *persistent, Probed: true, Lists: 20,
	})}
	pause(t, settleTime)                                                              // until only the owners have recent heartbeat times
	proctest.Eventually(t, 5*proctest.Timeout, "all nodes list everything", c.repair) // slow Java nodes lose services on their own
	pause(t, 10*time.Second)
	c.report("before")
	for _, n := range nodes {
		c.upgradeManually(n, n == nodes[0]) // no Nactor node protects the others yet
		pause(t, settleTime)
		c.checkNoViolations("upgraded " + n.Addr)
	}
	c.step(nodes[0], "status", "--wait", "v2")
	c.registerPersistent(nodes[0])
	const service = "serviceName=a:b&groupName=G&namespaceId=dev"
	for _, request := range []string{
		"POST /nacos/v1/ns/service?" + service + "&protectThreshold=0.5&metadata=k%3Da%26b&selector=" + url.QueryEscape(`{"type":"label","expression":"CONSUMER.label.zone = PROVIDER.label.zone"}`),
		"PUT /nacos/v1/ns/cluster?serviceName=G@@a:b&namespaceId=dev&clusterName=c&checkPort=81&useInstancePort4Check=false&healthChecker=" + url.QueryEscape(`{"type":"HTTP","path":"/up"}`),
		"PUT /nacos/v1/ns/operator/switches?entry=pushCacheMillis&value=12345",
	} {
		method, target, _ := strings.Cut(request, " ")
		if err := proctest.OK(proctest.Send(nodes[0].Addr, "", method, target, "")); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range nodes {
		c.downgradeManually(n)
		pause(t, settleTime)
		c.checkNoViolations("downgraded " + n.Addr)
	}
	for target, parts := range map[string][]string{
		"/nacos/v1/ns/service?serviceName=G@@a:b&namespaceId=dev": {`"protectThreshold":0.5`, `"k":"a&b"`, "CONSUMER.label.zone", `"path":"/up"`},
		"/nacos/v1/ns/operator/switches":                          {"12345"},
	} {
		a, err := proctest.Send(nodes[2].Addr, "", "GET", target, "")
		if err != nil || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(a.Body, part) }) {
			t.Errorf("%s lacks one of %q: %v, %v", target, parts, a, err)
		}
	}
	c.registerPersistent(nodes[0])
	c.awaitComplete()
}
