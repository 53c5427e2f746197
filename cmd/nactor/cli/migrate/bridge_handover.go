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
		Long: `Rolls back to a Nacos 2.x behind a load balancer. First start the bridge with
--hand-over, and then run this command with the addresses of all Nacos nodes.

The command copies the overrides (the online states, weights and metadata that operators
have set) to Nacos. Once it prints "Ready", point the load balancer at Nacos and press
Enter. The command then closes all client connections. It deregisters each instance from
Nactor as soon as its client has reached Nacos or stopped, so that the bridge's copy of
the instance does not hide later changes on Nacos.

If a client deregisters during the move, only Nacos's naming-server.log shows it. With
--log, the command first prints :PORT/PATH. Upload the log to that port and path, as for
"nactor bridge follow-log".`,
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
	c.Flags().StringSliceVar(&balancers, "load-balancer", nil, "do not wait for Enter: continue 5 s after these `addresses` begin to route to Nacos,\n"+
		"or after 30 s if they already route to Nacos")
	c.Flags().BoolVar(&withLog, "log", false, "receive Nacos's naming-server.log on a free port")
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
