package cli

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"nactor/cmd/nactor/exit"
	api "nactor/internal/nacosclient"
	"nactor/internal/sys/textfile"
)

// PasswordEnv is the environment variable that holds a user's password.
const PasswordEnv = "NACTOR_PASSWORD"

// ReadPassword reads a password from the given environment variable, the terminal or stdin.
func ReadPassword(cmd *cobra.Command, variable, prompt string) (string, error) {
	if password := os.Getenv(variable); password != "" {
		return password, nil
	}
	return askPassword(cmd, prompt, "enter it at the prompt, pass it on stdin, or set "+variable)
}

func askPassword(cmd *cobra.Command, prompt, advice string) (string, error) {
	if Terminal(cmd) != nil {
		return promptPassword(cmd, prompt)
	}
	line, _ := bufio.NewReader(textfile.Reader(cmd.InOrStdin())).ReadString('\n')
	line = strings.TrimRight(line, "\r\n")
	if line == "" {
		return "", exit.With(exit.Usage, errors.New("no password given: "+advice))
	}
	return line, nil
}

// ReadNewPassword is like ReadPassword, but asks for confirmation on a terminal. It does not take
// the password with which the command logs in.
func ReadNewPassword(cmd *cobra.Command, prompt string) (string, error) {
	advice := "enter it at the prompt, pass it on stdin, or set " + PasswordEnv
	if ServerEnv.User() != "" && ServerEnv.get("PASSWORD_FILE") == "" {
		advice = "pass it on stdin, because " + PasswordEnv + " is that of NACTOR_USER"
	} else if password := os.Getenv(PasswordEnv); password != "" {
		return password, nil
	}
	password, err := askPassword(cmd, prompt, advice)
	if err != nil || Terminal(cmd) == nil {
		return password, err
	}
	again, err := promptPassword(cmd, "Confirm password: ")
	if err == nil && again != password {
		err = exit.With(exit.Usage, errors.New("the passwords do not match; nothing was changed"))
	}
	return password, err
}

// ExplainLogin adds a likely cause to the error of a login. A password may have white space at its
// ends, so that is not removed; but in a file it is invisible, and more often a mistake.
func ExplainLogin(password string, err error) error {
	if api.Denied(err) && password != strings.TrimSpace(password) {
		return fmt.Errorf("%w; the password begins or ends with a space or other white space: if that is not part of it, remove it from the password file or variable", err)
	}
	return err
}

// Terminal returns the command's stdin if it is a terminal, and nil otherwise.
func Terminal(cmd *cobra.Command) *os.File {
	if in, ok := cmd.InOrStdin().(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		return in
	}
	return nil
}

// promptPassword reads a password from the terminal without echo.
func promptPassword(cmd *cobra.Command, prompt string) (string, error) {
	fmt.Fprint(cmd.ErrOrStderr(), prompt)
	password, err := term.ReadPassword(int(Terminal(cmd).Fd()))
	fmt.Fprintln(cmd.ErrOrStderr())
	return string(password), err
}
