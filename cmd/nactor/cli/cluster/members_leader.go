package cluster

import (
	"fmt"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
)

func transferLeaderCommand() *cobra.Command {
	var server cli.Target
	c := &cobra.Command{
		Use:   "transfer-leader ip:port|id",
		Short: "Make a node the raft leader",
		Long: `Moves the raft leadership to a node, and returns once that node leads. Persistent writes
wait meanwhile. The node must be ready, and a voting member of the raft group. A node that
is marked with nactor.cluster.remote is accepted only if no other node can lead. The node
leads until the next election.`,
		Example: `  nactor members transfer-leader 10.0.0.2:8848`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cli.NewClient(server.Address()).TransferLeader(cmd.Context(), args[0]); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s is the leader\n", cli.Sanitize(args[0]))
			return nil
		},
	}
	server.AddFlag(c)
	return c
}
