package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"nactor/internal/sys/wake"
)

// heartbeatRun is a running heartbeat benchmark.
type heartbeatRun struct {
	*heartbeatBench
	server        target
	out, progress io.Writer

	ledger   *ledger
	clients  *beatClients
	beating  sync.WaitGroup
	watchers []*watcher // of the nodes that were not killed
	gaps     []error    // of a killed node

	probes     Fleet
	probeCount int
}

// start starts the clients and watchers, without instances. Call stop even after an error.
func (r *heartbeatRun) start(ctx context.Context, abort context.CancelCauseFunc) (err error) {
	fleet := r.server.place(Fleet{
		Services: maxAddresses/r.perService + 1, Instances: r.perService, Prefix: newRunID(), OwnAddresses: true, Consecutive: true,
	})
	r.ledger = newLedger(fleet)
	r.probes = r.server.place(Fleet{Services: 1, Instances: maxAddresses, Prefix: fleet.Prefix + "-probes"})
	if r.clients, err = newBeatClients(ctx, r.server, r.ledger, r.interval, r.Connections); err != nil {
		return err
	}
	r.beating.Go(func() {
		defer r.clients.close()
		if err := r.clients.run(ctx); err != nil {
			abort(err)
		}
	})
	for _, addr := range r.server.addrs {
		w, err := startWatcher(ctx, r.server, addr, r.ledger, r.probes, r.interval)
		if err != nil {
			return err
		}
		r.watchers = append(r.watchers, w)
	}
	fmt.Fprintf(r.out, "%s; %s, watched over %s; a heartbeat every %v, %d instances per service\n",
		machine(), r.server.describe(), r.watchers[0].transport(), r.interval, r.perService)
	return nil
}

func (r *heartbeatRun) stop(cancel context.CancelCauseFunc) {
	cancel(nil)
	r.beating.Wait()
	for _, w := range r.watchers {
		w.stop()
	}
	if r.clients != nil {
		r.server.workspace.claimInstances(r.ledger.fleet, len(r.clients.clients))
		r.server.workspace.claimInstances(r.probes, r.probeCount)
	}
}

// hold grows the fleet to count instances, keeps it for --time, prints the figures, and returns
// the verdict.
func (r *heartbeatRun) hold(ctx context.Context, count int) error {
	whole, steady := newBeatStats(), newBeatStats()
	silent, err := r.grow(ctx, count, &whole)
	if err == nil {
		err = r.measure(ctx, count, &steady, silent)
	}
	whole.add(steady)
	t := r.ledger.tally()
	if ctx.Err() != nil || err != nil && t.first == "" {
		return firstError(context.Cause(ctx), err)
	}
	err = r.verdict(t, whole, steady, r.incomplete())
	if errors.Is(err, errInconclusive) {
		r.row("instances", "inconclusive; %d seen unhealthy, %d seen removed", t.unhealthy, t.removed)
	} else {
		r.row("instances", "%d wrongly unhealthy, %d wrongly removed", t.unhealthy, t.removed)
	}
	if err == nil {
		fmt.Fprintf(r.out, "held %d instances\n", count)
	}
	return err
}

// incomplete returns why a wrong state may have gone unnoticed, or nil.
func (r *heartbeatRun) incomplete() error {
	gaps := slices.Clone(r.gaps)
	for _, w := range r.watchers {
		gaps = append(gaps, w.incomplete())
	}
	return errors.Join(gaps...)
}

// grow subscribes to the new services, and then registers their instances. It returns a probe that
// sends no heartbeats.
func (r *heartbeatRun) grow(ctx context.Context, count int, stats *beatStats) (silent int, err error) {
	defer func() { stats.add(r.clients.takeStats()) }()
	if err := r.watch(ctx, r.ledger.addServices(count)); err != nil {
		return 0, err
	}
	if silent, err = r.probe(ctx); err != nil {
		return 0, err
	}
	if err := r.register(ctx, count, stats); err != nil {
		return 0, err
	}
	return silent, wake.Sleep(ctx, r.interval) // until each has sent its first, full heartbeat
}

// watch subscribes to the first services on every node.
func (r *heartbeatRun) watch(ctx context.Context, services int) error {
	for _, w := range r.watchers {
		if err := w.extend(ctx, services); err != nil {
			return err
		}
	}
	return nil
}

// register starts clients until count instances are registered.
func (r *heartbeatRun) register(ctx context.Context, count int, stats *beatStats) error {
	begin, before := time.Now(), r.ledger.tally().registered
	r.ledger.planned.Store(int64(count))
	for done, advanced, reported := before, begin, begin; done < count; {
		if err := wake.Sleep(ctx, r.interval/100); err != nil {
			return err
		}
		t := r.ledger.tally()
		if r.ramp && t.first != "" {
			return &wrongInstancesError{t}
		}
		if t.registered > done {
			done, advanced = t.registered, time.Now()
		} else if time.Since(advanced) > 6*r.interval {
			stats.add(r.clients.takeStats())
			return fmt.Errorf("registered only %d of %d instances: %w", done, count, firstError(stats.firstErr, errors.New("no response")))
		}
		if time.Since(reported) > r.interval {
			reported = time.Now()
			fmt.Fprintf(r.progress, "registered %d of %d instances\n", done, count)
		}
	}
	fmt.Fprintf(r.progress, "registered %d instances in %v\n", count-before, time.Since(begin).Round(100*time.Millisecond))
	return nil
}

// probe registers an instance, and waits until every node has pushed it. That shows that the
// watchers have had the earlier pushes.
func (r *heartbeatRun) probe(ctx context.Context) (n int, err error) {
	n = r.probeCount
	r.probeCount++
	service, ip, port := r.probes.address(n)
	instance := url.Values{
		"namespaceId": {r.probes.namespaceID()}, "serviceName": {groupPrefix + service}, "ip": {ip}, "port": {strconv.Itoa(port)},
	}
	for _, w := range r.watchers {
		if _, err = w.client.Send(context.WithoutCancel(ctx), http.MethodPost, "/v1/ns/instance", instance); err == nil || ctx.Err() != nil {
			break
		}
	}
	if err != nil {
		return n, fmt.Errorf("register an instance: %w", err)
	}
	deadline := time.Now().Add(3 * r.interval)
	for _, w := range r.watchers {
		for _, listed := w.probe(n); !listed; _, listed = w.probe(n) {
			if time.Now().After(deadline) {
				w.noteGap(fmt.Errorf("a change was not pushed over %s within %v", w.transport(), 3*r.interval))
				break
			}
			if err := wake.Sleep(ctx, r.interval/500); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// measure lets the fleet send heartbeats for --time, and prints the figures.
func (r *heartbeatRun) measure(ctx context.Context, count int, stats *beatStats, silent int) error {
	meters := make([]*meter, len(r.server.addrs))
	for n, addr := range r.server.addrs {
		meters[n] = &meter{name: addr, client: r.server.client(addr)}
		defer meters[n].client.Close()
		if len(r.server.pids) == len(meters) {
			meters[n].pid = r.server.pids[n]
		}
	}
	meters = append(meters, &meter{name: "load generator", pid: os.Getpid()})
	sampleAll(ctx, meters)
	begin := time.Now()
	for last, killed := begin, !r.kill; last.Sub(begin) < r.Time; {
		if err := wake.Sleep(ctx, min(time.Until(last.Add(r.interval)), r.Time-time.Since(begin))); err != nil {
			return err
		}
		now, recent, t := time.Now(), r.clients.takeStats(), r.ledger.tally()
		fmt.Fprintf(r.progress, "%4.0f s: %.0f heartbeats/s, p99 %s; %d unhealthy, %d removed\n", now.Sub(begin).Seconds(),
			float64(recent.latency.TotalCount())/now.Sub(last).Seconds(), millis(recent.latency, 99), t.unhealthy, t.removed)
		stats.add(recent)
		last = now
		sampleAll(ctx, meters)
		if !killed && now.Sub(begin) >= r.Time/4 {
			killed = true
			if err := r.killLeader(ctx, begin); err != nil {
				return err
			}
		}
	}
	r.printFigures(count, time.Since(begin), *stats, meters)
	_, err := r.probe(ctx)
	for _, w := range r.watchers {
		if err != nil {
			w.noteGap(err)
		} else if healthy, _ := w.probe(silent); healthy {
			w.noteGap(errors.New("an instance without heartbeats stayed healthy: are health checks off, or the timeouts raised?"))
		}
	}
	stats.add(r.clients.takeStats())
	return nil
}

// killLeader kills the raft leader, after a last check of it.
func (r *heartbeatRun) killLeader(ctx context.Context, begin time.Time) error {
	if _, err := r.probe(ctx); err != nil {
		return err
	}
	for n, node := range r.server.cluster.Nodes {
		if m, _ := readMetrics(ctx, node.Addr); m[metricLeader] != 1 {
			continue
		}
		r.gaps = append(r.gaps, r.watchers[n].incomplete())
		r.watchers[n].stop()
		r.watchers = slices.Delete(r.watchers, n, n+1)
		node.Kill()
		fmt.Fprintf(r.out, "killed %s, the raft leader, after %v\n", node.Addr, time.Since(begin).Round(time.Second))
		return nil
	}
	return errors.New("cannot kill the raft leader: there is none")
}

func (r *heartbeatRun) row(name, format string, args ...any) {
	fmt.Fprintf(r.out, "  %-20s %s\n", name, fmt.Sprintf(format, args...))
}

func (r *heartbeatRun) printLatency(s beatStats) {
	r.row("latency", "p50 %s, p99 %s, worst %s", millis(s.latency, 50), millis(s.latency, 99), millis(s.latency, 100))
}

func (r *heartbeatRun) printFigures(count int, elapsed time.Duration, s beatStats, meters []*meter) {
	fmt.Fprintf(r.out, "%d instances for %.0f s\n", count, elapsed.Seconds())
	r.row("heartbeats", "%.0f/s; %d failed, %d skipped, %d retried", float64(s.latency.TotalCount())/elapsed.Seconds(),
		s.failed, s.late+s.behind, s.failovers)
	r.printLatency(s)
	for _, m := range meters {
		r.row(m.name, "%s", m)
	}
}
