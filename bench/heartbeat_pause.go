package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"nactor/internal/sys/wake"
)

// measureRecovery pauses all heartbeats, and prints how soon after they resume all instances are healthy.
func (r *heartbeatRun) measureRecovery(ctx context.Context) error {
	if err := r.prepare(ctx); err != nil {
		return err
	}
	fmt.Fprintf(r.progress, "pausing the heartbeats for %v\n", r.pause)
	r.clients.paused.Store(true)
	if err := wake.Sleep(ctx, r.pause); err != nil {
		return err
	}
	r.clients.paused.Store(false)
	fmt.Fprintln(r.progress, "resumed the heartbeats")
	took, err := r.awaitRecovery(ctx)
	if err != nil {
		return err
	}
	stats := r.clients.takeStats()
	t := r.ledger.tally()
	fmt.Fprintf(r.out, "%d instances, paused for %v\n", r.Instances, r.pause)
	r.row("instances", "%d seen unhealthy, %d seen removed", t.unhealthy, t.removed)
	r.row("heartbeats", "%d failed, %d skipped, %d retried", stats.failed, stats.late+stats.behind, stats.failovers)
	r.printLatency(stats)
	fmt.Fprintf(r.out, "all healthy %.1f s after the heartbeats resumed\n", took.Seconds())
	if _, err := r.probe(ctx); err != nil {
		return err
	}
	// Slow heartbeats are part of the time; only the benchmark's own faults make it doubtful.
	own := beatStats{behind: stats.behind}
	return r.verdict(tally{}, own, own, r.incomplete())
}

// prepare registers the instances, and fails if one is wrong before the pause. It subscribes
// afterwards, which saves a push for each registration.
func (r *heartbeatRun) prepare(ctx context.Context) error {
	services := r.ledger.addServices(r.Instances)
	if err := r.register(ctx, r.Instances, new(newBeatStats())); err != nil {
		return err
	}
	if err := r.watch(ctx, services); err != nil {
		return err
	}
	for _, w := range r.watchers {
		w.assumeClean()
	}
	if err := wake.Sleep(ctx, r.interval); err != nil { // until each has sent its first, full heartbeat
		return err
	}
	stats := r.clients.takeStats()
	if t := r.ledger.tally(); t.first != "" {
		return r.verdict(t, stats, stats, nil)
	}
	return nil
}

// awaitRecovery returns how long it takes until every node has pushed all instances as healthy.
// That must last for an interval, in which an instance can still time out before its heartbeat is due.
func (r *heartbeatRun) awaitRecovery(ctx context.Context) (took time.Duration, err error) {
	for begin := time.Now(); time.Since(begin) < took+r.interval; {
		if err := wake.Sleep(ctx, r.interval/100); err != nil {
			return 0, err
		}
		for _, w := range r.watchers {
			wrong := w.wrongServices()
			if wrong > 0 {
				took = time.Since(begin)
			}
			if took > r.Time {
				const format = "%v after the heartbeats resumed, %d services still had unhealthy or missing instances on %s; raise --time to wait longer"
				return 0, errors.Join(fmt.Errorf(format, r.Time, wrong, w.addr), w.incomplete())
			}
		}
	}
	return took, nil
}
