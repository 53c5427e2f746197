package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"nactor/internal/sys/wake"
)

// stopTimeout limits the wait for a server to exit. It is twice what a graceful shutdown may take.
const stopTimeout = time.Minute

// ExitTimeout is how long a killed process may keep its ports.
const ExitTimeout = 10 * time.Second

// ThawJava lets a suspended Java node continue. A killed command may have left it so.
func (m *Machine) ThawJava() {
	if m.JavaProc != nil {
		_ = m.Env.Signal(m.JavaProc.PID, Continue) // it may have exited
	}
}

// Kill sends SIGKILL to a process, and does not wait for it. One that has exited is no error.
func (m *Machine) Kill(pid int) error {
	if err := m.signal(pid, syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill process %d: %w", pid, err)
	}
	return nil
}

func (m *Machine) signal(pid int, s syscall.Signal) error {
	if err := m.Env.Signal(pid, s); !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return nil
}

// KillJava kills the Java node, keeps its manager from restarting it, and waits for it to exit.
func (m *Machine) KillJava(ctx context.Context) error {
	m.KeepJavaStopped()
	return m.SignalJava(ctx, syscall.SIGKILL)
}

// KeepJavaStopped kills a Java node that has a manager, and stops its unit or program.
func (m *Machine) KeepJavaStopped() {
	if m.Owner() != nil {
		m.ensure = nil
		m.evict(Java)
	}
}

// SignalJava sends a signal to the Java node and waits for it to exit.
func (m *Machine) SignalJava(ctx context.Context, signal syscall.Signal) error {
	if err := m.signal(m.JavaProc.PID, signal); err != nil {
		return err
	}
	return m.AwaitJavaExit(ctx)
}

// AwaitJavaExit waits until no Java node runs in the home.
func (m *Machine) AwaitJavaExit(ctx context.Context) error {
	m.JavaProc = nil
	wait, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	return wake.Retry(wait, 50*time.Millisecond, func() error {
		java, err := m.Env.FindJava(m.Home)
		if java != nil {
			err = fmt.Errorf("process %d has not exited", java.PID)
		}
		return err
	})
}

// StopNactor sends SIGTERM to the Nactor server and waits for it to exit.
func (m *Machine) StopNactor(ctx context.Context, pid int) error {
	if err := m.signal(pid, syscall.SIGTERM); err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	return wake.Retry(wait, 20*time.Millisecond, func() error {
		if running, _, err := m.Env.RunningServer(m.Config.DataDir()); err != nil || running == pid {
			return errors.Join(err, fmt.Errorf("process %d is still running", pid))
		}
		return nil
	})
}

// KillNactor kills the Nactor server, and any that systemd starts meanwhile, until none runs.
func (m *Machine) KillNactor(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ExitTimeout)
	defer cancel()
	return wake.Retry(ctx, 20*time.Millisecond, func() error {
		if pid := m.NactorPID(); pid != 0 {
			return cmp.Or(m.Kill(pid), fmt.Errorf("process %d has not exited", pid))
		}
		return nil
	})
}
