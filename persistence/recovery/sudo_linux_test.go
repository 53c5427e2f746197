package recovery

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"nactor/internal/document"
	"nactor/test/harness/proctest"
)

// The server's user can clean up what root leaves behind after an interruption at the prompt.
func TestInterruptedUnderSudo(t *testing.T) {
	proctest.RequireMachine(t, os.Geteuid() == 0, "root")
	const nobody = 65534
	dir, errAborted := survivor(t), errors.New("no")
	must(t, os.Chmod(filepath.Dir(dir), 0o755), filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chown(path, nobody, nobody))
	}))
	if err := stage(dir, Options{Prepare: func(*Found, document.Store) error { return errAborted }}); !errors.Is(err, errAborted) {
		t.Fatal(err)
	}
	must(t, syscall.Seteuid(nobody))
	archiveDir, err := Finish(dir)
	must(t, syscall.Seteuid(0), err)
	if left, _ := exists(dir, workDir); left || archiveDir != "" {
		t.Errorf("%s is left: %v; kept %q", workDir, left, archiveDir)
	}
}
