//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"nactor/internal/sys/egress"
	"nactor/test/harness/proctest"

	"golang.org/x/sys/unix"
)

// namespaces gives each node a network namespace. A bridge in an extra namespace, the hub, connects
// them, and clients dial from there. Partitions are rules on what the bridge forwards, so the hub
// still reaches every node. The host's network is not modified.
type namespaces struct {
	prefix   string // of the namespace names; includes this process's PID
	hub      *os.File
	placed   []int
	filtered []int // the nodes that have rules of their own
}

const (
	hubName   = "hub"
	hubAddr   = "10.77.0.254" // source address of the clients
	floodAddr = "10.77.0.253" // that of clients that cause an overload
)

// namespacePrefix starts the name of every namespace that this package creates.
const namespacePrefix = "nactorfault"

// networks counts the networks of this process.
var networks atomic.Int64

// newNamespaces creates the hub. It needs root, ip and nft.
func newNamespaces(t testing.TB) *namespaces {
	t.Helper()
	for _, tool := range []string{"ip", "nft"} {
		_, err := exec.LookPath(tool)
		proctest.Require(t, err)
	}
	removeStale(t)
	n := &namespaces{prefix: fmt.Sprintf("%s%d-%d-", namespacePrefix, os.Getpid(), networks.Add(1))}
	hub := n.prefix + hubName
	if out, err := exec.Command("ip", "netns", "add", hub).CombinedOutput(); err != nil {
		proctest.Require(t, fmt.Errorf("add a network namespace, which needs root: %w: %s", err, out))
	}
	t.Cleanup(func() { removeNamespaces(t, n.prefix) })
	must(t, "ip", "-n", hub, "link", "set", "lo", "up")
	must(t, "ip", "-n", hub, "link", "add", "br0", "type", "bridge")
	must(t, "ip", "-n", hub, "link", "set", "br0", "up")
	must(t, "ip", "-n", hub, "addr", "add", hubAddr+"/24", "dev", "br0")
	must(t, "ip", "-n", hub, "addr", "add", floodAddr+"/24", "dev", "br0") // secondary, so no default source
	n.nft(t, "add", "table", "bridge", "faults")
	n.nft(t, "add", "chain", "bridge", "faults", "cut", "{ type filter hook forward priority 0 ; }")
	n.nft(t, "add", "chain", "bridge", "faults", "clients", "{ type filter hook input priority 0 ; }")
	file, err := os.Open(filepath.Join("/run/netns", hub))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	n.hub = file
	return n
}

// removeStale removes the namespaces left behind by killed test processes.
func removeStale(t testing.TB) {
	names, _ := filepath.Glob("/run/netns/" + namespacePrefix + "*")
	for _, name := range names {
		id, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(name), namespacePrefix), "-")
		if pid, err := strconv.Atoi(id); err != nil || unix.Kill(pid, 0) == unix.ESRCH {
			exec.Command("ip", "netns", "del", filepath.Base(name)).Run()
			t.Logf("removed %s, left by a process that is gone", filepath.Base(name))
		}
	}
}

func removeNamespaces(t testing.TB, prefix string) {
	names, _ := filepath.Glob("/run/netns/" + prefix + "*")
	for _, name := range names {
		if out, err := exec.Command("ip", "netns", "del", filepath.Base(name)).CombinedOutput(); err != nil {
			t.Errorf("ip netns del: %v %s", err, out)
		}
	}
}

// must runs a command that has to succeed.
func must(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

func (n *namespaces) nft(t testing.TB, args ...string) {
	t.Helper()
	must(t, "ip", append([]string{"netns", "exec", n.prefix + hubName, "nft"}, args...)...)
}

// place implements testNetwork.
func (n *namespaces) place(t testing.TB, i int) (string, []string) {
	t.Helper()
	hub, name, host := n.prefix+hubName, n.prefix+strconv.Itoa(i), fmt.Sprintf("10.77.0.%d", i+1)
	// The namespace has no route out, and the node may push to the clients in the hub.
	prefix := []string{"env", "-u", egress.LogEnv, "ip", "netns", "exec", name}
	if slices.Contains(n.placed, i) {
		return host, prefix
	}
	n.placed = append(n.placed, i)
	must(t, "ip", "netns", "add", name)
	must(t, "ip", "-n", name, "link", "set", "lo", "up")
	must(t, "ip", "-n", hub, "link", "add", device(i), "type", "veth", "peer", "name", "eth0", "netns", name)
	must(t, "ip", "-n", hub, "link", "set", device(i), "master", "br0", "up")
	must(t, "ip", "-n", name, "addr", "add", host+"/24", "dev", "eth0")
	must(t, "ip", "-n", name, "link", "set", "eth0", "up")
	return host, prefix
}

// device is the hub's end of the link to node i.
func device(i int) string { return fmt.Sprintf("v%d", i) }

// dial implements testNetwork.
func (n *namespaces) dial(addr string) (net.Conn, error) { return n.dialFrom("", addr) }

// dialFrom connects from an address of the hub; by default hubAddr.
func (n *namespaces) dialFrom(source, addr string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: proctest.Timeout}
	if source != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(source)}
	}
	type result struct {
		conn net.Conn
		err  error
	}
	done := make(chan result, 1)
	go func() {
		// A socket belongs to the namespace of the thread that creates it. The thread stays locked,
		// so that it exits with the goroutine and is not reused in the wrong namespace.
		runtime.LockOSThread()
		if err := unix.Setns(int(n.hub.Fd()), unix.CLONE_NEWNET); err != nil {
			done <- result{nil, err}
			return
		}
		conn, err := dialer.Dial("tcp4", addr)
		done <- result{conn, err}
	}()
	r := <-done
	return r.conn, r.err
}

// partition implements testNetwork.
func (n *namespaces) partition(t testing.TB, side map[int]int) {
	t.Helper()
	var rules []string // in one transaction: recovery is timed from the start of the partition
	for _, a := range n.placed {
		for _, b := range n.placed {
			if side[a] != side[b] {
				rules = append(rules, dropRule(a, b))
			}
		}
	}
	n.nft(t, strings.Join(rules, "; "))
}

// drop drops the packets from one node to another, until heal.
func (n *namespaces) drop(t testing.TB, from, to int) {
	t.Helper()
	n.nft(t, dropRule(from, to))
}

func dropRule(from, to int) string {
	return fmt.Sprintf("add rule bridge faults cut iifname %s oifname %s drop", device(from), device(to))
}

// filter applies an nft rule to the packets that a node receives, until heal. Unlike the bridge, a
// node can reject packets, and it sees those of the clients too.
func (n *namespaces) filter(t testing.TB, node int, rule string) {
	t.Helper()
	must(t, "ip", "netns", "exec", n.prefix+strconv.Itoa(node), "nft",
		"add table ip faults; add chain ip faults in { type filter hook input priority 0 ; }; add rule ip faults in "+rule)
	if !slices.Contains(n.filtered, node) {
		n.filtered = append(n.filtered, node)
	}
}

// dropClients drops the packets between the clients and a port of a node, until heal.
func (n *namespaces) dropClients(t testing.TB, node, port int) {
	t.Helper()
	n.filter(t, node, fmt.Sprintf("tcp dport %d drop", port))
	n.nft(t, fmt.Sprintf("add rule bridge faults clients iifname %s tcp sport %d drop", device(node), port))
}

// clientPrefix implements testNetwork.
func (n *namespaces) clientPrefix() []string {
	return []string{"ip", "netns", "exec", n.prefix + hubName}
}

// heal implements testNetwork.
func (n *namespaces) heal(t testing.TB) {
	t.Helper()
	n.nft(t, "flush", "table", "bridge", "faults")
	for _, node := range n.filtered {
		must(t, "ip", "netns", "exec", n.prefix+strconv.Itoa(node), "nft", "flush chain ip faults in")
	}
}
