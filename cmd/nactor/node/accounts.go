package node

import (
	"cmp"
	"context"

	"nactor/internal/nodestate"
	"nactor/internal/sys/wake"
)

func (n *Node) accountsProblem() string {
	if n.database == nil {
		return ""
	}
	return n.database.AccountsProblem()
}

// awaitAccounts keeps a starting node unready while it would reject every login.
func (n *Node) awaitAccounts(ctx context.Context) error {
	shown := ""
	for reason := n.accountsProblem(); reason != ""; reason = n.accountsProblem() {
		if reason != shown {
			shown = reason
			n.state.Set(nodestate.Status{State: nodestate.Starting, Reason: reason})
			n.logs.Main.Error("not ready yet", "reason", reason)
			n.printWaiting(reason)
		}
		if wake.Sleep(ctx, nodestate.PollInterval) != nil || n.Err() != nil {
			return cmp.Or(n.Err(), context.Cause(ctx))
		}
	}
	if !n.clustered && !n.state.Up() {
		n.readiness.ServeStandalone(ctx)
	}
	return nil
}

func (n *Node) printWaiting(reason string) { n.opts.Print("Nacos is not ready yet: " + reason) }
