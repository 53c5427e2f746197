package replacetest

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/cmd/nactor/javahome"
	"nactor/cmd/nactor/proctest"
	"nactor/cmd/nactor/proctest/javatest"
)

// TestSimulated replaces simulated Java nodes and gives their places back. It needs no release of Nacos.
func TestSimulated(t *testing.T) {
	c := startSimulated(t)
	nodes, step := c.nodes, c.step
	if err := proctest.OK(proctest.Send(nodes[1].Addr, "", http.MethodPut, "/nacos/v1/ns/cluster?serviceName=persistent0&clusterName=DEFAULT&checkPort=80&useInstancePort4Check=true&healthChecker=%7B%22type%22:%22TCP%22%7D&metadata=room%3D7", "")); err != nil {
		t.Fatal(err)
	}
	step(nodes[0], "replace")
	step(nodes[0], "return")

	// Whoever reads the output may go.
	reader, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	cmd := command(t, nodes[0], "replace")
	cmd.Stdout = output
	if err := cmd.Run(); err != nil {
		t.Errorf("without anybody who reads its output, replace fails: %v", err)
	}
	output.Close()

	// That this node has another key than the first is noticed while Java still serves.
	settings := filepath.Join(nodes[1].Home, "conf/application.properties")
	right, err := os.ReadFile(settings)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(settings, append(right, "\nnactor.cluster.key=which-the-other-has-not\n"...), 0o644); err != nil {
		t.Fatal(err)
	}
	if upgrade(t, nodes[1], "replace") == nil {
		t.Error("a Java node was replaced by one that cannot join the others")
	}
	if java, err := javahome.Find(nodes[1].Home); err != nil || java == nil {
		t.Errorf("the Java node was stopped (%v)", err)
	}
	if err := os.WriteFile(settings, right, 0o644); err != nil {
		t.Fatal(err)
	}
	step(nodes[1], "return")

	for _, n := range nodes[1:] {
		step(n, "replace")
	}
	step(nodes[0], "status", "--wait", "v2")
	if a, err := proctest.Send(nodes[0].Addr, "", http.MethodGet, "/nacos/v1/ns/catalog/service?serviceName=DEFAULT_GROUP@@persistent0", ""); err != nil || !strings.Contains(a.Body, `"room":"7"`) {
		t.Errorf("a cluster has lost the metadata that only one Java node told: %v, %v", a, err)
	}

	// Whatever happens on the way back, there is a way on.
	c.strike(nodes[2], 5, killed, nil)
	if upgrade(t, nodes[1], "return") == nil {
		t.Error("a node was given back while another one had not everything")
	}
	c.goOn(nodes[2])
	c.strike(nodes[1], 5, killed, nil)
	c.strike(nodes[1], 5, otherKilled, nodes[2])
	c.goOn(nodes[1], nodes[2])
	c.strike(nodes[0], 4, javaKilled, nil)
	c.goOn(nodes[0])
	c.together()
}

// sendHeartbeats sends the heartbeats of all instances, each to the first node that takes it, until the test ends.
func sendHeartbeats(t *testing.T, nodes []*javatest.Node, services, instances int) {
	ctx, end := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() {
		every := time.NewTicker(time.Second)
		defer every.Stop()
		for {
			for i := range services {
				for ip := range instances {
					beat := fmt.Sprintf("/nacos/v1/ns/instance/beat?serviceName=DEFAULT_GROUP@@s%d&ip=127.1.0.%d&port=80", i, ip)
					for _, n := range nodes {
						if proctest.OK(proctest.Send(n.Addr, "Nacos-Go-Client:v1.0.0", http.MethodPut, beat, "")) == nil {
							break
						}
					}
				}
			}
			select {
			case <-every.C:
			case <-ctx.Done():
				return
			}
		}
	})
	t.Cleanup(func() { end(); work.Wait() })
}

// lists is an error unless a node lists so many healthy instances of a service.
func lists(n *javatest.Node, service string, want int) error {
	shown, err := list(n.Addr, service)
	maps.DeleteFunc(shown, func(_ string, healthy bool) bool { return !healthy })
	if err == nil && len(shown) != want {
		err = fmt.Errorf("%d healthy instances of %s, not %d", len(shown), service, want)
	}
	return err
}
