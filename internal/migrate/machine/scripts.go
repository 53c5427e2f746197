package machine

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"nactor/internal/sys/files"
)

// Directories for the inactive server's scripts. The active server's are in bin, with the operator's files.
const (
	javaScripts   = "bin-java"
	nactorScripts = "bin-nactor"
)

const startupScript = "startup.sh"

// swappedScripts ends with the one that tells whose scripts are active, so that a rerun completes a swap.
var swappedScripts = []string{"shutdown.sh", startupScript}

// StartsNactor reports whether the home's bin/startup.sh starts Nactor. It reads the script, because
// operators also swap the scripts by hand.
func StartsNactor(home string) bool { return isNactors(filepath.Join(home, "bin", startupScript)) }

func isNactors(script string) bool {
	text, _ := os.ReadFile(script) // a missing one is nobody's
	return bytes.Contains(text, []byte("server=nactor")) || bytes.Contains(text, []byte("PROGRAM=$BASE_DIR/target/nactor"))
}

// checkSwappable returns an error if this user could not swap the scripts.
func checkSwappable(home string) error {
	for _, name := range []string{"", "bin", javaScripts, nactorScripts} {
		if dir := filepath.Join(home, name); exists(dir) && !writable(dir) {
			return Usagef("the scripts cannot be swapped, because %s is not writable: run chown %s %[1]s", dir, UserName(os.Geteuid()))
		}
	}
	return nil
}

// Activate is the other half of [Install]: it swaps the scripts. It is idempotent.
func Activate(home string, scripts fs.FS) (summary string, err error) {
	if !StartsNactor(home) { // another release may have staged its own
		if err := stageScripts(home, scripts); err != nil {
			return "", err
		}
	}
	if err := swap(home, nactorScripts, swappedScripts); err != nil {
		return "", err
	}
	summary = "target/nactor and its scripts"
	if exists(filepath.Join(home, javaScripts)) {
		summary += "; Java's are in " + javaScripts
	}
	return summary, nil
}

// Deactivate undoes [Activate].
func Deactivate(home string) error {
	restored := exists(filepath.Join(home, "bin", startupScript)) && !StartsNactor(home)
	names := slices.Concat(displacedFiles(home), windowsScripts, swappedScripts)
	if restored { // by hand, or a swap was interrupted
		names = slices.DeleteFunc(names, func(name string) bool { return !isNactors(filepath.Join(home, "bin", name)) })
	}
	if len(names) == 0 || !exists(filepath.Join(home, javaScripts)) {
		return nil
	}
	if err := swap(home, javaScripts, names); err != nil {
		return err
	}
	_ = os.Remove(filepath.Join(home, javaScripts)) // it stays if it has other files
	return nil
}

// swap moves files of a directory into bin, and keeps those of the other server in its directory.
// bin has a startup.sh at every instant, because the machine may reboot.
func swap(home, from string, names []string) error {
	bin := filepath.Join(home, "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return err
	}
	for _, name := range names {
		next, active := filepath.Join(home, from, name), filepath.Join(bin, name)
		if _, err := os.Lstat(next); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		backup := javaScripts
		if isNactors(active) {
			backup = nactorScripts
		}
		if backup != from && exists(active) {
			if err := keepCopy(active, filepath.Join(home, backup, name)); err != nil {
				return fmt.Errorf("keep a copy of %s: %w", active, err)
			}
		}
		if err := os.Rename(next, active); err != nil {
			return err
		}
	}
	return files.SyncDir(bin)
}

var windowsScripts = []string{"shutdown.cmd", "startup.cmd"}

// displacedFiles returns the operator's files that a release before 0.8.0 has moved away with Java's scripts.
func displacedFiles(home string) (names []string) {
	entries, _ := os.ReadDir(filepath.Join(home, javaScripts)) // it may not exist
	for _, e := range entries {
		isScript := slices.Contains(swappedScripts, e.Name()) || slices.Contains(windowsScripts, e.Name())
		if _, err := os.Lstat(filepath.Join(home, "bin", e.Name())); err != nil && !isScript {
			names = append(names, e.Name())
		}
	}
	return names
}

// keepCopy prefers a hard link, which keeps the owner, the mode and the security label.
func keepCopy(from, to string) error {
	dir := filepath.Dir(to)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.RemoveAll(to)); err != nil {
		return err
	}
	if target, err := os.Readlink(from); err == nil && !filepath.IsAbs(target) {
		return os.Symlink(filepath.Join("..", "bin", target), to) // which works from both directories
	}
	if os.Link(from, to) != nil {
		return copyFile(from, to)
	}
	return files.SyncDir(dir)
}
