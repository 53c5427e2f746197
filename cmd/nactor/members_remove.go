package main

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// leavePath is where nodes are removed for good.
const leavePath = "/v1/core/cluster/server/leave"

func removeMemberCommand() *cobra.Command {
	var server target
	var yes bool
	c := &cobra.Command{
		Use:   "remove ip:port|id",
		Short: "Remove a dead node for good",
		Long: "Removes a node that will never come back. The other nodes, and an upgrade, no longer wait for it.\n" +
			"The server refuses this while the node is alive, or while too few of the others answer. Remove the\n" +
			"node from conf/cluster.conf on the other nodes too.\n\n" +
			"To go from two nodes to one, keep both running, as one of two is no quorum, and name the node that is to\n" +
			"go with --server as well. It then exits.\n\n" +
			"A removed node cannot come back with its data. Started with --replace-node it joins as a new one.",
		Example: "  nactor members remove 10.0.0.3:8848 --yes",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, name := newClient(server.address()), args[0]
			if !yes {
				state, err := stateOf(cmd, c, name)
				if err != nil {
					return err
				}
				return &coded{exitUsage, fmt.Errorf("%s is %s; it may only be slow, or not reachable. "+
					"If it will never come back with its data, repeat this with --yes", plain(name), state)}
			}
			if _, err := c.post(cmd.Context(), leavePath, []string{name}); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s is removed for good; remove it from conf/cluster.conf on the other nodes too\n", plain(name))
			return nil
		},
	}
	server.flag(c)
	c.Flags().BoolVar(&yes, "yes", false, "the node will never come back with its data")
	return c
}

// stateOf returns how a server sees another node.
func stateOf(cmd *cobra.Command, c *client, name string) (string, error) {
	body, err := c.get(cmd.Context(), "/v1/core/cluster/nodes", nil)
	if err != nil {
		return "", err
	}
	var answer struct {
		Data []struct{ Address, State string }
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return "", fmt.Errorf("the answer is not a list of members: %w", err)
	}
	for _, m := range answer.Data {
		if m.Address == name {
			return plain(m.State), nil
		}
	}
	return "", errors.New("no member has that address: see nactor members; an id needs --yes")
}
