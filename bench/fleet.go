package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/spf13/cobra"

	"nactor/internal/sys/wake"
)

// fleetBench measures what a fleet of 2.x clients costs a cluster, and how soon they get a change.
type fleetBench struct {
	fleetPlan
	given       Options // only what selects servers
	time, limit time.Duration
}

func fleetCommand() *cobra.Command {
	var b fleetBench
	c := &cobra.Command{
		Use:   "fleet",
		Short: "Benchmark push latency, CPU time and memory with thousands of 2.x clients",
		Long: "Connects 2.x clients to all nodes. Each registers one instance, subscribes to other services, listens to a config,\n" +
			"accepts gzip, acknowledges pushes and sends health checks. Then instances change at a steady rate, each at most once.\n" +
			"Without --server it starts three nodes in temporary directories. Given servers, including Nacos, take turns:\n\n" +
			"  nactor-bench fleet --server other=127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868 --pid 4711,4712,4713\n\n" +
			"Memory is measured as growth, so start them afresh. Fails if a subscriber misses a change.\n\n" + workspaceHelp,
		SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return b.run(cmd) },
	}
	f := c.Flags()
	f.StringArrayVar(&b.given.Servers, "server", nil, "`host:port,...` of the nodes of a running cluster, or name=host:port,...; repeatable")
	f.IntSliceVar(&b.given.PIDs, "pid", nil, "process `id` of a local node, to report CPU time and memory; give one per address")
	b.given.workspaceFlags(c)
	f.IntVar(&b.Clients, "clients", 5000, "number of clients")
	f.IntVar(&b.Services, "services", 250, "number of services")
	f.IntVar(&b.Subscriptions, "subscriptions", 5, "services that each client subscribes to")
	f.IntVar(&b.Rate, "rate", 50, "changes per second")
	f.DurationVar(&b.HealthCheckInterval, "health-check-interval", healthCheckInterval, "silence after which a client sends a health check")
	f.DurationVar(&b.time, "time", 20*time.Second, "duration of the changes; the idle phases take half as long")
	f.DurationVar(&b.limit, "limit", 10*time.Minute, "timeout for each server")
	return c
}

func (b *fleetBench) run(cmd *cobra.Command) error {
	if min(b.Clients, b.Services, b.Subscriptions, b.Rate) < 1 || min(b.time, b.limit) <= 0 {
		return errors.New("clients, services, subscriptions, rate, time and limit must be positive")
	}
	if b.HealthCheckInterval < time.Second {
		return errors.New("--health-check-interval must be at least 1s")
	}
	if b.Subscriptions > b.Services {
		return fmt.Errorf("a client cannot subscribe to %d of %d services: lower --subscriptions", b.Subscriptions, b.Services)
	}
	b.Changes = min(max(1, int(b.time.Seconds()*float64(b.Rate))), b.Clients)
	b.Prefix = newRunID()
	servers, err := b.given.servers()
	if err != nil {
		return err
	}
	var results []fleetResult
	measure := func(ctx context.Context, s target) error {
		r, err := b.measure(ctx, s, progressOf(cmd))
		if err != nil {
			return fmt.Errorf("run the fleet on %s: %w", s.name, err)
		}
		results = append(results, r)
		return nil
	}
	if len(servers) == 0 {
		err = onCluster(cmd.Context(), b.Clients/clusterSize, b.limit, func(ctx context.Context, g *localCluster) error {
			return measure(ctx, g.target())
		})
	}
	for _, s := range servers {
		if cmd.Context().Err() != nil {
			err = firstError(err, context.Cause(cmd.Context()))
			break
		}
		ctx, cancel := withLimit(cmd.Context(), b.limit)
		err = errors.Join(err, b.given.inWorkspace(ctx, s, cmd.OutOrStdout(), progressOf(cmd), measure))
		cancel()
	}
	for _, r := range results {
		if r.missed > 0 {
			err = errors.Join(err, fmt.Errorf("subscribers of %s missed %d changes", r.name, r.missed))
		}
	}
	if len(results) > 0 {
		err = errors.Join(err, b.print(cmd.OutOrStdout(), results))
	}
	return err
}

// fleetResult holds the figures of one server.
type fleetResult struct {
	target
	empty, registered, idle, changing phase
	latency                           *hdrhistogram.Histogram // in µs
	pushes, checks, missed            int
	pushBytes                         int64 // of their gRPC messages, as sent
}

// phase is what all nodes together used during a part of the run.
type phase struct {
	elapsed, cpu time.Duration
	memory       int64 // resident at its end, in bytes
}

func (p phase) cores() float64 { return p.cpu.Seconds() / p.elapsed.Seconds() }

func (b *fleetBench) measure(ctx context.Context, s target, progress io.Writer) (r fleetResult, err error) {
	defer fmt.Fprint(progress, "\r\033[K")
	r = fleetResult{target: s, latency: histogram()}
	b.Namespace, b.Token = s.namespace, s.accessToken()
	s.workspace.claimInstances(b.instances(), b.Clients)
	workers, err := startFleetWorkers(ctx, b.fleetPlan, s.addrs)
	defer workers.stop()
	if err != nil {
		return r, err
	}
	do := func(step fleetStep) func() error {
		return func() error { _, err := workers.do(step); return err }
	}
	rest := func() error { return wake.Sleep(ctx, b.time/2) }
	settle := func() error { return wake.Sleep(ctx, b.time/4) }
	change := func() error {
		reports, err := workers.do(stepChange)
		for _, report := range reports {
			r.pushes, r.checks, r.missed = r.pushes+report.Pushes, r.checks+report.Checks, r.missed+report.Missed
			r.pushBytes += report.PushBytes
			r.latency.Merge(hdrhistogram.Import(report.Latency))
		}
		return err
	}
	for _, p := range []struct {
		name string
		run  func() error
		into *phase
	}{
		{"settling", settle, nil},
		{"at rest", rest, &r.empty},
		{"registering", do(stepRegister), nil},
		{"registered", rest, &r.registered},
		{"publishing configs", func() error { return b.publish(ctx, s) }, nil},
		{"subscribing", do(stepSubscribe), nil},
		{"settling", settle, nil}, // a push follows each subscription
		{"idle", rest, &r.idle},
		{"changing", change, &r.changing},
	} {
		fmt.Fprintf(progress, "\r\033[K%s: %s ", s.name, p.name)
		begin, before := time.Now(), s.cpuTime()
		if err := p.run(); err != nil {
			return r, fmt.Errorf("%s: %w", p.name, firstError(context.Cause(ctx), err))
		}
		if p.into != nil {
			*p.into = phase{elapsed: time.Since(begin), cpu: s.cpuTime() - before}
			for _, pid := range s.pids {
				p.into.memory += residentMemory(pid)
			}
		}
	}
	return r, nil
}

// publish publishes a config for each service.
func (b *fleetBench) publish(ctx context.Context, s target) error {
	g, err := newGenerator(ctx, overGRPC{}, s.addrs, len(s.addrs))
	if err != nil {
		return err
	}
	defer g.close()
	f := b.instances()
	s.workspace.claimConfigs(b.Services, f.Name)
	requests := build(b.Services, s.authorized(overGRPC{}, func(i int) []byte { return f.publishOverGRPC(f.Name(i), configContent(i)) }))
	return g.runAll(ctx, workload{requests: requests, success: grpcSuccess, once: true})
}

func (b *fleetBench) print(out io.Writer, results []fleetResult) error {
	fmt.Fprintf(out, "%s; %d clients, %d services, %d subscriptions each; %d changes at %d per second\n",
		machine(), b.Clients, b.Services, b.Subscriptions, b.Changes, b.Rate)
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	row := func(name string, cell func(fleetResult) string) {
		fmt.Fprint(w, name)
		for _, r := range results {
			fmt.Fprint(w, "\t", cell(r))
		}
		fmt.Fprintln(w)
	}
	latency := func(name string, percentile float64) {
		row(name, func(r fleetResult) string { return millis(r.latency, percentile) })
	}
	usage := func(name, format string, value func(fleetResult) float64) {
		row(name, func(r fleetResult) string {
			if len(r.pids) < len(r.addrs) {
				return "-"
			}
			return fmt.Sprintf(format, value(r))
		})
	}
	cpuPer := func(r fleetResult, n int64) float64 {
		return float64(r.changing.cpu.Microseconds()) / float64(max(n, 1))
	}
	perClient := func(from, to phase) float64 { return float64(to.memory-from.memory) / 1024 / float64(b.Clients) }
	row("", func(r fleetResult) string { return r.name })
	latency("from a change to its push, p50", 50)
	latency("  p99", 99)
	latency("  worst", 100)
	row("pushes", func(r fleetResult) string { return fmt.Sprint(r.pushes) })
	row("health checks meanwhile", func(r fleetResult) string { return fmt.Sprint(r.checks) })
	row("missed changes", func(r fleetResult) string { return fmt.Sprint(r.missed) })
	row("bytes per push", func(r fleetResult) string { return fmt.Sprint(r.pushBytes / int64(max(r.pushes, 1))) })
	row("  all pushes", func(r fleetResult) string { return fmt.Sprintf("%.1f MiB", mib(r.pushBytes)) })
	usage("share of a core: no clients", "%.1f %%", func(r fleetResult) float64 { return 100 * r.empty.cores() })
	usage("  idle fleet", "%.1f %%", func(r fleetResult) float64 { return 100 * r.idle.cores() })
	usage("  during changes", "%.1f %%", func(r fleetResult) float64 { return 100 * r.changing.cores() })
	usage("CPU time per push", "%.0f µs", func(r fleetResult) float64 { return cpuPer(r, int64(r.pushes)) })
	usage("  per change and subscriber", "%.0f µs", func(r fleetResult) float64 { return cpuPer(r, r.latency.TotalCount()) })
	usage("memory: no clients", "%.0f MiB", func(r fleetResult) float64 { return mib(r.empty.memory) })
	usage("  after the changes", "%.0f MiB", func(r fleetResult) float64 { return mib(r.changing.memory) })
	usage("memory per client: registered", "%.0f KiB", func(r fleetResult) float64 { return perClient(r.empty, r.registered) })
	usage("  after the changes", "%.0f KiB", func(r fleetResult) float64 { return perClient(r.empty, r.changing) })
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(out, "latency ends at the subscriber's socket; CPU time and resident memory are the sum of all nodes, whatever they do")
	return nil
}
