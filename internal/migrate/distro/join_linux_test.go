package distro

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
)

// A conf that has become read-only fails a rollback only if Java would wait for its raft group.
func TestSettingsThatCannotBeRemoved(t *testing.T) {
	for settings, fails := range map[string]bool{accountsSettings: false, gateSettings: false, joinSettings: true} {
		home := t.TempDir()
		conf := filepath.Join(home, "conf")
		if err := errors.Join(os.Mkdir(conf, 0o755), os.WriteFile(filepath.Join(home, joinSettingsFile), []byte(settings), 0o644),
			os.Chmod(conf, 0o555), os.Chmod(home, 0o755), os.Chmod(filepath.Dir(home), 0o755)); err != nil {
			t.Fatal(err)
		}
		runtime.LockOSThread()
		_ = syscall.Setfsuid(65534) // root ignores the mode; for other users, this does nothing
		err := removeJoinSettings(home)
		_ = syscall.Setfsuid(os.Geteuid())
		runtime.UnlockOSThread()
		if (err != nil) != fails {
			t.Errorf("%s: %v", settings, err)
		}
		if err := os.Chmod(conf, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLinkedSettingsStayLinked(t *testing.T) {
	home := javaHome(t)
	name := filepath.Join(home, joinSettingsFile)
	if err := os.Symlink("cluster.conf", name); err != nil {
		t.Fatal(err)
	}
	if err := InstallGate(home); err == nil {
		t.Error("the gate counts as installed")
	}
	_, err := os.Readlink(name)
	if err := errors.Join(err, CancelJoin(home)); err != nil {
		t.Error(err)
	}
}
