package user

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	api "nactor/internal/nacosclient"
)

// LoginCommand returns nactor login.
func LoginCommand() *cobra.Command {
	var server cli.Target
	var user string
	var sso bool
	c := &cobra.Command{
		Use:   "login",
		Short: "Log in and save a token for the other commands",
		Long: `Logs in and saves the access token for all nodes of the cluster. The other commands
send it until it expires.

The password is read from NACTOR_PASSWORD_FILE, NACTOR_PASSWORD, a prompt or stdin.
Scripts need not run this command: if NACTOR_USER and one of the password variables are
set, each command logs in by itself. NACTOR_TOKEN takes precedence over NACTOR_USER and
over the saved token.

With --oidc you log in at the server's OpenID Connect provider, in a browser on
this or another machine.`,
		Example: `  nactor login
  nactor login --server 10.0.0.1:8848 --user alice
  nactor login --server https://nacos.example.org --oidc`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cli.WarnOfTokenVariable(cmd.ErrOrStderr())
			if sso {
				return login(cmd.Context(), server.Address(), cmd.OutOrStdout(), func(c *api.Client) (api.Session, error) {
					return loginInBrowser(cmd.Context(), c, cmd.InOrStdin(), cmd.ErrOrStderr())
				})
			}
			if !cmd.Flags().Changed("user") {
				user = cmp.Or(cli.ServerEnv.User(), user)
			}
			password, err := loginPassword(cmd, user)
			if err != nil {
				return err
			}
			return login(cmd.Context(), server.Address(), cmd.OutOrStdout(), func(c *api.Client) (api.Session, error) {
				session, err := c.Login(cmd.Context(), user, password)
				session.Username = user
				return session, cli.ExplainLogin(password, err)
			})
		},
	}
	server.AddFlag(c)
	c.Flags().StringVar(&user, "user", "nacos", "user `name`")
	c.Flags().BoolVar(&sso, "oidc", false, "log in with OpenID Connect (SSO), in a browser")
	c.MarkFlagsMutuallyExclusive("user", "oidc")
	return c
}

// login saves the token that authenticate gets.
func login(ctx context.Context, server string, out io.Writer, authenticate func(*api.Client) (api.Session, error)) error {
	// No saved token is sent: a server or proxy could reject a stale one, or log in its user. The
	// default timeout is longer than cli.NewClient's, because a newly started Nacos is slow.
	var session api.Session
	c := cli.NewClientWith(server, api.Options{Token: func() string { return session.AccessToken }})
	session, err := authenticate(c.Client)
	if err != nil {
		return err
	}
	if err := cli.SaveToken(session.AccessToken, c.Name()); err != nil {
		return err
	}
	// The token is valid on all nodes, so save it for each. If the user may not list the nodes, it
	// is saved for this one only.
	if members, err := c.Members(ctx); err == nil {
		for _, n := range members {
			if err := cli.SaveToken(session.AccessToken, n.Address); err != nil {
				return err
			}
		}
	}
	role := "user"
	if session.GlobalAdmin {
		role = "administrator"
	}
	_, err = fmt.Fprintf(out, "Logged in as %s (%s). The token expires in %d minutes.\n",
		cli.Sanitize(session.Username), role, session.TokenTTL/60)
	return err
}

// SecretCommand returns nactor secret.
func SecretCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "secret",
		Short: "Generate a random token key or cluster key",
		Long: `Prints a random base64 key for nacos.core.auth.plugin.nacos.token.secret.key or
nactor.cluster.key. Each setting must have the same value on all nodes of a cluster.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var b [32]byte
			rand.Read(b[:]) // never fails
			_, err := fmt.Fprintln(cmd.OutOrStdout(), base64.StdEncoding.EncodeToString(b[:]))
			return err
		},
	}
}

// loginPassword does not try the password file of another user, which would count toward a lockout.
func loginPassword(cmd *cobra.Command, user string) (string, error) {
	if owner := cli.ServerEnv.User(); owner == "" || owner == user {
		password, err := cli.ServerEnv.Password()
		if err != nil || password != "" {
			return password, err
		}
	}
	return cli.ReadPassword(cmd, cli.PasswordEnv, "Password for "+cli.Sanitize(user)+": ")
}
