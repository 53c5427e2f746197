package rolling

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/javanodes"
)

// Preflight makes the checks of [Replace] that concern a machine. [javanodes.Preflight] has those of the cluster.
func Preflight(ctx context.Context, m *machine.Machine) []finding.Finding {
	if m.Standalone { // which the other reports
		return nil
	}
	r := &replacement{localNode: localNode{Machine: *m}}
	return r.Preflight(ctx, slices.Concat(r.accessChecks(), r.successorChecks()))
}

// accessChecks test that the command can act for this node.
func (r *replacement) accessChecks() []machine.Check {
	return []machine.Check{
		{Name: "members", Run: r.survey, Later: true}, // it may need Java's key
		{Name: "address", Run: r.checkListed},
		{Name: "authentication", Run: func(ctx context.Context) error { return r.checkOpen(ctx, r.Address()) }},
		{Name: "keys", Run: func(ctx context.Context) error { return r.checkAuth(ctx, r.Address()) }, Later: true},
	}
}

// successorChecks test that a Nactor node could take its place.
func (r *replacement) successorChecks() []machine.Check {
	cannotRun := func(err error) error {
		if err != nil {
			return fmt.Errorf("the new server could not run on this machine: %w", err)
		}
		return nil
	}
	withNactorNodes := func(check func(context.Context, []string) error) func(context.Context) error {
		return func(ctx context.Context) error {
			if nodes := r.otherNactorNodes(); len(nodes) > 0 && !r.AssumesKeys() {
				return check(ctx, nodes)
			}
			return nil
		}
	}
	return []machine.Check{
		{Name: "members", Run: func(context.Context) error {
			if r.members != nil && len(r.otherNactorNodes())+len(r.others().Nodes) == 0 {
				return errOnlyNode
			}
			return nil
		}},
		{Name: "data", Run: r.checkOldStore},
		{Name: "ports", Run: func(ctx context.Context) error { return cannotRun(r.checkPorts(ctx)) }},
		{Name: "storage", Run: func(ctx context.Context) error { return cannotRun(r.Env.CanJoin(ctx, r.Config, nil)) }},
		{Name: "Nactor nodes", Run: withNactorNodes(r.checkStore)},
		{Name: "Nactor nodes", Later: true, Run: withNactorNodes(func(ctx context.Context, nodes []string) error {
			return cannotRun(r.Env.CanJoin(ctx, r.Config, nodes)) // the guide opens their ports later
		})},
	}
}

func (r *replacement) checkListed(context.Context) error {
	if r.members == nil || slices.ContainsFunc(r.members, func(m javanodes.Member) bool { return m.Address == r.Self }) {
		return nil
	}
	var list []string
	for _, m := range r.members {
		list = append(list, m.Address)
	}
	return fmt.Errorf("the cluster does not know this node as %s: set nacos.inetutils.ip-address to its address among %s",
		r.Self, strings.Join(list, ", "))
}
