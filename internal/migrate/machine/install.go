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

// Install copies the running binary into a home as target/nactor, and Nactor's scripts into bin. Java's
// jar stays in place, and its scripts move to bin-java. It returns a summary for the operator.
func Install(home string, scripts fs.FS) (string, error) {
	binary, err := os.Executable()
	if err != nil {
		return "", err
	}
	return install(binary, home, scripts)
}

// Stage is the slow half of [Install]. The home still starts Java, and undo removes the files that
// it did not have before.
func Stage(home string, scripts fs.FS) (undo func(), err error) {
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
		err = stage(binary, home, scripts)
	}
	return undo, err
}

func install(binary, home string, scripts fs.FS) (string, error) {
	if err := stage(binary, home, scripts); err != nil {
		return "", err
	}
	return Activate(home, scripts)
}

func stage(binary, home string, scripts fs.FS) error {
	target := filepath.Join(home, "target", "nactor")
	if !sameFile(binary, target) {
		if err := copyFile(binary, target); err != nil {
			return err
		}
	} else if StartsNactor(home) { // the operator may have edited them
		return nil
	}
	return stageScripts(home, scripts)
}

func stageScripts(home string, scripts fs.FS) error {
	dir := filepath.Join(home, nactorScripts)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, name := range swappedScripts {
		text, err := fs.ReadFile(scripts, name)
		if staged, _ := os.ReadFile(filepath.Join(dir, name)); err == nil && !bytes.Equal(staged, text) {
			err = files.WriteAtomic(filepath.Join(dir, name), text, 0o755)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Uninstall restores Java's settings and, if they were kept, its scripts.
func Uninstall(home string) error {
	if err := restoreSettings(home); err != nil {
		return fmt.Errorf("restore Java's settings: %w", err)
	}
	if err := Deactivate(home); err != nil || StartsNactor(home) {
		return err
	}
	return errors.Join(os.RemoveAll(filepath.Join(home, optionsFile)), SetJavaFlags(home))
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
