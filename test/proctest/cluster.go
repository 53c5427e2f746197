package proctest

import (
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// placed counts the hosts of this test process.
var placed atomic.Uint32

// Host returns an address of loopback that no other test process uses, and this one for nothing else: whatever port a
// server has there is free, also when it starts again.
func Host() string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d", 64|pid>>8&63, pid&255, 1+placed.Add(1)%254)
}

// Port is for a server on a [Host]. It is below the ports that the system gives to connections, and not 8848, which a
// server that is no part of the tests may have on all addresses.
const Port = "21948"

// StartCluster starts n nodes of a cluster with more arguments, and waits until all are ready.
func StartCluster(t testing.TB, n int, args ...string) []*Server {
	t.Helper()
	specs := Cluster(t, n)
	for i := range specs {
		specs[i].Args = append(specs[i].Args, args...)
	}
	return StartAll(t, specs)
}

// StartAll starts servers at once and waits until all are ready.
func StartAll(t testing.TB, specs []Spec) []*Server {
	t.Helper()
	servers := make([]*Server, len(specs))
	for i, spec := range specs {
		servers[i] = spec.Launch(t)
	}
	for _, s := range servers {
		if err := s.Ready(Timeout); err != nil {
			t.Fatal(err)
		}
	}
	return servers
}

// Cluster returns n nodes of a cluster with embedded storage, none of which is started: each
// has a [Host] and a home that ends with the test.
func Cluster(t testing.TB, n int) []Spec {
	t.Helper()
	var hosts, list []string
	for range n {
		hosts = append(hosts, Host())
		list = append(list, net.JoinHostPort(hosts[len(hosts)-1], Port))
	}
	specs := make([]Spec, n)
	for i := range specs {
		specs[i] = Spec{Mode: "cluster", Addr: list[i], Home: t.TempDir(), Args: []string{
			"-p", "embedded", "-c", strings.Join(list, ","), "--set", "nacos.inetutils.ip-address=" + hosts[i],
		}}
	}
	return specs
}
