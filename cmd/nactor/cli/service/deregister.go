package service

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

func deregisterCommand() *cobra.Command {
	var s serviceScope
	return s.Command(&cobra.Command{
		Use:   "deregister SERVICE HOST:PORT",
		Short: "Remove a persistent instance",
		Long: `Removes a persistent instance, even if it is the last instance of its service. An ephemeral
instance would register again: to hide it from clients, use nactor instance offline.

Exits with 7 if the address has no persistent instance.`,
		Example: `  nactor instance deregister mysql 10.0.0.7:3306`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := naming.NewKey(s.Namespace, s.Group, args[0])
			if err != nil {
				return exit.With(exit.Usage, err)
			}
			host, port, err := ipaddr.SplitHostPort(args[1])
			if err != nil {
				return exit.With(exit.Usage, err)
			}
			list, err := s.instances(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			isThis := persistentAt(host, port)
			list = slices.DeleteFunc(list, func(in admin.Instance) bool { return !isThis(in) })
			if len(list) == 0 {
				return exit.NotFoundf("service %s has no persistent instance at %s: see nactor service show. "+
					"To hide an ephemeral instance, use nactor instance offline", args[0], args[1])
			}
			for _, in := range list { // in 1.x mode, an address can be in several clusters
				if err := s.Client().Deregister(cmd.Context(), key, in); err != nil {
					return err
				}
			}
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintf(w, "%s is deregistered from %s\n", cli.Cell(list[0].Address()), cli.Cell(key.Grouped()))
			})
		},
	})
}
