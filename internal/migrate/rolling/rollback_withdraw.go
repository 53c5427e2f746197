package rolling

import (
	"context"
	"fmt"

	"nactor/internal/configs"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

// A Java node whose rollback is given up may have acknowledged writes that no other node has.

// withdraw is [rollback.abandon] for such a node. If its writes cannot be passed on, it keeps running.
func (r *rollback) withdraw(ctx context.Context, pid int) error {
	if err := r.drainJava(ctx, r.allNodes()); err != nil {
		return fmt.Errorf("the Java node was not stopped, because it may have the only copy of some writes: "+
			"run this command again soon: %w", err)
	}
	if r.defaultPassword && !isDown(ctx, r.Self) {
		fmt.Fprintf(r.Out, "The Java node may still have its default password, so what was written there is discarded: "+
			"%s names the configs.\n", r.JavaLog(javahome.TraceFile))
	}
	return r.abandon(ctx, pid)
}

// drainJava passes the instances that the local Java node has accepted on to the other Java nodes.
func (n *localNode) drainJava(ctx context.Context, all *javanodes.Cluster) error {
	if len(all.Nodes) == 1 || isDown(ctx, n.Self) {
		return nil
	}
	wait, cancel := progress.WithTimeout(ctx, stallTimeout)
	defer cancel()
	if err := all.Drain(wait, n.Self); err != nil && !isDown(ctx, n.Self) {
		return err
	}
	return nil
}

// rescuePasses limits the merges that are repeated because clients have written during the last one.
const rescuePasses = 50

// rescueConfigs makes Nactor adopt the configs that clients have written to the local Java node, and
// reports whether Nactor still leads. It only warns, because killing the node is the remedy if Nactor
// cannot use it. It may leave the node suspended, so that it acknowledges nothing more: kill or thaw it.
func (n *localNode) rescueConfigs(ctx context.Context) (nactorLeads bool) {
	nactorLeads, _ = n.nactorLeads(ctx)
	if !nactorLeads || n.Config.Storage != settings.Embedded {
		return nactorLeads
	}
	nactor := n.otherNactorNodes()[0]
	var late []configs.Key
	var err error
	for pass := range rescuePasses {
		n.ThawJava()
		trace := javahome.TraceEnd(n.JavaLog(javahome.TraceFile))
		err = n.adminClient(nactor).setLead(ctx, "nactor")
		_ = n.Env.Signal(n.JavaProc.PID, machine.Suspend) // it may have exited
		nactorLeads, _ = n.nactorLeads(ctx)
		if !nactorLeads {
			return false
		}
		late = trace.Written()
		if pass > 0 && (err != nil || len(late) == 0) { // the first pass is long, and namespaces leave no trace
			break
		}
	}
	if err != nil {
		n.warn(fmt.Errorf("configs that were written to the Java node may be lost; %s names them: %w", n.JavaLog(javahome.TraceFile), err))
	}
	var lines []string
	if e, _ := n.upgradeStatus(ctx, nactor); e.Lead != nil && e.Lead.Failback != nil {
		lines = e.Lead.Failback.Discarded
	}
	for _, key := range late {
		lines = append(lines, fmt.Sprintf("config %s was written at the Java node during the last copy, which may have missed it", key))
	}
	n.printWrites(lines)
	return true
}
