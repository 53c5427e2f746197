package demo

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"nactor/internal/localcluster"
	"nactor/internal/naming/switchover"
)

func (d *demo) consoleURL() string { return "http://" + d.cluster.Nodes[0].Addr + "/nacos/#/upgrade" }

// showResult waits until the nodes have logged the messages in this step. It prints those lines,
// and then the state of all nodes.
func (d *demo) showResult(ctx context.Context, nodes []int, messages ...string) error {
	for _, message := range messages {
		for _, i := range nodes {
			at, err := d.awaitLog(ctx, i, message)
			if err != nil {
				return err
			}
			d.say("node %d logs  %s  %s", i+1, at, message)
		}
	}
	d.say("")
	return d.showNodes(ctx)
}

// readLog returns a node's naming-server.log, which is empty before its first start.
func readLog(n *localcluster.Node) string {
	b, _ := os.ReadFile(filepath.Join(n.Home, "logs", "naming-server.log"))
	return string(b)
}

// markLogs makes awaitLog ignore what has been logged so far.
func (d *demo) markLogs() {
	d.logOffsets = nil
	for _, n := range d.cluster.Nodes {
		d.logOffsets = append(d.logOffsets, len(readLog(n)))
	}
}

// awaitLog waits until a node has logged a message, and returns the time of day in that line.
func (d *demo) awaitLog(ctx context.Context, node int, message string) (at string, err error) {
	err = localcluster.Await(ctx, func() error {
		log := readLog(d.cluster.Nodes[node])
		start := min(d.logOffsets[node], len(log)) // the log rotates at midnight
		for line := range strings.Lines(log[start:]) {
			timestamp, _, found := strings.Cut(line, " INFO "+message)
			if found {
				_, at, _ = strings.Cut(timestamp, " ")
				return nil
			}
		}
		d.logOffsets[node] = start
		return fmt.Errorf("node %d has not logged %q", node+1, message)
	})
	return at, err
}

// awaitVotes returns the status of the upgrade once all nodes are in sync, and those that vote have.
func (d *demo) awaitVotes(ctx context.Context) (e switchover.Explanation, err error) {
	err = localcluster.Await(ctx, func() error {
		e, err = d.cluster.Explain(ctx)
		if err != nil {
			return err
		}
		if len(e.Members) != len(d.cluster.Nodes) {
			return fmt.Errorf("the cluster has %d members", len(e.Members))
		}
		for i, m := range e.Members {
			voted := m.Ready != nil && m.Epoch == e.Epoch
			if m.Status != "alive" || !voted && !switchover.Is1X(m.Version) {
				return fmt.Errorf("%s is %s, and has not voted", m.Address, m.Status)
			}
			if n := e.Progress.Nodes[i]; e.Progress.Next != nil && n.Vote == switchover.VoteNo { // cast while it started
				return fmt.Errorf("%s votes no: %s", m.Address, strings.Join(n.Objections, "; "))
			}
		}
		if next := e.Progress.Next; next != nil && !next.Allowed {
			return fmt.Errorf("the nodes are not in sync: %s", strings.Join(next.WaitsFor, "; "))
		}
		return nil
	})
	return e, err
}

// metrics is the part of upgrade/ops/metrics that the demo shows.
type metrics struct {
	Upgraded                        bool
	ServiceCountV1, InstanceCountV1 int
	ServiceCountV2, InstanceCountV2 int
}

// showNodes prints each node's version and vote, and its counts in both data models.
func (d *demo) showNodes(ctx context.Context) error {
	e, err := d.awaitVotes(ctx)
	if err != nil {
		return err
	}
	rows := []string{"NODE\tVERSION\tVOTE\tSERVES\tIN V1\tIN V2"}
	for i, n := range d.cluster.Nodes {
		var m metrics
		if err := n.GetJSON(ctx, "/v1/ns/upgrade/ops/metrics", url.Values{"json": {"true"}}, &m); err != nil {
			return err
		}
		serves := switchover.V1
		if m.Upgraded {
			serves = switchover.V2
		}
		member := e.Members[i] // both are sorted by address
		rows = append(rows, fmt.Sprintf("%d\t%s\t%s\t%s\t%s\t%s", i+1, member.Version, e.Progress.Nodes[i].Vote, serves,
			contents(m.ServiceCountV1, m.InstanceCountV1), contents(m.ServiceCountV2, m.InstanceCountV2)))
	}
	d.showTable(rows)
	return nil
}

func contents(services, instances int) string {
	if services == 0 && instances == 0 {
		return "-"
	}
	return fmt.Sprintf("%d services, %d instances", services, instances)
}

// showService prints the instances of a service in each data model.
func (d *demo) showService(ctx context.Context, service string) error {
	const path = "/v1/ns/upgrade/ops/instance/list"
	for i, model := range []string{"v1", "v2"} {
		query := url.Values{"serviceName": {service}, "ver": {model}}
		var list instanceList
		if err := d.cluster.Nodes[0].GetJSON(ctx, path, query, &list); err != nil {
			return err
		}
		if i > 0 {
			d.say("")
		}
		d.say("GET /nacos%s?%s", path, query.Encode())
		for _, in := range list.describe() {
			d.say("  %s", in)
		}
	}
	return nil
}

// showCommand runs nactor, and prints the command with its output.
func (d *demo) showCommand(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, d.Binary, args...)
	cmd.Env = d.cluster.Env
	out, err := cmd.CombinedOutput()
	line := strings.Join(slices.Concat([]string{"nactor"}, args), " ")
	if err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, out)
	}
	d.say("$ %s\n%s", line, strings.TrimSpace(string(out)))
	return nil
}

// showTable prints rows of tab-separated cells.
func (d *demo) showTable(rows []string) {
	var b strings.Builder
	tw := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(tw, strings.Join(rows, "\n"))
	tw.Flush()
	d.say("%s", b.String())
}
