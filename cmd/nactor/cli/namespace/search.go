package namespace

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/configs/grep"
)

// maxLimit is the most results that a server returns.
const maxLimit = 500

// SearchCommand returns nactor search.
func SearchCommand() *cobra.Command {
	var s cli.Scope
	var limit int
	var content bool
	c := s.AllNamespaces(&cobra.Command{
		Use:   "search TEXT",
		Short: "Find names, addresses or config content in all namespaces",
		Long: `Lists the services, configs, MCP servers and instances whose name or address contains
TEXT, in any letter case. It lists only what you may read, the shortest matches first.

With --content, it lists the configs and gray releases that contain TEXT, each with its
first matching line and the number of such lines. It skips encrypted configs. Standard
error says what was not searched.`,
		Example: `  nactor search cart
  nactor search --content redis-01 -n prod`,
		Args: cli.OneArg("TEXT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !content {
				return searchNames(cmd, &s, args[0], limit)
			}
			if !cmd.Flags().Changed("limit") {
				limit = maxLimit
			}
			return searchContent(cmd, &s, args[0], limit)
		},
	})
	c.Flags().IntVar(&limit, "limit", 20, "show up to `n` results of each kind, at most 500; with --content, the default is 500")
	c.Flags().BoolVar(&content, "content", false, "search the content of configs instead of names")
	return c
}

func searchNames(cmd *cobra.Command, s *cli.Scope, text string, limit int) error {
	list, more, err := s.Client().Search(cmd.Context(), s.Namespace, text, limit)
	if err != nil {
		return err
	}
	if len(list) == 0 {
		defer fmt.Fprintln(cmd.ErrOrStderr(), "nactor: no name or address matches: to search the content of configs, add --content")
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
}

func searchContent(cmd *cobra.Command, s *cli.Scope, text string, limit int) error {
	found, err := s.Client().SearchContent(cmd.Context(), s.Namespace, text, limit)
	if err != nil {
		return err
	}
	defer printOmissions(cmd.ErrOrStderr(), found)
	return s.Print(cmd, found, func(w io.Writer) {
		fmt.Fprintln(w, "DATA ID\tGROUP\tNAMESPACE\tMATCHES\tLINE")
		for _, m := range found.Matches {
			name := m.DataID
			if m.Gray != "" {
				name += " (" + string(m.Gray) + ")"
			}
			line := cli.Cell(strings.ReplaceAll(m.Text, "\t", " "))
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d: %s\n", cli.Cell(name), cli.Cell(m.Group), cli.Cell(m.Namespace), m.Lines, m.Line, line)
		}
	})
}

func printOmissions(w io.Writer, found grep.Result) {
	if found.Encrypted > 0 {
		fmt.Fprintf(w, "nactor: encrypted configs that were not searched: %d\n", found.Encrypted)
	}
	if found.Unreadable > 0 {
		fmt.Fprintf(w, "nactor: configs that the server failed to read: %d\n", found.Unreadable)
	}
	switch found.Stopped {
	case grep.AtLimit:
		fmt.Fprintf(w, "nactor: stopped early at --limit, after %d of %d configs: give a longer text\n", found.Searched, found.Total)
	case grep.TimedOut:
		fmt.Fprintf(w, "nactor: stopped early for lack of time, after %d of %d configs: try a less busy node\n", found.Searched, found.Total)
	}
}
