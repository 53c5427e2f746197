package proctest

import (
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// hostCount counts the addresses that [Host] has returned.
var hostCount atomic.Uint32

// Host returns a loopback address that is unique across test processes and calls, so that every
// port on it is free, even when a server restarts.
func Host() string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d", 64|pid>>8&63, pid&255, 1+hostCount.Add(1)%254)
}

// Port is the port of a server on a [Host]. It is below the ephemeral range, and is not 8848, on
// which an unrelated server may be listening on all addresses.
const Port = "21948"

// StartCluster starts an n-node cluster with extra arguments and waits until all nodes are ready.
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

// ClusterKey is a setting that a cluster with logins needs.
const ClusterKey = "nactor.cluster.key=a key for this test: 3f9c1e77a0b2"

// Cluster returns the specs of an n-node cluster with embedded storage, without starting it. Each
// node has its own [Host] and a temporary home directory.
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
