package timeline

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	api "nactor/internal/nacosclient"
	"nactor/internal/webhook"
)

// WebhookCommand returns nactor webhook.
func WebhookCommand() *cobra.Command {
	var server cli.Target
	test := &cobra.Command{
		Use:   "test",
		Short: "Send a test message to each webhook",
		Long: `Makes a node send a test message to each webhook in its settings, and prints the
results. Any node of a cluster may become the sender, so test each node.
The command also warns about a namespace filter that matches nothing.

Only an administrator can run it. Exits with 1 if a webhook did not accept its message.`,
		Example: `  nactor webhook test --server 10.0.0.1:8848`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c := cli.NewClientWith(server.Address(), api.Options{}) // a target may take 10 s
			defer c.Close()
			results, err := c.TestWebhooks(cmd.Context())
			if err != nil {
				return err
			}
			return printWebhookResults(cmd.OutOrStdout(), results)
		},
	}
	server.AddFlag(test)
	c := &cobra.Command{
		Use:     "webhook",
		Short:   "Test the webhooks of a server",
		Long:    "Webhooks report outages and config changes. They are configured in the settings:\nsee docs/webhooks.md.",
		Example: test.Example,
	}
	c.AddCommand(test)
	return c
}

func printWebhookResults(w io.Writer, results []webhook.TestResult) error {
	if len(results) == 0 {
		return errors.New("the server has no webhooks: set nactor.webhook.url and restart it")
	}
	var failed error
	tw := cli.NewTable(w)
	fmt.Fprintln(tw, "TARGET\tFORMAT\tRESULT")
	for _, r := range results {
		fmt.Fprintf(tw, "%s\t%s\t%s\n", cli.Sanitize(r.Target), cli.Sanitize(string(r.Format)), cli.Sanitize(cmp.Or(r.Error, "sent")))
		if r.Error != "" {
			failed = exit.ErrSilent
		}
	}
	for _, r := range results {
		if r.Warning != "" {
			fmt.Fprintf(tw, "Warning: %s\n", cli.Sanitize(r.Warning))
		}
	}
	return cmp.Or(tw.Flush(), failed)
}
