package javahome

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"nactor/internal/files"
)

// The scripts of Java and of Nactor. Those of the program in use are in bin instead.
const (
	javaScripts = "bin-java"
	ownScripts  = "bin-nactor"
)

// Install puts the running program into a home, as target/nactor, and its scripts into bin, if they
// lie beside it. Java's program stays where it is, its scripts in bin-java.
func Install(home string) (string, error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	return install(program, home)
}

func install(program, home string) (string, error) {
	target, own := filepath.Join(home, "target", "nactor"), filepath.Join(home, ownScripts)
	if !same(program, target) {
		if err := copyFile(program, target); err != nil {
			return "", err
		}
		for _, name := range []string{"startup.sh", "shutdown.sh"} {
			err := copyFile(filepath.Join(filepath.Dir(program), "..", "bin", name), filepath.Join(own, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return "", err
			}
		}
	}
	text := "target/nactor"
	if exists(filepath.Join(own, "startup.sh")) {
		if err := swap(home, ownScripts, javaScripts); err != nil {
			return "", err
		}
		text += " and bin; Java's scripts are in " + javaScripts
	}
	if !Starts(home) {
		text += "; bin/startup.sh still starts Java, as no scripts lie beside this program"
	}
	return text, nil
}

// Starts reports whether bin/startup.sh of a home starts Nactor.
func Starts(home string) bool { return exists(filepath.Join(home, javaScripts)) }

// Uninstall brings Java's scripts back.
func Uninstall(home string) error {
	if !Starts(home) {
		return nil
	}
	return swap(home, javaScripts, ownScripts)
}

// swap puts scripts into bin. Those that are there go aside. If that was done before, the others in bin stay.
func swap(home, in, aside string) error {
	bin := filepath.Join(home, "bin")
	in, aside = filepath.Join(home, in), filepath.Join(home, aside)
	if !exists(aside) {
		if err := os.Rename(bin, aside); err != nil && !errors.Is(err, fs.ErrNotExist) {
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
		if err := os.Rename(filepath.Join(in, s.Name()), filepath.Join(bin, s.Name())); err != nil {
			return err
		}
	}
	return os.Remove(in)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func same(a, b string) bool {
	x, err := os.Stat(a)
	if err != nil {
		return false
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}

// copyFile copies a program. A file that runs is replaced, not written to.
func copyFile(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := files.Begin(to, 0o755)
	if err != nil {
		return err
	}
	defer out.Drop()
	if _, err := io.Copy(out, in); err != nil {
		return fmt.Errorf("copy %s: %w", from, err)
	}
	return out.Commit()
}
