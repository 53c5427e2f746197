package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/backup"
	"nactor/internal/finding"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/progress"
)

// Replace replaces the Java node of a home with Nactor. With skipCopy, it continues even if the configs
// and users of the last Java node cannot be copied.
func Replace(ctx context.Context, o machine.Options, skipCopy bool) error {
	r := replacement{localNode: newLocalNode(o), skipCopy: skipCopy}
	return r.run(ctx)
}

// replacement is one run of nactor upgrade replace.
type replacement struct {
	localNode
	skipCopy       bool
	sync           *finalSync // nil unless this is the last Java node, and leads
	pausedAt       time.Time  // when it last began to reject writes
	longestPause   time.Duration
	copiedRevision string    // revision of the configs that Nactor has copied
	configsBusyAt  time.Time // when they first changed during the copy
	configChanges  int       // how often they have since
	configsHeldAt  time.Time // when the Java node began to reject them
	holdProgress   holdProgress
	unread         javahome.DistroLog // the Java node's writes since it was last read
	leftRaft       bool               // the Java node may have left the raft groups
	javaStopped    bool               // the Java node has exited or is about to
}

func (r *replacement) run(ctx context.Context) (err error) {
	err = r.prepare(ctx)
	if r.JavaProc == nil {
		err = r.explainMissingJava(err)
	}
	if errors.As(err, new(*versionError)) {
		return err
	}
	if err := cmp.Or(r.CheckJavaSettings(r.Force), err); err != nil { // the findings explain invalid settings
		return err
	}
	r.releaseConfigs(ctx)
	if r.JavaProc != nil && r.JavaProc.Command.Standalone() {
		return errStandalone
	}
	if err := r.CheckLaunchers(machine.Nactor); err != nil {
		return err
	}
	if r.JavaProc != nil && javahome.InRollback(r.Home) {
		if err := r.abortRollback(ctx); err != nil {
			return fmt.Errorf("abort the interrupted nactor upgrade return: %w", err)
		}
	}
	if _, err := r.abortDowngrade(ctx); err != nil {
		return err
	}
	if r.JavaProc == nil {
		return r.replaceStopped(ctx)
	}
	fmt.Fprintf(r.Out, "Replacing the Java node %s, process %d, in %s\n", r.Self, r.JavaProc.PID, r.Home)
	err = progress.RunSteps(ctx, r.Out, []progress.Step{
		{Name: "check the cluster", Run: r.check},
		{Name: "install the binary", Run: r.install},
		{Name: "compare the Java nodes", Run: r.repair},
		{Name: "start the new server", Run: r.start},
		{Name: "check the raft groups", Run: r.prepareRaft},
		{Name: "copy services, configs and users", Run: r.copyAhead},
		{Name: "take over", Run: r.swapServers},
		{Name: "wait until it is ready", Run: r.awaitReady},
		{Name: "wait for heartbeats", Run: r.awaitHeartbeats},
	})
	if err != nil {
		if r.javaStopped && !r.Launched() {
			r.warn(r.ensureNactor())
		}
		r.cleanUp(context.WithoutCancel(ctx))
		return r.printRecovery(err)
	}
	return r.finish(ctx)
}

var errStandalone = machine.Usagef("the Java node runs standalone, so no other node could serve during the replacement: " +
	"start Nactor next to it, start a bridge, and move the applications one by one; see docs/migration.md")

// explainMissingJava returns the likelier cause of an error in a home without a Java process.
func (r *replacement) explainMissingJava(err error) error {
	if r.Home == "" {
		return err
	}
	if errors.As(err, new(*machine.UsageError)) && r.NactorPID() == 0 {
		err = fmt.Errorf("no Java node was found in %s, and %w", r.Home, err)
	}
	return cmp.Or(machine.CheckNoStrayJava(r.Home), err)
}

func (r *replacement) ensureNactor() error { return r.EnsureServer(machine.Nactor, r.ServerCommand()) }

// finish says Done if the new server stays.
func (r *replacement) finish(ctx context.Context) error {
	nextBoot, err := r.Confirm(ctx, machine.Nactor)
	if err != nil {
		return err
	}
	r.printNextSteps(ctx)
	fmt.Fprintln(r.Out, nextBoot)
	return nil
}

// cleanUp resumes the remaining Java nodes after a failure. If the old node has stopped, it first
// waits until they have received heartbeats from its instances. Otherwise it stops the new server,
// which is still waiting for the ports, and makes the old node rejoin the raft groups.
func (r *replacement) cleanUp(ctx context.Context) {
	if r.members == nil {
		return // it has not contacted any node
	}
	r.releaseConfigs(ctx)
	java, err := r.Env.FindJava(r.Home)
	crashed := err == nil && java == nil // then the new server has its place
	gone := r.javaStopped || crashed
	if pid, _, err := r.Env.RunningServer(r.Config.DataDir()); err == nil && pid != 0 && r.Launched() && !gone {
		if err := r.StopNactor(ctx, pid); err != nil {
			fmt.Fprintln(r.Out, err)
		}
	}
	if len(r.others().Nodes) == 0 {
		return
	}
	if gone || r.leftRaft {
		fmt.Fprintln(r.Out, "\nCleaning up. This may take a minute; do not interrupt it.")
	}
	if gone {
		if _, err := awaitHeartbeats(ctx, r.others()); err != nil {
			fmt.Fprintln(r.Out, err)
		}
	} else if r.leftRaft {
		join, cancel := context.WithTimeout(ctx, raftTimeout)
		defer cancel()
		if err := r.javaCluster().JoinRaft(join, r.Self); err != nil {
			fmt.Fprintf(r.Out, "The Java node will miss some changes until you continue or roll back: %v\n", err)
		}
		if _, err := r.java().Resume(ctx); err != nil {
			fmt.Fprintf(r.Out, "The Java node rejects writes until you continue or roll back: %v\n", err)
		}
	}
	r.resumeOthers(ctx)
}

func (r *replacement) check(ctx context.Context) (string, error) {
	if err := machine.RunChecks(ctx, r.accessChecks()); err != nil {
		return "", err
	}
	members := r.members
	findings := javanodes.Preflight(ctx, r.Client, members)
	if hasBlocker(findings) {
		fmt.Fprintln(r.Out)
		if err := r.Env.PrintFindings(r.Out, findings); err != nil {
			return "", err
		}
		return "", errors.New("first fix the problems above, as shown after the arrows")
	}
	if err := machine.RunChecks(ctx, r.successorChecks()); err != nil {
		return "", err
	}
	java := len(javanodes.JavaNodes(members))
	return fmt.Sprintf("%d Java nodes, %d Nactor nodes", java, len(members)-java), nil
}

var errOnlyNode = errors.New("this is the only node, so no other node could serve during the replacement: " +
	"start Nactor next to it, start a bridge, and move the applications one by one; see docs/migration.md")

// checkStore returns an error unless the store of the other Nactor nodes has a leader, without which
// the new node cannot join them.
func (r *replacement) checkStore(ctx context.Context, nactor []string) error {
	for _, address := range nactor {
		c := r.adminClient(address)
		for _, err := range c.Contents(ctx, backup.Switches) { // a read that needs the leader
			if err != nil {
				return fmt.Errorf("the new server could not join the Nactor node %s, whose store does not respond. "+
					"If it has lost its quorum, "+
					"run nactor upgrade return on its machine first: %w", address, c.explain(err))
			}
		}
	}
	return nil
}

// checkPorts returns an error if another process uses a port that the new server needs and that the
// Java node does not hold.
func (r *replacement) checkPorts(ctx context.Context) error {
	if err := errors.Join(r.CheckGossipPort(ctx), r.CheckDNSPort(ctx)); err != nil {
		return err
	}
	var ports []int
	for _, m := range r.members {
		if m.Address == r.Self && strings.HasPrefix(m.Version, "1.") {
			ports = append(ports, r.Config.GRPCPort(), r.Config.ActorPort())
		}
	}
	port, err := machine.PortInUse(ctx, r.Config.BindAddress, ports)
	if err == nil && port != 0 {
		err = fmt.Errorf("another process is using port %d: stop it or move it to another port", port)
	}
	return err
}

// abortRollback kills the Java node of an interrupted rollback. If that node has already fully
// joined the other Java nodes, or leads, it is left running and is replaced like any other.
func (r *replacement) abortRollback(ctx context.Context) error {
	if err := r.survey(ctx); err != nil {
		return err
	}
	nactor := ""
	for _, m := range r.members {
		if m.Address != r.Self && m.Problem == "" && m.Nactor {
			nactor = m.Address
		}
	}
	java := &javanodes.Cluster{Client: r.Client, Nodes: append(r.others().Nodes, r.Self)}
	if len(java.Nodes) > 1 {
		if java.CheckJoined(ctx, r.Self) == nil {
			return nil
		}
		r.warn(r.drainJava(ctx, java))
		leave, cancel := context.WithTimeout(ctx, raftTimeout)
		defer cancel()
		r.warn(java.LeaveRaft(leave, r.Self)) // continue anyway: a group without a leader stores nothing
	} else {
		if nactor == "" {
			return nil
		}
		defer r.ThawJava()
		r.rescueConfigs(ctx)
		e, err := r.upgradeStatus(ctx, nactor)
		if err != nil {
			return err
		}
		if e.Lead != nil && e.Lead.By == "java" && javahome.StartedFirst(r.Home) {
			return nil
		}
	}
	return r.KillJava(ctx)
}

// install installs this binary in the home. Java's files are kept.
func (r *replacement) install(ctx context.Context) (string, error) {
	if err := r.CarryStartupOptions(); err != nil {
		return "", err
	}
	if err := r.CarrySettings(); err != nil {
		return "", err
	}
	if r.JavaProc != nil {
		if err := javahome.ResetMetadataImported(r.Home); err != nil {
			return "", err
		}
	}
	if err := javahome.EndRollback(r.Home); err != nil { // after an interrupted nactor upgrade return
		return "", err
	}
	archived := ""
	if r.JavaProc != nil {
		var err error
		archived, err = r.archiveStore(ctx)
		if err != nil {
			return "", err
		}
	}
	result, err := r.Env.Install(r.Home)
	return result + archived, err
}

// others returns the remaining Java nodes.
func (r *replacement) others() *javanodes.Cluster {
	c := r.javaCluster()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(a string) bool { return a == r.Self })
	return c
}

// resumeOthers resumes the remaining Java nodes, which a killed command may have left paused.
func (r *replacement) resumeOthers(ctx context.Context) {
	r.warn(resume(ctx, r.others()))
}

// awaitHeartbeats resumes the remaining Java nodes once they have received a heartbeat from every
// live instance. Until then they lack the heartbeats that went to the old node.
func (r *replacement) awaitHeartbeats(ctx context.Context) (string, error) {
	if len(r.others().Nodes) == 0 {
		return "no Java node is left", nil
	}
	var sharing sync.WaitGroup
	sharing.Go(func() { r.others().ShareNewServices(ctx, r.others().Nodes...) }) // their raft leader may have changed
	result, err := awaitHeartbeats(ctx, r.others())
	sharing.Wait()
	if err == nil {
		r.warn(r.repairOthers(ctx)) // before resume, because it may leave a node paused
		err = resume(ctx, r.others())
	}
	return result, err
}

// repairOthers makes the remaining Java nodes agree.
func (r *replacement) repairOthers(ctx context.Context) error {
	ctx, cancel := progress.WithTimeout(ctx, stallTimeout)
	defer cancel()
	java := r.others()
	if _, err := javanodes.AwaitEqual(ctx, r.Client, java.Nodes[0], java.Nodes, java.RepairServices); err != nil {
		return fmt.Errorf("repair the remaining Java nodes, which replacing the next one tries again: %w", err)
	}
	return nil
}

// repair makes the Java nodes list the same services, so that none is lost with this node.
func (r *replacement) repair(ctx context.Context) (string, error) {
	r.resumeOthers(ctx)
	java := r.javaCluster()
	join, cancel := context.WithTimeout(ctx, raftTimeout)
	defer cancel()
	if err := r.unlessForced(ctx, java.JoinRaft(join, r.Self)); err != nil { // an interrupted run may have removed it
		return "", err
	}
	_, _ = r.java().Resume(ctx) // it may have no quorum, and is about to stop
	if len(r.others().Nodes) == 0 {
		return "this is the last one", nil
	}
	wait, cancel := progress.WithTimeout(ctx, stallTimeout)
	defer cancel()
	repaired, err := java.RepairAll(wait)
	services := 0
	if err == nil {
		services, err = javanodes.AwaitEqual(wait, r.Client, r.Self, java.Nodes, java.RepairServices)
	}
	if err != nil {
		return "not verified", r.unlessForced(ctx, cannotVerify(err))
	}
	return fmt.Sprintf("all list the same %d services; %d were repaired", services, repaired), nil
}

// unverifiedError means that the Java node may have data that the other nodes lack.
type unverifiedError struct{ err error }

func (e *unverifiedError) Error() string {
	return e.err.Error() + "\nThe other nodes may lack data of this Java node, so it was not stopped. " +
		"Try again when all nodes are ready, less busy, and those with Nactor run this release. " +
		"With --force, writes may wait for 30 s, and the node then stops regardless."
}

func (e *unverifiedError) Unwrap() error { return e.err }

// cannotVerify returns an [unverifiedError], or nil if err is nil.
func cannotVerify(err error) error {
	if _, wrapped := errors.AsType[*unverifiedError](err); err == nil || wrapped {
		return err
	}
	return &unverifiedError{err}
}

// unlessForced returns err, or with --force prints it as a warning.
func (r *replacement) unlessForced(ctx context.Context, err error) error {
	if err == nil || !r.Force || ctx.Err() != nil {
		return err
	}
	if unverified, ok := errors.AsType[*unverifiedError](err); ok {
		err = unverified.err
	}
	fmt.Fprintf(r.Out, "(continuing because of --force; data may be lost: %v) ", err)
	return nil
}

// start starts the new server. It restarts one that is not ready and has outdated settings.
func (r *replacement) start(ctx context.Context) (string, error) {
	if r.RestartCommand != "" && r.JavaProc != nil {
		return "left to " + r.RestartCommand, nil
	}
	old, _, err := r.Env.RunningServer(r.Config.DataDir())
	if err != nil {
		return "", err
	}
	if old != 0 && r.JavaProc == nil && (r.CheckReady(ctx) == nil || !r.Env.SettingsChanged(r.Config)) {
		return fmt.Sprintf("process %d is already running", old), nil
	}
	if r.RestartCommand != "" {
		r.BeginRestart()
		return r.RestartCommand, r.ensureNactor()
	}
	if old != 0 {
		if err := r.CheckHasCommand(machine.Nactor); err != nil {
			return "", fmt.Errorf("the new server, process %d, is not ready, and %w", old, err)
		}
		if err := r.StopNactor(ctx, old); err != nil {
			return "", err
		}
	}
	pid, err := r.Launch(r.ServerCommand())
	if err != nil {
		return "", err
	}
	err = r.Poll(ctx, 20*time.Millisecond, func() error {
		if running, _, err := r.Env.RunningServer(r.Config.DataDir()); err != nil || running != pid {
			return errors.Join(err, errors.New("the new server has not started"))
		}
		return nil
	})
	if r.JavaProc == nil {
		return fmt.Sprintf("process %d", pid), err
	}
	return fmt.Sprintf("process %d is waiting for the ports", pid), err
}

const raftTimeout = 30 * time.Second

// prepareRaft ensures that the raft groups keep their quorum. The local node stays a member until it
// stops, because it still handles the writes to its services.
func (r *replacement) prepareRaft(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, raftTimeout)
	defer cancel()
	switch {
	case len(r.others().Nodes) > 0:
		return "they keep their quorum without this node", r.javaCluster().PrepareLeave(ctx, r.Self)
	case len(r.otherNactorNodes()) > 0:
		return "this is the last Java node", nil
	}
	return "", errOnlyNode
}

const (
	readyTimeout  = 2 * time.Minute // without progress
	readyInterval = 100 * time.Millisecond
)

// awaitReady waits until the new server is ready, and lists what the other nodes list.
func (r *replacement) awaitReady(ctx context.Context) (string, error) {
	if err := r.AwaitNactor(ctx, readyInterval, r.CheckReady); err != nil {
		return "", err
	}
	ctx, cancel := progress.WithTimeout(ctx, readyTimeout)
	defer cancel()
	result := "the new server is ready"
	// Nactor nodes come first: they also have the persistent services that the Java nodes have lost.
	if others := append(r.otherNactorNodes(), r.others().Nodes...); len(others) > 0 {
		var fix javanodes.Fix
		if len(r.otherNactorNodes()) == 0 {
			fix = r.others().RepairServices
		}
		services, err := javanodes.AwaitEqual(ctx, r.Client, others[0], []string{r.Self}, fix)
		if err != nil {
			return "", err
		}
		result = fmt.Sprintf("it lists the same %d services as %s", services, others[0])
	}
	n, err := r.importMetadata(ctx)
	if n > 0 {
		result += fmt.Sprintf("; copied the metadata of %d service clusters", n)
	}
	return result, err
}

// replaceStopped replaces a Java node that has already stopped, in an earlier run or by itself.
func (r *replacement) replaceStopped(ctx context.Context) error {
	fmt.Fprintf(r.Out, "No Java node is running at %s, in %s: Nactor takes over\n", r.Self, r.Home)
	err := progress.RunSteps(ctx, r.Out, []progress.Step{
		{Name: "check the other nodes", Run: func(ctx context.Context) (string, error) {
			if err := r.survey(ctx); err != nil {
				return "", err
			}
			r.resumeOthers(ctx)
			others := javanodes.JavaNodes(r.members)
			for _, java := range others {
				if err := r.checkOpen(ctx, java); err != nil {
					return "", err
				}
			}
			return fmt.Sprintf("%d Java nodes respond", len(others)), nil
		}},
		{Name: "install the binary", Run: r.install},
		{Name: "start the new server", Run: r.start},
		{Name: "wait until it is ready", Run: r.awaitReady},
	})
	if err != nil {
		return r.printRecovery(err)
	}
	return r.finish(ctx)
}

// printRecovery prints the current state and how to continue or roll back. It returns err.
func (r *replacement) printRecovery(err error) error {
	state := "The Java node is still serving"
	if java, e := r.Env.FindJava(r.Home); e == nil && java == nil {
		state = "The Java node has stopped; the other nodes are serving"
	}
	fmt.Fprintf(r.Out, "\n%s. Fix the cause below, then run one of these:\n", state)
	fmt.Fprintf(r.Out, "  to continue:  %s\n", r.commandLine("replace", "--restart", r.RestartCommand))
	fmt.Fprintf(r.Out, "  to roll back: %s\n", r.commandLine("return", "--restart", r.RestartCommand))
	return err
}

// printNextSteps prints what to do after this node is replaced.
func (r *replacement) printNextSteps(ctx context.Context) {
	if err := r.survey(ctx); err != nil {
		fmt.Fprintf(r.Out, "\nDone. nactor upgrade status --server %s shows what is next.\n", r.Self)
		return
	}
	if remaining := javanodes.JavaNodes(r.members); len(remaining) > 0 {
		fmt.Fprintf(r.Out, "\nDone. Remaining Java nodes: %s. Run this on their machines too.\n", strings.Join(remaining, ", "))
		return
	}
	fmt.Fprintf(r.Out, "\nDone. No Java node is left. Follow the switch to 2.0, and what it waits for: nactor upgrade status --wait v2 --server %s\n", r.Self)
}

func hasBlocker(findings []finding.Finding) bool {
	return slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Level == finding.Blocker })
}
