package machine

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine/launcher"
)

// CheckReplacedHome returns why Nactor might not start again in a home that was Java's. Releases before
// 0.8.0 carried over neither the options of startup.sh nor the operator's files, and --force leaves a
// launcher as it is. In any home, it names a server outside its unit. pid is the running server, or 0.
func CheckReplacedHome(home string, pid int) []finding.Finding {
	java, err := LoadCommand(home)
	wasReplaced := err == nil || exists(filepath.Join(home, javaScripts))
	needsNoServer := wasReplaced && StartsNactor(home)
	if pid == 0 && !needsNoServer {
		return nil
	}
	in := installation{Survey: launcher.Inspect(home, pid), home: home, startup: javaStartup(home)}
	var all []finding.Finding
	if pid != 0 {
		all = in.checkManaged(java.Owner)
	}
	if wasReplaced {
		all = append(all, in.checkReplaced(java)...)
	}
	return all
}

// checkManaged reports a running server that its unit or program has not started. javaOwner is the name
// of the launcher that has managed Java, or "".
func (in installation) checkManaged(javaOwner string) []finding.Finding {
	if in.Owner != nil || slices.ContainsFunc(in.Launchers, func(l *launcher.Launcher) bool { return l.Active }) {
		return nil
	}
	const consequence = ", which would neither stop it nor restart it after a crash"
	for _, l := range in.Launchers {
		if inUse := l.AtBoot || l.Name == javaOwner; inUse && l.Manager != "" {
			return []finding.Finding{bootFinding(finding.Blocker, "the server runs outside "+l.Name+consequence, moveAdvice(l))}
		}
	}
	if javaOwner != "" && len(in.Launchers) == 0 { // it may have been removed on purpose
		return []finding.Finding{bootFinding(finding.Warning, "the server runs outside "+javaOwner+", which has managed Java",
			"stop it with bin/shutdown.sh, and start it in the way that the next boot will")}
	}
	return nil
}

// moveAdvice says how to move a server into its unit or program.
func moveAdvice(l *launcher.Launcher) string {
	if restart := l.Command("restart"); restart != "" {
		return "stop it with bin/shutdown.sh, and run " + restart
	}
	return "stop it with bin/shutdown.sh, and start it with " + l.Manager
}

func (in installation) checkReplaced(java Command) []finding.Finding {
	all := in.findings(Nactor)
	if slices.ContainsFunc(in.Launchers, func(l *launcher.Launcher) bool { return l.AtBoot && in.bypasses(l, Nactor) }) {
		return all // the scripts do not matter
	}
	const unpack = "copy startup.sh and shutdown.sh from the archive of this release into bin"
	if !StartsNactor(in.home) {
		return append(all, bootFinding(finding.Blocker, "bin/startup.sh would start Java", "copy bin to bin-java, and "+unpack))
	}
	for _, name := range displacedFiles(in.home) {
		from := filepath.Join(in.home, javaScripts, name)
		all = append(all, bootFinding(blockerIf(in.refersTo(name) || callsStartup(from)), "bin/"+name+" is missing since the replacement",
			fmt.Sprintf("move it back, or delete it if nothing needs it: mv %s %s", from, filepath.Join(in.home, "bin"))))
	}
	script, _ := os.ReadFile(filepath.Join(in.home, "bin", startupScript))
	readsOptions := bytes.Contains(script, []byte(filepath.Base(optionsFile)))
	needs := func(option, otherwise string) {
		flag, _, _ := strings.Cut(option, " ")
		if (readsOptions && hasStartupOption(in.home, flag)) || in.passes(flag) {
			return
		}
		advice := fmt.Sprintf("run: echo '%s' >>%s", option, filepath.Join(in.home, optionsFile))
		if !readsOptions {
			advice = unpack + ", and " + advice
		}
		all = append(all, bootFinding(finding.Blocker, "unlike Java's, bin/startup.sh "+otherwise, advice))
	}
	hasMembers := exists(filepath.Join(in.home, "conf", "cluster.conf"))
	wasStandalone := java.Standalone() || (java.Args == nil && !hasMembers)
	if wasStandalone && (in.startup.Standalone || len(in.Launchers) > 0) {
		needs("-m standalone", "would start in cluster mode")
	}
	if in.idleLauncherNeedsForeground() {
		needs("-F", "does not stay in the foreground, so its unit or supervisor would lose the server")
	}
	if file := in.pidFile(); file != "" && in.startup.PIDLine != nil {
		needs("-P "+file, "writes no PID file")
	}
	return all
}

// passes reports whether a launcher may give startup.sh a flag.
func (in installation) passes(flag string) bool {
	isFlag := func(arg string) bool { return strings.HasPrefix(arg, flag) || strings.HasPrefix(arg, "$") }
	return slices.ContainsFunc(in.Launchers, func(l *launcher.Launcher) bool {
		return slices.ContainsFunc(l.Calls, func(c launcher.Call) bool { return slices.ContainsFunc(c.Args, isFlag) })
	})
}

// refersTo reports whether the command of a launcher names a file of bin.
func (in installation) refersTo(name string) bool {
	return slices.ContainsFunc(in.Launchers, func(l *launcher.Launcher) bool {
		return slices.ContainsFunc(l.Commands, func(c launcher.Line) bool { return strings.Contains(c.Text, "bin/"+name) })
	})
}

func callsStartup(script string) bool {
	if !strings.HasSuffix(script, ".sh") {
		return false
	}
	text, _ := os.ReadFile(script) // if it cannot be read, it cannot run
	return bytes.Contains(text, []byte(startupScript))
}
