package migrate

import (
	"bufio"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/migrate/bridge/handover"
	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient/admin"
)

func bridgeHandOverCommand() *cobra.Command {
	var server cli.Target
	var balancers []string
	var withLog bool
	c := &cobra.Command{
		Use:   "hand-over NODE...",
		Short: "Send all clients to the remote Nacos",
		Long: `For a rollback behind a load balancer, with the addresses of all Nacos 2.x nodes. Start
the bridge with --hand-over. This command copies the overrides. Once it prints "Ready",
switch the load balancer and press Enter. It then ends all client connections, and
deregisters each instance here as soon as its client has reached Nacos or stopped, so
that its copy hides no change there.

Only Nacos's naming-server.log shows the clients that deregister on the way. With --log,
the command first prints :PORT/PATH, and accepts that log there as "bridge follow-log" does.`,
		Example: "  nactor bridge hand-over 10.0.0.1:8848 10.0.0.2:8848 10.0.0.3:8848",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, addresses []string) error {
			remote, closeRemote := clientsOf(addresses)
			defer closeRemote()
			local := cli.NewClient(server.Address())
			defer local.Close()
			outlastCaller()
			o := handover.Options{
				Balancers: balancers,
				Connect: func(ctx context.Context, address string) *admin.Client {
					return cli.NewNodeClient(ctx, local.Address, address)
				},
				Input: bufio.NewReader(cmd.InOrStdin()),
				Ready: func() { fmt.Fprintln(cmd.OutOrStdout(), "Ready. Send new connections to Nacos, and press Enter.") },
				Warn:  warner(cmd),
			}
			if withLog {
				log, err := copies.ListenForLogs("", func() {})
				if err != nil {
					return err
				}
				defer log.Close()
				fmt.Fprintln(cmd.OutOrStdout(), log.Target)
				o.Log = log.Lines
			}
			left, err := handover.Run(cmd.Context(), local, remote, o)
			if left > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "%d instances were not seen at Nacos, and expire here.\n", left)
			}
			return err
		},
	}
	c.Flags().StringSliceVar(&balancers, "load-balancer", nil, "go on without Enter 5 s after these `addresses` first lead to Nacos, or 30 s if they do already")
	c.Flags().BoolVar(&withLog, "log", false, "accept Nacos's log on a free port")
	server.AddFlag(c)
	return c
}

func clientsOf(addresses []string) (nodes []*admin.Client, closeAll func()) {
	for _, address := range addresses {
		nodes = append(nodes, cli.NewClient(address))
	}
	return nodes, func() {
		for _, node := range nodes {
			node.Close()
		}
	}
}
