package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/settings"
)

// Server is one of the two programs that can serve a home.
type Server string

// The servers.
const (
	Java   Server = "Java"
	Nactor Server = "Nactor"
)

func (s Server) other() Server {
	if s == Java {
		return Nactor
	}
	return Java
}

// target returns the file that starts s, and never the other server.
func (s Server) target() launcher.Target {
	if s == Java {
		return launcher.Jar
	}
	return launcher.Binary
}

// installation is how the servers of a home are started.
type installation struct {
	launcher.Survey
	home    string
	startup launcher.JavaStartup
	java    *Process // nil if Java does not run
}

// FindLaunchers finds out what starts the home's servers, before it changes to next.
func (m *Machine) FindLaunchers(next Server) {
	var pid int
	if m.JavaProc != nil {
		pid = m.JavaProc.PID
	} else {
		pid = m.NactorPID()
	}
	in := installation{Survey: m.Env.Launchers(m.Home, pid), home: m.Home, startup: javaStartup(m.Home), java: m.JavaProc}
	replacesJava := next == Nactor && m.JavaProc != nil
	switch {
	case replacesJava && in.Owner != nil:
		m.JavaProc.Command.Owner = in.Owner.Name
		if m.javaSettings != nil {
			m.javaSettings.java.Command.Owner = in.Owner.Name
		}
	case !replacesJava && in.Owner == nil: // an earlier run may have left no server, or one outside its unit
		saved, _ := LoadCommand(m.Home)
		in.Owner = in.Find(saved.Owner)
	}
	m.installation = in
}

// Owner returns the server's own unit or program, as [Machine.FindLaunchers] has found it, or nil.
func (m *Machine) Owner() *launcher.Launcher { return m.installation.Owner }

// CheckLaunchers calls [Machine.FindLaunchers], and prints the findings. It returns an error if the
// running server must not be stopped, because they would not start next, now or at the next boot.
func (m *Machine) CheckLaunchers(next Server) error {
	m.FindLaunchers(next)
	if m.pid(next.other()) == 0 { // a refusal would protect nothing
		return nil
	}
	findings := m.installation.findings(next)
	_ = m.Env.PrintFindings(m.Out, findings) // the command survives a closed output
	if !m.Force && slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Level == finding.Blocker }) {
		return Usagef("what starts %s on this machine would not work with %s, so nothing was changed: fix it as shown after the arrow. "+
			"--force goes on regardless, and the next boot may then start %[1]s, or no server", next.other(), next)
	}
	lacksScript := next == Java && StartsNactor(m.Home) && !exists(filepath.Join(m.Home, javaScripts, startupScript))
	if lacksScript && m.RestartCommand != "" {
		return Usagef("a restart would start Nactor again, because Java's scripts were not kept: copy bin of the Nacos release to %s",
			filepath.Join(m.Home, javaScripts))
	}
	return errors.Join(m.CheckHasCommand(next), m.CheckPermitted(m.RestartCommand), m.CheckPermitted(m.StopCommand), checkSwappable(m.Home))
}

// launcherFindings is [Machine.CheckLaunchers] for a preflight check, which has no flags yet.
func (m *Machine) launcherFindings() []finding.Finding {
	m.FindLaunchers(Nactor)
	all := m.installation.findings(Nactor)
	if err := checkSwappable(m.Home); err != nil && m.JavaProc.UID == os.Geteuid() {
		all = append(all, bootFinding(finding.Blocker, err.Error(), ""))
	}
	if err := m.CheckHasCommand(Nactor); err != nil && !m.installation.bypasses(m.Owner(), Java) {
		all = append(all, bootFinding(finding.Warning, err.Error()+" to nactor upgrade replace", ""))
	}
	if line, err := m.installation.nextBoot(Nactor); err == nil {
		all = append(all, bootFinding(finding.OK, "after the replacement and a reboot, "+line, ""))
	}
	return all
}

// CheckHasCommand returns an error if a manager owns the server, and the operator has given no command for it.
func (m *Machine) CheckHasCommand(next Server) error {
	owner := m.Owner()
	if owner == nil || m.RestartCommand != "" || m.StopCommand != "" {
		return nil
	}
	command := owner.Command("restart")
	if m.installation.bypasses(owner, next.other()) {
		command = owner.Command("stop") // the new server then starts directly
	}
	if command == "" {
		return Usagef("%s manages this node: add --restart with the command that restarts it", owner.Manager)
	}
	return Usagef("%s manages this node: add --restart '%s'", owner.Manager, command)
}

// nextBoot says what will start a server then. It returns an error if that is the other one.
func (in installation) nextBoot(s Server) (string, error) {
	if StartsNactor(in.home) && s == Java {
		return "bin/startup.sh still starts Nactor, because Java's scripts were not kept: copy bin of the Nacos release to " + in.home, nil
	}
	atBoot := slices.DeleteFunc(slices.Clone(in.Launchers), func(l *launcher.Launcher) bool { return !l.AtBoot })
	for _, l := range atBoot {
		if in.bypasses(l, s.other()) {
			return "", fmt.Errorf("%s starts %s, not %s: %s", l.Name, s.other(), s, in.useStartup(l, s))
		}
	}
	if len(atBoot) > 0 {
		return fmt.Sprintf("%s starts %s", atBoot[0].Name, s), nil
	}
	line := fmt.Sprintf("bin/startup.sh must start %s, and this command could not tell what runs it", s)
	if len(in.Launchers) > 0 && in.Launchers[0].Type != "" {
		line += ": " + in.Launchers[0].Name + " is not enabled"
	}
	return line, nil
}

// startCommand returns the call of bin/startup.sh that starts a server in Java's mode.
func (in installation) startCommand() string {
	java, _ := LoadCommand(in.home)
	if in.java != nil {
		java = in.java.Command
	}
	command := filepath.Join(in.home, "bin", startupScript) + " -m " + string(modeOf(java))
	if java.Embedded() {
		command += " -p " + string(settings.Embedded)
	}
	return command
}
