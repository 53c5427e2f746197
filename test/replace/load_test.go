//go:build ci || full

package rolling

import (
	"context"
	"errors"
	"slices"
	"testing"

	"nactor/internal/migrate/rolling/javanodes"
	"nactor/test/harness/javatest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// load is a loadtest.Load that runs against a cluster with Java nodes.
type load struct {
	*loadtest.Load
	t         testing.TB
	history   *loadtest.History
	nodes     []*javatest.Node
	endpoints []*loadtest.Endpoint
}

// startLoad starts a load and returns when all nodes list all of it.
func startLoad(t testing.TB, nodes []*javatest.Node, p loadtest.Plan) *load {
	t.Helper()
	return startLoadAs(t, nodes, "", p)
}

// startLoadAs is like startLoad, with an access token.
func startLoadAs(t testing.TB, nodes []*javatest.Node, token string, p loadtest.Plan) *load {
	t.Helper()
	l := &load{t: t, history: loadtest.NewHistory(), nodes: nodes}
	l.history.Java = true
	for i, n := range nodes {
		l.endpoints = append(l.endpoints, loadtest.NewEndpoint(i, n.Addr, nil))
		l.endpoints[i].Token = token
	}
	l.Load = loadtest.Start(t, l.history, p, l.endpoints)
	l.Steady()
	proctest.Eventually(t, 5*proctest.Timeout, "all nodes list everything", l.repair)
	return l
}

func addresses(nodes []*javatest.Node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.Addr)
	}
	return all
}

// repair returns nil if all nodes list all instances. Otherwise it restores the lost ones and
// returns an error. Slow Java nodes lose services, and during an election they acknowledge writes
// without storing them.
func (l *load) repair() error {
	incomplete := l.Complete(l.endpoints...)
	if incomplete == nil {
		return nil
	}
	ctx := l.t.Context()
	java := javanodes.Cluster{Client: javatest.Client(), Nodes: addresses(l.nodes)}
	_, err := java.RepairAll(ctx)
	errs := []error{incomplete, err}
	wait, cancel := context.WithTimeout(ctx, 2*javanodes.ReplicationLag)
	defer cancel()
	_, err = javanodes.AwaitEqual(wait, java.Client, java.Nodes[0], java.Nodes, java.RepairServices)
	errs = append(errs, err)
	for i := range java.Nodes {
		instances, err := l.Missing(l.endpoints[i])
		errs = append(errs, err)
		for _, in := range instances {
			if in.Persistent {
				errs = append(errs, l.RegisterPersistent(in, l.endpoints[i]))
			}
		}
	}
	return errors.Join(errs...)
}

// markChanging allows reads from n to fail until the next report.
func (l *load) markChanging(n *javatest.Node) { l.history.NodeDown(slices.Index(l.nodes, n), false) }

// report logs and returns the violations that clients have observed since the last report.
func (l *load) report(what string) *loadtest.Result {
	l.t.Helper()
	for i := range l.nodes {
		l.history.NodeUp(i)
	}
	v := l.Check()
	l.t.Logf("%s: violations: %v", what, v)
	return v
}

// checkNoViolations fails the test if clients have observed violations other than the allowed
// kinds.
func (l *load) checkNoViolations(what string, allowed ...loadtest.Kind) *loadtest.Result {
	l.t.Helper()
	v := l.report(what)
	if err := v.Err(allowed...); err != nil {
		l.t.Errorf("%s: clients observed violations:\n%v", what, err)
	}
	return v
}
