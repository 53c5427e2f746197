package machine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"nactor/internal/sys/files"
)

// Directories for the inactive server's scripts. The active server's scripts are in bin.
const (
	javaScripts   = "bin-java"
	nactorScripts = "bin-nactor"
)

// Install copies the running binary into a home as target/nactor and, if Nactor's scripts are next
// to it, installs them in bin. Java's jar stays in place, and its scripts move to bin-java. It
// returns a summary for the operator.
func Install(home string) (string, error) {
	binary, err := os.Executable()
	if err != nil {
		return "", err
	}
	return install(binary, home)
}

// Stage is the slow half of [Install]. The home still starts Java, and undo removes the files that
// it did not have before. withScripts reports whether it will start Nactor after [Activate].
func Stage(home string) (withScripts bool, undo func(), err error) {
	added := slices.DeleteFunc([]string{
		filepath.Join(home, "target", "nactor"), filepath.Join(home, nactorScripts), filepath.Join(home, commandFile),
	}, exists)
	undo = func() {
		for _, name := range added {
			_ = os.RemoveAll(name) // Java ignores it
		}
	}
	binary, err := os.Executable()
	if err == nil {
		err = stage(binary, home)
	}
	return StartsNactor(home) || exists(filepath.Join(home, nactorScripts, "startup.sh")), undo, err
}

func install(binary, home string) (string, error) {
	if err := stage(binary, home); err != nil {
		return "", err
	}
	return Activate(home)
}

func stage(binary, home string) error {
	target := filepath.Join(home, "target", "nactor")
	if sameFile(binary, target) {
		return nil
	}
	if err := copyFile(binary, target); err != nil {
		return err
	}
	for _, name := range []string{"startup.sh", "shutdown.sh"} {
		err := copyFile(filepath.Join(filepath.Dir(binary), "..", "bin", name), filepath.Join(home, nactorScripts, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Activate is the other half of [Install]: it swaps the scripts. It is idempotent.
func Activate(home string) (string, error) {
	summary := "target/nactor"
	if exists(filepath.Join(home, nactorScripts, "startup.sh")) {
		if err := swap(home, nactorScripts, javaScripts, !StartsNactor(home)); err != nil {
			return "", err
		}
		summary += " and bin"
		if exists(filepath.Join(home, javaScripts)) {
			summary += "; Java's scripts are in " + javaScripts
		}
	}
	if !StartsNactor(home) {
		summary += "; bin/startup.sh still starts Java, because Nactor's scripts were not found next to this binary"
	}
	return summary, nil
}

// StartsNactor reports whether the home's bin/startup.sh starts Nactor. It reads the script, because
// operators also swap the scripts by hand.
func StartsNactor(home string) bool {
	script, _ := os.ReadFile(filepath.Join(home, "bin", "startup.sh"))
	return bytes.Contains(script, []byte("server=nactor"))
}

// Uninstall restores Java's settings and, if they were kept, its scripts.
func Uninstall(home string) error {
	if err := restoreSettings(home); err != nil {
		return fmt.Errorf("restore Java's settings: %w", err)
	}
	return Deactivate(home)
}

// Deactivate undoes [Activate].
func Deactivate(home string) error {
	restored := exists(filepath.Join(home, "bin", "startup.sh")) && !StartsNactor(home)
	if restored || !exists(filepath.Join(home, javaScripts)) {
		return nil
	}
	return swap(home, javaScripts, nactorScripts, true)
}

// swap activates the scripts in a directory. If keep is set and backup does not exist yet, it moves
// bin there first. Otherwise it moves the scripts into bin one by one, and keeps the other files.
func swap(home, in, backup string, keep bool) error {
	bin := filepath.Join(home, "bin")
	in, backup = filepath.Join(home, in), filepath.Join(home, backup)
	if keep && !exists(backup) {
		if err := os.Rename(bin, backup); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if !exists(bin) {
		return os.Rename(in, bin)
	}
	scripts, err := os.ReadDir(in)
	if err != nil {
		return err
	}
	for _, s := range scripts {
		if s.IsDir() && exists(filepath.Join(bin, s.Name())) {
			continue
		}
		if err := os.Rename(filepath.Join(in, s.Name()), filepath.Join(bin, s.Name())); err != nil {
			return err
		}
	}
	_ = os.Remove(in) // it stays if it has such a directory
	return nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func sameFile(a, b string) bool {
	x, err := os.Stat(a)
	if err != nil {
		return false
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}

// copyFile copies an executable. It replaces the target instead of writing to it, because the
// target may be running.
func copyFile(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := files.CreatePending(to, 0o755)
	if err != nil {
		return err
	}
	defer out.Discard()
	if _, err := io.Copy(out, in); err != nil {
		return fmt.Errorf("copy %s: %w", from, err)
	}
	return out.Commit()
}
