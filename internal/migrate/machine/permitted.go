package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/sys/shell"
)

// CheckPermitted returns an error if this user may not run a restart or stop command, which would show
// only once the old server is gone. It does not look into scripts.
func (m *Machine) CheckPermitted(line string) error {
	if m.Force {
		return nil
	}
	u := operator{name: UserName(os.Geteuid()), root: os.Geteuid() == 0, owner: m.Owner(), sudo: CheckSudo, probe: probe}
	if err := u.checkLine(context.Background(), line); err != nil {
		return Usagef("%w. Nothing was changed; --force skips this check", err)
	}
	return nil
}

// operator is the user who runs the command.
type operator struct {
	name  string
	root  bool
	owner *launcher.Launcher // of the server; may be nil
	sudo  func(context.Context, []string) error
	probe func(context.Context, ...string) (string, error)
}

func (u operator) checkLine(ctx context.Context, line string) error {
	var denied, outcome error
	for _, words := range ownCommands(line) {
		outcome = u.check(ctx, words)
		denied = errors.Join(denied, outcome)
	}
	if strings.Contains(line, "||") { // a denial may only lead to the last alternative
		return outcome
	}
	return denied
}

// ownCommands returns the commands that a line runs with this user's rights. The script of a command such
// as "sudo sh -c" or "su -c" has other rights, so that command stands in for it.
func ownCommands(line string) (all [][]string) {
	for _, c := range new(shell.Shell).Read(line).Commands {
		plainShell := len(c.Via) == 2 && slices.Contains([]string{"sh", "bash"}, filepath.Base(c.Via[0]))
		if c.Outer == nil || plainShell {
			all = append(all, c.Words)
		} else {
			all = append(all, c.Outer)
		}
	}
	return slices.CompactFunc(all, slices.Equal)
}

func (u operator) check(ctx context.Context, words []string) error {
	if len(words) == 0 || strings.Contains(strings.Join(words, " "), "$") {
		return nil
	}
	program := shell.Command{Words: words}.Program()
	ownerIsUnit := u.owner != nil && u.owner.Manager == launcher.Systemd
	// Under systemd, these pass the request on to systemctl.
	isInitScript := program == "service" || strings.Contains(words[0], "/init.d/")
	switch {
	case program == "sudo":
		return u.checkSudo(ctx, words[1:])
	case u.root, !slices.ContainsFunc(words, isControlVerb), slices.Contains(words, "--user"):
		return nil
	case program == "systemctl", isInitScript && ownerIsUnit:
		// polkit may permit it. Starting an active unit asks for the same permission, and does nothing.
		if ownerIsUnit && u.owner.Active {
			if _, err := u.probe(ctx, "systemctl", "--no-ask-password", "start", u.owner.Name); err == nil {
				return nil
			}
		}
	case program == "supervisorctl":
		options := words[:slices.IndexFunc(words, isControlVerb)]
		if _, err := u.probe(ctx, slices.Concat(options, []string{"pid"})...); err == nil || !strings.Contains(err.Error(), "Permission denied") {
			return nil
		}
	default:
		return nil
	}
	return fmt.Errorf("the user %s would be denied %s: write 'sudo -n %[2]s' instead, and %s", u.name, strings.Join(words, " "), u.sudoersAdvice("root", words))
}

func isControlVerb(word string) bool { return word == "restart" || word == "start" || word == "stop" }

// checkSudo takes the arguments of sudo. It accepts those with options whose effect it cannot foresee.
func (u operator) checkSudo(ctx context.Context, args []string) error {
	runAs := "root"
	for ; len(args) > 1 && strings.HasPrefix(args[0], "-"); args = args[1:] {
		switch args[0] {
		case "-n", "--non-interactive", "-k", "-H", "-E", "--":
		case "-u":
			args = args[1:]
			runAs = args[0]
		default:
			return nil
		}
	}
	if len(args) == 0 || strings.Contains(args[0], "=") {
		return nil
	}
	argv := args
	if runAs != "root" {
		argv = slices.Concat([]string{"-u", runAs}, args)
	}
	if err := u.sudo(ctx, argv); err != nil {
		return fmt.Errorf("%w: %s", err, u.sudoersAdvice(runAs, args))
	}
	return nil
}

// escapeForSudoers escapes what sudoers, or its matching of wildcards, would interpret. Both remove a backslash.
var escapeForSudoers = strings.NewReplacer(
	`\`, `\\\\`, ",", `\,`, ":", `\:`, "=", `\=`, "#", `\#`,
	"*", `\*`, "?", `\?`, "[", `\[`, "]", `\]`, "^", `\^`,
)

func (u operator) sudoersAdvice(runAs string, words []string) string {
	words = slices.Clone(words)
	if path, err := exec.LookPath(words[0]); err == nil {
		words[0] = path
	}
	command := escapeForSudoers.Replace(strings.Join(words, " "))
	if len(words) == 1 {
		command += ` ""` // without that, it may have any arguments
	}
	return fmt.Sprintf("with visudo, add the line '%s ALL=(%s) NOPASSWD: %s' after the user's other rules. "+
		"It permits only that command, but gives all rights of %[2]s to whoever can edit a program, script or unit that the command runs as %[2]s", u.name, runAs, command)
}
