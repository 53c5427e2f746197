package javahome

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// Start starts a server in the background, which goes on when this process ends. What it prints goes
// to logs/start.out in the home. The channel gets how it ended, if that happens before this process
// ends.
func Start(home string, c Command) (pid int, ended <-chan error, err error) {
	name := outputOf(home)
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
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return 0, nil, fmt.Errorf("start %s: %w", c.Args[0], err)
	}
	end := make(chan error, 1)
	go func() { end <- cmd.Wait() }()
	return cmd.Process.Pid, end, nil
}

func outputOf(home string) string { return filepath.Join(home, "logs", "start.out") }

// StartedBy returns the user who has started the last node of a home, if that is known.
func StartedBy(home string) (uid int, known bool) {
	for _, name := range []string{filepath.Join(home, commandFile), outputOf(home)} {
		if info, err := os.Stat(name); err == nil {
			return int(info.Sys().(*syscall.Stat_t).Uid), true
		}
	}
	return 0, false
}

// Printed returns how much the servers of a home have printed.
func Printed(home string) int64 {
	info, err := os.Stat(outputOf(home))
	if err != nil {
		return 0
	}
	return info.Size()
}

// GaveUp reports whether a Java node says that it has failed to start, in what it has printed since. Its
// process may live on, and fill the disk with its logs.
func GaveUp(home string, since int64) bool {
	f, err := os.Open(outputOf(home))
	if err != nil {
		return false
	}
	defer f.Close()
	text, err := io.ReadAll(io.NewSectionReader(f, since, 16<<20))
	return err == nil && bytes.Contains(text, []byte("Nacos failed to start"))
}
