// Package localcluster runs a cluster of nactor processes on this machine, for the benchmarks and
// the demo.
package localcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming/switchover"
)

// Cluster is a cluster with embedded storage. Each node has its own home and address.
type Cluster struct {
	Nodes []*Node
	Env   []string // of the nodes; if nil, they inherit this process's

	binary     string
	memberList string
}

// Node is one node of a [Cluster].
type Node struct {
	Addr    string
	Home    string
	Process *Process // nil if not running

	cluster *Cluster
}

// New prepares a cluster without starting it. The nodes' homes are created in dir.
func New(binary, dir string, addrs []string) (*Cluster, error) {
	c := &Cluster{binary: binary, memberList: strings.Join(addrs, ",")}
	for i, addr := range addrs {
		n := &Node{Addr: addr, Home: filepath.Join(dir, fmt.Sprint("node", i+1)), cluster: c}
		if err := os.MkdirAll(n.Home, 0o755); err != nil {
			return nil, fmt.Errorf("create a home directory for node %d: %w", i+1, err)
		}
		c.Nodes = append(c.Nodes, n)
	}
	return c, nil
}

// Start starts all nodes with extra arguments, and waits until they are ready. If it fails, Kill
// stops the nodes that did start.
func (c *Cluster) Start(ctx context.Context, args ...string) error {
	for _, n := range c.Nodes {
		if err := n.launch(args); err != nil {
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := n.Process.AwaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Kill kills all nodes.
func (c *Cluster) Kill() {
	for _, n := range c.Nodes {
		n.Kill()
	}
}

// AwaitMode waits until all nodes are in the given mode, with double write on or off.
func (c *Cluster) AwaitMode(ctx context.Context, mode switchover.Mode, doubleWrite bool) error {
	err := Await(ctx, func() error {
		e, err := c.Explain(ctx)
		if err != nil {
			return err
		}
		if e.Mode != mode || e.DoubleWrite != doubleWrite || e.Phase == switchover.Switching || len(e.Members) != len(c.Nodes) {
			return fmt.Errorf("mode %s, double write %v, phase %s, %d members; waiting for %q",
				e.Mode, e.DoubleWrite, e.Phase, len(e.Members), e.WaitsFor)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("wait until the cluster is in mode %s: %w", mode, err)
	}
	return nil
}

// Explain returns the status of the upgrade.
func (c *Cluster) Explain(ctx context.Context) (switchover.Explanation, error) {
	var e switchover.Explanation
	err := c.Nodes[0].GetJSON(ctx, "/v1/ns/upgrade/ops/explain", nil, &e)
	return e, err
}

// CloseDoubleWrite turns off double write, and waits until all nodes have applied that.
func (c *Cluster) CloseDoubleWrite(ctx context.Context) error {
	off := url.Values{"entry": {"doubleWriteEnabled"}, "value": {"false"}}
	if _, err := c.Nodes[0].Send(ctx, http.MethodPut, "/v1/ns/operator/switches", off); err != nil {
		return fmt.Errorf("turn off double write: %w", err)
	}
	return c.AwaitMode(ctx, switchover.V2, false)
}

// launch starts the node and does not wait for it.
func (n *Node) launch(extraArgs []string) (err error) {
	host, port, _ := strings.Cut(n.Addr, ":")
	args := []string{"server", "-m", "cluster", "-p", "embedded", "--home", n.Home, "-c", n.cluster.memberList,
		"--set", "server.address=" + host, "--set", "nacos.inetutils.ip-address=" + host, "--set", "server.port=" + port}
	cmd := exec.Command(n.cluster.binary, slices.Concat(args, extraArgs)...)
	cmd.Env = n.cluster.Env
	n.Process, err = StartProcess(n.Addr, cmd)
	return err
}

// Replace stops the node gracefully, restarts it with other arguments, and waits until it is ready.
func (n *Node) Replace(ctx context.Context, args ...string) error {
	n.Process.Stop()
	if err := n.launch(args); err != nil {
		return err
	}
	return n.Process.AwaitReady(ctx)
}

// Kill kills the node if it is running.
func (n *Node) Kill() {
	if n.Process != nil {
		n.Process.Kill()
		n.Process = nil
	}
}

// Send sends a request to the node's HTTP API, and returns the response body.
func (n *Node) Send(ctx context.Context, method, path string, query url.Values) ([]byte, error) {
	client := nacosclient.New(n.Addr, nacosclient.Options{HTTP: http.DefaultClient})
	return client.Do(ctx, method, path, query, "", nil)
}

// GetJSON decodes the response to a GET request into out.
func (n *Node) GetJSON(ctx context.Context, path string, query url.Values, out any) error {
	body, err := n.Send(ctx, http.MethodGet, path, query)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, out); err != nil {
		return fmt.Errorf("%s of %s: %w", path, n.Addr, err)
	}
	return nil
}

// Await polls check until it succeeds, for up to a minute. On timeout it includes the last error.
func Await(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	t := time.NewTicker(100 * time.Millisecond)
	defer t.Stop()
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		}
	}
}
