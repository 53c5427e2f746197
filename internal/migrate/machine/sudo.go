package machine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

const probeTimeout = 30 * time.Second

// CheckSudo returns an error unless "sudo -n argv…" would run without a password and without a terminal.
// It does not run the command. argv may begin with "-u USER".
//
// "sudo -l COMMAND" only tells whether the command is permitted: it needs no password as soon as any of
// the user's rules needs none. So the rule that decides is looked up in the listing of all rules.
func CheckSudo(ctx context.Context, argv []string) error {
	command := strings.Join(argv, " ")
	resolved, err := askSudo(ctx, append([]string{"-l"}, argv...)...)
	if err != nil {
		return fmt.Errorf("sudo does not let this user run %s: %w", command, err)
	}
	if os.Geteuid() == 0 {
		return nil
	}
	listing, err := askSudo(ctx, "-ll")
	if err != nil {
		return fmt.Errorf("sudo does not list this user's rules: %w", err)
	}
	call := sudoCall{runAs: "root", groups: ownGroups()}
	if len(argv) > 1 && argv[0] == "-u" {
		call.runAs = argv[1]
	}
	call.program, call.args, _ = strings.Cut(strings.TrimSpace(resolved), " ")
	if call.needsPassword(listing) {
		return fmt.Errorf("sudo would ask for a password to run %s", command)
	}
	return nil
}

// askSudo ignores a cached password, which may expire before the command runs.
func askSudo(ctx context.Context, args ...string) (string, error) {
	return probe(ctx, append([]string{"sudo", "-k", "-n"}, args...)...)
}

// probe runs a command without a terminal, and returns its output in English.
func probe(ctx context.Context, argv ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	cmd.SysProcAttr = detached()
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		lines := strings.Split(string(bytes.TrimSpace(slices.Concat(out, exit.Stderr))), "\n")
		err = errors.New(cmp.Or(lines[len(lines)-1], err.Error()))
	}
	return string(out), err
}

func ownGroups() (names []string) {
	ids, _ := os.Getgroups() // without them, only exempt_group is missed
	for _, id := range append(ids, os.Getegid()) {
		if group, err := user.LookupGroupId(fmt.Sprint(id)); err == nil {
			names = append(names, group.Name)
		}
	}
	return names
}

// sudoCall is a command that sudo permits.
type sudoCall struct {
	program, args string // the program has its full path
	runAs         string
	groups        []string // of the caller
}

var (
	sudoEntry      = regexp.MustCompile(`(?m)^(?:Sudoers entry|LDAP Role):.*$`)
	sudoUsers      = regexp.MustCompile(`(?m)^ +RunAsUsers: (.*)$`)
	sudoOptions    = regexp.MustCompile(`(?m)^ +Options: (.*)$`)
	sudoCommand    = regexp.MustCompile(`(?m)^\t(?:sha\d+:\S+ )*(.*)$`)
	scopedDefaults = regexp.MustCompile(`^([>!])([^\s,]+(?:, [^\s,]+)*) (.*)`)
	authenticate   = regexp.MustCompile(`(?:^|\s)(!?)authenticate\b`)
	exemptGroup    = regexp.MustCompile(`\bexempt_group=([^,\s]+)`)
)

// needsPassword evaluates the output of "sudo -ll", which has the aliases expanded. The last matching
// entry decides, and otherwise the last matching default.
func (c sudoCall) needsPassword(listing string) bool {
	parts := sudoEntry.Split(listing, -1)
	defaults, entries := parts[0], parts[1:]
	if len(entries) == 0 { // another implementation, which has at least permitted the command
		return false
	}
	if group := exemptGroup.FindStringSubmatch(defaults); group != nil && slices.Contains(c.groups, group[1]) {
		return false
	}
	needs := true
	apply := func(options string) {
		for _, m := range authenticate.FindAllStringSubmatch(options, -1) {
			needs = m[1] == ""
		}
	}
	for setting := range strings.SplitSeq(defaults, "Defaults") {
		switch m := scopedDefaults.FindStringSubmatch(setting); {
		case m == nil:
			apply(setting)
		case m[1] == ">" && inSudoList(strings.Split(m[2], ", "), c.runsAs),
			m[1] == "!" && inSudoList(strings.Split(m[2], ", "), c.matches):
			apply(m[3])
		}
	}
	for _, entry := range slices.Backward(entries) {
		users := strings.Split(strings.Join(submatches(sudoUsers, entry), ", "), ", ")
		if inSudoList(users, c.runsAs) && inSudoList(submatches(sudoCommand, entry), c.matches) {
			apply(strings.Join(submatches(sudoOptions, entry), " "))
			break
		}
	}
	return needs
}

func submatches(pattern *regexp.Regexp, text string) (all []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// inSudoList reports whether the last item that matches is not negated.
func inSudoList(items []string, matches func(string) bool) bool {
	for _, item := range slices.Backward(items) {
		if name, negated := strings.CutPrefix(item, "!"); name == "ALL" || matches(name) {
			return !negated
		}
	}
	return false
}

func (c sudoCall) runsAs(name string) bool {
	if name == "#0" || name == "%root" {
		name = "root"
	}
	return name == c.runAs
}

// matches reports whether a command of sudoers covers the call. Without arguments, it covers any.
func (c sudoCall) matches(rule string) bool {
	program, args, _ := strings.Cut(rule, " ")
	if strings.HasSuffix(program, "/") {
		program += "*"
	}
	// sudo compares files, and /bin may be a link to /usr/bin.
	dir, name := path.Split(program)
	sameProgram := sameFile(dir, path.Dir(c.program)) && matchesSudoPattern(name, path.Base(c.program))
	if !sameProgram && !matchesSudoPattern(program, c.program) {
		return false
	}
	if args == `""` {
		return c.args == ""
	}
	flatten := strings.NewReplacer("/", "\x00").Replace // in arguments, a wildcard matches slashes too
	if strings.HasPrefix(args, "^") {
		return matchesSudoPattern(args, c.args)
	}
	return args == "" || matchesSudoPattern(flatten(args), flatten(c.args))
}

// matchesSudoPattern takes a regular expression between ^ and $, or a pattern with wildcards.
func matchesSudoPattern(pattern, text string) bool {
	if strings.HasPrefix(pattern, "^") {
		matched, _ := regexp.MatchString(pattern, text) // a malformed pattern matches nothing
		return matched
	}
	matched, _ := path.Match(strings.ReplaceAll(pattern, "[!", "[^"), text)
	return matched
}
