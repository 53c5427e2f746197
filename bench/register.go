package bench

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
)

// maxRegistrations limits the requests, which are built in advance.
const maxRegistrations = 2_000_000

func registerCommand() *cobra.Command {
	var o Options
	var dubbo bool
	c := &cobra.Command{
		Use:   "register",
		Short: "Benchmark new and repeated HTTP registrations, in a few seconds",
		Long: "Registers ephemeral instances over HTTP as fast as the server acknowledges them, ten in each service. Then registers\n" +
			"the same instances again. Without --server or --cluster it starts a temporary standalone server.\n" +
			"The connections are spread evenly over the nodes of a cluster. Without --dubbo, all instances have the same two keys\n" +
			"of metadata.\n\n" + workspaceHelp,
		Example: "  nactor-bench register --cluster --dubbo\n" +
			"  nactor-bench register --dubbo --server 127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868",
		SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Connections < 1 || o.Instances < 1 || o.Instances > maxRegistrations {
				return fmt.Errorf("--connections must be positive, and --instances between 1 and %d", maxRegistrations)
			}
			return o.onTarget(cmd.Context(), cmd.OutOrStdout(), progressOf(cmd), func(ctx context.Context, s target) error {
				return runRegistrations(ctx, o, dubbo, s, cmd.OutOrStdout())
			})
		},
	}
	o.targetFlags(c)
	c.Flags().IntVar(&o.Instances, "instances", 100_000, "number of instances")
	c.Flags().IntVar(&o.Connections, "connections", 64, "keep-alive connections, each with one request in flight")
	c.Flags().BoolVar(&dubbo, "dubbo", false, "give each instance its own metadata, as a Dubbo provider has: 21 keys, about 600 bytes")
	return c
}

func runRegistrations(ctx context.Context, o Options, dubbo bool, s target, out io.Writer) error {
	const perService = 10
	fleet := s.place(Fleet{
		Services: (o.Instances + perService - 1) / perService, Instances: perService, Prefix: newRunID(), LongTTL: true, OwnAddresses: true,
		Dubbo: dubbo,
	})
	if err := checkFileLimit(o.Connections); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s; %s, %d connections, %d services\n", machine(), s.describe(), o.Connections, fleet.Services)
	requests := build(o.Instances, s.authorized(overHTTP{}, fleet.Register))
	g, err := newGenerator(ctx, overHTTP{}, s.addrs, o.Connections)
	if err != nil {
		return err
	}
	defer g.close()
	for _, kind := range []string{"new", "repeated"} {
		result, err := g.run(ctx, workload{requests: requests, success: "ok", once: true})
		s.workspace.claimInstances(fleet, g.reached())
		if err != nil {
			return err
		}
		if result.Errors > 0 {
			return fmt.Errorf("%d %s registrations failed; first error: %w", result.Errors, kind, result.FirstError)
		}
		fmt.Fprintf(out, "%d %-23s %6.0f/s in %v, p50 %s, p99 %s\n", result.Requests, kind+" registrations:", result.Rate(),
			result.Elapsed.Round(100*time.Millisecond), millis(result.Latency, 50), millis(result.Latency, 99))
	}
	return nil
}
