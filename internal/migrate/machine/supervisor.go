package machine

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"nactor/internal/sys/wake"
)

// Unit returns the systemd service that a process belongs to, or "" if there is none.
func Unit(pid int) string {
	cgroups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return "" // it has exited, or this is not Linux
	}
	return unitOf(string(cgroups))
}

func unitOf(cgroups string) string {
	for line := range strings.Lines(cgroups) {
		name := filepath.Base(strings.TrimSpace(line))
		if strings.HasSuffix(name, ".service") && strings.Contains(line, "/system.slice/") {
			return name
		}
	}
	return ""
}

// ignoreHangup lets an operator's command finish when its terminal is lost. Half of it may leave no server.
const ignoreHangup = "trap '' HUP; "

// RunStopCommand runs the command that stops Nactor.
func (m *Machine) RunStopCommand(ctx context.Context) error {
	if output, err := exec.CommandContext(ctx, "sh", "-c", ignoreHangup+m.StopCommand).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", m.StopCommand, err, output)
	}
	return nil
}

// CheckUnit returns an error unless the operator's command makes a systemd unit run the home's scripts.
func (m *Machine) CheckUnit(ctx context.Context, unit string) error {
	if unit == "" {
		return nil
	}
	if m.RestartCommand == "" {
		return Usagef("systemd manages this node: add --restart 'systemctl restart %s'", unit)
	}
	start, err := exec.CommandContext(ctx, "systemctl", "show", "--property=ExecStart", unit).Output()
	if err == nil && !bytes.Contains(start, []byte("startup.sh")) && !m.Force {
		return Usagef("%s does not run bin/startup.sh, so it would start the same server again: give it Type=forking and that script, "+
			"and restart it. If its command runs the script, add --force", unit)
	}
	return nil
}

// RestartOrLaunch starts a server by the restart command if there is one, and otherwise directly. It
// also does so if that command leaves none running, because no server at all would be worse; unitErr
// then says so. The command gets no terminal, so that no password prompt extends the pause.
func (m *Machine) RestartOrLaunch(server Command, runs func() bool) (unitErr, err error) {
	if m.RestartCommand != "" {
		err := m.restartDetached()
		if err == nil || runs() {
			return nil, nil
		}
		unitErr = fmt.Errorf("the server is ready, but outside its unit: stop it with bin/shutdown.sh, and start the unit. %w", err)
	}
	_, err = m.Launch(server)
	return unitErr, err
}

func (m *Machine) restartDetached() error {
	_, exited, err := m.Env.Start(m.Home, Command{Args: []string{"sh", "-c", m.RestartCommand}})
	if err == nil {
		err = awaitRestart(context.Background(), exited) // after an interrupt too, a server must run
	}
	if err != nil {
		return fmt.Errorf("%s: %w; its output is in logs/start.out", m.RestartCommand, err)
	}
	return nil
}

// Restart runs the restart command, which may ask for a password on the terminal.
func (m *Machine) Restart(ctx context.Context) error {
	exited, err := m.beginRestart()
	if err == nil {
		err = awaitRestart(ctx, exited)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", m.RestartCommand, err)
	}
	return nil
}

// beginRestart starts the restart command with this one's terminal and output, where a late failure shows too.
func (m *Machine) beginRestart() (exited <-chan error, err error) {
	cmd := exec.Command("sh", "-c", ignoreHangup+m.RestartCommand)
	cmd.Stdout = m.Out
	cmd.Stderr = m.Out
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	status := make(chan error, 1)
	go func() { status <- cmd.Wait() }()
	return status, nil
}

const restartTimeout = 90 * time.Second

// ErrRestartPending means that the restart command is still running. It is never killed, because it
// may only be waiting for a server that starts slowly.
var ErrRestartPending = fmt.Errorf("it has not ended within %v", restartTimeout)

func awaitRestart(ctx context.Context, exited <-chan error) error {
	select {
	case err := <-exited:
		return err
	case <-time.After(restartTimeout):
		return ErrRestartPending
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// RestartJava has systemd stop the Java node and start what is now installed in the home. It returns
// once the Java node no longer listens. stops reports whether Java stops, or may yet do so: systemd
// continues even if this process fails.
func (m *Machine) RestartJava(ctx context.Context) (stops bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	exited, err := m.beginRestart() // once Java has stopped, the new server's readiness is checked instead
	if err != nil {
		return false, err
	}
	var cmdErr error
	err = wake.Retry(ctx, 10*time.Millisecond, func() error {
		select {
		case cmdErr = <-exited:
			if cmdErr != nil {
				return nil
			}
		default:
		}
		conn, err := net.Dial("tcp", m.Address())
		if err != nil {
			return nil
		}
		conn.Close()
		return fmt.Errorf("the Java node is still serving after %s", m.RestartCommand)
	})
	if cmdErr != nil {
		return false, fmt.Errorf("%s: %w", m.RestartCommand, cmdErr)
	}
	return true, err
}
