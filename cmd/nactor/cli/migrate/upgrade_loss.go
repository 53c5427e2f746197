package migrate

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/naming/switchover"
)

func upgradeAcceptLossCommand() *cobra.Command {
	var server cli.Target
	var limit twinsLimit
	var all bool
	c := &cobra.Command{
		Use:   "accept-loss",
		Short: "Let the switch to 2.0 hide instances whose ip:port is in several clusters",
		Long: `Nacos 1.x allows one ip:port in several clusters of a service; 2.0 lists it in only
one cluster, and hides the other instances. The switch to 2.0 waits while it would hide
an instance, and "nactor upgrade status" names all such instances.

This command lets the next switch hide the instances that exist now. Instances that
appear later block the switch again, unless you add --all. Hidden instances are not
deleted: a downgrade lists them again.`,
		Example: `  nactor upgrade status         # see what would be hidden
  nactor upgrade accept-loss`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			loss, err := cli.NewClient(server.Address()).AcceptLoss(cmd.Context(), all, limit.n)
			if err != nil {
				return err
			}
			if all {
				fmt.Fprintln(cmd.OutOrStdout(), "the next switch waits for no instance that it would hide")
			} else if loss.Instances == 0 {
				fmt.Fprintln(cmd.OutOrStdout(), "nothing to accept: the switch would hide no instance")
			}
			printLoss(cmd.OutOrStdout(), switchover.V1, loss)
			return nil
		},
	}
	server.AddFlag(c)
	limit.addFlag(c)
	c.Flags().BoolVar(&all, "all", false, "also accept instances that are registered between now and the switch")
	return c
}

// twinsLimit is the flag for how many of the addresses that 2.0 hides are listed.
type twinsLimit struct{ n uint }

func (l *twinsLimit) addFlag(c *cobra.Command) {
	c.Flags().UintVar(&l.n, "limit", 100, "list at most this `number` of addresses that are in several clusters")
}

// printLoss prints the instances that 2.0 hides, or will hide.
func printLoss(w io.Writer, mode switchover.Mode, loss switchover.Loss) {
	switch {
	case loss.Instances == 0:
		return
	case mode == switchover.V2:
		fmt.Fprintf(w, "instances that 2.0 hides until a downgrade: %d; deregistering an ip:port removes it in all clusters\n", loss.Instances)
	case loss.Blocking == 0:
		fmt.Fprintf(w, "instances that the switch may hide: %d\n", loss.Instances)
	default:
		fmt.Fprintf(w, "instances that the switch would hide: %d; it waits for %d of them\n", loss.Instances, loss.Blocking)
	}
	unlisted := loss.Instances
	for _, t := range loss.Twins {
		note := ""
		if loss.Blocking > 0 && !t.Blocking {
			note = " (accepted)"
		}
		fmt.Fprintf(w, "  %s  %s%s\n", cli.Sanitize(t.Service), cli.Sanitize(t.Text), note)
		unlisted -= len(t.Hidden)
	}
	if unlisted > 0 {
		fmt.Fprintf(w, "  %d not listed: raise --limit, or log in as a user who may read their services\n", unlisted)
	}
	if loss.Remedy != "" {
		fmt.Fprintf(w, "  → %s\n", cli.Sanitize(loss.Remedy))
	}
}
