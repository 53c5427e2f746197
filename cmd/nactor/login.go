package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"nactor/internal/files"
	api "nactor/internal/nacosclient"
	"nactor/internal/textfile"
)

func loginCommand() *cobra.Command {
	var server target
	var user string
	c := &cobra.Command{
		Use:   "login",
		Short: "Sign in for the other commands",
		Long: "Signs in to all nodes of a cluster. The other commands then send the token, until it expires.\n" +
			"Type the password, or give it on the input or in NACTOR_PASSWORD. Scripts that have a token set\n" +
			"NACTOR_TOKEN and need no login.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			password, err := readPassword(cmd, passwordVariable, "Password of "+plain(user)+": ")
			if err != nil {
				return err
			}
			c := newClientWith(server.address(), api.Options{}) // a Nacos that has just started takes its time
			return signIn(cmd.Context(), c, user, password, cmd.OutOrStdout())
		},
	}
	server.flag(c)
	c.Flags().StringVar(&user, "user", "nacos", "`name` of the user")
	return c
}

func signIn(ctx context.Context, c *client, user, password string, out io.Writer) error {
	session, err := c.Login(ctx, user, password)
	if err != nil {
		return err
	}
	if err := keepToken(session.AccessToken, c.Name()); err != nil {
		return err
	}
	// The same token is good on all nodes. Who may not see them has it for this one.
	var nodes struct{ Data []struct{ Address string } }
	if body, err := c.get(ctx, "/v1/core/cluster/nodes", nil); err == nil && json.Unmarshal(body, &nodes) == nil {
		for _, n := range nodes.Data {
			if err := keepToken(session.AccessToken, n.Address); err != nil {
				return err
			}
		}
	}
	role := "a user"
	if session.GlobalAdmin {
		role = "an administrator"
	}
	_, err = fmt.Fprintf(out, "Signed in as %s, %s, for %d minutes\n", plain(user), role, session.TokenTTL/60)
	return err
}

// tokensFile keeps tokens by the server that they are for; no other is sent one.
func tokensFile() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("no place to keep a token: %w; set NACTOR_TOKEN instead", err)
	}
	return filepath.Join(dir, "nactor", "tokens.json"), nil
}

func readTokens() (path string, tokens map[string]string, err error) {
	if path, err = tokensFile(); err != nil {
		return "", nil, err
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &tokens)
	} else if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if tokens == nil {
		tokens = map[string]string{}
	}
	return path, tokens, err
}

func keepToken(token, server string) error {
	path, tokens, err := readTokens()
	if path == "" {
		return err
	}
	tokens[sameServer(server)] = token // a damaged file is written anew
	text, err := json.Marshal(tokens)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("keep the token: %w", err)
	}
	if err := files.Write(path, text, 0o600); err != nil {
		return fmt.Errorf("keep the token: %w", err)
	}
	return nil
}

// tokenFor returns the token to show a server, "" for none.
func tokenFor(server string) string {
	if token := os.Getenv("NACTOR_TOKEN"); token != "" {
		return token
	}
	_, tokens, _ := readTokens()
	return tokens[sameServer(server)]
}

// sameServer returns one name for a server of this machine.
func sameServer(name string) string {
	if port, ok := strings.CutPrefix(name, "localhost:"); ok {
		return "127.0.0.1:" + port
	}
	return name
}

// passwordVariable has the password of a user of this server.
const passwordVariable = "NACTOR_PASSWORD"

// readPassword takes a password from a variable of the environment, the terminal or the input.
func readPassword(cmd *cobra.Command, variable, prompt string) (string, error) {
	if password := os.Getenv(variable); password != "" {
		return password, nil
	}
	if terminal(cmd) != nil {
		return typed(cmd, prompt)
	}
	line, _ := bufio.NewReader(textfile.Reader(cmd.InOrStdin())).ReadString('\n')
	if line = strings.TrimRight(line, "\r\n"); line == "" {
		return "", &coded{exitUsage, errors.New("no password: type it, give it on the input, or set " + variable)}
	}
	return line, nil
}

// readNewPassword is readPassword for a password that nobody knows yet: who types it types it twice.
func readNewPassword(cmd *cobra.Command, prompt string) (string, error) {
	password, err := readPassword(cmd, passwordVariable, prompt)
	if err != nil || os.Getenv(passwordVariable) != "" || terminal(cmd) == nil {
		return password, err
	}
	again, err := typed(cmd, "The same again: ")
	if err == nil && again != password {
		err = &coded{exitUsage, errors.New("these were two different passwords, and nothing was changed: run the command again")}
	}
	return password, err
}

// terminal returns the terminal that a command reads from; nil: it reads from something else.
func terminal(cmd *cobra.Command) *os.File {
	if in, ok := cmd.InOrStdin().(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		return in
	}
	return nil
}

// typed asks at the terminal, and shows nothing of what is typed.
func typed(cmd *cobra.Command, prompt string) (string, error) {
	fmt.Fprint(cmd.ErrOrStderr(), prompt)
	password, err := term.ReadPassword(int(terminal(cmd).Fd()))
	fmt.Fprintln(cmd.ErrOrStderr())
	return string(password), err
}

func secretCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "secret",
		Short: "Print a new random key",
		Long: "Prints a new random key, for nacos.core.auth.plugin.nacos.token.secret.key or nactor.cluster.key.\n" +
			"All nodes of a cluster need the same key.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var b [32]byte
			rand.Read(b[:]) // never fails
			_, err := fmt.Fprintln(cmd.OutOrStdout(), base64.StdEncoding.EncodeToString(b[:]))
			return err
		},
	}
}
