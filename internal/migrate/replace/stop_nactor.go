package replace

import (
	"context"
	"fmt"
	"slices"
	"time"

	"nactor/internal/migrate/distro/handover"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

// CheckStop returns an error if the Nactor node of a home must keep running, because the Java nodes of
// its cluster need it.
func CheckStop(ctx context.Context, o Options) error {
	o.Storage = string(settings.Embedded) // it does not matter here, and needs no settings
	n := newLocalNode(o)
	if n.force || !n.seesJava(ctx) {
		return nil
	}
	ctx = progress.Sample(ctx, 5*time.Second, func(s progress.Status) { fmt.Fprintln(n.out, s) })
	if err := n.checkJavaHasAll(ctx); err != nil {
		return err
	}
	if err := n.checkJavaQuorum(ctx); err != nil {
		return fmt.Errorf("this node keeps running: %w\nTo stop it regardless, add --force", err)
	}
	return nil
}

// seesJava loads the home's settings, and reports whether its server counts a Java node as a member.
// A server that cannot be queried serves nobody, and may be stopped.
func (n *localNode) seesJava(ctx context.Context) bool {
	var err error
	if n.home, err = settings.FindHome(n.home); err != nil || n.loadSettings() != nil {
		return false
	}
	address, err := n.env.ServerAddress(n.cfg.DataDir())
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	e, err := n.upgradeStatus(ctx, address)
	if err != nil || e.Closed() {
		return false
	}
	return e.Lead != nil && e.Lead.By == "java" || slices.ContainsFunc(e.Members, func(m switchover.MemberExplanation) bool { return m.Java })
}

// checkJavaQuorum returns an error if the raft groups of the Java nodes need this node's vote.
func (n *localNode) checkJavaQuorum(ctx context.Context) error {
	java := handover.JavaNodes(n.members)
	if len(java) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*settleTimeout) // enough for an election
	defer cancel()
	return n.javaCluster().CheckQuorumWithout(ctx, n.self, slices.Concat(java, n.otherNactorNodes()))
}
