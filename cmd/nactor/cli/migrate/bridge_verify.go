package migrate

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/migrate/bridge"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

func bridgeVerifyCommand() *cobra.Command {
	var server cli.Target
	var request bridge.VerifyRequest
	var asJSON bool
	c := &cobra.Command{
		Use:   "verify",
		Short: "Compare both servers in full, and list the differences",
		Long: `Compares namespaces, configs with all fields, gray releases, persistent instances,
users and permissions. It changes nothing, and ignores the bridge's filters. Without
a running bridge, name the remote server with --to.

Exits with 0 if both servers have the same data, and with 6 if something differs or could not
be read.`,
		Example: `  nactor bridge verify
  nactor bridge verify --to http://old-nacos:8848 --namespace legacy --json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := readRemotePassword(cmd, &request.Settings); err != nil {
				return err
			}
			body, report, err := verifyBridge(cmd.Context(), &server, request)
			if err != nil {
				return err
			}
			if !asJSON {
				printReport(cmd.OutOrStdout(), report)
			} else if err := cli.PrintJSON(cmd.OutOrStdout(), body); err != nil {
				return err
			}
			if len(report.Differences) > 0 {
				return exit.With(exit.Partial, exit.ErrSilent)
			}
			return nil
		},
	}
	server.AddFlag(c)
	remoteFlags(c, &request.Settings)
	namespaceFlag(c, &request.Also)
	c.Flags().BoolVar(&asJSON, "json", false, "print the response as JSON")
	return c
}

func namespaceFlag(c *cobra.Command, namespaces *[]string) {
	c.Flags().StringSliceVar(namespaces, "namespace", nil, "also check these `namespaces`, which clients use but nobody has created on the remote server")
}

func verifyBridge(ctx context.Context, server *cli.Target, request bridge.VerifyRequest) (admin.BridgeReport, bridge.Report, error) {
	body, err := cli.NewClientWith(server.Address(), api.Options{Timeout: compareTimeout}).VerifyBridge(ctx, request)
	if err != nil {
		return nil, bridge.Report{}, err
	}
	report, err := body.Decode()
	return body, report, err
}

func printReport(w io.Writer, report bridge.Report) {
	counts := []string{"nothing"}
	for i, kind := range slices.Sorted(maps.Keys(report.Compared)) {
		counts = append(counts[:i], fmt.Sprintf("%d %ss", report.Compared[kind], cli.Sanitize(kind)))
	}
	fmt.Fprintf(w, "Compared %s.\n", strings.Join(counts, ", "))
	printDifferences(w, fmt.Sprintf("%d differ:", len(report.Differences)), report.Differences)
	if len(report.Differences) == 0 {
		fmt.Fprintln(w, "No differences.")
	}
	for _, name := range report.LocalAdministrators {
		fmt.Fprintf(w, "Administrator %s exists only on this server: delete it if it was deleted on the remote server.\n", cli.Sanitize(name))
	}
	printHidden(w, report.Hidden)
}

func printDifferences(w io.Writer, title string, list []bridge.Difference) {
	if len(list) > 0 {
		fmt.Fprintln(w, title)
	}
	for _, d := range list {
		fmt.Fprintf(w, "  %s\n", cli.Sanitize(d.String()))
	}
}

func printHidden(w io.Writer, hidden []string) {
	if len(hidden) > 0 {
		fmt.Fprintln(w, "Cannot be seen on the remote server:")
	}
	for _, what := range hidden {
		fmt.Fprintf(w, "  %s\n", cli.Sanitize(what))
	}
}
