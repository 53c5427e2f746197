package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/sys/wake"
)

// ignoreHangup lets an operator's command finish when its terminal is lost. Half of it may leave no server.
const ignoreHangup = "trap '' HUP; "

var restartOfOne = regexp.MustCompile(`^([\w ./-]+ )restart( [\w@:.-]+)$`)

// OwnerStopCommand returns the command that keeps a manager from restarting the server, or "". Without
// --stop, the restart command implies one, but only for the server's own unit or program.
func (m *Machine) OwnerStopCommand() string {
	if m.StopCommand != "" || m.RestartCommand == "" || m.Owner() == nil {
		return m.StopCommand
	}
	stop := m.Owner().Command("stop")
	// The operator knows better whether it needs sudo, and how sudoers spells it.
	if p := restartOfOne.FindStringSubmatch(m.RestartCommand); p != nil && (strings.HasSuffix(stop, p[2]) || strings.HasSuffix(stop, p[2]+".service")) {
		return p[1] + "stop" + p[2]
	}
	return stop
}

// RunStopCommand runs [Machine.OwnerStopCommand], if there is one.
func (m *Machine) RunStopCommand(ctx context.Context) error {
	command := m.OwnerStopCommand()
	if command == "" {
		return nil
	}
	if output, err := exec.CommandContext(ctx, "sh", "-c", ignoreHangup+command).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, output)
	}
	return nil
}

// currentOwner returns the present state of [Machine.Owner], or the zero value.
func (m *Machine) currentOwner() *launcher.Launcher {
	if m.Owner() == nil {
		return &launcher.Launcher{}
	}
	return cmp.Or(m.Env.Launchers(m.Home, 0).Find(m.Owner().Name), &launcher.Launcher{})
}

// StartServer starts a server unless it runs: by the restart command if there is one, and otherwise
// directly. The command gets no terminal, so that no password prompt extends the pause.
func (m *Machine) StartServer(s Server, direct Command) error {
	if m.mayRespawn(s) {
		m.awaitProcess(s)
	}
	if m.RestartCommand != "" && m.pid(s) == 0 {
		m.beginDetachedRestart()
	}
	return m.EnsureServer(s, direct)
}

// mayRespawn reports whether a supervisor or a loop may start a server by itself, and must go first.
// Otherwise there would be two, because supervisord stops only the script. systemd stops the whole
// unit, which harms only a Java that already gets its data.
func (m *Machine) mayRespawn(s Server) bool {
	if owner := m.Owner(); owner != nil {
		return m.RestartCommand != "" && (s == Java || owner.Manager != launcher.Systemd)
	}
	return m.installation.Foreground || m.installation.startup.Foreground
}

// StartJavaWith starts Java with additional flags, once its unit or program is stopped. Restarts have them
// too, until [SetJavaFlags] removes them.
func (m *Machine) StartJavaWith(java Command, flags ...string) (pid int, err error) {
	if m.RestartCommand == "" || StartsNactor(m.Home) {
		return m.Launch(java.With(flags...))
	}
	if err := SetJavaFlags(m.Home, flags...); err != nil {
		return 0, err
	}
	m.beginDetachedRestart()
	err = m.EnsureServer(Java, java.With(flags...))
	m.ensure = nil // the caller watches this very process
	if pid = m.JavaPID(); pid == 0 {
		return 0, cmp.Or(err, fmt.Errorf("the Java node has exited: see %s", outputFile(m.Home)))
	}
	return pid, err
}

func (m *Machine) beginDetachedRestart() {
	_, m.restarting, m.restartErr = m.Env.Start(m.Home, Command{Args: []string{"sh", "-c", m.RestartCommand}})
}

// EnsureServer starts a server directly unless it runs, or the restart command brings it, because no
// server at all would be worse. It ignores interrupts. [Machine.Poll] repeats it if that server vanishes.
func (m *Machine) EnsureServer(s Server, direct Command) error {
	m.ensure = nil
	if m.RestartCommand != "" {
		m.awaitRestartOr(func() bool { return m.pid(s) != 0 }) // the command may wait for what the caller does next
		mayStillStart := m.restartErr == nil || m.Owner() != nil
		if m.pid(s) != 0 || (mayStillStart && m.awaitProcess(s)) {
			m.ensure = func() error { return m.EnsureServer(s, direct) }
			return nil
		}
		m.restartErr = cmp.Or(m.restartErr, fmt.Errorf("%s has left no %s running", m.RestartCommand, s))
		m.evict(s.other())
	}
	if m.pid(s) != 0 {
		return nil
	}
	_, err := m.Launch(direct)
	return err
}

// evict kills a server, and keeps its manager from starting another.
func (m *Machine) evict(s Server) {
	ctx, cancel := context.WithTimeout(context.Background(), ExitTimeout)
	defer cancel()
	kill := func() {
		if pid := m.pid(s); pid != 0 {
			_ = m.Kill(pid) // the caller's next step notices a survivor
		}
	}
	kill() // a graceful stop of Java takes long
	if stop := m.OwnerStopCommand(); stop != "" {
		if _, exited, err := m.Env.Start(m.Home, Command{Args: []string{"sh", "-c", stop}}); err == nil {
			select {
			case <-exited:
			case <-ctx.Done():
			}
		}
	}
	kill()
}

// awaitProcess reports whether a server appears. It waits for longer while its launcher is at work, as
// a script is that waits for the database.
func (m *Machine) awaitProcess(s Server) bool {
	for began := time.Now(); time.Since(began) < restartTimeout; {
		if within(settleTime, func() bool { return m.pid(s) != 0 }) {
			return true
		}
		owner := m.currentOwner()
		restarted := m.restarted && m.restartErr == nil // otherwise what runs is left from the old server
		if atWork := owner.Starting || (owner.Running && restarted); !atWork || m.pid(s.other()) != 0 {
			break
		}
	}
	return m.pid(s) != 0
}

// BeginRestart runs the restart command in the background, with this one's terminal, on which it may ask for
// a password, and with its output. [Machine.EnsureServer] and [Machine.Confirm] wait for it.
func (m *Machine) BeginRestart() { m.beginRestartIf(func() bool { return true }) }

// BeginRestartAfterKill is [Machine.BeginRestart] for a Java node that was just killed. It waits for the
// port, which outlasts what [FindJava] sees of a large process, and skips the command after a respawn.
func (m *Machine) BeginRestartAfterKill() {
	address, mayRespawn := m.Address(), m.mayRespawn(Nactor)
	respawned := func() bool { return m.NactorPID() != 0 }
	m.beginRestartIf(func() bool {
		within(ExitTimeout, func() bool { return !listens(address) || respawned() })
		return !mayRespawn || !within(settleTime, respawned)
	})
}

func listens(address string) bool {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

func (m *Machine) beginRestartIf(needed func() bool) {
	cmd := exec.Command("sh", "-c", ignoreHangup+m.RestartCommand)
	cmd.Stdout = m.Out
	cmd.Stderr = m.Out
	status := make(chan error, 1)
	m.restarting = status
	go func() {
		var err error
		if needed() {
			err = cmd.Run()
		}
		status <- err
	}()
}

// within reports whether a condition comes to hold in time.
func within(timeout time.Duration, holds func() bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return wake.Retry(ctx, 20*time.Millisecond, func() error {
		if !holds() {
			return errors.New("not yet")
		}
		return nil
	}) == nil
}

const restartTimeout = 90 * time.Second

// awaitRestart waits for a restart command that is running. It never kills it, because it may only be
// waiting for a server that starts slowly.
func (m *Machine) awaitRestart() { m.awaitRestartOr(func() bool { return false }) }

func (m *Machine) awaitRestartOr(done func() bool) {
	for timeout := time.After(restartTimeout); m.restarting != nil && !done(); {
		select {
		case err := <-m.restarting:
			m.restartEnded(err)
		case <-timeout:
			m.restartEnded(fmt.Errorf("it has not ended within %v", restartTimeout))
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (m *Machine) restartEnded(err error) {
	m.restarting = nil
	m.restarted = true
	if err != nil {
		m.restartErr = fmt.Errorf("%s: %w; see its output above, or in logs/start.out", m.RestartCommand, err)
	}
}
