package machine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine/launcher"
)

// settleTime is how long a managed server must keep its PID. A manager that takes a service for ended
// stops it within that.
const settleTime = 3 * time.Second

// Confirm returns an error unless the new server still runs once its launcher has settled, in its own
// unit or program if it has one. nextBoot is the line that says what will start it again.
func (m *Machine) Confirm(ctx context.Context, s Server) (nextBoot string, err error) {
	owner := m.Owner()
	if owner != nil || m.RestartCommand != "" {
		if err := m.awaitSettled(ctx, s); err != nil {
			return "", fmt.Errorf("%s does not keep running: %w. Fix that, and start it", s, err)
		}
	}
	pid := m.pid(s)
	if pid == 0 {
		return "", fmt.Errorf("%s has exited: see the end of %s, fix the cause, and start it", s, outputFile(m.Home))
	}
	now := installation{Survey: m.Env.Launchers(m.Home, pid), home: m.Home, startup: m.installation.startup}
	if nextBoot, err = now.nextBoot(s); err == nil {
		err = now.checkStartsAgain(s)
		if err != nil && m.Force { // the operator may know better
			nextBoot, err = err.Error(), nil
		}
	}
	if err != nil {
		return "", fmt.Errorf("%s serves, but at the next boot %w", s, err)
	}
	nextBoot = "At the next boot, " + nextBoot + "."
	if owner == nil || now.Owner != nil {
		if m.restartErr != nil && m.Launched() {
			return "", fmt.Errorf("%s serves, but was started directly: %w", s, m.restartErr)
		}
		if i := slices.IndexFunc(now.Launchers, func(l *launcher.Launcher) bool { return l.AtBoot && l.Manager != "" }); i >= 0 && now.Owner == nil {
			nextBoot += " Until then it runs outside " + now.Launchers[i].Name + ": run bin/shutdown.sh before you start that."
		}
		return nextBoot, nil
	}
	move := moveAdvice(owner)
	if m.StopCommand != "" && m.RestartCommand == "" { // the operator has asked for that
		return fmt.Sprintf("%s Until then it runs outside %s, unless you %s.", nextBoot, owner.Name, move), nil
	}
	return "", errors.Join(fmt.Errorf("%s serves, but outside %s: %s", s, owner.Name, move), m.restartErr)
}

// checkStartsAgain repeats the checks on the result, because a run without an old server skips them.
func (in installation) checkStartsAgain(s Server) error {
	all := in.findings(s)
	if s == Nactor && StartsNactor(in.home) {
		java, _ := LoadCommand(in.home) // a home may have none
		all = in.checkReplaced(java)
	}
	for _, f := range all {
		if f.Level == finding.Blocker {
			return fmt.Errorf("the start may fail: %s; %s", f.Found, f.Advice)
		}
	}
	return nil
}

// PrintNextBoot is for a Java node that a return has left running.
func (m *Machine) PrintNextBoot() {
	m.FindLaunchers(Java)
	line, err := m.installation.nextBoot(Java)
	if err != nil {
		line = err.Error()
	}
	fmt.Fprintf(m.Out, "At the next boot, %s.\n", line)
}

func (m *Machine) awaitSettled(ctx context.Context, s Server) error {
	m.awaitRestart()
	wait, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	first := m.pid(s)
	pid, since := first, time.Now()
	err := m.Poll(wait, 500*time.Millisecond, func() error {
		owner := m.currentOwner()
		if now := m.pid(s); now != pid || now == 0 || (owner.Starting && !m.Launched()) {
			pid, since = now, time.Now()
		}
		if time.Since(since) < settleTime {
			return fmt.Errorf("its launcher is still starting it, or restarts it; see %s", outputFile(m.Home))
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case s == Nactor: // a slow restart command may have replaced the process that was ready
		return m.AwaitNactor(ctx, 100*time.Millisecond, m.CheckReady)
	case pid == first:
		return nil
	}
	return errors.New("it was restarted after it had become ready")
}
