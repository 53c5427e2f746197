// Package user has the commands for authentication: login, user and secret.
package user

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/firstadmin"
	"nactor/internal/migrate/compat"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/sys/files"
)

// Command returns nactor user.
func Command() *cobra.Command {
	c := &cobra.Command{Use: "user", Short: "List, create and delete users, change passwords and revoke tokens"}
	c.AddCommand(listCommand(), createUserCommand(), passwordCommand(), revokeTokensCommand(), deleteUserCommand())
	return c
}

func listCommand() *cobra.Command {
	type account struct {
		Name  string   `json:"username"`
		Roles []string `json:"roles"`
	}
	var s cli.Scope
	return s.Unscoped(&cobra.Command{
		Use:   "list",
		Short: "List the users, with their roles",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			tables, err := s.Client().Accounts(cmd.Context())
			if err != nil {
				return s.Client().WithLoginHint(err)
			}
			roles, list := map[string][]string{}, []account{}
			for _, r := range tables.Roles {
				roles[r.User] = append(roles[r.User], r.Name)
			}
			for _, u := range tables.Users {
				list = append(list, account{u.Name, append([]string{}, roles[u.Name]...)})
			}
			return s.Print(cmd, list, func(w io.Writer) {
				fmt.Fprintln(w, "USER\tROLES")
				for _, a := range list {
					fmt.Fprintf(w, "%s\t%s\n", cli.Cell(a.Name), cli.Cell(strings.Join(a.Roles, ",")))
				}
			})
		},
	})
}

func createUserCommand() *cobra.Command {
	var server cli.Target
	var password, home string
	var isAdmin bool
	var grants []string
	var resolver cli.NamespaceResolver
	c := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user or an administrator",
		Long: `Creates a user. You must be logged in as an administrator (nactor login).

To create the first administrator, run it with --admin in the home directory of a
node; this needs no login. To reset a lost administrator password, stop a node, run
the same command in its home directory, and start the node again.`,
		Example: `  # Create the first administrator
  nactor user create nacos --admin

  # Create a user for an application, which registers services and reads configs in the namespace dev
  nactor user create orders --grant 'dev:*:naming/*=rw' --grant 'dev:*:config/*=r'`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			permissions, err := parseGrants(grants, isAdmin)
			if err != nil {
				return exit.With(exit.Usage, err)
			}
			for i, p := range permissions {
				permissions[i].Resource, err = resolver.ResolvePrefix(cmd, p.Resource, ":", cli.NewClient(server.AddressIn(home)).Client)
				if err != nil {
					return err
				}
			}
			if password == "" && args[0] == cli.ServerEnv.User() { // the first administrator
				if password, err = cli.ServerEnv.Password(); err != nil {
					return err
				}
			}
			if password == "" {
				password, err = cli.ReadNewPassword(cmd, "Password for "+cli.Sanitize(args[0])+": ")
				if err != nil {
					return err
				}
			}
			text, err := createUser(cmd.Context(), server, home, args[0], password, isAdmin, permissions)
			if err == nil {
				warnOfExpressions(cmd.ErrOrStderr(), permissions)
				_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
			}
			return err
		},
	}
	f := c.Flags()
	server.AddServerFlag(c)
	resolver.AddFlag(c)
	f.StringVar(&password, "password", "", "`password`, visible to other users of this machine (default: prompt)")
	f.StringVar(&home, "home", "", cli.HomeFlagHelp)
	f.BoolVar(&isAdmin, "admin", false, "create an administrator")
	f.StringArrayVar(&grants, "grant", nil, "grant a permission, as `RESOURCE=ACTION` with the action r, w or rw; repeatable")
	return c
}

func warnOfExpressions(w io.Writer, permissions []auth.Permission) {
	var check compat.Permissions
	for _, p := range permissions {
		check.Add(p)
	}
	for _, f := range check.Findings() {
		fmt.Fprintf(w, "nactor: %s\n", cli.Sanitize(compat.Line(f)))
	}
}

func parseGrants(grants []string, isAdmin bool) (permissions []auth.Permission, err error) {
	if isAdmin && len(grants) > 0 {
		return nil, errors.New("--grant cannot be used with --admin: an administrator has all permissions")
	}
	for _, g := range grants {
		i := strings.LastIndex(g, "=")
		if i < 0 {
			return nil, fmt.Errorf("--grant %q has no action: write it like dev:*:*=rw", g)
		}
		permissions = append(permissions, auth.Permission{Resource: g[:i], Action: g[i+1:]})
	}
	return permissions, nil
}

// createUser creates a user and returns the message to print. An administrator is written to the
// home if its server is stopped, or created with the setup code if there is one. Otherwise it uses
// the regular API.
func createUser(
	ctx context.Context, server cli.Target, home, name, password string, isAdmin bool, grants []auth.Permission,
) (string, error) {
	message := cli.Sanitize(name) + " can now log in"
	if server.Server == "" {
		dir, err := homedir.FindDataDir(home)
		if err != nil {
			return "", err
		}
		pid, addr, err := homedir.RunningServer(dir)
		if home == "" && homedir.DeniedPackageHome(filepath.Dir(dir), err) {
			return createUser(ctx, cli.Target{Server: cli.DefaultServer}, "", name, password, isAdmin, grants)
		}
		if err != nil {
			return "", err
		}
		if pid == 0 && isAdmin && (home != "" || isHome(dir)) {
			return writePendingAdmin(dir, name, password)
		}
		if pid != 0 {
			server.Server = homedir.Dialable(addr)
		}
		if isAdmin {
			code, err := os.ReadFile(filepath.Join(dir, firstadmin.CodeFile))
			if err == nil {
				return message, cli.NewAnonymousClient(server.Address()).CreateFirstAdmin(ctx, name, password, strings.TrimSpace(string(code)))
			}
			if !errors.Is(err, fs.ErrNotExist) {
				return "", err
			}
		}
	}
	c := cli.NewClient(server.Address())
	if len(grants) > 0 {
		return message, c.CreateAccount(ctx, name, password, grants)
	}
	return message, c.CreateUser(ctx, name, password, isAdmin)
}

// isHome reports whether the parent of a data directory is a server home rather than an arbitrary
// working directory.
func isHome(data string) bool {
	for _, name := range []string{data, filepath.Join(filepath.Dir(data), "conf")} {
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			return true
		}
	}
	return false
}

// writePendingAdmin writes an administrator to a file, which the node applies on its next start.
func writePendingAdmin(dir, name, password string) (string, error) {
	if err := auth.CheckPassword(name, password, true); err != nil {
		return "", exit.With(exit.Usage, err)
	}
	hash, err := access.Hash(password)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(auth.User{Name: name, Hash: hash})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, firstadmin.RequestFile)
	err = os.MkdirAll(dir, 0o755)
	if err == nil {
		err = files.WriteAtomic(path, text, 0o600) // does not follow a link that the server's user has put there
	}
	// Under sudo, the server's user must be able to read the file. A volume may belong to root.
	for _, model := range []string{filepath.Join(dir, homedir.PIDFile), dir} {
		if owner, statErr := os.Stat(model); err == nil && statErr == nil {
			err = files.ChownLike(path, owner)
			break
		}
	}
	if err != nil {
		return "", fmt.Errorf("save the administrator for the next start: %w", err)
	}
	return fmt.Sprintf("%s will be an administrator after the next start of the node with data directory %s", cli.Sanitize(name), dir), nil
}

func passwordCommand() *cobra.Command {
	var server cli.Target
	c := &cobra.Command{
		Use:   "password NAME",
		Short: "Change a user's password",
		Long: `Changes a user's password. Users can change their own password, and administrators can
change anyone's. The new password is read from NACTOR_PASSWORD, a prompt or stdin. If the
command uses NACTOR_PASSWORD to log in as NACTOR_USER, only the prompt or stdin is read.
Exits with 7 if the user does not exist.`,
		Example: `  nactor user password nacos`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			password, err := cli.ReadNewPassword(cmd, "New password for "+cli.Sanitize(args[0])+": ")
			if err != nil {
				return err
			}
			err = cli.NewClient(server.Address()).SetPassword(cmd.Context(), args[0], password)
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "Password changed for %s\n", cli.Sanitize(args[0]))
			}
			return explainUnknown(args[0], err)
		},
	}
	server.AddFlag(c)
	return c
}

func revokeTokensCommand() *cobra.Command {
	return userRemoval((*admin.Client).RevokeTokens, "Tokens revoked for %s\n", &cobra.Command{
		Use:   "revoke-tokens NAME",
		Short: "Revoke all tokens of a user",
		Long: `Revokes all tokens of a user, on every node. Restart the user's applications, so that they
log in again. The password stays valid: if it has leaked, change it first.
Exits with 7 if the user does not exist.`,
		Example: `  nactor user revoke-tokens orders`,
	})
}

func deleteUserCommand() *cobra.Command {
	return userRemoval((*admin.Client).DeleteUser, "Deleted user %s\n", &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user",
		Long: `Deletes a user with its tokens and the permissions that it was created with.
Administrators cannot be deleted. Exits with 7 if the user does not exist.`,
		Example: `  nactor user delete orders`,
	})
}

// userRemoval makes c call remove for the user in its argument, and print done.
func userRemoval(remove func(*admin.Client, context.Context, string) error, done string, c *cobra.Command) *cobra.Command {
	var server cli.Target
	server.AddFlag(c)
	c.Args = cli.OneArg("NAME")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		err := remove(cli.NewClient(server.Address()), cmd.Context(), args[0])
		if err == nil {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), done, cli.Sanitize(args[0]))
		}
		return explainUnknown(args[0], err)
	}
	return c
}

func explainUnknown(name string, err error) error {
	if errors.Is(err, admin.ErrNoUser) {
		return exit.NotFoundf("there is no user %q, so nothing was changed: see nactor user list", name)
	}
	return err
}
