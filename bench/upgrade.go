package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"nactor/internal/naming/switchover"
)

// upgradeOptions are the settings of the benchmark of the upgrade. Services are those of each of the
// clusters whose rates are compared.
type upgradeOptions struct {
	Options
	Large int           // services of the cluster whose memory is measured
	Moved int           // services of the cluster that switches
	Flips int           // switches that are timed
	Limit time.Duration // of the whole run
}

func upgradeCommand() *cobra.Command {
	o := upgradeOptions{}
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Measure what the way back to 1.X costs, and how long a switch takes",
		Long: "Starts clusters of three nodes on loopback in temporary homes and measures, one after the other:\n" +
			"  rates   with double write and without, in turns\n" +
			"  switch  nodes of 1.4.2 are replaced one by one: the time from the last one until all serve by 2.0\n" +
			"  memory  of all nodes before and after double write is closed",
		Hidden: true, SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runUpgrade(cmd.Context(), o, cmd.OutOrStdout(), progressOf(cmd))
		},
	}
	f := c.Flags()
	f.IntVar(&o.Services, "services", 3000, "number of services in each of the clusters whose rates are compared; 0: no rates")
	f.IntVar(&o.Large, "large", 20_000, "number of services in the cluster whose memory is measured; 0: no memory")
	f.IntVar(&o.Moved, "moved", 300, "number of services in the cluster that switches")
	f.IntVar(&o.Flips, "flips", 3, "switches that are timed; 0: none")
	f.IntVar(&o.Instances, "instances", 5, "instances a service")
	f.IntVar(&o.Connections, "connections", 48, "keep-alive connections")
	f.IntVar(&o.Rounds, "rounds", 6, "turns; the median ratio counts")
	f.DurationVar(&o.Time, "time", time.Second, "length of one measurement")
	f.DurationVar(&o.Limit, "limit", 5*time.Minute, "end after this time, come what may")
	return c
}

func runUpgrade(ctx context.Context, o upgradeOptions, out, progress io.Writer) error {
	if o.Services < 0 || o.Large < 0 || o.Flips < 0 || o.Moved < 1 || o.Instances < 1 || o.Connections < 1 || o.Rounds < 1 || o.Time <= 0 || o.Limit <= 0 {
		return errors.New("moved, instances, connections, rounds, time and limit must be positive, nothing may be negative")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.Limit, fmt.Errorf("the limit of %v is over", o.Limit))
	defer cancel()
	home, err := os.MkdirTemp("", "nactor-bench-")
	if err != nil {
		return fmt.Errorf("make homes for the servers: %w", err)
	}
	defer os.RemoveAll(home)
	for _, part := range []struct {
		name     string
		services int
		run      func(context.Context, string, *track) error
	}{
		{"rates", o.Services, doubleWriteRates},
		{"switch", min(o.Flips, 1) * o.Moved, func(ctx context.Context, home string, t *track) error { return timeSwitches(ctx, home, t, o.Flips) }},
		{"memory", o.Large, doubleWriteMemory},
	} {
		if part.services == 0 {
			continue
		}
		t := &track{Options: o.Options, fleet: Fleet{Services: part.services, Instances: o.Instances, Prefix: "bench", Patient: true}, out: out, progress: progress}
		t.Services = part.services
		err := part.run(ctx, home, t)
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		} else if err == nil && t.failed > 0 {
			err = fmt.Errorf("%d requests failed, the first with: %w", t.failed, t.first)
		}
		if err != nil {
			return fmt.Errorf("measure %s: %w", part.name, err)
		}
	}
	return nil
}

// checkOften makes a cluster switch soon.
var checkOften = []string{"--set", "nactor.upgrade.check-interval=500"}

// as142 are arguments of a node of 1.X.
var as142 = []string{"--as-version", "1.4.2"}

// fill starts a cluster that serves by 2.0, and registers the fleet.
func (t *track) fill(ctx context.Context, g *group, double bool) error {
	if err := g.start(ctx); err != nil {
		return err
	}
	if err := g.serves2(ctx, double); err != nil {
		return err
	}
	return t.registerAll(ctx, g.members[0].addr)
}

func doubleWriteRates(ctx context.Context, home string, t *track) error {
	double, err := newGroup("double", home, checkOften...)
	if err != nil {
		return err
	}
	defer double.end()
	single, err := newGroup("single", home, without1X...)
	if err != nil {
		return err
	}
	defer single.end()
	if err := errors.Join(t.fill(ctx, double, true), t.fill(ctx, single, false)); err != nil {
		return err
	}
	fmt.Fprintf(t.out, contrastRow, "double write", "without/s", "with/s", "ratio", "CPU µs", "with")
	for _, c := range []contest{{name: "light beat", request: t.fleet.LightBeat}, {name: "beat with instance", request: t.fleet.Beat}, {name: "register", request: t.fleet.Register}} {
		request := prebuilt(min(t.fleet.Size(), requestsKept), c.request)
		if err := t.contrast(ctx, c.name, side{single, request}, side{double, request}); err != nil {
			return err
		}
	}
	return nil
}

// timeSwitches takes a cluster from 1.X to 2.0 node by node, and then back and up again.
func timeSwitches(ctx context.Context, home string, t *track, flips int) error {
	g, err := newGroup("switch", home, append(checkOften, as142...)...)
	if err != nil {
		return err
	}
	defer g.end()
	if err := g.start(ctx); err != nil {
		return err
	}
	if err := t.registerAll(ctx, g.members[0].addr); err != nil {
		return err
	}
	replaced := g.members
	for n := range flips {
		if n > 0 {
			replaced = g.members[n%nodes:][:1]
			if err := replaced[0].replace(ctx, g.args); err != nil {
				return err
			}
			if err := g.serves(ctx, switchover.V1, true); err != nil {
				return err
			}
		}
		for _, m := range replaced {
			if err := m.replace(ctx, checkOften); err != nil {
				return err
			}
		}
		begin := time.Now()
		if err := g.serves2(ctx, true); err != nil {
			return err
		}
		fmt.Fprintf(t.out, "switch %d: all nodes serve by 2.0 %v after the last one was replaced\n", n+1, time.Since(begin).Round(time.Millisecond))
	}
	return nil
}

func doubleWriteMemory(ctx context.Context, home string, t *track) error {
	g, err := newGroup("memory", home, checkOften...)
	if err != nil {
		return err
	}
	defer g.end()
	if err := t.fill(ctx, g, true); err != nil {
		return err
	}
	show := func(when string) error {
		var sum Usage
		for _, m := range g.members {
			u, err := SettledUsage(ctx, m.addr)
			if err != nil {
				return err
			}
			sum.Heap, sum.Resident = sum.Heap+u.Heap, sum.Resident+u.Resident
		}
		fmt.Fprintf(t.out, "%d nodes, double write %s: heap %.1f MiB, resident %.1f MiB\n", nodes, when, mib(sum.Heap), mib(sum.Resident))
		return nil
	}
	if err := show("on"); err != nil {
		return err
	}
	if err := closeDoubleWrite(ctx, g.members[0].addr); err != nil {
		return err
	}
	if err := g.serves2(ctx, false); err != nil {
		return err
	}
	return show("closed")
}

func closeDoubleWrite(ctx context.Context, addr string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+addr+"/nacos/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false", nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("close double write: status %d", resp.StatusCode)
	}
	return nil
}
