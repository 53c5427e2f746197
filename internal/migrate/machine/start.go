package machine

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

// Start starts a detached server that outlives this process. Its output is appended to
// logs/start.out in home. The channel receives its exit status if it exits first.
func Start(home string, c Command) (pid int, exited <-chan error, err error) {
	name := outputFile(home)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return 0, nil, err
	}
	out, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return 0, nil, err
	}
	defer out.Close()
	cmd := exec.Command(c.Args[0], c.Args[1:]...)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = c.Env, c.Dir, out, out
	cmd.SysProcAttr = detached()
	if err := cmd.Start(); err != nil {
		return 0, nil, fmt.Errorf("start %s: %w", c.Args[0], err)
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	return cmd.Process.Pid, done, nil
}

// Launch starts a server directly, outside any unit. [Machine.Poll] then notices if it exits.
func (m *Machine) Launch(server Command) (pid int, err error) {
	pid, m.exited, err = m.Env.Start(m.Home, server)
	m.exitErr = nil
	if file := m.installation.startup.PIDFile; file != "" && err == nil {
		_ = os.WriteFile(file, fmt.Appendln(nil, pid), 0o644) // as startup.sh does, which ignores a failure too
	}
	return pid, err
}

// Launched reports whether this run has started a server directly.
func (m *Machine) Launched() bool { return m.exited != nil }

func outputFile(home string) string { return filepath.Join(home, "logs", "start.out") }

// StartedBy returns the user who last started a node in home, if known.
func StartedBy(home string) (uid int, known bool) {
	for _, name := range []string{filepath.Join(home, commandFile), outputFile(home)} {
		if info, err := os.Stat(name); err == nil {
			return ownerOf(info), true
		}
	}
	return 0, false
}

// OutputSize returns the size of the home's logs/start.out.
func OutputSize(home string) int64 {
	info, err := os.Stat(outputFile(home))
	if err != nil {
		return 0
	}
	return info.Size()
}

// StartFailed reports whether a Java node has logged a startup failure in logs/start.out after
// offset. Its process may keep running and fill the disk with logs.
func StartFailed(home string, offset int64) bool {
	f, err := os.Open(outputFile(home))
	if err != nil {
		return false
	}
	defer f.Close()
	output, err := io.ReadAll(io.NewSectionReader(f, offset, 16<<20))
	return err == nil && bytes.Contains(output, []byte("Nacos failed to start"))
}
