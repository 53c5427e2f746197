package user

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
)

// TokenCommand returns nactor token.
func TokenCommand() *cobra.Command {
	var server cli.Target
	c := &cobra.Command{
		Use:   "token",
		Short: "Print an access token, for curl",
		Long: `Prints the token that the other commands would send. That is NACTOR_TOKEN if it is set,
else a new token for NACTOR_USER, else the token that nactor login has saved.

Exits with 1 if there is no token, or if the server no longer accepts the token.`,
		Example: `  curl -H @<(echo "Authorization: Bearer $(nactor token)") localhost:8848/nacos/v1/core/cluster/nodes`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c := cli.NewClient(server.Address())
			defer c.Close()
			token, err := cli.ServerEnv.Token(c.Address)
			if err != nil {
				return err
			}
			advice := fmt.Sprintf("run nactor login --server %s, or set NACTOR_USER and NACTOR_PASSWORD_FILE", c.Address)
			if token == "" {
				return fmt.Errorf("there is no token for %s: %s", c.Name(), advice)
			}
			var state struct {
				TokenValid string `json:"token_valid"`
			}
			// Nacos does not say. Any other failure is left to the request that uses the token.
			if body, err := c.ChecksJSON(cmd.Context()); err == nil && json.Unmarshal(body, &state) == nil && state.TokenValid == "false" {
				cli.WarnOfTokenVariable(cmd.ErrOrStderr())
				return fmt.Errorf("the token for %s has expired, or was revoked: %s", c.Name(), advice)
			}
			return cli.PrintText(cmd.OutOrStdout(), token+"\n")
		},
	}
	server.AddFlag(c)
	return c
}
