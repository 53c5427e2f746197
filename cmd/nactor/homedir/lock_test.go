package homedir

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"nactor/persistence/ephemeral"
)

// Release 0.8.0 discards a snapshot that is older than the pid file, as after a slow shutdown.
func TestSnapshotIsCurrentAfterRelease(t *testing.T) {
	dir := t.TempDir()
	home, err := Acquire(dir)
	if err != nil {
		t.Fatal(err)
	}
	file, written := filepath.Join(dir, ephemeral.InstancesFile), time.Now().Add(-time.Minute)
	if err := os.WriteFile(file, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(file, written, written); err != nil {
		t.Fatal(err)
	}
	home.Release()
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if !info.ModTime().After(written.Add(time.Second)) {
		t.Errorf("the snapshot is still dated %v", info.ModTime())
	}
}
