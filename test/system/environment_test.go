//go:build ci || full

package system

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"nactor/test/harness/proctest"
)

// The user has no passwd entry, and can write only to data/ and logs/, which belong to root.
func TestVolumesOfAnotherUser(t *testing.T) {
	t.Parallel()
	proctest.RequireMachine(t, os.Geteuid() == 0, "root")
	must := func(t *testing.T, errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	for mode, perm := range map[string]fs.FileMode{"cluster": fs.ModeSetgid | 0o775, "standalone": 0o777} {
		t.Run(mode, func(t *testing.T) {
			spec := proctest.Cluster(t, 1)[0]
			if spec.Mode = mode; mode == "standalone" {
				spec.Args = nil
			}
			home, err := os.MkdirTemp("", "nactor-volumes-") // other users cannot reach t.TempDir
			must(t, err, os.Chmod(home, 0o755))
			t.Cleanup(func() { os.RemoveAll(home) })
			spec.Home, spec.Binary = home, filepath.Join(home, "nactor")
			spec.Prefix = []string{"setpriv", "--reuid=54321", "--regid=54321", "--clear-groups", "--pdeathsig=keep"}
			must(t, exec.Command("install", proctest.Binary(t), spec.Binary).Run())
			for _, name := range []string{"data", "logs"} {
				volume := filepath.Join(home, name+"-volume")
				must(t, os.MkdirAll(filepath.Join(volume, "lost+found"), 0o700), os.Chown(volume, 0, 54321), os.Chmod(volume, perm), os.Symlink(volume, filepath.Join(home, name)))
			}
			must(t, os.WriteFile(filepath.Join(home, "logs", "nacos.log"), []byte("written by root\n"), 0o644))

			s := proctest.StartAll(t, []proctest.Spec{spec})[0]
			must(t, proctest.OK(proctest.Send(s.Addr, "", "POST", "/nacos/v1/cs/configs", "dataId=a&group=g&content=kept")))
			if code := s.Stop(proctest.Timeout); code != 0 {
				t.Fatalf("exit code %d", code)
			}
			s = s.Restart()
			if r, err := proctest.Send(s.Addr, "", "GET", "/nacos/v1/cs/configs?dataId=a&group=g", ""); err != nil || r.Body != "kept" {
				t.Errorf("after a restart: %v, %v", r, err)
			}
			if log := s.Log("nacos.log"); !strings.Contains(log, "Nacos stopped") || strings.Contains(log, "chmod o-w") != (perm&0o002 != 0) {
				t.Errorf("nacos.log:\n%s", log)
			}
		})
	}
}

// The systemd unit does not restart a server that exits with 2, which is also Go's code for a crash.
func TestCrashIsNotAUsageError(t *testing.T) {
	t.Parallel()
	spec := proctest.Cluster(t, 1)[0]
	spec.Prefix = []string{"sh", "-c", `ulimit -c 0 && exec "$@"`, "sh"}
	s := proctest.StartAll(t, []proctest.Spec{spec})[0]
	if err := proctest.Signal(s.Pid(), syscall.SIGABRT); err != nil {
		t.Fatal(err)
	}
	if code := s.Wait(proctest.Timeout); code != -1 {
		t.Errorf("exit code %d, want death by a signal", code)
	}
}

func TestDoctorLeavesNoTraces(t *testing.T) {
	t.Parallel()
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nactor.auth.admin-password=correct-horse-battery",
		"--set", "nacos.core.auth.plugin.nacos.token.secret.key=Kx7Qm2ZtR9vLp4WcJ8nBf3HsYd6GaUe1TiOrVwXqNyM")
	for _, token := range []string{"", "expired"} {
		doctor := exec.Command(proctest.Binary(t), "doctor", "--server", s.Addr)
		doctor.Env = []string{"NACTOR_TOKEN=" + token}
		if out, err := doctor.CombinedOutput(); err != nil || !strings.Contains(string(out), "nactor login") {
			t.Errorf("%v\n%s", err, out)
		}
	}
	if audit := s.Log("audit.log"); audit != "" {
		t.Errorf("audit.log:\n%s", audit)
	}
}
