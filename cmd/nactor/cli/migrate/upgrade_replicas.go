package migrate

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	api "nactor/internal/nacosclient"
)

func upgradeRepairReplicasCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "repair-replicas NODE...",
		Short: "Keep Nacos 2.1.2 to 2.2 from dropping clients that have just connected",
		Long: `Three minutes after a client has connected, the other nodes of a Nacos 2.1.2 to 2.2
cluster can drop the client's instances for some seconds, and later delete the values that
operators have set on them. Run this command within those three minutes, with the
addresses of all Nacos nodes. It must also reach their port 9849. It changes no instance.
"nactor upgrade return" makes the same repair automatically.`,
		Example: "  nactor upgrade repair-replicas 10.0.0.1:8848 10.0.0.2:8848 10.0.0.3:8848",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, nodes []string) error {
			outcome, err := repairReplicas(cmd.Context(), nodes)
			if err == nil {
				fmt.Fprintln(cmd.OutOrStdout(), outcome)
			}
			return err
		},
	}
}

func repairReplicas(ctx context.Context, nodes []string) (outcome string, err error) {
	members := map[string]*api.Client{}
	for _, node := range nodes {
		c := cli.NewClient(node)
		defer c.Close()
		state, err := c.State(ctx)
		if err != nil {
			return "", err
		}
		if state.Standalone || !api.HasStaleReplicas(state.Version) {
			return fmt.Sprintf("This Nacos %s needs no repair.", cli.Sanitize(state.Version)), nil
		}
		member, err := c.MemberAddress(ctx)
		if err != nil {
			return "", c.WithLoginHint(err)
		}
		members[member] = c.Client
	}
	repaired, err := api.RepairReplicas(ctx, members)
	return fmt.Sprintf("Repaired %d replicas.", repaired), err
}
