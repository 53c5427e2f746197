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

// nodes is the size of the clusters that the benchmarks start.
const nodes = 3

// group is a cluster that a benchmark started. Each node has a home and an address of its own.
type group struct {
	name    string
	members []*member
	args    []string // of all nodes
}

// member is one node of a group.
type member struct {
	*child // nil: it does not run
	addr   string
	home   string
	list   string // addresses of all nodes
}

// nodePort is the HTTP port of the nodes of a group: below those that the system gives to
// connections, so that a node that is started again finds its ports free.
const nodePort = 21848

// groups counts the groups of this process, for their addresses.
var groups atomic.Int64

// newGroup prepares a group; nothing is started. Its nodes live on addresses of loopback
// that belong to this process and this group.
func newGroup(name, home string, args ...string) (*group, error) {
	g := &group{name: name, args: args}
	pid, block := os.Getpid(), int(groups.Add(1)-1)*nodes
	addrs := make([]string, nodes)
	for i := range addrs {
		addrs[i] = fmt.Sprintf("127.%d.%d.%d:%d", 32|pid>>8&31, pid&255, block+i+1, nodePort)
	}
	for i, addr := range addrs {
		m := &member{addr: addr, home: filepath.Join(home, strings.ReplaceAll(name, " ", "-"), fmt.Sprint(i+1)), list: strings.Join(addrs, ",")}
		if err := os.MkdirAll(m.home, 0o755); err != nil {
			return nil, fmt.Errorf("make a home for node %d: %w", i+1, err)
		}
		g.members = append(g.members, m)
	}
	return g, nil
}

// start starts all nodes and waits until they are ready. Nodes that run when it fails are
// ended by end.
func (g *group) start(ctx context.Context) error {
	for _, m := range g.members {
		if err := m.launch(g.args); err != nil {
			return err
		}
	}
	for _, m := range g.members {
		if err := m.ready(ctx); err != nil {
			return err
		}
	}
	return nil
}

// launch starts a node and does not wait for it.
func (m *member) launch(more []string) error {
	host, port, _ := strings.Cut(m.addr, ":")
	args := []string{"server", "-m", "cluster", "-p", "embedded", "--home", m.home, "-c", m.list,
		"--set", "server.address=" + host, "--set", "nacos.inetutils.ip-address=" + host, "--set", "server.port=" + port}
	c, err := startChild(m.addr, serverBinary, append(args, more...)...)
	if err == nil {
		m.child = c
	}
	return err
}

// replace stops a node, as an operator would, and starts it again with other arguments.
func (m *member) replace(ctx context.Context, args []string) error {
	m.stop()
	m.child = nil
	if err := m.launch(args); err != nil {
		return err
	}
	return m.ready(ctx)
}

// cpuTime returns the processor time that all nodes have used.
func (g *group) cpuTime() (sum time.Duration) {
	for _, m := range g.members {
		sum += cpuTime(m.cmd.Process.Pid)
	}
	return sum
}

// end ends all nodes at once.
func (g *group) end() {
	for _, m := range g.members {
		if m.child != nil {
			m.kill()
			m.child = nil
		}
	}
}

// serves2 waits until all nodes serve 2.x clients, with or without double write.
func (g *group) serves2(ctx context.Context, double bool) error {
	return g.serves(ctx, switchover.V2, double)
}

// serves waits until all nodes serve by a mode, with or without double write.
func (g *group) serves(ctx context.Context, mode switchover.Mode, double bool) error {
	err := await(ctx, func() error {
		var e switchover.Explanation
		if err := ask(ctx, g.members[0].addr, "/v1/ns/upgrade/ops/explain", &e); err != nil {
			return err
		}
		if e.Mode != mode || e.DoubleWrite != double || e.Phase == switchover.Switching || len(e.Members) != nodes {
			return fmt.Errorf("mode %s, double write %v, phase %s, %d members; it waits for %q", e.Mode, e.DoubleWrite, e.Phase, len(e.Members), e.WaitsFor)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("wait until the cluster %q serves by %s: %w", g.name, mode, err)
	}
	return nil
}

// await checks until that succeeds, for a minute at most; the last error tells what was missing.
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

// ask gets a JSON answer of a node.
func ask(ctx context.Context, addr, path string, answer any) error {
	body, err := get(ctx, addr, path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, answer); err != nil {
		return fmt.Errorf("%s of %s: %w", path, addr, err)
	}
	return nil
}

// get returns the body of an answer, which must be one of success.
func get(ctx context.Context, addr, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/nacos"+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("GET %s: %w", req.URL, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: status %d: %.300s", req.URL, resp.StatusCode, body)
	}
	return body, nil
}
