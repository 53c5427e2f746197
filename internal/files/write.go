// Package files does what systems do differently with files: replace one as a whole, lock one, tell how much
// space is left.
package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Write replaces a file, or makes it. Whoever reads it finds the old text or the new one, also after a
// power failure.
func Write(path string, text []byte, mode fs.FileMode) error {
	p, err := Begin(path, mode)
	if err != nil {
		return err
	}
	defer p.Drop()
	if _, err := p.Write(text); err != nil {
		return err
	}
	return p.Commit()
}

// Pending is a file that takes the place of another one once it is complete.
type Pending struct {
	*os.File
	path string
}

// Begin starts a file that is to be at path. Call Drop at the end, whatever happened.
func Begin(path string, mode fs.FileMode) (*Pending, error) {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return nil, fmt.Errorf("write %s: %w", path, err)
	}
	p := &Pending{f, path}
	if err := os.Chmod(f.Name(), mode); err != nil {
		p.Drop()
		return nil, fmt.Errorf("write %s: %w", path, err)
	}
	return p, nil
}

// Commit puts the file where it is to be.
func (p *Pending) Commit() error {
	err := errors.Join(p.Sync(), p.Close())
	if err == nil {
		err = os.Rename(p.Name(), p.path)
	}
	if err == nil {
		err = SyncDir(filepath.Dir(p.path))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", p.path, err)
	}
	return nil
}

// Drop removes the file unless it was committed.
func (p *Pending) Drop() {
	// Errors change nothing: it was committed, or nobody looks for it.
	_ = p.Close()
	_ = os.Remove(p.Name())
}

// SyncDir makes sure that the names in a directory are found after a power failure. Windows has no such thing.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
