package rolling

import (
	"context"
	"fmt"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// An overloaded Java node processes some heartbeats late, so awaitHeartbeats keeps waiting while
// the number of missing heartbeats falls. If it has not fallen for heartbeatGrace, the remaining
// instances are considered dead. heartbeatTimeout applies if the nodes do not report it.
const (
	heartbeatTimeout = time.Minute
	heartbeatGrace   = 2 * naming.DefaultBeatInterval
)

// resumeTimeout limits the attempts to resume all nodes.
const resumeTimeout = 30 * time.Second

// resume resumes paused Java nodes, so that they check health and serve clients again.
func resume(ctx context.Context, java *javanodes.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	err := wake.Retry(ctx, time.Second, func() error { return java.Resume(ctx) })
	if err != nil {
		err = fmt.Errorf("some Java nodes are still paused: they do not expire instances and may reject clients; "+
			"run this command again: %w", err)
	}
	return err
}

// allowHeartbeats precedes a resume after a failure, when services may just have moved. It is short, because
// the nodes may reject writes meanwhile.
func allowHeartbeats(ctx context.Context, java *javanodes.Cluster) {
	ctx, cancel := context.WithTimeout(ctx, heartbeatGrace)
	defer cancel()
	_, _ = awaitHeartbeats(ctx, java) // the resume reports a node that is down
}

// awaitHeartbeats waits until every live instance has sent a heartbeat to the Java node that owns
// it.
func awaitHeartbeats(ctx context.Context, java *javanodes.Cluster) (result string, err error) {
	wait, cancel := progress.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()
	var first distro.Datums
	total, missing, lastProgress, took := 0, 0, time.Time{}, time.Duration(0)
	err = wake.Retry(wait, time.Second, func() error {
		if err := wake.Sleep(wait, min(2*took, naming.DefaultBeatInterval)); err != nil { // leave the nodes time for heartbeats
			return err
		}
		start := time.Now()
		current, err := java.Lists(wait)
		took = time.Since(start)
		if err != nil {
			return err
		}
		if first == nil {
			first = current
		}
		if n := javanodes.CountMissedHeartbeats(first, current); lastProgress.IsZero() || n < missing {
			total, missing, lastProgress = max(total, n), n, time.Now()
			progress.Report(wait, "instances that have sent a heartbeat", total-missing, total)
		}
		if missing > 0 && time.Since(lastProgress) < heartbeatGrace {
			return fmt.Errorf("no heartbeat from %d instances", missing)
		}
		return nil
	})
	if missing > 0 {
		result = fmt.Sprintf("no heartbeat from %d instances", missing)
	}
	if wait.Err() != nil && ctx.Err() == nil { // the Java nodes are too slow to report; continue anyway
		err = nil
	}
	return result, err
}
