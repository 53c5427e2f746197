package machine

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine/launcher"
)

// This file says what would go wrong if the launchers of a home met the other server's scripts.

func bootFinding(level finding.Level, found, advice string) finding.Finding {
	return finding.Finding{Check: "boot", Level: level, Found: found, Advice: advice}
}

func blockerIf(blocks bool) finding.Level {
	if blocks {
		return finding.Blocker
	}
	return finding.Warning
}

// findings returns what stands in the way of next.
func (in installation) findings(next Server) (all []finding.Finding) {
	// If Java has not come from startup.sh, and has no manager, a script that runs the jar has started it.
	byScript := in.bypassedStartup() && in.Owner == nil
	bypassFound := false
	for _, l := range slices.Concat(in.Launchers, in.Scripts) {
		isLoose := slices.Contains(in.Scripts, l)
		if isLoose && in.isTraced(l.Name) {
			continue
		}
		inUse := l == in.Owner || l.AtBoot || (l.Manager == "" && !isLoose)
		if in.bypasses(l, next.other()) {
			bypassFound = true
			call := l.CallsOf(next.other().target())[0]
			found := fmt.Sprintf("%s runs %s itself, and would start %s beside %s (%s)", l.Name, call.Target, next.other(), next, call.Line)
			all = append(all, bootFinding(blockerIf(inUse || (byScript && isLoose)), found, in.useStartup(l, next)))
		} else {
			all = append(all, in.checkCalls(l, next, inUse)...)
		}
	}
	if next == Java || in.java == nil {
		return all
	}
	if !bypassFound {
		all = append(all, in.checkOrigin()...)
	}
	return append(all, in.checkJavaStartup()...)
}

// isTraced reports whether a launcher runs a script, and so has its findings.
func (in installation) isTraced(script string) bool {
	return slices.ContainsFunc(in.Launchers, func(l *launcher.Launcher) bool {
		return slices.ContainsFunc(l.Calls, func(c launcher.Call) bool { return sameFile(c.File, script) })
	})
}

// bypassedStartup reports whether the running Java was certainly not started by bin/startup.sh.
func (in installation) bypassedStartup() bool {
	if in.java == nil {
		return false
	}
	started, known := in.startup.Started(in.java.Command.Env)
	return known && !started
}

// bypasses reports whether a launcher starts a server whichever scripts the home has.
func (in installation) bypasses(l *launcher.Launcher, s Server) bool {
	hasOtherBranch := len(l.CallsOf(launcher.Startup)) > 0 && !in.bypassedStartup()
	return len(l.CallsOf(s.target())) > 0 && !hasOtherBranch
}

// useStartup says how to make a launcher run bin/startup.sh.
func (in installation) useStartup(l *launcher.Launcher, next Server) (advice string) {
	javaIsActive := !StartsNactor(in.home)
	switch l.Manager {
	case launcher.Systemd:
		kind := "forking"
		if in.startup.Foreground {
			kind = "simple"
		}
		advice = fmt.Sprintf("give it the lines Type=%s and ExecStart=%s, and run systemctl daemon-reload", kind, in.startCommand())
	case launcher.Supervisord:
		advice = fmt.Sprintf("give it the line command=%s, and run supervisorctl update", in.startCommand())
		if !in.startup.Foreground {
			advice = "make Java's startup.sh start it with exec, without nohup and &. Then " + advice
		}
	default:
		advice = "make it run " + in.startCommand() + " instead"
	}
	if next == Nactor && javaIsActive {
		advice += ". Put Java's own flags into JAVA_OPT in bin/startup.sh, and restart Nacos in that way"
	}
	return advice
}

// checkOrigin reports a Java that may have been started without bin/startup.sh, by something unreadable.
func (in installation) checkOrigin() []finding.Finding {
	started, _ := in.startup.Started(in.java.Command.Env)
	owner := in.Owner
	switch {
	case owner != nil && len(owner.Calls) > 0 && owner.Manager == launcher.Supervisord && in.bypassedStartup():
		return []finding.Finding{bootFinding(finding.Blocker,
			owner.Name+" has started Java without bin/startup.sh, unlike the command in its file", "run supervisorctl update, which restarts it")}
	case owner != nil && len(owner.Calls) > 0, started:
	case owner != nil && (len(owner.Commands) > 0 || in.bypassedStartup()):
		return []finding.Finding{bootFinding(finding.Blocker,
			owner.Name+" does not run bin/startup.sh, and would start Java again", in.useStartup(owner, Nactor))}
	case in.bypassedStartup() && in.java.Unit != "" && in.java.Unit != launcher.Unit(os.Getpid()):
		return []finding.Finding{bootFinding(finding.Blocker, "something in "+in.java.Unit+" has started Java without bin/startup.sh",
			"make it run "+in.startCommand()+" instead, and restart Nacos in that way. As root, nactor upgrade preflight --home may find it")}
	case in.bypassedStartup():
		return []finding.Finding{bootFinding(finding.Warning,
			"bin/startup.sh has not started this Java", "if a script has, make it run "+in.startCommand()+" instead")}
	}
	return nil
}

// checkJavaStartup reports what Java's script has done and Nactor's cannot do.
func (in installation) checkJavaStartup() (all []finding.Finding) {
	if line := in.startup.Invalid; line != nil {
		all = append(all, bootFinding(blockerIf(!in.startup.Launches),
			"Java's startup.sh has a line that is not valid shell, so Nactor's may behave differently ("+line.String()+")", "correct or remove that line"))
	}
	for _, line := range in.startup.Unsupported {
		all = append(all, bootFinding(finding.Blocker, "Nactor's startup.sh would neither change the user nor notify systemd ("+line.String()+")",
			"move that out of the script: run it as the user of Nacos, and in a unit of Type=forking or Type=simple"))
	}
	if line := in.startup.PIDLine; line != nil && in.pidFile() == "" {
		all = append(all, bootFinding(finding.Blocker, "the path of the PID file is unclear ("+line.String()+")",
			"write it there as an absolute path, without spaces"))
	}
	if other := in.java.Sibling; other != 0 {
		all = append(all, bootFinding(finding.Blocker,
			fmt.Sprintf("the Java processes %d and %d share this home, but only one Nactor can run in it", in.java.PID, other),
			"give each node a copy of the home, with its own server.port in conf/application.properties"))
	}
	return all
}

// checkCalls reports the lines of a launcher that work only with the other server's script, or its process.
func (in installation) checkCalls(l *launcher.Launcher, next Server, inUse bool) (all []finding.Finding) {
	for _, call := range l.CallsOf(launcher.Startup) {
		if option := in.rejectedOption(next, call.Args); option != "" {
			all = append(all, bootFinding(blockerIf(inUse), fmt.Sprintf("%s's startup.sh would reject the option %s (%s)", next, option, call.Line),
				"remove it there. If it sets something, such as the port, put that into conf/application.properties"))
		}
	}
	if l.NeedsReload && inUse {
		all = append(all, bootFinding(finding.Blocker, "the file of "+l.Name+" has changed since systemd read it", "run systemctl daemon-reload"))
	}
	for _, line := range l.Wipes {
		all = append(all, bootFinding(blockerIf(inUse), "a line deletes the directory data, in which Nactor has its store ("+line.String()+")",
			"remove it, or limit it to data/protocol"))
	}
	if next == Java {
		return all
	}
	// A script that only avoids a second start does no harm, because startup.sh avoids that too.
	harmful := inUse && (l.Manager != "" || l.Stops)
	for _, line := range l.Searches {
		all = append(all, bootFinding(blockerIf(harmful), "a line looks for Java's process, and would not find Nactor ("+line.String()+")",
			"make it find both: pgrep -f 'target/(nacos-server[.]jar|nactor[ ]server)'"))
	}
	return all
}

// knownOption matches an option of Nactor's startup.sh, joined with a value that it accepts.
var knownOption = regexp.MustCompile(`^-(m(standalone|cluster)|f(all|naming|config|microservice|ai)|d(merged|server)|[cpsP].*|F|[mfd].*[$%].*)$`)

// rejectedOption returns the first option that a server's startup.sh would reject, or "". Both ignore
// everything from the first operand on.
func (in installation) rejectedOption(s Server, args []string) string {
	for len(args) > 0 && len(args[0]) > 1 && args[0][0] == '-' && args[0] != "--" {
		n := 1
		if len(args[0]) == 2 && len(args) > 1 && args[0] != "-F" {
			n = 2
		}
		rejected := !knownOption.MatchString(strings.Join(args[:n], ""))
		if s == Java {
			rejected = args[0] == "-F" || args[0] == "-P"
		}
		letter := args[0][1:2]
		if isOperatorsOwn := strings.Contains(in.startup.Options, letter) && !strings.Contains("mfd", letter); rejected && !isOperatorsOwn {
			return strings.Join(args[:n], " ")
		}
		args = args[n:]
	}
	return ""
}
