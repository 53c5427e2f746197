// Package namespace has the commands that span namespaces: namespace and search.
package namespace

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

// Command returns nactor namespace.
func Command() *cobra.Command {
	c := &cobra.Command{Use: "namespace", Short: "List, create and delete namespaces"}
	c.AddCommand(listCommand(), createCommand(), deleteCommand())
	return c
}

func listCommand() *cobra.Command {
	var s cli.Scope
	return s.Unscoped(&cobra.Command{
		Use:   "list",
		Short: "List the namespaces, with their numbers of services and configs",
		Long:  "Lists the namespaces. A namespace without a name is used by clients, but was never created.",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := s.Client().Namespaces(cmd.Context())
			if err != nil {
				return err
			}
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintln(w, "ID\tNAME\tSERVICES\tCONFIGS\tDESCRIPTION")
				for _, n := range list {
					fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\n", cli.Cell(n.ID), cli.Cell(n.Name), n.Services, n.Configs, cli.Cell(n.Description))
				}
			})
		},
	})
}

func createCommand() *cobra.Command {
	var s cli.Scope
	var ns naming.Namespace
	c := s.Unscoped(&cobra.Command{
		Use:     "create ID",
		Short:   "Create a namespace",
		Long:    "Creates a namespace. Clients use its ID. Exits with 8 if the ID is taken.",
		Example: `  nactor namespace create prod --name Production`,
		Args:    cli.OneArg("ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ns.ID, ns.Name = args[0], cmp.Or(ns.Name, args[0])
			if err := ns.Check(); err != nil {
				return exit.With(exit.Usage, err)
			}
			if created, err := s.Client().CreateNamespace(cmd.Context(), ns); !created {
				return cmp.Or(err, exit.Conflictf("namespace %s already exists", ns.ID))
			}
			return s.Print(cmd, map[string]string{"namespace": ns.ID}, func(w io.Writer) { fmt.Fprintln(w, "Created namespace", ns.ID) })
		},
	})
	c.Flags().StringVar(&ns.Name, "name", "", "`name` to show (default: the ID)")
	c.Flags().StringVar(&ns.Description, "description", "", "description `text`")
	return c
}

func deleteCommand() *cobra.Command {
	var s cli.Scope
	return s.Unscoped(&cobra.Command{
		Use:   "delete NAMESPACE",
		Short: "Delete an empty namespace",
		Long:  "Deletes a namespace, by ID or name. Exits with 7 if the namespace does not exist,\nand with 8 if it has services or configs.",
		Args:  cli.OneArg("NAMESPACE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := cli.NamespaceResolver{AllowUnknown: true}.Resolve(cmd, args[0], s.Client().Client)
			if err != nil {
				return err
			}
			list, err := s.Client().Namespaces(cmd.Context())
			switch i := slices.IndexFunc(list, func(n admin.Namespace) bool { return n.ID == id }); {
			case err != nil:
				return err
			case i < 0:
				return exit.NotFoundf("there is no namespace %q: see nactor namespace list", id)
			case id == naming.DefaultNamespace:
				return exit.Conflictf("namespace %s cannot be deleted", id)
			case list[i].Services+list[i].Configs > 0:
				return exit.Conflictf("namespace %s is not empty (services: %d, configs: %d): delete them first", id, list[i].Services, list[i].Configs)
			}
			if err := s.Client().DeleteNamespace(cmd.Context(), id); err != nil {
				return err
			}
			return s.Print(cmd, map[string]string{"namespace": id}, func(w io.Writer) { fmt.Fprintln(w, "Deleted namespace", id) })
		},
	})
}
