package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/node"
	"nactor/internal/auth"
	"nactor/internal/auth/access"
)

func userCommand() *cobra.Command {
	c := &cobra.Command{Use: "user", Short: "Create users and change passwords"}
	c.AddCommand(createUserCommand(), passwordCommand())
	return c
}

func createUserCommand() *cobra.Command {
	var server target
	var password, home string
	var admin bool
	c := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user or an administrator",
		Long: "Creates a user. You have to be signed in as an administrator (nactor login).\n\n" +
			"Create the first administrator with --admin in the home of a node; this needs no login. If all\n" +
			"administrators have lost their passwords, stop a node, run the same there, and start the node: the\n" +
			"administrator has the new password.",
		Example: "  nactor user create nacos --admin\n" +
			"  nactor user create orders --server 10.0.0.1:8848",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if password == "" {
				if password, err = readNewPassword(cmd, "Password for "+plain(args[0])+": "); err != nil {
					return err
				}
			}
			text, err := createUser(cmd.Context(), server, home, args[0], password, admin)
			if err == nil {
				_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
			}
			return err
		},
	}
	f := c.Flags()
	server.flag(c)
	f.StringVar(&password, "password", "", "`password`; other accounts of this machine can see it. Without this flag you are asked")
	f.StringVar(&home, "home", "", "`directory` of the node (default as for nactor server)")
	f.BoolVar(&admin, "admin", false, "create an administrator")
	return c
}

// createUser makes a user where it can be made, and returns what has been done.
func createUser(ctx context.Context, server target, home, name, password string, admin bool) (string, error) {
	done := plain(name) + " can sign in now"
	if server.server == "" {
		dir, err := dataDir(home)
		if err != nil {
			return "", err
		}
		pid, addr, err := servedBy(dir)
		if err != nil {
			return "", err
		}
		if pid == 0 && admin && (home != "" || isHome(dir)) {
			return leaveAdmin(dir, name, password)
		}
		if pid != 0 {
			server.server = dialable(addr)
		}
		if admin {
			code, err := os.ReadFile(filepath.Join(dir, node.FirstCodeFile))
			if err == nil {
				_, err = newClient(server.address()).form(ctx, http.MethodPost, "/v1/auth/users/admin",
					url.Values{"username": {name}, "password": {password}, "code": {strings.TrimSpace(string(code))}})
				return done, err
			}
			if !errors.Is(err, fs.ErrNotExist) {
				return "", err
			}
		}
	}
	_, err := newClient(server.address()).form(ctx, http.MethodPost, "/v1/auth/users",
		url.Values{"username": {name}, "password": {password}, "admin": {strconv.FormatBool(admin)}})
	return done, err
}

// isHome reports whether the directory above a data directory is a home, and not just where somebody
// happens to work.
func isHome(data string) bool {
	for _, name := range []string{data, filepath.Join(filepath.Dir(data), "conf")} {
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			return true
		}
	}
	return false
}

// leaveAdmin leaves an administrator for the next start of the node.
func leaveAdmin(dir, name, password string) (string, error) {
	if err := auth.CheckPassword(name, password, true); err != nil {
		return "", &coded{exitUsage, err}
	}
	hash, err := access.Hash(password)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(auth.User{Name: name, Hash: hash})
	if err != nil {
		return "", err
	}
	err = os.MkdirAll(dir, 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, node.NewAdminFile), text, 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("leave the administrator for the next start: %w", err)
	}
	return fmt.Sprintf("%s becomes an administrator when the node with its data in %s starts", plain(name), dir), nil
}

func passwordCommand() *cobra.Command {
	var server target
	c := &cobra.Command{
		Use:   "password NAME",
		Short: "Change a password; administrators can change everybody's",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			password, err := readNewPassword(cmd, "New password of "+plain(args[0])+": ")
			if err != nil {
				return err
			}
			_, err = newClient(server.address()).form(cmd.Context(), http.MethodPut, "/v1/auth/users", url.Values{"username": {args[0]}, "newPassword": {password}})
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s has a new password\n", plain(args[0]))
			}
			return err
		},
	}
	server.flag(c)
	return c
}
