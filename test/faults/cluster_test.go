//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// cluster is a set of nodes and the history of the requests and faults applied to them.
type cluster struct {
	t         testing.TB // receives failures
	owner     testing.TB // the nodes are killed when this test ends
	network   testNetwork
	extraArgs []string // arguments for all nodes
	dir       string   // parent of the home directories
	nodes     []*node
	history   *loadtest.History
	variety   loadtest.Variety

	user, password string // of the official clients; empty if authentication is off
}

// clusterKey is the cluster secret. Nodes on loopback do not need it.
const clusterKey = "a secret of the fault tests"

// newCluster creates n nodes that list each other as members. It does not start them.
func newCluster(t testing.TB, g testNetwork, n int) *cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "nactor-faults-")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, owner: t, network: g, dir: dir, history: loadtest.NewHistory()}
	t.Cleanup(c.close)
	var members []string
	for range n {
		members = append(members, c.newNode().addr)
	}
	for _, nd := range c.nodes {
		nd.spec.Args = append(nd.spec.Args, "-c", strings.Join(members, ","))
	}
	return c
}

// newNode creates a node without a member list.
func (c *cluster) newNode() *node {
	c.t.Helper()
	id := len(c.nodes)
	host, prefix := c.network.place(c.t, id)
	n := &node{id: id, addr: fmt.Sprintf("%s:%d", host, httpPort), c: c}
	n.api = api{loadtest.NewEndpoint(id, n.addr, c.network.dial)}
	n.api.Variety = c.variety
	home := filepath.Join(c.dir, fmt.Sprintf("node%d", id))
	if err := os.MkdirAll(home, 0o755); err != nil {
		c.t.Fatal(err)
	}
	n.spec = proctest.Spec{
		Mode: "cluster", Addr: n.addr, Home: home, Prefix: prefix, HTTP: &http.Client{Transport: transport(c.network.dial)},
		Args: []string{"-p", "embedded", "--set", "nacos.inetutils.ip-address=" + host, "--set", "nactor.cluster.key=" + clusterKey,
			"--set", "nactor.auth.trusted-networks=127.0.0.1," + hubAddr},
	}
	c.nodes = append(c.nodes, n)
	return n
}

// close kills the nodes. If the test failed, their home directories are kept.
func (c *cluster) close() {
	for _, n := range c.nodes {
		if n.server != nil {
			n.server.Kill()
		}
	}
	if !c.owner.Failed() {
		os.RemoveAll(c.dir)
		return
	}
	c.owner.Logf("the home directories are in %s", c.dir)
	for _, n := range c.nodes {
		c.owner.Logf("end of nacos.log of %v:\n%s", n, n.tail("nacos.log", 2000))
	}
}

// setVariety sets how services and instances vary. Call it before anything is registered.
func (c *cluster) setVariety(v loadtest.Variety) {
	c.variety, c.history.Variety = v, v
	for _, n := range c.nodes {
		n.api.Variety = v
	}
}

// start starts the given nodes in order, all by default, and waits until they are ready.
func (c *cluster) start(order ...int) time.Duration {
	c.t.Helper()
	begin := time.Now()
	if len(order) == 0 {
		for i := range c.nodes {
			order = append(order, i)
		}
	}
	for _, i := range order {
		c.nodes[i].launch()
	}
	for _, i := range order {
		c.nodes[i].awaitReady()
	}
	return time.Since(begin)
}

// join starts one more node, seeded with a running one.
func (c *cluster) join(seed *node) *node {
	c.t.Helper()
	n := c.newJoiner(seed)
	n.launch()
	return n
}

// newJoiner creates one more node, seeded with a running one. It does not start it.
func (c *cluster) newJoiner(seed *node) *node {
	c.t.Helper()
	n := c.newNode()
	n.spec.Args = append(n.spec.Args, "--join", seed.addr)
	c.history.NodeDown(n.id, false)
	return n
}

// alive returns the nodes that are expected to serve.
func (c *cluster) alive() []*node {
	var out []*node
	for _, n := range c.nodes {
		if n.up {
			out = append(out, n)
		}
	}
	return out
}

func endpoints(nodes []*node) (out []*loadtest.Endpoint) {
	for _, n := range nodes {
		out = append(out, n.api.Endpoint)
	}
	return out
}

// except returns the serving nodes other than excluded.
func (c *cluster) except(excluded *node) []*node {
	return slices.DeleteFunc(c.alive(), func(n *node) bool { return n == excluded })
}

// checkMembership returns an error unless all serving nodes see exactly each other as up.
func (c *cluster) checkMembership() error {
	alive := c.alive()
	for _, n := range alive {
		ms, err := n.api.members()
		if err != nil {
			return fmt.Errorf("%v: %w", n, err)
		}
		up := 0
		for _, m := range ms {
			if m.State == "UP" {
				up++
			}
		}
		if up != len(alive) {
			return fmt.Errorf("%v sees %d members up, want %d: %v", n, up, len(alive), ms)
		}
	}
	return nil
}

// awaitMembers waits until all serving nodes agree on the membership.
func (c *cluster) awaitMembers() time.Duration {
	c.t.Helper()
	return proctest.Eventually(c.t, proctest.Timeout, "the members agree", c.checkMembership)
}

var leaderLine = regexp.MustCompile(`the leader has changed leader=(\S+) address=([^ :]+):\d+ term=(\d+)`)

// leader returns the raft leader and its term, according to the logs.
func (c *cluster) leader() (*node, int) {
	var current *node
	last := 0
	for _, n := range c.alive() {
		for _, m := range leaderLine.FindAllStringSubmatch(n.log("naming-raft.log"), -1) {
			term, _ := strconv.Atoi(m[3])
			if term < last {
				continue
			}
			for _, other := range c.nodes {
				if strings.HasPrefix(other.addr, m[2]+":") {
					current, last = other, term
				}
			}
		}
	}
	return current, last
}

// ownedServices returns up to want services owned by a node, among those numbered below limit.
func (c *cluster) ownedServices(owner *node, limit, want int) []int {
	c.t.Helper()
	var out []int
	for s := 0; s < limit && len(out) < want; s++ {
		detail, err := c.alive()[0].api.actor(s)
		if err == nil && detail.Node == owner.addr {
			out = append(out, s)
		}
	}
	return out
}
