package files_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"nactor/internal/sys/files"
	"nactor/persistence/file/filetest"
)

// A file takes the place of its target only once it is synced, which /dev/null cannot be.
func TestCommitWaitsForFsync(t *testing.T) {
	target := filepath.Join(t.TempDir(), "target")
	p, err := files.CreatePending(target, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Discard()
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if err := syscall.Dup3(int(null.Fd()), int(p.Fd()), syscall.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	if err := p.Commit(); !errors.Is(err, syscall.EINVAL) {
		t.Errorf("got error %v, want that of fsync", err)
	}
	if _, err := os.Stat(target); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("looking for the target: got error %v, want that it does not exist", err)
	}
}

func TestWriteAtomicSyncsTheDirectory(t *testing.T) {
	dir := t.TempDir()
	filetest.ExpectDurableRename(t, dir, func() {
		if err := files.WriteAtomic(filepath.Join(dir, "target"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	})
}
