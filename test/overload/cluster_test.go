//go:build ci || full

package overload

import (
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

var (
	cores    = flag.Float64("overload.cores", 0.3, "CPU limit of each node")
	duration = flag.Duration("overload.duration", 30*time.Second, "duration of each overload")
	binary   = flag.String("overload.binary", "", "server to test instead of this tree's")
)

func TestMain(m *testing.M) {
	if addrs := os.Getenv(bystanderEnv); addrs != "" {
		os.Exit(runBystander(strings.Split(addrs, ",")))
	}
	os.Exit(proctest.Run(m))
}

// cluster is nodes with limits as in containers.
type cluster struct {
	t          *testing.T
	nodes      []*proctest.Server
	cgroups    []*proctest.Cgroup
	http, grpc []string // addresses
}

func startCluster(t *testing.T, mib int) *cluster { return startNodes(t, 3, *cores, mib) }

func startNodes(t *testing.T, count int, cores float64, mib int) *cluster {
	tier.Full(t)
	c, specs := &cluster{t: t}, proctest.Cluster(t, count)
	for i := range specs {
		s := &specs[i]
		cgroup := proctest.NewCgroup(t)
		cgroup.LimitCPU(t, cores)
		cgroup.LimitMemory(t, mib)
		c.cgroups = append(c.cgroups, cgroup)
		s.Prefix, s.Binary = cgroup.Prefix(), *binary
		s.Args = append(s.Args, "--set", "nacos.core.support.upgrade.from.1x=false")
		host, _, _ := net.SplitHostPort(s.Addr)
		port, _ := strconv.Atoi(proctest.Port)
		c.http, c.grpc = append(c.http, s.Addr), append(c.grpc, net.JoinHostPort(host, strconv.Itoa(port+1000)))
	}
	c.nodes = proctest.StartAll(t, specs)
	return c
}

// Metrics of a node.
const (
	held           = "nactor_memory_held_bytes"
	admissionLimit = "nactor_memory_admission_limit_bytes"
	waited         = "nactor_overload_wait_seconds_total"
	rejectedMemory = `nactor_overload_rejected_total{resource="memory"}`
	rejectedCPU    = `nactor_overload_rejected_total{resource="cpu"}`
	shed           = "nactor_connections_shed_total"
	connections    = "nactor_connections"
	instances      = `nacos_monitor{module="naming",name="ipCount"}`
)

func (c *cluster) metrics(node int) map[string]float64 {
	c.t.Helper()
	all, err := proctest.Metrics(c.http[node])
	if err != nil {
		c.t.Fatal(err)
	}
	return all
}

func (c *cluster) sum(metric string) (sum float64) {
	c.t.Helper()
	for i := range c.nodes {
		sum += c.metrics(i)[metric]
	}
	return sum
}

// awaitInstances waits until each node lists n instances.
func (c *cluster) awaitInstances(n int) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, "all nodes list all instances", func() error {
		for i := range c.nodes {
			if listed := int(c.metrics(i)[instances]); listed != n {
				return fmt.Errorf("node %d lists %d of %d", i, listed, n)
			}
		}
		return nil
	})
}

// elections returns how often a node has become the raft leader.
func (c *cluster) elections() (n int) {
	for _, s := range c.nodes {
		logs, _ := filepath.Glob(filepath.Join(s.Home, "logs", "*.log")) // the pattern is valid
		for _, file := range logs {
			n += strings.Count(s.Log(filepath.Base(file)), "entering leader state")
		}
	}
	return n
}

// requireAlive ends the test if a node has exited, as one does that exceeds its memory limit.
func (c *cluster) requireAlive() {
	c.t.Helper()
	for i, s := range c.nodes {
		select {
		case <-s.Ended():
			c.t.Fatalf("node %d has died", i)
		default:
		}
	}
}
