package launcher

import (
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/sys/shell"
)

// JavaStartup is what the startup.sh of a Java node does, with the operator's edits.
type JavaStartup struct {
	Options    string // the letters that it gives getopts
	Standalone bool   // without -m
	Foreground bool   // it certainly does not return while Java runs
	MayBlock   bool   // one of its branches does not
	PIDLine    *Line  // writes Java's PID to a file
	PIDFile    string // that file, or "" if it is unknown
	// Unsupported are the lines that change the user or notify systemd. Nactor's script does neither.
	Unsupported []Line
	Invalid     *Line // the first line that is not valid shell
	Launches    bool  // a valid line starts Java

	exports []string
}

// ReadJavaStartup reads a script. A missing one does nothing.
func ReadJavaStartup(file string) (s JavaStartup) {
	sh := shell.Shell{File: file}
	script := sh.Read(readText(file))
	if len(script.Invalid) > 0 {
		s.Invalid = &Line{File: file, Number: slices.Min(script.Invalid)}
	}
	commands := slices.DeleteFunc(script.Commands, func(c shell.Command) bool { return slices.Contains(script.Invalid, c.Line) })
	// A function that nothing calls by name is dead code, unless only such a function starts Java.
	if slices.ContainsFunc(commands, func(c shell.Command) bool { return launchesJava(c) && !c.Uncalled }) {
		commands = slices.DeleteFunc(commands, func(c shell.Command) bool { return c.Uncalled })
	}
	var detached []shell.Command // the launches that the script has not waited for
	for _, c := range commands {
		s.readSettings(c)
		switch {
		case launchesJava(c) && detaches(c):
			s.Launches = true
			detached = append(detached, c)
		case launchesJava(c):
			s.Launches, s.MayBlock = true, true
		case blocks(c):
			s.MayBlock = true
			if !c.Piped { // a reader such as grep -q ends the pipeline
				detached = slices.DeleteFunc(detached, c.Accompanies)
			}
		}
		line := Line{File: file, Number: c.Line}
		if isUnsupported(c) {
			s.Unsupported = appendNew(s.Unsupported, line)
		}
		if output := pidOutput(c); output != "" {
			s.PIDLine, s.PIDFile = &line, c.Path(output)
		}
	}
	s.Foreground = s.Launches && len(detached) == 0
	return s
}

// readSettings notes the options, the default mode and the exports that a command gives the script.
func (s *JavaStartup) readSettings(c shell.Command) {
	if c.Program() == "getopts" && len(c.Words) > 1 {
		s.Options += c.Words[1]
	}
	for _, a := range c.Assigned {
		setsDefaultMode := a.Name == "MODE" && (a.Value == "standalone" || (a.Value == "cluster" && c.Certain()))
		if setsDefaultMode {
			s.Standalone = a.Value == "standalone"
		}
		reachesJava := a.Exported && c.Certain() && !s.Launches
		if reachesJava && (a.Name == "MODE" || a.Name == "BASE_DIR") {
			s.exports = append(s.exports, a.Name)
		}
	}
}

// launchesJava reports whether a command runs Java with a jar or with Nacos's options.
func launchesJava(c shell.Command) bool {
	isJava := func(word string) bool { return filepath.Base(word) == "java" || strings.HasPrefix(word, "$") }
	isOption := func(word string) bool {
		return word == "-jar" || strings.HasPrefix(word, homeFlag) || strings.Contains(word, "$JAVA_OPT")
	}
	java := slices.IndexFunc(c.Words, isJava)
	return java >= 0 && !notACall.MatchString(c.Program()) && slices.ContainsFunc(c.Words[java+1:], isOption) &&
		!slices.Contains(c.Words, "-version")
}

func detaches(c shell.Command) bool {
	return c.Background || hasProgram(slices.Concat(c.Via, c.Words), "setsid", "daemon", "daemonize", "screen", "tmux")
}

// blocks reports whether a command keeps the script from returning while Java runs.
func blocks(c shell.Command) bool {
	follows := func(arg string) bool {
		isShortOption := strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--")
		return strings.HasPrefix(arg, "--follow") || (isShortOption && strings.ContainsAny(arg, "fF"))
	}
	return !c.Background && (c.Program() == "wait" || (c.Program() == "tail" && slices.ContainsFunc(c.Words, follows)))
}

// isUnsupported reports whether a command notifies systemd, or runs Java or the script as another user.
func isUnsupported(c shell.Command) bool {
	if notACall.MatchString(c.Program()) {
		return false
	}
	changesUser := hasProgram(slices.Concat(c.Via, c.Words), "su", "sudo", "runuser", "gosu", "setpriv")
	restartsItself := hasProgram(c.Words, filepath.Base(c.File))
	return hasProgram(c.Words, "systemd-notify") || (changesUser && (launchesJava(c) || restartsItself))
}

// pidOutput returns the file to which a command writes the PID of Java or of the script, or "".
func pidOutput(c shell.Command) string {
	hasPID := func(word string) bool { return strings.Contains(word, "$!") || strings.Contains(word, "$$") }
	if !c.Prints() || len(c.Outputs) == 0 || !slices.ContainsFunc(c.Words, hasPID) {
		return ""
	}
	file := c.Outputs[len(c.Outputs)-1]
	if isLog := strings.HasSuffix(file, ".out") || strings.HasSuffix(file, ".log") || filepath.Dir(file) == "/dev"; isLog {
		return ""
	}
	return file
}

// Started reports whether the script, or a copy of it, has started a process with an environment.
// That is known only if the script exports Nacos's variables.
func (s JavaStartup) Started(env []string) (started, known bool) {
	lacks := func(name string) bool {
		return !slices.ContainsFunc(env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
	}
	known = len(s.exports) > 0 && env != nil
	return known && !slices.ContainsFunc(s.exports, lacks), known
}
