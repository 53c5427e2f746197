package replace

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nactor/internal/migrate/javahome"
	"nactor/test/javatest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// TestSimulated replaces simulated Java nodes and rolls them back. It needs no Nacos release.
func TestSimulated(t *testing.T) {
	c := startSimulated(t)
	nodes, step := c.nodes, c.step
	saved := loadtest.ServiceName(smallPlan.Services)
	c.report("before")
	if err := proctest.OK(proctest.Send(nodes[1].Addr, "", http.MethodPut, "/nacos/v1/ns/cluster?serviceName="+saved+"&clusterName=DEFAULT&checkPort=80&useInstancePort4Check=true&healthChecker=%7B%22type%22:%22TCP%22%7D&metadata=room%3D7", "")); err != nil {
		t.Fatal(err)
	}
	step(nodes[0], "replace")
	c.churn(nodes[0])
	c.checkNoViolations("replaced")
	end := c.history.Allow(loadtest.StaleHealth)
	step(nodes[0], "return")
	end()
	c.checkNoViolations("returned")

	// The command survives a closed stdout.
	reader, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	c.markChanging(nodes[0])
	if err := launch(t, nodes[0], output, "replace").wait(); err != nil {
		t.Errorf("replace fails when its stdout is closed: %v", err)
	}
	output.Close()

	// A cluster key that differs from the first node's is detected while Java is still serving.
	settings := filepath.Join(nodes[1].Home, "conf/application.properties")
	original, err := os.ReadFile(settings)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(settings, append(original, "\nnactor.cluster.key=which-the-other-has-not\n"...), 0o644); err != nil {
		t.Fatal(err)
	}
	if upgrade(t, nodes[1], "replace") == nil {
		t.Error("a Java node was replaced by one that cannot join the others")
	}
	if java, err := javahome.Find(nodes[1].Home); err != nil || java == nil {
		t.Errorf("the Java node was stopped (%v)", err)
	}
	if err := os.WriteFile(settings, original, 0o644); err != nil {
		t.Fatal(err)
	}
	step(nodes[1], "return")

	for _, n := range nodes[1:] {
		step(n, "replace")
	}
	step(nodes[0], "status", "--wait", "v2")
	if a, err := proctest.Send(nodes[0].Addr, "", http.MethodGet, "/nacos/v1/ns/catalog/service?serviceName=DEFAULT_GROUP@@"+saved, ""); err != nil || !strings.Contains(a.Body, `"room":"7"`) {
		t.Errorf("a cluster has lost the metadata that only one Java node reported: %v, %v", a, err)
	}

	c.churn(nodes[1])
	c.checkNoViolations("all replaced")
	if !testing.Short() {
		c.checkExpiry()
	}

	// A rollback can be resumed after any fault.
	for _, n := range nodes {
		c.markChanging(n)
	}
	end = c.history.Allow(loadtest.StaleHealth)
	c.rollBackWithFault(nodes[2], 5, killed, nil)
	if upgrade(t, nodes[1], "return") == nil {
		t.Error("a node was rolled back while another still lacked data")
	}
	c.resume(nodes[2])
	c.rollBackWithFault(nodes[1], 5, killed, nil)
	c.rollBackWithFault(nodes[1], 5, otherKilled, nodes[2])
	c.resume(nodes[1], nodes[2])
	c.rollBackWithFault(nodes[0], 4, javaKilled, nil)
	c.resume(nodes[0])
	end()
	c.checkRejoined()
	c.ReadBack()
	c.checkNoViolations("faults during the rollback")
}

// churn registers an instance in each service through n, then deregisters it. The readers see both
// states.
func (c *cluster) churn(n *javatest.Node) {
	c.t.Helper()
	var all []*loadtest.Instance
	for service := range smallPlan.Services { // each node owns some
		all = append(all, c.history.NewInstance(service, false))
	}
	for _, op := range []loadtest.Operation{loadtest.Register, loadtest.Deregister} {
		for _, in := range all {
			c.write(in, op, n)
		}
		c.ReadBack()
	}
}

func (c *cluster) write(in *loadtest.Instance, op loadtest.Operation, n *javatest.Node) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, "a write is acknowledged", func() bool {
		return c.Attempt(in, op, c.endpoints[slices.Index(c.nodes, n)]) == loadtest.Acked
	})
}

// checkExpiry checks that an instance without heartbeats is removed, since expiry is paused only
// during the replacement.
func (c *cluster) checkExpiry() {
	c.t.Helper()
	in := c.history.NewInstance(0, false)
	c.write(in, loadtest.Register, c.nodes[0])
	proctest.Eventually(c.t, 2*proctest.Timeout, "an instance without heartbeats expires", func() bool {
		list, err := c.endpoints[0].List(in.Service)
		return err == nil && !slices.ContainsFunc(list, func(s loadtest.ListedInstance) bool { return s.ID == in.ID })
	})
}
