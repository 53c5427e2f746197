package migrate

import (
	"errors"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/migrate/bridge/fence"
)

func bridgeFenceCommand() *cobra.Command {
	var server cli.Target
	c := &cobra.Command{
		Use:   "fence prepare|overrides|all",
		Short: "Make the remote Nacos reject persistent writes",
		Long: `Run this command at the end of a bridge with --take-over, so that the bridge's last sync
includes every write that the remote Nacos 2.x has acknowledged. Run the steps in this order:

  prepare    moves Nacos's raft leadership to the node that the bridge reads from
  overrides  makes Nacos reject all edits of instances
  all        also makes Nacos reject the writes of persistent instances

Only a restart of all Nacos nodes undoes the last two steps. Nacos 2.0 does not support
them, so with that version the command only prints a warning.`,
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		ValidArgs: []string{"prepare", "overrides", "all"},
		RunE: func(cmd *cobra.Command, args []string) error {
			body, err := cli.NewClient(server.Address()).BridgeStatus(cmd.Context())
			if err != nil {
				return err
			}
			status, err := body.Decode()
			if err != nil {
				return err
			}
			if !status.TakeOver {
				return exit.NotFoundf("no bridge with --take-over is running, so nothing was fenced")
			}
			nodes, closeNodes := clientsOf(status.Nodes())
			defer closeNodes()
			groups := []string{fence.Overrides}
			switch args[0] {
			case "prepare":
				return fence.Prepare(cmd.Context(), nodes)
			case "all":
				groups = append(groups, fence.Instances)
			}
			warn := warner(cmd)
			err = fence.Close(cmd.Context(), nodes, groups, warn)
			if errors.Is(err, fence.ErrUnsupported) {
				warn(errors.New("fence this version of Nacos, so writes to its /v2 API can be lost from now on"))
				return nil
			}
			return err
		},
	}
	server.AddFlag(c)
	return c
}
