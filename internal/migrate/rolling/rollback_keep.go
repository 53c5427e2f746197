package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/progress"
)

// keepJava completes a rollback around a running Java node: one that a replacement has not stopped
// yet, or that was started by hand.
func (r *rollback) keepJava(ctx context.Context) error {
	r.StopCommand, r.RestartCommand = "", "" // they would stop the Java node
	fmt.Fprintf(r.Out, "The Java node %s is still running and keeps its data\n", r.Self)
	err := progress.RunSteps(ctx, r.Out, []progress.Step{
		{Name: "stop the waiting server", Run: r.stopNactor},
		{Name: "rejoin the raft groups", Run: func(ctx context.Context) (string, error) {
			if err := r.survey(ctx); err != nil {
				return "", err
			}
			ctx, cancel := context.WithTimeout(ctx, raftTimeout)
			defer cancel()
			return "joined", r.javaCluster().JoinRaft(ctx, r.Self)
		}},
		{Name: "resume serving clients", Run: func(ctx context.Context) (string, error) {
			return "resumed", r.javaCluster().Resume(ctx)
		}},
		{Name: "repair what it has missed", Run: func(ctx context.Context) (string, error) {
			r.others = slices.DeleteFunc(r.javaCluster().Nodes, func(a string) bool { return a == r.Self })
			n, err := r.allNodes().RepairAll(ctx)
			if err == nil && len(r.others) > 0 {
				err = r.writeConfigFiles(ctx)
			}
			return fmt.Sprintf("%d persistent services", n), err
		}},
		{Name: "compare the lists of all nodes", Run: r.compareNodes},
		{Name: "restore Java's scripts", Run: func(ctx context.Context) (string, error) {
			r.warn(javahome.EnableDefaultAdmin(r.Home))
			archived, err := r.archiveStore(ctx)
			return "bin" + archived, errors.Join(err, machine.Uninstall(r.Home))
		}},
	})
	if err == nil {
		r.PrintNextBoot()
	}
	return err
}

// compareNodes waits until all nodes that respond list the same instances, and repairs the Java nodes.
func (r *rollback) compareNodes(ctx context.Context) (string, error) {
	java := r.allNodes()
	nodes := slices.Concat(java.Nodes, r.otherNactorNodes())
	if len(nodes) == 1 {
		return "no other node responds", nil
	}
	wait, cancel := progress.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	services, err := javanodes.AwaitEqual(wait, r.Client, r.Self, nodes, java.RepairServices)
	switch {
	case err == nil:
		return fmt.Sprintf("%d services on %d nodes", services, len(nodes)), nil
	case r.Force && ctx.Err() == nil:
		return "warning: " + err.Error(), nil
	}
	return "", fmt.Errorf("%w\nRestart the Java node that lists too much, which reloads its data, "+
		"or register the missing instances again. Then run: %s", err, r.commandLine("return"))
}
