package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"nactor/internal/naming/switchover"
)

// clusterSize is the number of nodes in each cluster that a benchmark starts.
const clusterSize = 3

// localCluster is a cluster started by a benchmark. Each node has its own home and address.
type localCluster struct {
	name    string
	members []*member
	args    []string // for all nodes
}

// member is one node of a localCluster.
type member struct {
	*child     // nil if not running
	addr       string
	home       string
	memberList string // addresses of all nodes
}

// nodePort is the nodes' HTTP port. It is below the ephemeral port range, so that a restarted node
// finds its ports free.
const nodePort = 21848

var addressCount atomic.Int64

// newAddress returns an address for a server on an unused loopback IP, which is derived from the
// process ID.
func newAddress() string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d:%d", 32|pid>>8&31, pid&255, addressCount.Add(1), nodePort)
}

// newLocalCluster prepares a cluster without starting it.
func newLocalCluster(name, home string, args ...string) (*localCluster, error) {
	g := &localCluster{name: name, args: args}
	addrs := make([]string, clusterSize)
	for i := range addrs {
		addrs[i] = newAddress()
	}
	for i, addr := range addrs {
		m := &member{addr: addr, home: filepath.Join(home, strings.ReplaceAll(name, " ", "-"), fmt.Sprint(i+1)), memberList: strings.Join(addrs, ",")}
		if err := os.MkdirAll(m.home, 0o755); err != nil {
			return nil, fmt.Errorf("create a home directory for node %d: %w", i+1, err)
		}
		g.members = append(g.members, m)
	}
	return g, nil
}

// startCluster starts a cluster that never had double write, and waits until it serves 2.x clients.
func startCluster(ctx context.Context, home string) (*localCluster, error) {
	g, err := newLocalCluster("cluster", home, without1X...)
	if err != nil {
		return nil, err
	}
	if err = g.start(ctx); err == nil {
		err = g.awaitV2(ctx, false)
	}
	if err != nil {
		g.killAll()
		return nil, err
	}
	return g, nil
}

// start starts all nodes and waits until they are ready. If it fails, killAll stops the nodes that
// did start.
func (g *localCluster) start(ctx context.Context) error {
	for _, m := range g.members {
		if err := m.launch(g.args); err != nil {
			return err
		}
	}
	for _, m := range g.members {
		if err := m.awaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// launch starts a node and does not wait for it.
func (m *member) launch(extraArgs []string) error {
	host, port, _ := strings.Cut(m.addr, ":")
	args := []string{"server", "-m", "cluster", "-p", "embedded", "--home", m.home, "-c", m.memberList,
		"--set", "server.address=" + host, "--set", "nacos.inetutils.ip-address=" + host, "--set", "server.port=" + port}
	c, err := startChild(m.addr, serverBinary, append(args, extraArgs...)...)
	if err == nil {
		m.child = c
	}
	return err
}

// replace stops a node gracefully and restarts it with other arguments.
func (m *member) replace(ctx context.Context, args []string) error {
	m.stop()
	m.child = nil
	if err := m.launch(args); err != nil {
		return err
	}
	return m.awaitReady(ctx)
}

// target returns the running nodes.
func (g *localCluster) target() target {
	s := target{name: g.name}
	for _, m := range g.members {
		if m.child != nil {
			s.addrs, s.pids = append(s.addrs, m.addr), append(s.pids, m.cmd.Process.Pid)
		}
	}
	return s
}

// killAll kills all nodes.
func (g *localCluster) killAll() {
	for _, m := range g.members {
		if m.child != nil {
			m.kill()
			m.child = nil
		}
	}
}

// awaitV2 waits until all nodes serve 2.x clients, with double write on or off.
func (g *localCluster) awaitV2(ctx context.Context, doubleWrite bool) error {
	return g.awaitMode(ctx, switchover.V2, doubleWrite)
}

// awaitMode waits until all nodes are in the given mode, with double write on or off.
func (g *localCluster) awaitMode(ctx context.Context, mode switchover.Mode, doubleWrite bool) error {
	err := await(ctx, func() error {
		var e switchover.Explanation
		if err := getJSON(ctx, g.members[0].addr, "/v1/ns/upgrade/ops/explain", &e); err != nil {
			return err
		}
		if e.Mode != mode || e.DoubleWrite != doubleWrite || e.Phase == switchover.Switching || len(e.Members) != clusterSize {
			return fmt.Errorf("mode %s, double write %v, phase %s, %d members; waiting for %q", e.Mode, e.DoubleWrite, e.Phase, len(e.Members), e.WaitsFor)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("wait until the cluster %q is in mode %s: %w", g.name, mode, err)
	}
	return nil
}

// await polls check until it succeeds, for up to a minute. On timeout it includes the last error.
func await(ctx context.Context, check func() error) error {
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

// getJSON decodes the JSON response to a GET request into out.
func getJSON(ctx context.Context, addr, path string, out any) error {
	body, err := get(ctx, addr, path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, out); err != nil {
		return fmt.Errorf("%s of %s: %w", path, addr, err)
	}
	return nil
}

// get returns the response body of a GET request. Any status other than 200 is an error.
func get(ctx context.Context, addr, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/nacos"+path, nil)
	if err != nil {
		return nil, err
	}
	return fetch(req)
}

func fetch(req *http.Request) ([]byte, error) {
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", req.Method, req.URL, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s %s: status %d: %.300s", req.Method, req.URL, resp.StatusCode, body)
	}
	return body, nil
}
