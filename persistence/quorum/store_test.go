package quorum

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// testCluster is a cluster of nodes in this process.
type testCluster struct {
	t      testing.TB
	listen func() (stream, error)
	nodes  []*testNode
	mu     sync.Mutex
	addrs  map[string]string // current addresses by node id
}

type testNode struct {
	*Store
	dir     string
	addr    string
	options func(*Options)
	mu      sync.Mutex
	applied []naming.Key
}

func (c *testCluster) addressOf(id string) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, ok := c.addrs[id]
	return a, ok
}

// emptyCluster returns a cluster without nodes, on an in-memory network.
func emptyCluster(t testing.TB) *testCluster {
	return &testCluster{t: t, listen: newMemNetwork().listen, addrs: map[string]string{}}
}

// newTestCluster starts a cluster of n nodes.
func newTestCluster(t testing.TB, n int, options func(*Options)) *testCluster {
	t.Helper()
	return emptyCluster(t).bootstrap(n, options)
}

// overTCP makes nodes that start from now on use loopback TCP.
func (c *testCluster) overTCP() *testCluster {
	c.listen = listenTCP
	return c
}

func (c *testCluster) bootstrap(n int, options func(*Options)) *testCluster {
	t := c.t
	t.Helper()
	var servers []Server
	for i := range n {
		node := c.add(filepath.Join(t.TempDir(), fmt.Sprint(i)), options)
		servers = append(servers, Server{node.NodeID(), node.addr})
	}
	for _, n := range c.nodes {
		if err := n.Bootstrap(servers); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func (c *testCluster) add(dir string, options func(*Options)) *testNode {
	c.t.Helper()
	n := &testNode{dir: dir, options: options}
	c.start(n)
	c.nodes = append(c.nodes, n)
	c.t.Cleanup(func() {
		if n.Store != nil {
			n.Close()
		}
	})
	return n
}

// start opens a node, at the same or a new address.
func (c *testCluster) start(n *testNode) {
	c.t.Helper()
	if err := c.tryStart(n); err != nil {
		c.t.Fatal(err)
	}
}

func (c *testCluster) tryStart(n *testNode) error {
	l, err := c.listen()
	if err != nil {
		return err
	}
	n.addr = l.Addr().String()
	o := Options{Dir: n.dir, Stream: l, AddressOf: c.addressOf, Heartbeat: 300 * time.Millisecond,
		OnApply: func(records []naming.Record, unsolicited bool) {
			n.mu.Lock()
			defer n.mu.Unlock()
			for _, r := range records {
				if unsolicited {
					n.applied = append(n.applied, r.Key)
				}
			}
		}, OnRestore: func(keys []naming.Key) {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.applied = append(n.applied, keys...)
		}}
	if os.Getenv("RAFT_LOG") != "" {
		o.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("node", n.addr)
	}
	if n.options != nil {
		n.options(&o)
	}
	if n.Store, err = Open(o); err != nil {
		return err
	}
	c.mu.Lock()
	c.addrs[n.NodeID()] = n.addr
	c.mu.Unlock()
	return nil
}

// waitTimeout is how long a test waits for the cluster.
const waitTimeout = 20 * time.Second

func (c *testCluster) leader() *testNode {
	c.t.Helper()
	var leader *testNode
	proctest.Eventually(c.t, waitTimeout, "a leader", func() bool {
		for _, n := range c.nodes {
			if !n.isClosed() && n.IsLeader() && n.VerifyLeader() == nil {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

func (n *testNode) isClosed() bool {
	select {
	case <-n.stopped:
		return true
	default:
		return false
	}
}

// awaitState waits until all running nodes have the state want.
func (c *testCluster) awaitState(want map[naming.Key]naming.Saved) {
	c.t.Helper()
	for _, n := range c.nodes {
		if !n.isClosed() {
			proctest.Eventually(c.t, waitTimeout, "all nodes have the same state", func() bool { return reflect.DeepEqual(storetest.ServicesOf(c.t, n), want) })
		}
	}
}

func TestAnyNodeAcceptsWrites(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		for i, n := range c.nodes {
			storetest.MustCommit(t, n, storetest.Instance(storetest.Key, i), storetest.Service(storetest.Key, i))
			s, ok := n.Saved(storetest.Key)
			if !ok || len(s.Instances) != i+1 || s.Meta == nil {
				t.Errorf("node %d does not see its own write: %+v", i, s)
			}
		}
		c.awaitState(storetest.ServicesOf(t, c.nodes[2]))
		for _, n := range c.nodes {
			proctest.Eventually(t, waitTimeout, "caught up", n.CaughtUp)
			n.mu.Lock()
			if len(n.applied) == 0 || n.applied[0] != storetest.Key {
				t.Errorf("reported %v, want the two writes of other nodes", n.applied)
			}
			n.mu.Unlock()
		}
	})
}
