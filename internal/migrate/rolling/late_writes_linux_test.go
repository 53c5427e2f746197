package rolling

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/settings"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestLateWriteInMovedLogs(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		g := newEmbeddedRig(t, nil)
		g.logs, g.node.JavaProc.PID = t.TempDir(), os.Getpid()
		open, err := os.Create(filepath.Join(g.logs, javahome.DistroFile))
		g.check(err)
		defer open.Close()
		g.registerAfterReads(1)
		r := &replacement{localNode: g.node, sync: &finalSync{home: g.node.Home, java: g.node.java()}}
		if err := r.freezeIfUnchanged(t.Context(), javahome.Trace{}); !errors.Is(err, errLateWrite) {
			t.Errorf("got %v, want %q", err, errLateWrite)
		}
	})
}

// A stalled write would complete as soon as the node runs again.
func TestRestartDoesNotResumeJava(t *testing.T) {
	tier.CI(t)
	var signals []syscall.Signal
	restarted := filepath.Join(t.TempDir(), "restarted")
	r := &replacement{localNode: newLocalNode(machine.Options{Home: t.TempDir(), Out: t.Output(), RestartCommand: "touch " + restarted, Env: &machine.Env{
		RunningServer: func(string) (int, string, error) { return 0, "", nil },
		Signal: func(_ int, s syscall.Signal) error {
			signals = append(signals, s)
			return nil
		},
	}})}
	r.JavaProc, r.Config = &machine.Process{PID: 1}, &settings.Config{IP: "127.0.0.1"}
	err := errors.Join(r.suspendJava(), r.stopJava())
	if want := []syscall.Signal{machine.Suspend, syscall.SIGKILL}; err != nil || !slices.Equal(signals, want) {
		t.Errorf("got %v and the signals %v, want %v", err, signals, want)
	}
	proctest.Eventually(t, proctest.Timeout, "the restart command runs", func() error { return os.Remove(restarted) })
}
