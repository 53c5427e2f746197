package namespace

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
)

// SearchCommand returns nactor search.
func SearchCommand() *cobra.Command {
	var s cli.Scope
	var limit int
	c := s.Unscoped(&cobra.Command{
		Use:   "search TEXT",
		Short: "Find services, configs and instances in all namespaces",
		Long: `Lists the services, configs and instances whose name or address contains TEXT, in any
letter case, as far as you may read them. The shortest matches come first.`,
		Example: `  nactor search cart
  nactor search 10.0.3.17`,
		Args: cli.OneArg("TEXT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			list, more, err := s.Client().Search(cmd.Context(), args[0], limit)
			if err != nil {
				return err
			}
			if more {
				defer fmt.Fprintln(cmd.ErrOrStderr(), "nactor: there are more results: give a longer text, or raise --limit")
			}
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintln(w, "KIND\tNAME\tGROUP\tNAMESPACE\tADDRESS")
				for _, r := range list {
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.Kind, cli.Cell(r.Name), cli.Cell(r.Group), cli.Cell(r.Namespace), cli.Cell(r.Address))
				}
			})
		},
	})
	c.Flags().IntVar(&limit, "limit", 20, "show up to `n` results of each kind, at most 500")
	return c
}
