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

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// cluster is a number of nodes and the history of what was done to them.
type cluster struct {
	t         testing.TB // receives failures
	owner     testing.TB // the nodes are killed when this test ends
	ground    testNetwork
	extraArgs []string // arguments for all nodes
	dir       string   // parent of the home directories
	nodes     []*node
	history   *loadtest.History
	variety   loadtest.Variety
}

// clusterKey is the cluster secret. Nodes on loopback do not need it.
const clusterKey = "a secret of the fault tests"

// newCluster makes n nodes that know of each other; none is started.
func newCluster(t testing.TB, g testNetwork, n int) *cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "nactor-faults-")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, owner: t, ground: g, dir: dir, history: loadtest.NewHistory()}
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

// newNode makes a node that knows of nobody.
func (c *cluster) newNode() *node {
	c.t.Helper()
	id := len(c.nodes)
	host, prefix := c.ground.place(c.t, id)
	n := &node{id: id, addr: fmt.Sprintf("%s:%d", host, httpPort), c: c}
	n.api = api{loadtest.NewEndpoint(id, n.addr, c.ground.dial)}
	n.api.Variety = c.variety
	home := filepath.Join(c.dir, fmt.Sprintf("node%d", id))
	if err := os.MkdirAll(home, 0o755); err != nil {
		c.t.Fatal(err)
	}
	n.spec = proctest.Spec{
		Mode: "cluster", Addr: n.addr, Home: home, Prefix: prefix, HTTP: &http.Client{Transport: transport(c.ground.dial)},
		Args: []string{"-p", "embedded", "--set", "nacos.inetutils.ip-address=" + host, "--set", "nactor.cluster.key=" + clusterKey,
			"--set", "nactor.auth.trusted-networks=127.0.0.1," + hubAddr},
	}
	c.nodes = append(c.nodes, n)
	return n
}

// close ends the nodes. If the test has failed their homes stay.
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
	c.owner.Logf("the homes are in %s", c.dir)
	for _, n := range c.nodes {
		c.owner.Logf("end of nacos.log of %v:\n%s", n, n.tail("nacos.log", 2000))
	}
}

// mix makes services and instances differ. Nothing must have been registered yet.
func (c *cluster) mix(v loadtest.Variety) {
	c.variety, c.history.Variety = v, v
	for _, n := range c.nodes {
		n.api.Variety = v
	}
}

// start starts all nodes in an order and waits until they are ready.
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
		c.nodes[i].ready()
	}
	return time.Since(begin)
}

// join starts one more node, seeded with a running one.
func (c *cluster) join(of *node) *node {
	c.t.Helper()
	n := c.joiner(of)
	n.launch()
	return n
}

// joiner makes one more node, seeded with a running one.
func (c *cluster) joiner(of *node) *node {
	c.t.Helper()
	n := c.newNode()
	n.spec.Args = append(n.spec.Args, "--join", of.addr)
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

// except returns the nodes that serve, but for one.
func (c *cluster) except(not *node) []*node {
	return slices.DeleteFunc(c.alive(), func(n *node) bool { return n == not })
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
			return fmt.Errorf("%v sees %d members up, %d are: %v", n, up, len(alive), ms)
		}
	}
	return nil
}

// await waits until all serving nodes agree on the membership.
func (c *cluster) await() time.Duration {
	c.t.Helper()
	return proctest.Eventually(c.t, proctest.Timeout, "the members agree", c.checkMembership)
}

var leaderLine = regexp.MustCompile(`the leader has changed leader=(\S+) address=([^ :]+):\d+ term=(\d+)`)

// leader returns the node that leads the store and its term, according to the logs.
func (c *cluster) leader() (*node, int) {
	var leads *node
	last := 0
	for _, n := range c.alive() {
		for _, m := range leaderLine.FindAllStringSubmatch(n.log("naming-raft.log"), -1) {
			term, _ := strconv.Atoi(m[3])
			if term < last {
				continue
			}
			for _, other := range c.nodes {
				if strings.HasPrefix(other.addr, m[2]+":") {
					leads, last = other, term
				}
			}
		}
	}
	return leads, last
}

// owned returns some services that a node owns, of those with a number below limit.
func (c *cluster) owned(of *node, limit, want int) []int {
	c.t.Helper()
	var out []int
	for s := 0; s < limit && len(out) < want; s++ {
		detail, err := c.alive()[0].api.actor(s)
		if err == nil && detail.Node == of.addr {
			out = append(out, s)
		}
	}
	return out
}
