package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	api "nactor/internal/nacosclient"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// Rollback starts the Java node of a home again, in place of the Nactor node that replaced it.
func Rollback(ctx context.Context, o machine.Options) error {
	r := rollback{localNode: newLocalNode(o)}
	return r.run(ctx)
}

// rollback is one run of nactor upgrade return.
type rollback struct {
	localNode
	others          []string // other Java nodes that have fully joined
	nactor          []string // other Nactor nodes
	unreachable     []string // members that do not respond
	inProgress      bool     // the local Nactor node is being or has been decommissioned
	peerWaits       bool     // the only other member cannot serve until the local Java node does
	defaultPassword bool     // the Java node may accept logins with the default password
	javaLeads       bool     // an earlier run made it lead, so its data is newer than Nactor's
	javaServes      bool     // the Java node serves clients
	pid             int      // of the Java node; 0 until it is started

	discarded []string // the writes that this run itself has undone
}

func (r *rollback) run(ctx context.Context) error {
	if err := r.prepare(ctx); err != nil {
		return err
	}
	r.releaseConfigs(ctx)
	r.FindLaunchers(machine.Java)
	if r.JavaProc != nil && !javahome.InRollback(r.Home) {
		aborted, err := r.abortDowngrade(ctx)
		if err != nil {
			return err
		}
		if !aborted {
			return r.keepJava(ctx)
		}
		r.inProgress = true
	}
	if err := r.checkLaunchers(); err != nil {
		return err
	}
	if err := r.CheckEdits(); r.inProgress { // a refusal would leave the node stopped
		r.warn(err)
	} else if err != nil {
		return err
	}
	fmt.Fprintf(r.Out, "Rolling back %s, in %s, to Java\n", r.Self, r.Home)
	err := progress.RunSteps(ctx, r.Out, []progress.Step{
		{Name: "check the other nodes", Run: r.check},
		{Name: "stop Nactor", Run: r.stop},
		{Name: "start Java, which takes a minute or two", Run: r.monitored(r.startJava)},
		{Name: "copy configs and users", Run: r.monitored(r.restoreEmbedded)},
		{Name: "hand over services", Run: r.monitored(r.giveServices)},
		{Name: "wait until it lists everything", Run: r.monitored(r.awaitSync)},
		{Name: "wait for heartbeats", Run: r.monitored(r.awaitHeartbeats)},
	})
	r.printDiscarded(ctx)
	if err == nil {
		r.warn(javahome.EnableDefaultAdmin(r.Home))
		r.warn(machine.SetJavaFlags(r.Home))
		err = javahome.EndRollback(r.Home)
	}
	if err != nil {
		r.cleanUp(ctx)
		if !r.inProgress {
			fmt.Fprintln(r.Out, "\nNothing was changed.")
			return err
		}
		fmt.Fprintln(r.Out, "\nThe rollback of this node is incomplete. Fix the cause below, then run one of these:")
		fmt.Fprintf(r.Out, "  to continue:        %s\n", r.commandLine("return", "--stop", r.StopCommand, "--restart", r.RestartCommand))
		fmt.Fprintf(r.Out, "  to run Nactor here: %s\n", r.commandLine("replace", "--restart", r.RestartCommand))
		return err
	}
	nextBoot, err := r.Confirm(ctx, machine.Java)
	if err != nil {
		return err
	}
	switch {
	case len(r.unreachable) > 0:
		fmt.Fprintf(r.Out, "\nThis node runs Java. %s did not respond when the command began: restart it, or run this on its machine too.\n",
			strings.Join(r.unreachable, ", "))
	case r.peerWaits && r.Config.Storage == settings.Embedded: // see [javahome.EnsureConfigFile]
		fmt.Fprintf(r.Out, "\nThis node runs Java. %s has restarted too, and before Nacos 1.4.4 may serve no configs: "+
			"run this on its machine, which repairs that.\n", strings.Join(r.others, ", "))
	case len(r.nactor) > 0:
		fmt.Fprintf(r.Out, "\nDone. Remaining Nactor nodes: %s. Run this on their machines too, or upgrade again.\n",
			strings.Join(r.nactor, ", "))
	default:
		fmt.Fprintln(r.Out, "\nDone. All nodes run Java.")
	}
	fmt.Fprintln(r.Out, nextBoot)
	return nil
}

// checkLaunchers also requires a stop command, because no server may run while the home is prepared for Java.
func (r *rollback) checkLaunchers() error {
	if r.NactorPID() == 0 {
		return nil
	}
	if err := r.CheckLaunchers(machine.Java); err != nil || r.Owner() == nil {
		return err
	}
	if r.OwnerStopCommand() == "" {
		return machine.Usagef("%s would restart Nactor: add --stop with the command that stops it", r.Owner().Manager)
	}
	return r.CheckPermitted(r.OwnerStopCommand())
}

// cleanUp leaves the cluster serving after a failure. A Java node that does not serve clients yet
// is stopped, because the other Java nodes would forward requests to it. The next run starts it
// again.
func (r *rollback) cleanUp(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	r.dropDeadNodes(ctx)
	if java, _ := r.Env.FindJava(r.Home); java == nil {
		r.javaServes, r.javaLeads = false, false
		if r.pid != 0 { // after a restart, it would serve what little it has
			r.KeepJavaStopped()
			allowHeartbeats(ctx, r.serving())
		}
	} else {
		fmt.Fprintln(r.Out, "\nCleaning up. This may take a minute; do not interrupt it.")
		if !r.javaServes && (len(r.others) > 0 || r.defaultPassword) {
			if err := r.withdraw(ctx, java.PID); err != nil { // leave the nodes paused: the new one owns services but lacks heartbeats
				fmt.Fprintln(r.Out, err)
				return
			}
		}
		if _, err := awaitHeartbeats(ctx, r.serving()); err != nil { // some heartbeats went to another node
			fmt.Fprintln(r.Out, err)
		}
	}
	if err := resume(ctx, r.serving()); err != nil {
		fmt.Fprintln(r.Out, err)
	}
}

// stop decommissions the Nactor node: it is stopped and removed from the cluster, and its data is
// archived.
func (r *rollback) stop(ctx context.Context) (string, error) {
	r.inProgress = true
	if r.JavaProc != nil {
		return "already stopped", nil
	}
	defer javahome.AnnounceReturn(r.Home)()
	if len(r.nactor) == 1 && r.isMember() {
		// In a cluster of two, the remaining Nactor node would lose its quorum, and no node could
		// join it again. So this node is removed while it is still running. It exits either on
		// learning of its removal or when it is stopped below.
		pid, _, err := r.Env.RunningServer(r.Config.DataDir())
		if err != nil {
			return "", err
		}
		address := r.Address()
		if pid == 0 { // an earlier run may have removed it
			address = r.nactor[0]
		}
		err = r.removeMember(ctx, address)
		_, noResponse := errors.AsType[*api.TransportError](err)
		if err != nil && pid != 0 && !noResponse && r.removeMember(ctx, r.nactor[0]) == nil {
			err = nil // a removed node may never hear that its removal took effect
		}
		if err != nil && (pid == 0 || !noResponse) {
			return "", fmt.Errorf("this node cannot be removed from the cluster; "+
				"if it is not running, start Nactor here again and repeat the command: %w", err)
		}
	}
	result, err := r.stopNactor(ctx)
	if err != nil {
		return "", err
	}
	if len(r.nactor) > 1 {
		if err := r.removeMember(ctx, r.nactor[0]); err != nil {
			return "", err
		}
	}
	wait, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	return result, wake.Retry(wait, 50*time.Millisecond, func() error { // the process may still be exiting
		_, err := r.Env.ArchiveData(r.Config.DataDir())
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// removeMember asks the node at the given address to remove the local node permanently. It is not
// an error if the local node never joined.
func (r *rollback) removeMember(ctx context.Context, address string) error {
	wait, cancel := context.WithTimeout(ctx, 2*stopTimeout)
	defer cancel()
	via := r.adminClient(address)
	var err error
	timeoutErr := wake.Retry(wait, time.Second, func() error {
		var retry bool
		retry, err = r.Env.RemoveMember(wait, via.Client, r.Self)
		if retry {
			return err // it has just exited, and the others have not noticed yet
		}
		return nil
	})
	return via.explain(cmp.Or(timeoutErr, err))
}

// stopNactor stops the Nactor server and waits for it to exit.
func (r *rollback) stopNactor(ctx context.Context) (string, error) {
	if err := r.RunStopCommand(ctx); err != nil { // even if none is running: its manager may be about to restart it
		return "", err
	}
	pid, _, err := r.Env.RunningServer(r.Config.DataDir())
	if err != nil || pid == 0 {
		return "no process is left", err
	}
	return fmt.Sprintf("process %d", pid), r.StopNactor(ctx, pid)
}

func (r *rollback) otherNodes() *javanodes.Cluster {
	return &javanodes.Cluster{Client: r.Client, Nodes: r.others}
}

// allNodes returns all Java nodes, including the local one.
func (r *rollback) allNodes() *javanodes.Cluster {
	return &javanodes.Cluster{Client: r.Client, Nodes: append(slices.Clone(r.others), r.Self)}
}

// serving returns the Java nodes that clients use.
func (r *rollback) serving() *javanodes.Cluster {
	if r.javaServes || r.javaLeads {
		return r.allNodes()
	}
	return r.otherNodes()
}
