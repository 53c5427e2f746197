package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/sys/wake"
)

// The part of [replacement] in which the Java node rejects writes.

// beginPause makes the Java node reject writes, so that none is lost with it. Clients retry them on
// other nodes.
func (r *replacement) beginPause(ctx context.Context) {
	// Not canceled: the node could apply an abandoned request after it was resumed.
	r.warn(r.java().Pause(context.WithoutCancel(ctx), distro.RejectWrites)) // may fail if it has lost its quorum
	r.pausedAt = time.Now()
}

// drainTime is allowed for the writes that began before the pause. Java does not show whether there are any.
const drainTime = 400 * time.Millisecond

func (r *replacement) endPause() { r.longestPause = max(r.longestPause, time.Since(r.pausedAt)) }

const (
	// leaveTime estimates how long a raft leader takes to leave the groups and stop. The stop should come
	// just before the other nodes report to this one, because that is how they notice it. The estimate is
	// generous: if the stop is late, they forward writes to it for another whole round of reports.
	leaveTime = 1500 * time.Millisecond
	// leaveTimeout limits leaving the raft groups, because the node rejects writes meanwhile.
	leaveTimeout = 10 * time.Second
	// pushDelay is the time from a write until Java has pushed the changed list to the other nodes.
	pushDelay = 2300 * time.Millisecond
	// holdLimit is how long after the stop the other nodes may reject writes. In a cluster of three, all
	// have noticed the stop by then.
	holdLimit = 4500 * time.Millisecond
	// longestHold is how long they may do so once the node has left raft, however slow a node is.
	longestHold = 10 * time.Second
)

// stopOneOfSeveral stops a Java node while others remain, and sends them the lists that it owned. They
// may not have all of them yet.
func (r *replacement) stopOneOfSeveral(ctx context.Context, cluster *javanodes.Cluster) error {
	copyUnshared := func(ctx context.Context) error { return cluster.CopyUnsharedServices(ctx, r.Self) }
	if err := r.unlessForced(ctx, retryWhileProgressing(ctx, copyUnshared)); err != nil {
		return err
	}
	start, others := time.Now(), append(r.others().Nodes, r.otherNactorNodes()...)
	known := cluster.Snapshots(ctx, others)
	readTime := time.Since(start)
	if err := r.unlessForced(ctx, cluster.AwaitReports(ctx, r.Self, leaveTime+readTime)); err != nil {
		return err
	}
	r.beginPause(ctx)
	hold := r.holdOthers(ctx)
	defer r.endHold(ctx, hold)
	// A list may have changed and changed back, and a node may have got only the first change.
	var current map[string]distro.Datums
	var reread sync.WaitGroup
	reread.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, leaveTime+min(readTime, leaveTime))
		defer cancel()
		current = cluster.Snapshots(ctx, others)
	})
	r.leftRaft = true
	leave, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	err := cluster.LeaveRaft(leave, r.Self)
	reread.Wait()
	if err := r.unlessForced(ctx, err); err != nil {
		return err
	}
	for node, lists := range current {
		if lists == nil {
			fmt.Fprintf(r.Out, "(%s did not send its instances, and may miss a write of the last two seconds) ", node)
			continue
		}
		known[node] = lists
	}
	_ = wake.Sleep(ctx, drainTime-time.Since(r.pausedAt)) // the next request checks ctx
	hold.releaseAfter(longestHold)
	owned, err := r.readAndStop(ctx, cluster)
	if err := r.stopIfForced(ctx, err); err != nil {
		return err
	}
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // an interrupt now would lose the owned lists
	defer cancel()
	if err := cluster.SendChanged(ctx, owned, known); err != nil {
		fmt.Fprintf(r.Out, "(client writes of the last two seconds may be lost for half a minute: %v) ", err)
	}
	r.warn(r.announceDowngrade(ctx))
	return nil
}

// writeHold is a period in which the remaining Java nodes reject writes. A nil writeHold holds nothing.
type writeHold struct {
	pushed   time.Time   // when the last writes before the hold have reached all nodes
	timer    *time.Timer // releases the nodes
	released chan error
}

// holdOthers makes the remaining Java nodes reject writes, if there are several. Services move between them
// too, and an old and a new owner would overwrite each other's lists. The hold must precede a change of the
// raft leader: a persistent service that is created during one is listed only by its owner.
func (r *replacement) holdOthers(ctx context.Context) *writeHold {
	if len(r.others().Nodes) < 2 {
		return nil
	}
	release, err := r.others().Hold(ctx, distro.RejectWrites)
	h := &writeHold{pushed: time.Now().Add(pushDelay), released: make(chan error, 1)}
	h.timer = time.AfterFunc(leaveTimeout+longestHold, func() { h.released <- errors.Join(err, release()) })
	return h
}

// releaseAfter reschedules the release, unless it has begun.
func (h *writeHold) releaseAfter(d time.Duration) {
	if h != nil && h.timer.Stop() {
		h.timer.Reset(d)
	}
}

// endHold releases the nodes once each service has one owner, with the latest list.
func (r *replacement) endHold(ctx context.Context, h *writeHold) {
	if h == nil {
		return
	}
	var err error
	if r.javaStopped {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), holdLimit)
		defer cancel()
		err = cmp.Or(wake.Sleep(ctx, time.Until(h.pushed)), r.awaitRing(ctx))
	}
	h.releaseAfter(0)
	r.warn(errors.Join(err, <-h.released))
}

func (r *replacement) awaitRing(ctx context.Context) error {
	return wake.Retry(ctx, 50*time.Millisecond, func() error { return r.others().CheckRing(ctx) })
}

const (
	// pauseBudget limits the final sync and its check. A write that a Nactor node forwards waits up to 5 s.
	pauseBudget = 4 * time.Second
	// forcedPauseBudget replaces it with --force, whose alternative is to lose writes.
	forcedPauseBudget = 30 * time.Second
	// pauseAttempts is the number of pauses in which the final sync may fail.
	pauseAttempts = 5
	// pauseGap lets the clients that have waited through a pause write before the next one.
	pauseGap = 2 * time.Second
)

// errConfigsChanged means that configs have changed since they were copied.
var errConfigsChanged = errors.New("clients keep changing configs or namespaces: " +
	"pause them for a few seconds, or add --skip-copy and lose the latest changes")

// stopLast stops the last Java node, in a pause in which the Nactor nodes were verified to have all of
// its data.
func (r *replacement) stopLast(ctx context.Context, cluster *javanodes.Cluster) error {
	for start, failures := time.Now(), 0; ; {
		if err := r.unlessForced(ctx, r.catchUp(ctx)); err != nil {
			return err
		}
		r.beginPause(ctx)
		err := r.stopIfForced(ctx, r.stopIfVerified(ctx))
		if err == nil || r.javaStopped {
			return err
		}
		resumeErr := resume(context.WithoutCancel(ctx), cluster)
		r.endPause()
		switch {
		case resumeErr != nil, ctx.Err() != nil:
			return errors.Join(err, resumeErr)
		case errors.Is(err, errConfigsChanged) && time.Since(start) < configChurnTimeout && !r.configHoldExpired():
		default:
			if failures++; failures == pauseAttempts {
				return fmt.Errorf("the Nactor nodes did not get the last writes within %v, in %d attempts: %w",
					pauseBudget, failures, cannotVerify(err))
			}
		}
		if err := wake.Sleep(ctx, pauseGap); err != nil {
			return err
		}
	}
}

// catchUp copies what has changed on the last Java node, so that little is left for the pause.
func (r *replacement) catchUp(ctx context.Context) error {
	if r.sync != nil {
		if err := r.sync.catchUp(ctx); err != nil {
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
func (r *replacement) stopIfVerified(ctx context.Context) error {
	budget := pauseBudget
	if r.Force {
		budget = forcedPauseBudget
	}
	paused, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	err := wake.Sleep(paused, drainTime) // so that one sync is usually enough
	if err == nil {
		err = r.syncAndFreeze(paused)
	}
	for errors.Is(err, errLateWrite) && paused.Err() == nil { // another pause would have its own late writes
		err = r.syncAndFreeze(paused)
	}
	if err != nil {
		return err
	}
	return r.stopJava()
}

func (r *replacement) syncAndFreeze(ctx context.Context) error {
	began := time.Now()
	if r.sync != nil {
		if err := r.sync.finish(ctx); err != nil {
			return err
		}
	}
	if err := wake.Sleep(ctx, drainTime-time.Since(began)); err != nil {
		return err
	}
	trace := javahome.TraceEnd(r.JavaLog(javahome.TraceFile))
	if err := r.checkConfigsCopied(ctx); err != nil {
		return err
	}
	return r.freezeIfUnchanged(ctx, trace)
}

// freezeIfUnchanged returns an error if a write that began before the pause has completed since the
// final sync, or the trace has a write of a config. Otherwise it leaves the Java node suspended, so that none can.
func (r *replacement) freezeIfUnchanged(ctx context.Context, trace javahome.Trace) error {
	if r.sync == nil {
		return nil
	}
	r.unread = javahome.DistroLogEnd(r.JavaLog(javahome.DistroFile))
	err := r.sync.checkUnchanged(ctx, r.suspendJava)
	if err == nil && r.verifiesConfigs() && len(trace.Written()) > 0 {
		err = errConfigsChanged
	}
	if err != nil {
		r.ThawJava()
	}
	return err
}

// stopIfForced stops the Java node in spite of err, with --force.
func (r *replacement) stopIfForced(ctx context.Context, err error) error {
	if err == nil || r.javaStopped || r.unlessForced(ctx, err) != nil {
		return err
	}
	return r.stopJava()
}
