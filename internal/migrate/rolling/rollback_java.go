package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// The steps of [rollback] that start and monitor the Java process.

// delayCleaning keeps a Java node from deleting empty services in its first hour. It lists some as
// empty until the copy reaches them, and would delete them in the whole cluster after two minutes.
const delayCleaning = "-Dnacos.naming.empty-service.clean.initial-delay-ms=3600000"

// swallowPushes lets a joining node acknowledge a large push that it ignores. Tomcat would close the connection after 2 MB.
const swallowPushes = "-Dserver.tomcat.max-swallow-size=512MB"

// javaCommand returns the command with which Java last ran in the home.
func (r *rollback) javaCommand() (machine.Command, error) {
	c, err := machine.LoadCommand(r.Home)
	if errors.Is(err, fs.ErrNotExist) {
		return machine.DefaultCommand(r.Home, r.Config.Storage == settings.Embedded), nil
	}
	return c, err
}

// startJava starts the Java node and returns when it listens.
func (r *rollback) startJava(ctx context.Context) (string, error) {
	pid, logOffset := 0, machine.OutputSize(r.Home)
	if r.JavaProc != nil {
		pid = r.JavaProc.PID
	} else {
		c, err := r.javaCommand()
		if err != nil {
			return "", err
		}
		if len(r.others) == 0 { // an earlier attempt may have been a later node
			if err := distro.OpenGate(r.Home); err != nil {
				return "", err
			}
		}
		if err := r.prepareHome(ctx); err != nil {
			return "", err
		}
		if len(r.others) > 0 {
			r.installGate(ctx, c)
		}
		if err := machine.Uninstall(r.Home); err != nil { // only now, because a reboot would start Java unprepared
			return "", err
		}
		var members []string
		for _, peer := range r.Config.Peers {
			members = append(members, peer.String())
		}
		if err := javahome.BeginRollback(r.Home, r.allNodes().Nodes, members); err != nil {
			return "", err
		}
		r.defaultPassword = len(r.others) == 0 && r.Config.Storage == settings.Embedded && r.Config.Access.Required
		if r.defaultPassword {
			r.warn(javahome.DisableDefaultAdmin(r.Home))
		} else { // an earlier attempt may have been the first node
			r.warn(javahome.EnableDefaultAdmin(r.Home))
			if r.Config.Access.Required && len(r.others) == 0 { // otherwise the gate does it
				r.warn(distro.PreloadAccounts(r.Home))
			}
		}
		if len(r.others) > 0 {
			// Start it paused. Otherwise it would serve clients before it has all data, and delete
			// instances whose heartbeats it missed during startup.
			if err := javahome.WriteSwitches(r.Home, r.Client.PausedSwitches()); err != nil {
				return "", err
			}
		}
		// Without file.encoding, Java would decode the restored user names with the system's
		// charset.
		if pid, err = r.StartJavaWith(c, "-D"+distro.WarmUpKey+"=true", "-D"+distro.LoadRetrySetting,
			"-Dfile.encoding=UTF-8", delayCleaning, swallowPushes); err != nil {
			r.KeepJavaStopped()
			return "", errors.Join(err, javahome.RemoveSwitches(r.Home, r.Client.PausedSwitches()))
		}
	}
	r.pid = pid
	logOffset = min(logOffset, machine.OutputSize(r.Home)) // Java's startup.sh truncates it
	wait, stopWaiting := r.WatchJavaStart(ctx)
	var joinWG sync.WaitGroup
	var joinErr error // why it has not joined the raft groups
	var gateErr error
	joinedAll := make(chan struct{})
	if len(r.others) > 0 {
		joinWG.Go(func() {
			gateErr = r.openGate(wait)
			if gateErr != nil {
				stopWaiting()
			}
		})
		joinWG.Go(func() { // a node that is missing from a raft group waits for it before it listens
			joinErr = r.allNodes().JoinRaft(wait, r.Self)
			if joinErr == nil {
				close(joinedAll)
			}
		})
	}
	lastCheck, failed := time.Now(), false
	var raftSince time.Time // when it started a raft group
	err := wake.Retry(wait, 50*time.Millisecond, func() error {
		failed = errors.Is(r.Env.Signal(pid, 0), syscall.ESRCH)
		if !failed && time.Since(lastCheck) > time.Second {
			lastCheck, failed = time.Now(), machine.StartFailed(r.Home, logOffset)
			select {
			case <-joinedAll:
			default:
				if len(r.others) > 0 && raftSince.IsZero() && hasRaftGroup(wait, r.Self) {
					raftSince = time.Now()
				}
				overdue := !raftSince.IsZero() && time.Since(raftSince) > 2*raftTimeout
				failed = failed || (overdue && r.lacksQuorum(wait))
			}
		}
		if failed {
			return nil
		}
		_, err := r.java().Nodes(wait)
		return err
	})
	stopWaiting()
	joinWG.Wait()
	if len(r.others) > 0 && !r.javaServes {
		r.warn(distro.CloseGate(r.Home))
	}
	if err == nil {
		err = javahome.RemoveSwitches(r.Home, r.Client.PausedSwitches())
	}
	if !failed && err != nil {
		err = errors.Join(gateErr, err)
	}
	if failed || err != nil && ctx.Err() == nil {
		err = cmp.Or(err, fmt.Errorf("the Java node has failed to start: see %s/logs/start.out", r.Home))
		if errors.Is(joinErr, javanodes.ErrNoLeader) && len(r.unreachable) > 0 {
			joinErr = fmt.Errorf("%w. Start %s again, or run nactor upgrade return on its machine",
				joinErr, strings.Join(r.unreachable, ", "))
		}
		err = errors.Join(err, joinErr, r.abandon(ctx, pid))
	}
	return "listening", err
}

// lacksQuorum reports whether the other Java nodes cannot admit this one, because members are down.
func (r *rollback) lacksQuorum(ctx context.Context) bool {
	return len(r.unreachable) > 0 && errors.Is(javanodes.CheckLeader(ctx, r.others[0]), javanodes.ErrNoLeader)
}

// hasRaftGroup reports whether the Java node has started a raft group. Its raft port opens earlier, and
// loading a large snapshot in between takes minutes.
func hasRaftGroup(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return slices.ContainsFunc([]string{distro.PersistentGroup, distro.ConfigGroup}, func(group string) bool {
		_, started, _ := distro.RaftLeader(ctx, distro.MemberAt(address).RaftAddress(), group)
		return started
	})
}

// prepareHome archives Java's old data. A node that joins others gets a snapshot of their raft group.
func (r *rollback) prepareHome(ctx context.Context) error {
	var snapshot *distro.Snapshot
	wait, cancel := progress.WithTimeout(ctx, 4*raftTimeout)
	defer cancel()
	// Without a leader, their quorum is waiting for this node.
	if len(r.others) > 0 && !errors.Is(javanodes.CheckLeader(ctx, r.others[0]), javanodes.ErrNoLeader) {
		if err := r.otherNodes().WithLeader(wait, "copy the raft log of the Java nodes", func(leader string) (err error) {
			attempt, cancel := progress.WithTimeout(wait, raftTimeout) // the leader may change
			defer cancel()
			// The leader remembers a peer's position in the log, and never gets past a later snapshot there.
			// So the node leaves the group, and joins it again when it starts.
			self := distro.MemberAt(r.Self).RaftAddress()
			peers, err := distro.RaftPeers(attempt, leader, distro.PersistentGroup)
			if err == nil && slices.Contains(peers, self) {
				err = distro.RemoveRaftPeer(attempt, leader, distro.PersistentGroup, self)
			}
			if err == nil {
				snapshot, err = distro.CopyLog(attempt, leader, self, r.Config.BindAddress)
			}
			return err
		}); err != nil {
			return err
		}
	}
	return distro.PrepareHome(ctx, r.Home, nil, snapshot)
}

// abandon kills a Java node that has failed to start. The node first leaves the raft groups, or the
// others might lose their quorum. If that fails, the node keeps running and abandon returns an
// error.
func (r *rollback) abandon(ctx context.Context, pid int) error {
	ctx, cancel := context.WithTimeout(ctx, raftTimeout)
	defer cancel()
	r.dropDeadNodes(ctx)
	if len(r.others) > 0 {
		// Without a leader, keeping it would not help.
		if err := r.otherNodes().LeaveRaft(ctx, r.Self); err != nil && !errors.Is(err, javanodes.ErrNoLeader) {
			return fmt.Errorf("the Java node was not stopped, because the others may need it for their quorum: "+
				"run this command again soon: %w", err)
		}
	}
	_ = r.Env.Signal(pid, syscall.SIGKILL) // it may have exited already
	r.KeepJavaStopped()
	r.warn(javahome.RemoveSwitches(r.Home, r.Client.PausedSwitches()))
	return nil
}

// dropDeadNodes removes the Java nodes that have died from r.others. A slow node still accepts
// connections.
func (r *rollback) dropDeadNodes(ctx context.Context) {
	r.others = slices.DeleteFunc(r.others, func(address string) bool { return connect(ctx, address) != nil })
}

// discardJava kills a Java node that has to start from scratch.
func (r *rollback) discardJava(ctx context.Context) error {
	r.inProgress = true
	return r.KillJava(ctx)
}

// monitored wraps a step so that it fails as soon as a Java node dies, instead of waiting for that
// node.
func (r *rollback) monitored(do func(context.Context) (string, error)) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		pid, others := r.pid, slices.Clone(r.others) // the step may change them
		var watch sync.WaitGroup
		watch.Go(func() {
			if err := r.awaitExit(ctx, pid, others); err != nil {
				cancel(err)
			}
		})
		result, err := do(ctx)
		if err != nil && ctx.Err() == nil && r.checkAlive(pid) != nil {
			cancel(r.checkAlive(pid))
		}
		if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(cause, context.Canceled) {
			err = cause
		}
		cancel(nil)
		watch.Wait()
		return result, err
	}
}

// checkAlive returns an error if the local Java node has exited.
func (r *rollback) checkAlive(pid int) error {
	if pid != 0 && errors.Is(r.Env.Signal(pid, 0), syscall.ESRCH) {
		return fmt.Errorf("the Java node has exited: see %s/logs/start.out", r.Home)
	}
	return nil
}

// awaitExit blocks until a Java node dies and returns an error that names it. It returns nil if ctx
// is done first.
func (r *rollback) awaitExit(ctx context.Context, pid int, others []string) error {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	refused := map[string]int{} // consecutive refused connections
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil
		}
		if err := r.checkAlive(pid); err != nil {
			return err
		}
		for _, address := range others {
			if !isDown(ctx, address) {
				refused[address] = 0
				continue
			}
			refused[address]++
			if refused[address] == 3 {
				return fmt.Errorf("the Java node %s has stopped: restart it, or run nactor upgrade return on its machine, too", address)
			}
		}
	}
}
