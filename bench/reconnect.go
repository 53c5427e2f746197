package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"nactor/internal/localcluster"
	"nactor/internal/naming"
)

func reconnectCommand() *cobra.Command {
	fleet := Fleet{Prefix: "moved"}
	var limit time.Duration
	c := &cobra.Command{
		Use:   "reconnect",
		Short: "Benchmark how long the 2.x clients of a killed node take to register again",
		Long: "Starts three nodes on loopback in temporary directories and connects services × instances 2.x clients to one of\n" +
			"them. Each registers one instance and subscribes to another service. Then kills that node, and all clients at once\n" +
			"do the same on the other two. Fails if one of these misses an instance, then or when the old connections expire.",
		SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if fleet.Services < 1 || fleet.Instances < 1 || limit <= 0 {
				return errors.New("services, instances and limit must be positive")
			}
			return onCluster(cmd.Context(), fleet.Size(), limit, func(ctx context.Context, g *localCluster) error {
				return runReconnect(ctx, g, fleet, cmd.OutOrStdout())
			})
		},
	}
	f := c.Flags()
	f.IntVar(&fleet.Services, "services", 1000, "number of services")
	f.IntVar(&fleet.Instances, "instances", 10, "instances per service, each with its own client")
	f.DurationVar(&limit, "limit", 3*time.Minute, "timeout for the whole run")
	return c
}

func runReconnect(ctx context.Context, g *localCluster, fleet Fleet, out io.Writer) error {
	victim, survivors := g.Nodes[0], g.target().addrs[1:]
	clients, _, err := startApplications(ctx, fleet, []string{victim.Addr})
	if err != nil {
		return err
	}
	err = clients.serve(ctx, func() bool { return checkInstances(ctx, survivors, fleet.Size()) == nil })
	if err != nil {
		clients.close()
		return fmt.Errorf("wait until all nodes list all instances: %w", err)
	}
	killed := time.Now()
	victim.Kill()
	clients.close()

	// An instance that was not registered again disappears when its old connection expires.
	expired := func() bool { return time.Since(killed) > naming.ConnectionGrace+10*time.Second }
	group, ctx := errgroup.WithContext(ctx)
	checks := 0
	var checked atomic.Bool
	group.Go(func() error {
		defer checked.Store(true)
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for ; !expired(); checks++ {
			if err := checkInstances(ctx, survivors, fleet.Size()); err != nil {
				return fmt.Errorf("%v after the kill: %w", time.Since(killed).Round(time.Millisecond), err)
			}
			<-tick.C
		}
		return nil
	})
	group.Go(func() error {
		clients, registered, err := startApplications(ctx, fleet, survivors)
		if err != nil {
			return err
		}
		defer clients.close()
		fmt.Fprintf(out, "%s; %d clients registered again %v after their node was killed, and subscribed again after %v\n",
			machine(), fleet.Size(), registered.Sub(killed).Round(time.Millisecond), time.Since(killed).Round(time.Millisecond))
		return clients.serve(ctx, checked.Load)
	})
	if err := group.Wait(); err != nil {
		return err
	}
	fmt.Fprintf(out, "no instance was missing in %d checks of both nodes, over %v\n", checks, time.Since(killed).Round(time.Second))
	return nil
}

// startApplications connects a client for each instance. All register, then all subscribe to
// another service.
func startApplications(ctx context.Context, fleet Fleet, addrs []string) (clients *generator, registered time.Time, err error) {
	clients, err = newGenerator(ctx, overGRPC{}, addrs, fleet.Size())
	if err != nil {
		return nil, registered, err
	}
	// SDKs retry a failed registration.
	err = localcluster.Await(ctx, func() error { return clients.each(ctx, grpcSuccess, fleet.registerOverGRPC) })
	registered = time.Now()
	if err == nil {
		err = clients.each(ctx, grpcSuccess, func(i int) []byte { return fleet.subscribeOverGRPC(fleet.Name((i+1)%fleet.Services), true) })
	}
	if err != nil {
		clients.close()
		return nil, registered, err
	}
	return clients, registered, nil
}

// checkInstances returns an error unless each node has the given number of instances.
func checkInstances(ctx context.Context, addrs []string, want int) error {
	for _, addr := range addrs {
		var counts struct{ InstanceCount int }
		if err := getJSON(ctx, addr, "/v1/ns/operator/metrics?onlyStatus=false", &counts); err != nil {
			return err
		}
		if counts.InstanceCount != want {
			return fmt.Errorf("%s has %d of %d instances", addr, counts.InstanceCount, want)
		}
	}
	return nil
}
