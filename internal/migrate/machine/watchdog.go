package machine

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
)

// StartWatchdog starts nactor upgrade watchdog with a job as its input. That ends when this process
// dies, or on release(true). release(false) kills the watchdog. Both wait for it to exit.
func StartWatchdog(job []byte) (release func(run bool) error, err error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("start the watchdog: %w", err)
	}
	cmd := exec.Command(binary, "upgrade", "watchdog")
	cmd.SysProcAttr = detached()
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the watchdog: %w", err)
	}
	if _, err := input.Write(job); err != nil {
		return nil, fmt.Errorf("start the watchdog: %w", errors.Join(err, cmd.Wait()))
	}
	return func(run bool) error {
		if !run {
			_ = cmd.Process.Kill() // it may have exited
			_ = cmd.Wait()
			return nil
		}
		if err := errors.Join(input.Close(), cmd.Wait()); err != nil {
			return fmt.Errorf("the watchdog has failed: %w", err)
		}
		return nil
	}, nil
}
