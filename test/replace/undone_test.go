package replace

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
	"nactor/test/javatest"
	"nactor/test/proctest"
)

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
	const keep = "&metadata=preserved.heart.beat.timeout%3D3600000,preserved.ip.delete.timeout%3D3600000"
	for i, n := range nodes { // one of several, and then the last
		other := nodes[1-i]
		key := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup}
		for j := 0; j == 0 || distro.NewRing(addresses(nodes[i:])...).Owner(key) != n.Addr; j++ {
			key.Name = fmt.Sprintf("web-%d-%d", i, j)
		}
		listed := func() error {
			a, err := proctest.Send(other.Addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?serviceName="+key.Name, "")
			if err == nil && !strings.Contains(a.Body, `"port":8080`) {
				err = fmt.Errorf("%s lists %s", other.Addr, a.Body)
			}
			return err
		}
		mustWrite(t, n, "POST instance?ip=127.0.0.1&port=8080&serviceName="+key.Name+keep)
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
