// Package homedir finds and locks the home directory of a server, and tells which server runs in it.
package homedir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
	"nactor/internal/sys/errno"
)

// These files identify the server running in a home. PIDFile is locked for the life of the process,
// so a file left by a killed server, or a reused pid, is not mistaken for a running server. It is
// emptied on exit but never removed, because a lock on an unlinked file excludes no one. Both files
// keep their block on the disk, so that the next start needs no free space for them.
const (
	PIDFile  = "nactor.pid"
	addrFile = "nactor.addr"
)

// Lock is this process's exclusive lock on a data directory.
type Lock struct {
	dir  string
	lock *os.File
}

// Acquire locks the data directory dir, creating it if necessary.
func Acquire(dir string) (*Lock, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, exit.With(exit.Data, fmt.Errorf("data directory: %w", err))
	}
	f, err := os.OpenFile(filepath.Join(dir, PIDFile), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, exit.With(exit.Data, fmt.Errorf("data directory: %w", err))
	}
	free, err := tryLock(f)
	if err == nil && !free {
		pid, _, _ := RunningServer(dir)
		f.Close()
		return nil, exit.With(
			exit.Data,
			fmt.Errorf("process %d is already serving from %s: stop it with bin/shutdown.sh, or use a different --home", pid, dir),
		)
	}
	if err == nil {
		err = errors.Join(overwrite(f, strconv.Itoa(os.Getpid())), overwriteFile(filepath.Join(dir, addrFile), ""))
	}
	if err != nil && !errno.Is(err, syscall.ENOSPC, syscall.EDQUOT) { // only the lock matters
		f.Close()
		return nil, exit.With(exit.Data, fmt.Errorf("data directory: %w", err))
	}
	return &Lock{dir, f}, nil
}

// overwrite replaces the line in a file. Until the line is complete, [lineOf] finds none.
func overwrite(f *os.File, line string) error {
	if err := f.Truncate(1); err != nil {
		return err
	}
	_, err := f.WriteAt([]byte(line+"\n"), 0)
	return err
}

func overwriteFile(path, line string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(overwrite(f, line), f.Close())
}

func lineOf(text []byte) string {
	if line, complete := strings.CutSuffix(string(text), "\n"); complete {
		return strings.TrimSpace(line)
	}
	return ""
}

// WriteAddr records the server's listen address for the other commands.
func (h *Lock) WriteAddr(addr string) error {
	if err := overwriteFile(filepath.Join(h.dir, addrFile), addr); err != nil {
		return fmt.Errorf("commands cannot find this server by its home, and need --server: %w", err)
	}
	return nil
}

// Release unlocks the data directory.
func (h *Lock) Release() {
	// Errors are harmless: only the lock matters, and closing the file releases it.
	_ = h.WriteAddr("")
	_ = overwrite(h.lock, "")
	_ = h.lock.Close()
}

// ChangedSinceStart reports whether the configuration files were modified after the server started.
func ChangedSinceStart(cfg *settings.Config) bool {
	started, err := os.Stat(filepath.Join(cfg.DataDir(), PIDFile))
	if err != nil {
		return false
	}
	for _, name := range []string{"application.properties", "cluster.conf"} {
		settings, err := os.Stat(filepath.Join(cfg.Home, "conf", name))
		if err == nil && settings.ModTime().After(started.ModTime()) {
			return true
		}
	}
	return false
}

// RunningServer returns the pid and listen address of the server that uses the data directory dir.
// The pid is 0 if there is none, and the address is empty until the server is listening.
func RunningServer(dir string) (pid int, addr string, err error) {
	f, err := os.Open(filepath.Join(dir, PIDFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, "", nil
	}
	if err != nil {
		return 0, "", err
	}
	defer f.Close()
	pid, free, err := lockHolder(f)
	if err != nil {
		return 0, "", fmt.Errorf("%s: %w", f.Name(), err)
	}
	if free {
		return 0, "", nil
	}
	if pid <= 0 { // the lock does not identify its holder
		text, err := io.ReadAll(io.LimitReader(f, 32))
		if err != nil {
			return 0, "", err
		}
		if pid, err = strconv.Atoi(lineOf(text)); err != nil {
			return 0, "", fmt.Errorf("%s is locked but contains no valid pid: %w", f.Name(), err)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, addrFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, "", err
	}
	return pid, lineOf(text), nil
}
