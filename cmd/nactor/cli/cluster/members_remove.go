package cluster

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/sys/ipaddr"
)

func removeMemberCommand() *cobra.Command {
	var server cli.Target
	var yes bool
	c := &cobra.Command{
		Use:   "remove ip:port|id",
		Short: "Permanently remove a dead node from the cluster",
		Long: `Removes a node that will never come back, so that the other nodes and the upgrade
stop waiting for it. The request is rejected while the node is alive, or while too
few other nodes respond.

Afterwards, start a new node with an empty home at the same address, or delete the address
from the member lists: conf/cluster.conf, nacos.member.list or -c. The removed node is
listed as DOWN until it is replaced, or the other nodes restart.

To shrink a cluster from two nodes to one, keep both nodes running, because one node of
two is not a quorum. Point --server at the node that you remove. That node then exits.

A removed node cannot rejoin with its data. Start it with --replace-node to join as
a new node.`,
		Example: `  nactor members remove 10.0.0.3:8848 --yes`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, name := cli.NewClient(server.Address()), args[0]
			if !yes {
				state, err := memberState(cmd, c, name)
				if err != nil {
					return err
				}
				return exit.With(exit.Usage, fmt.Errorf("%s is %s; it may only be slow, or unreachable. "+
					"If it will never come back with its data, repeat this with --yes", cli.Sanitize(name), state))
			}
			if err := c.RemoveMember(cmd.Context(), name); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s was removed permanently. Start a node with an empty home at its address,\n"+
				"or delete it from the member lists of the others: conf/cluster.conf, nacos.member.list or -c.\n",
				cli.Sanitize(name))
			return nil
		},
	}
	server.AddFlag(c)
	c.Flags().BoolVarP(&yes, "yes", "y", false, "confirm that the node will never come back with its data")
	return c
}

// memberState returns the state of the named member, as reported by the server that c connects to.
func memberState(cmd *cobra.Command, c *admin.Client, name string) (string, error) {
	members, err := c.Members(cmd.Context())
	if err != nil {
		return "", err
	}
	for _, m := range members {
		if ipaddr.SameHostPort(m.Address, name) {
			return cli.Sanitize(string(m.State)), nil
		}
	}
	return "", errors.New("no member has that address: see nactor members; to remove a node by ID, add --yes")
}
