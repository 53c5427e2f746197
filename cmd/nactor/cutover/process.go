package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/sys/wake"
)

// kill ends a server at once. What it has acknowledged is in the database or in its store, and a
// graceful stop would push lists without the clients that it has disconnected.
func (c *command) kill(pid int) error {
	if err := c.Env.Signal(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("kill process %d: %w", pid, err)
	}
	return nil
}

// launch is a server that is starting.
type launch struct {
	exited  <-chan error // nil unless this command has started it
	unitErr error        // why it runs outside its systemd unit
}

// start starts a server through systemd if the operator has said how, and otherwise directly. It also
// does so if systemd fails, because no server at all would be worse.
func (c *command) start(server machine.Command, runs func() bool) (l launch, err error) {
	if c.RestartCommand != "" {
		err := c.restartUnit()
		if err == nil || runs() {
			return l, nil
		}
		l.unitErr = fmt.Errorf("the server is ready, but outside its unit: stop it with bin/shutdown.sh, and start the unit. %w", err)
	}
	_, l.exited, err = c.Env.Start(c.Home, server)
	return l, err
}

const restartTimeout = 90 * time.Second

// restartUnit runs the operator's command without a terminal, so that no password prompt extends the pause.
func (c *command) restartUnit() error {
	_, exited, err := c.Env.Start(c.Home, machine.Command{Args: []string{"sh", "-c", c.RestartCommand}})
	if err == nil {
		select {
		case err = <-exited:
		case <-time.After(restartTimeout):
			err = context.DeadlineExceeded
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w; its output is in logs/start.out", c.RestartCommand, err)
	}
	return nil
}

// await polls until a server is ready or has exited.
func (l launch) await(ctx context.Context, interval time.Duration, ready func() error) error {
	var exitErr error
	err := wake.Retry(ctx, interval, func() error {
		select {
		case status := <-l.exited:
			exitErr = fmt.Errorf("the server has exited (%v): see the end of logs/start.out", status)
			return nil
		default:
			return ready()
		}
	})
	return cmp.Or(exitErr, err)
}

// nactorPID returns 0 if no Nactor server runs in the home.
func (c *command) nactorPID() int {
	pid, _, _ := c.Env.RunningServer(c.Config.DataDir()) // a second server would not get the lock
	return pid
}

// javaPID returns 0 if no Java node runs in the home.
func (c *command) javaPID() int {
	if java, _ := c.Env.FindJava(c.Home); java != nil { // an error concerns only its details
		return java.PID
	}
	return 0
}
