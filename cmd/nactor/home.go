package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"nactor/cmd/nactor/node"
	"nactor/internal/files"
	"nactor/internal/settings"
)

// The files that tell which process serves a home. The first one is locked while the
// process lives, so a file that a killed server left, or a process id that has gone to
// another program since, deceives nobody. It is emptied at the end, never removed: a
// lock on a removed file would exclude nobody.
const (
	pidFile  = "nactor.pid"
	addrFile = "nactor.addr"
)

// takenHome is a home that this process has for itself.
type takenHome struct {
	dir  string
	lock *os.File
}

// takeHome locks the data directory dir, which it makes when it is missing.
func takeHome(dir string) (*takenHome, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, &coded{exitData, fmt.Errorf("data directory: %w", err)}
	}
	f, err := os.OpenFile(filepath.Join(dir, pidFile), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, &coded{exitData, fmt.Errorf("data directory: %w", err)}
	}
	free, err := claim(f)
	if err == nil && !free {
		pid, _, _ := servedBy(dir)
		f.Close()
		return nil, &coded{exitData, fmt.Errorf("process %d is already serving from %s: stop it with bin/shutdown.sh, or give this one another --home", pid, dir)}
	}
	if err == nil {
		err = dropStaleInstances(dir, f)
	}
	if err == nil {
		err = writePID(f)
	}
	if err == nil {
		err = removeIfThere(filepath.Join(dir, addrFile))
	}
	if err != nil {
		f.Close()
		return nil, &coded{exitData, fmt.Errorf("data directory: %w", err)}
	}
	return &takenHome{dir, f}, nil
}

func writePID(f *os.File) error {
	if err := f.Truncate(0); err != nil {
		return err
	}
	_, err := f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	return err
}

// announce writes down where the server answers.
func (h *takenHome) announce(addr string) error {
	if err := files.Write(filepath.Join(h.dir, addrFile), []byte(addr+"\n"), 0o644); err != nil {
		return fmt.Errorf("announce the address: %w", err)
	}
	return nil
}

// leave gives the home back.
func (h *takenHome) leave() {
	// Errors change nothing: the lock ends with the file, and it is the lock that counts.
	_ = removeIfThere(filepath.Join(h.dir, addrFile))
	_ = h.lock.Truncate(0)
	backdate(h.dir)
	_ = h.lock.Close()
}

// The ephemeral instances that a server writes down when it stops count only if no other one has
// run since. Releases before 8325df055b83 do not know that file and leave it lying there: what is
// deregistered meanwhile would come back. But each release writes to the file with its process id
// when it begins and when it ends. So both files get the same time at the end, which is apart from
// what another process can give the one. A server of 8325df055b83 needs less than that from the
// one file to the other.
const apart = 5 * time.Second

func backdate(dir string) {
	instances, t := filepath.Join(dir, node.InstancesFile), time.Now().Add(-apart)
	if os.Chtimes(instances, t, t) == nil {
		_ = os.Chtimes(filepath.Join(dir, pidFile), t, t)
	}
}

func dropStaleInstances(dir string, pid *os.File) error {
	// What a server wrote while it ran is younger than its process id, and counts only if it was killed.
	return errors.Join(dropOlder(filepath.Join(dir, node.InstancesFile), pid, apart), dropOlder(filepath.Join(dir, node.ChangesFile), pid, 1))
}

// dropOlder removes a file that is older than pid by so much.
func dropOlder(path string, pid *os.File, by time.Duration) error {
	written, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	last, err := pid.Stat()
	if err == nil && last.ModTime().Sub(written.ModTime()) >= by {
		err = os.Remove(path)
	}
	return err
}

func removeIfThere(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// changedSinceStart reports whether settings have changed since the server of a home has started.
func changedSinceStart(cfg *settings.Config) bool {
	started, err := os.Stat(filepath.Join(cfg.DataDir(), pidFile))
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

// servedBy returns the process that serves the data directory dir, 0 for none, and the
// address that it answers at, empty while it does not yet.
func servedBy(dir string) (pid int, addr string, err error) {
	f, err := os.Open(filepath.Join(dir, pidFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, "", nil
	}
	if err != nil {
		return 0, "", err
	}
	defer f.Close()
	pid, free, err := claimedBy(f)
	if err != nil {
		return 0, "", fmt.Errorf("%s: %w", f.Name(), err)
	}
	if free {
		return 0, "", nil
	}
	if pid <= 0 { // the lock does not tell
		text, err := io.ReadAll(io.LimitReader(f, 32))
		if err != nil {
			return 0, "", err
		}
		if pid, err = strconv.Atoi(strings.TrimSpace(string(text))); err != nil {
			return 0, "", fmt.Errorf("%s is locked, but by whom it does not say: %w", f.Name(), err)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, addrFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, "", err
	}
	return pid, strings.TrimSpace(string(text)), nil
}
