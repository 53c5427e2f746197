package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
)

// errTooSlow marks a step in which heartbeats were late or failed, but no instance was wrong.
var errTooSlow = errors.New("the server did not keep up")

const (
	beatInterval = 5 * time.Second
	// minIntervals is the shortest run. It lets a server remove an instance even after a failover.
	minIntervals = 12
	// maxAddresses is the number of addresses in 10.0.0.0/8.
	maxAddresses = 1 << 24
	// maxPerService keeps a push within one datagram.
	maxPerService = 2000
)

// heartbeatBench finds out whether a server holds a number of 1.x instances.
type heartbeatBench struct {
	Options    // Instances is the total, and Connections is for each node
	perService int
	interval   time.Duration
	ramp, kill bool
	step       int
	pause      time.Duration
}

func heartbeatCommand() *cobra.Command {
	b := heartbeatBench{interval: beatInterval}
	c := &cobra.Command{
		Use:   "heartbeat",
		Short: "Find out how many 1.x instances a server or cluster holds",
		Long: "Registers instances that send a heartbeat every 5 s, as the 1.x Java client does, with the server's own timeouts.\n" +
			"Subscribes to all their services on every node, and counts the instances that were ever unhealthy or removed.\n" +
			"Prints that, the latency of heartbeats from their scheduled time, and the CPU and memory of each node.\n" +
			"With --pause it prints how long the instances take to recover from a mass timeout, and exits with 1 if that exceeds --time.\n" +
			"Without --server or --cluster it starts a temporary standalone server.\n\n" + workspaceHelp + "\n\n" +
			"Exit codes: 0 if the server held the instances, or --ramp found its capacity; 1 if an instance was wrong, a heartbeat\n" +
			"failed or took over 5 s, or after another error; 3 if the load generator fell behind, or a check was incomplete.",
		Example: "  nactor-bench heartbeat --instances 100000 --cluster --kill\n" +
			"  nactor-bench heartbeat --instances 100000 --cluster --pause 17s\n" +
			"  nactor-bench heartbeat --instances 50000 --ramp --server 127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868",
		SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := b.validate(); err != nil {
				return err
			}
			return b.onTarget(cmd.Context(), cmd.OutOrStdout(), progressOf(cmd), func(ctx context.Context, s target) error {
				return b.run(ctx, s, cmd.OutOrStdout(), cmd.ErrOrStderr())
			})
		},
	}
	b.targetFlags(c)
	f := c.Flags()
	f.IntSliceVar(&b.PIDs, "pid", nil, "process `id` of a local node, to report CPU and memory without its metrics; give one per address")
	f.IntVar(&b.Instances, "instances", 10_000, "number of instances")
	f.IntVar(&b.perService, "per-service", 100, "instances per service")
	f.IntVar(&b.Connections, "connections", 64, "most keep-alive connections to each node, which the instances share")
	f.DurationVar(&b.Time, "time", minIntervals*beatInterval, "how long all instances send heartbeats; at least 1m")
	f.BoolVar(&b.ramp, "ramp", false, "add instances after each --time, until one is wrongly unhealthy or removed")
	f.IntVar(&b.step, "step", 0, "instances that --ramp adds each time (default: half of those running)")
	f.BoolVar(&b.kill, "kill", false, "start three nodes, and kill the raft leader (SIGKILL) after a quarter of --time")
	f.DurationVar(&b.pause, "pause", 0, "stop all heartbeats for this long, and measure how soon afterwards all instances are healthy")
	return c
}

func (b *heartbeatBench) validate() error {
	switch {
	case b.Instances < 1 || b.Instances > maxAddresses:
		return fmt.Errorf("--instances must be between 1 and %d", maxAddresses)
	case b.perService < 1 || b.perService > maxPerService:
		return fmt.Errorf("--per-service must be between 1 and %d", maxPerService)
	case b.Connections < 1 || b.Connections > 50_000:
		return errors.New("--connections must be between 1 and 50000")
	case b.Time < minIntervals*b.interval:
		return errors.New("--time must be at least 1m: a server removes an instance only after 30 s, and later after a failover")
	case b.step < 0 || b.step > maxAddresses || b.step > 0 && !b.ramp:
		return fmt.Errorf("--step needs --ramp, and must be between 1 and %d", maxAddresses)
	case b.kill && len(b.Servers) > 0:
		return errors.New("--kill cannot be combined with --server: the benchmark kills only a node that it has started")
	case b.kill && b.ramp:
		return errors.New("--kill cannot be combined with --ramp: find the capacity first, then try a number of --instances")
	case b.pause < 0:
		return errors.New("--pause must not be negative")
	case b.pause > 0 && (b.kill || b.ramp):
		return errors.New("--pause cannot be combined with --kill or --ramp: run them one after the other")
	}
	b.Cluster = b.Cluster || b.kill
	return nil
}

// run measures one number of instances or, for a ramp, ever more.
func (b *heartbeatBench) run(ctx context.Context, s target, out, progress io.Writer) error {
	if err := checkFileLimit(b.Connections * len(s.addrs)); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	r := &heartbeatRun{heartbeatBench: b, server: s, out: out, progress: progress}
	defer r.stop(cancel)
	if err := r.start(ctx, cancel); err != nil {
		return err
	}
	if b.pause > 0 {
		err := r.measureRecovery(ctx)
		return firstError(context.Cause(ctx), err)
	}
	if !b.ramp {
		return r.hold(ctx, b.Instances)
	}
	return b.rampUp(out, func(count int) error { return r.hold(ctx, count) })
}

// rampUp holds ever more instances, until one is wrong or a step is inconclusive. The capacity is
// the last count before the server's first failure, which may be late heartbeats.
func (b *heartbeatBench) rampUp(out io.Writer, hold func(count int) error) error {
	held, exceeded := 0, 0
	for count := b.Instances; ; count += cmp.Or(b.step, (count+1)/2) {
		count = (count + b.perService - 1) / b.perService * b.perService // a step changes no earlier service
		err := fmt.Errorf("%w: there are no addresses for %d instances", errInconclusive, count)
		if count <= maxAddresses {
			err = hold(count)
		}
		_, wrong := errors.AsType[*wrongInstancesError](err)
		slow := errors.Is(err, errTooSlow)
		if exceeded == 0 && (wrong || slow) {
			exceeded = count
		}
		switch {
		case err == nil && exceeded == 0:
			held = count
		case err == nil:
		case held == 0 && exceeded > 0:
			return fmt.Errorf("%w; start with fewer --instances", err)
		case held == 0:
			return err
		case slow:
			fmt.Fprintln(out, err)
		case wrong:
			fmt.Fprintf(out, "%v\ncapacity: %d instances; %d were too many\n", err, held, exceeded)
			return nil
		case exceeded > 0:
			fmt.Fprintf(out, "%d instances were held, and %d were too many; the ramp ended before one was wrong\n", held, exceeded)
			return err
		default:
			fmt.Fprintf(out, "%d instances were held; the ramp ended before the server's limit\n", held)
			return err
		}
	}
}

// wrongInstancesError reports live instances that a server showed as unhealthy, or removed.
type wrongInstancesError struct{ tally }

func (e *wrongInstancesError) Error() string {
	return fmt.Sprintf("%d instances were wrongly unhealthy and %d wrongly removed; first %s", e.unhealthy, e.removed, e.first)
}

// verdict judges a step. whole includes its registrations, and steady does not. gaps says why the
// check is incomplete.
func (b *heartbeatBench) verdict(t tally, whole, steady beatStats, gaps error) error {
	wrong := t.first != ""
	switch {
	case wrong && (whole.behind == 0 || t.firstAt.Before(whole.behindSince.Add(b.interval))):
		return &wrongInstancesError{t}
	case wrong, steady.behind > 0:
		return fmt.Errorf("%w: the load generator fell behind and skipped %d heartbeats, which is not the server's fault; "+
			"give it a core or a machine of its own", errInconclusive, whole.behind)
	case steady.failed > 0:
		return errors.Join(fmt.Errorf("%w: %d heartbeats failed; first error: %w", errTooSlow, steady.failed, steady.firstErr), gaps)
	case steady.late > 0:
		const format = "%w: %d heartbeats had no response when the next was due; on a slow network, raise --connections"
		return errors.Join(fmt.Errorf(format, errTooSlow, steady.late), gaps)
	case gaps != nil:
		return fmt.Errorf("%w: %w", errInconclusive, gaps)
	}
	return nil
}
