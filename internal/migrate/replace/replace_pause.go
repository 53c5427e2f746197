package replace

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/wake"
)

// The part of [replacement] in which the Java node rejects writes.

// snapshots returns the ephemeral instances that each of the other nodes has.
func (r *replacement) snapshots(ctx context.Context, cluster *handover.Cluster) map[string]distro.Datums {
	return cluster.Snapshots(ctx, append(r.others().Nodes, r.otherNactorNodes()...))
}

// beginPause makes the Java node reject writes, so that none is lost with it. Clients retry them on
// other nodes.
func (r *replacement) beginPause(ctx context.Context) {
	// Not canceled: the node could apply an abandoned request after it was resumed.
	if err := r.java().Pause(context.WithoutCancel(ctx), distro.RejectWrites); err != nil { // may fail if it has lost its quorum
		fmt.Fprintf(r.out, "(%v) ", err)
	}
	r.pausedAt = time.Now()
}

func (r *replacement) endPause() { r.longestPause = max(r.longestPause, time.Since(r.pausedAt)) }

// leaveTime is how long a node usually takes to leave the raft groups and stop.
const leaveTime = 600 * time.Millisecond

// stopOneOfSeveral stops a Java node while others remain. It returns the instance lists that the node
// owned, and those that each of the other nodes had just before.
func (r *replacement) stopOneOfSeveral(
	ctx context.Context, cluster *handover.Cluster,
) (owned distro.Datums, known map[string]distro.Datums, err error) {
	if err := r.unlessForced(ctx, retryWhileProgressing(ctx, func(ctx context.Context) error { return cluster.Rescue(ctx, r.self) })); err != nil {
		return nil, nil, err
	}
	start := time.Now()
	known = r.snapshots(ctx, cluster)
	if err := r.unlessForced(ctx, cluster.AwaitReports(ctx, r.self, leaveTime+time.Since(start))); err != nil {
		return nil, nil, err
	}
	r.beginPause(ctx)
	r.leftRaft = true
	leave, cancel := context.WithTimeout(ctx, raftTimeout)
	defer cancel()
	if err := r.unlessForced(ctx, cluster.LeaveRaft(leave, r.self)); err != nil {
		return nil, nil, err
	}
	owned, err = cluster.Stop(ctx, r.self, func() error { return r.stopJava(ctx) })
	return owned, known, r.stopIfForced(ctx, err)
}

const (
	// pauseBudget limits the final sync. With the stop and the change of lead, writes wait less than 3 s.
	pauseBudget = 2 * time.Second
	// forcedPauseBudget replaces it with --force, whose alternative is to lose writes.
	forcedPauseBudget = 30 * time.Second
	// pauseAttempts is the number of pauses in which the final sync may fail.
	pauseAttempts = 5
	// pauseGap lets the clients that have waited through a pause write before the next one.
	pauseGap = 2 * time.Second
)

// errConfigsChanged means that configs have changed since they were copied.
var errConfigsChanged = errors.New("clients keep publishing configs: " +
	"pause them for a few seconds, or add --skip-copy and lose the latest changes")

// stopLast is like [replacement.stopOneOfSeveral], for the last Java node. It stops the node only in a
// pause in which the Nactor nodes were verified to have all of its data.
func (r *replacement) stopLast(
	ctx context.Context, cluster *handover.Cluster,
) (owned distro.Datums, known map[string]distro.Datums, err error) {
	for start, failures := time.Now(), 0; ; {
		known = r.snapshots(ctx, cluster)
		if err := r.unlessForced(ctx, r.catchUp(ctx)); err != nil {
			return nil, nil, err
		}
		r.beginPause(ctx)
		if owned, err = r.stopIfVerified(ctx, cluster); err == nil || r.javaStopped {
			return owned, known, err
		}
		resumeErr := resume(context.WithoutCancel(ctx), cluster)
		r.endPause()
		switch {
		case resumeErr != nil, ctx.Err() != nil, errors.Is(err, errRestartFailed):
			return nil, nil, errors.Join(err, resumeErr)
		case errors.Is(err, errConfigsChanged) && time.Since(start) < configChurnTimeout:
		default:
			if failures++; failures == pauseAttempts {
				return nil, nil, fmt.Errorf("the Nactor nodes did not get the last writes within %v, in %d attempts: %w",
					pauseBudget, failures, cannotVerify(err))
			}
		}
		if err := wake.Sleep(ctx, pauseGap); err != nil {
			return nil, nil, err
		}
	}
}

// catchUp copies what has changed on the last Java node, so that little is left for the pause.
func (r *replacement) catchUp(ctx context.Context) error {
	if r.sync != nil {
		if err := retryWhileProgressing(ctx, func(ctx context.Context) error { _, err := r.sync.catchUp(ctx); return err }); err != nil {
			return fmt.Errorf("copy the latest changes of the last Java node: %w", cannotVerify(err))
		}
	}
	err := r.checkConfigsCopied(ctx)
	if errors.Is(err, errConfigsChanged) {
		_, err = r.copyEmbedded(ctx)
	}
	return err
}

// stopIfVerified runs the final sync and stops the last Java node, which is paused.
func (r *replacement) stopIfVerified(ctx context.Context, cluster *handover.Cluster) (distro.Datums, error) {
	budget := pauseBudget
	if r.force {
		budget = forcedPauseBudget
	}
	paused, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	if r.sync != nil {
		if err := r.sync.verify(paused); err != nil {
			return nil, r.stopIfForced(ctx, err)
		}
	}
	owned, err := cluster.Stop(paused, r.self, func() error {
		if err := r.checkConfigsCopied(paused); err != nil {
			return err
		}
		if err := r.freezeIfUnchanged(); err != nil {
			return err
		}
		return r.stopJava(ctx)
	})
	return owned, r.stopIfForced(ctx, err)
}

// freezeIfUnchanged returns an error if a write that began before the pause has completed since the
// final sync. Otherwise it leaves the Java node suspended, so that none can.
func (r *replacement) freezeIfUnchanged() error {
	if r.sync == nil {
		return nil
	}
	_ = syscall.Kill(r.javaProc.PID, syscall.SIGSTOP) // it may have exited
	err := r.sync.checkUnchanged()
	if err != nil || r.restart != "" { // the restart command expects it to handle signals
		_ = syscall.Kill(r.javaProc.PID, syscall.SIGCONT)
	}
	return err
}

// stopIfForced stops the Java node in spite of err, with --force.
func (r *replacement) stopIfForced(ctx context.Context, err error) error {
	if err == nil || r.javaStopped || errors.Is(err, errRestartFailed) || r.unlessForced(ctx, err) != nil {
		return err
	}
	return r.stopJava(ctx)
}
