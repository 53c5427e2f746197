package service

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/sys/ipaddr"
)

// InstanceCommand returns nactor instance.
func InstanceCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "instance",
		Short: "Register instances, take them offline, and remove overrides",
		Long: `An override is an online state, a weight or metadata that an operator has set for an
instance. It takes precedence over the value that the application registers.`,
		Example: `  # In one service
  nactor instance offline orders 10.0.0.5:8080 -g SHOP

  # In all services of a host
  nactor instance drain 10.0.0.5`,
	}
	c.AddCommand(
		registerCommand(),
		deregisterCommand(),
		setEnabledCommand(false, &cobra.Command{
			Use:   "offline SERVICE ADDRESS...",
			Short: "Hide instances from clients",
			Long: `Hides instances from clients. They stay registered. An ADDRESS is ip:port,
[ipv6]:port, or an IP address for all of its ports. For all services of a host,
see nactor instance drain.

Exits with 7 if an address has no instance. Without --force, exits with 8 if clients
would be left without a healthy instance.`,
			Example: `  nactor instance offline orders 10.0.0.5:8080 -g SHOP`,
		}),
		setEnabledCommand(true, &cobra.Command{
			Use:   "online SERVICE ADDRESS...",
			Short: "Show offline instances to clients again",
			Long: `Shows offline instances to clients again. If the application registered the instance as
online, the application controls its online state again. If the application registered it
as offline, the instance is forced online until you run nactor instance reset.`,
			Example: `  nactor instance online orders 10.0.0.5:8080 -g SHOP`,
		}),
		drainCommand(),
		undrainCommand(),
		resetCommand(),
	)
	return c
}

func setEnabledCommand(enabled bool, c *cobra.Command) *cobra.Command {
	var s serviceScope
	var force bool
	c.Args = cobra.MinimumNArgs(2)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		rest, err := s.instances(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		var selected []admin.Instance
		for _, address := range args[1:] {
			matches := func(in admin.Instance) bool { return ipaddr.Names(address, in.IP, in.Port) }
			rest = slices.DeleteFunc(rest, func(in admin.Instance) bool {
				if matches(in) {
					selected = append(selected, in)
				}
				return matches(in)
			})
			if !slices.ContainsFunc(selected, matches) {
				return exit.NotFoundf("service %s has no instance at %s, so nothing was changed: see nactor service show", args[0], address)
			}
		}
		serving := admin.Instance.Serving
		if !enabled && !force && slices.ContainsFunc(selected, serving) && !slices.ContainsFunc(rest, serving) {
			return exit.Conflictf("service %s would have no healthy instance left, so nothing was changed: add --force to continue", args[0])
		}
		for i, in := range selected {
			if err := s.Client().SetEnabled(cmd.Context(), s.Namespace, s.grouped(args[0]), in, enabled); err != nil {
				return fmt.Errorf("change %s, after %d of %d instances: %w", cli.Cell(in.Address()), i, len(selected), err)
			}
			selected[i].Enabled = enabled
		}
		return s.Print(cmd, selected, func(w io.Writer) {
			for _, in := range selected {
				fmt.Fprintf(w, "%s is %s\n", cli.Cell(in.Address()), cmd.Name())
			}
		})
	}
	if !enabled {
		c.Flags().BoolVar(&force, "force", false, "also take the last healthy instances offline")
	}
	return s.Command(c)
}
