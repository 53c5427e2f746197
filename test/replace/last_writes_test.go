package replace

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
	"nactor/test/javatest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

const noExpiry = "&metadata=preserved.heart.beat.timeout%3D3600000,preserved.ip.delete.timeout%3D3600000"

// An instance is deregistered and registered again just before its owner stops, and the other nodes get
// only the deregistration. The owner's list is then the same as the one that they had before the pause.
func TestStopAfterUndoneDeregistration(t *testing.T) {
	t.Parallel()
	proctest.Binary(t)
	nodes := javatest.SimulateWith(t, 2, javatest.Simulation{Timing: realTiming})
	for _, n := range nodes {
		proctest.Eventually(t, proctest.Timeout, "the node accepts persistent writes", n.Simulated().PersistentReady)
	}
	mustWrite(t, nodes[1], "POST instance?ephemeral=false&ip=127.0.0.1&port=1&serviceName=db") // without files, the final sync compares all lists
	for i, n := range nodes {                                                                  // one of several, and then the last
		other, key := nodes[1-i], moving(nodes[i:], n, nil)
		listed := func() error {
			a, err := proctest.Send(other.Addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?serviceName="+key.Name, "")
			if err == nil && !strings.Contains(a.Body, `"port":8080`) {
				err = fmt.Errorf("%s lists %s", other.Addr, a.Body)
			}
			return err
		}
		mustWrite(t, n, "POST instance?ip=127.0.0.1&port=8080&serviceName="+key.Name+noExpiry)
		proctest.Eventually(t, proctest.Timeout, "the other node has the instance", listed)
		n.Simulated().OnPause(func() {
			if err := new(distro.Client).Node(other.Addr).Put(t.Context(), distro.Datums{key: {}}); err != nil {
				t.Errorf("push the deregistration: %v", err)
			}
		})
		if err := upgrade(t, n, "replace"); err != nil {
			t.Fatal(err)
		}
		if err := listed(); err != nil {
			t.Errorf("after the replacement of node %d: %v", i, err)
		}
	}
}

// Clients register without a pause through both Nactor nodes while a Java node takes the lead. The raft
// follower learns of that last.
func TestWritesWhileJavaTakesLead(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	proctest.Binary(t)
	nodes := javatest.Simulate(t, 3)
	c := &cluster{t: t, load: startLoad(t, nodes, smallPlan)}
	for _, n := range nodes {
		c.upgradeManually(n, true, "-p", "embedded")
	}
	done, acked := make(chan struct{}), make([]map[int]string, len(nodes))
	var writers sync.WaitGroup
	for i := 1; i < len(nodes); i++ {
		acked[i] = map[int]string{}
		writers.Go(func() {
			for port := 1; loadtest.Pause(5*time.Millisecond, done); port++ {
				service := fmt.Sprintf("serviceName=via%d-%d", i, port%20)
				target := fmt.Sprintf("/nacos/v1/ns/instance?ip=127.0.0.1&port=%d&%s%s", port, service, noExpiry)
				if proctest.OK(proctest.Send(nodes[i].Addr, "", http.MethodPost, target, "")) == nil {
					acked[i][port] = service
				}
			}
		})
	}
	stop := sync.OnceFunc(func() { close(done); writers.Wait() })
	defer stop()
	c.downgradeManually(nodes[0])
	stop()
	lists := map[string]string{}
	for i := range acked {
		for port, service := range acked[i] {
			if lists[service] == "" {
				a, err := proctest.Send(nodes[0].Addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?"+service, "")
				if err := proctest.OK(a, err); err != nil {
					t.Fatal(err)
				}
				lists[service] = a.Body
			}
			if !strings.Contains(lists[service], fmt.Sprintf(`"port":%d,`, port)) {
				t.Errorf("Java lacks registration %d of %d through node %d", port, len(acked[i]), i)
			}
		}
	}
}

// Only the owner knows the health of a persistent instance until its next status report. Services move
// away from the node that stops, and between the others.
func TestStopBeforeStatusReport(t *testing.T) {
	t.Parallel()
	proctest.Binary(t)
	nodes := javatest.Simulate(t, 3)
	service := func(owner int) string {
		return "clusterName=DEFAULT&serviceName=" + moving(nodes, nodes[owner], nodes[2]).Grouped()
	}
	for owner := range 2 {
		for _, request := range []string{
			"POST instance?ephemeral=false&healthy=false&ip=127.0.0.1&port=1&",
			"PUT cluster?checkPort=80&useInstancePort4Check=true&healthChecker=" + url.QueryEscape(`{"type":"NONE"}`) + "&",
			"PUT health/instance?healthy=true&ip=127.0.0.1&port=1&",
		} {
			method, target, _ := strings.Cut(request, " ")
			proctest.Eventually(t, proctest.Timeout, request, func() error {
				return proctest.OK(proctest.Send(nodes[owner].Addr, "", method, "/nacos/v1/ns/"+target+service(owner), ""))
			})
		}
	}
	if err := upgrade(t, nodes[0], "replace"); err != nil {
		t.Fatal(err)
	}
	for owner := range 2 {
		a, err := proctest.Send(nodes[2].Addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?"+service(owner), "")
		if err != nil || !strings.Contains(a.Body, `"healthy":true`) {
			t.Errorf("the new owner does not list a healthy instance from node %d: %v, %v", owner, a, err)
		}
	}
}

// moving returns a service that moves between two owners when the first Java node stops. A nil to stands
// for any node.
func moving(java []*javatest.Node, from, to *javatest.Node) naming.Key {
	ring := distro.NewRing(addresses(java)...)
	for i := 0; ; i++ {
		key := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: fmt.Sprintf("web-%d-%d", len(java), i)}
		if ring.Owner(key) == from.Addr && (to == nil || ring.Without(java[0].Addr).Owner(key) == to.Addr) {
			return key
		}
	}
}
