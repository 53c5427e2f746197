package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestUnit(t *testing.T) {
	for cgroups, want := range map[string]string{
		"0::/system.slice/nacos.service\n":                               "nacos.service",
		"1:name=systemd:/system.slice/nacos.service\n0::/\n":             "nacos.service",
		"0::/user.slice/user-0.slice/session-3.scope\n":                  "",
		"0::/user.slice/user-0.slice/user@0.service/app.slice/x.scope\n": "",
		"0::/\n": "",
	} {
		if got := unitOf(cgroups); got != want {
			t.Errorf("%q belongs to %q, want %q", cgroups, got, want)
		}
	}
}

func TestRestartOrLaunch(t *testing.T) {
	ends := func(status error) chan error {
		exited := make(chan error, 1)
		exited <- status
		return exited
	}
	for name, tt := range map[string]struct {
		exited           chan error // of the restart command
		runs, wantLaunch bool
		wantWait         time.Duration
	}{
		"it succeeds":             {exited: ends(nil)},
		"it fails":                {exited: ends(errors.New("exit status 1")), wantLaunch: true},
		"it fails, a server runs": {exited: ends(errors.New("exit status 1")), runs: true},
		"it hangs":                {wantLaunch: true, wantWait: restartTimeout},
		"it waits for the server": {runs: true, wantWait: restartTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := func(_ string, c Command) (int, <-chan error, error) {
				if c.Args[0] == "server" {
					return 2, make(chan error), nil
				}
				return 1, tt.exited, nil
			}
			m := &Machine{Options: Options{RestartCommand: "restart", Env: &Env{Start: start}}}
			began := time.Now()
			unitErr, err := m.RestartOrLaunch(Command{Args: []string{"server"}}, func() bool { return tt.runs })
			if err != nil || m.Launched() != tt.wantLaunch || (unitErr != nil) != tt.wantLaunch {
				t.Errorf("%s: got %v, %v, and launched is %t, want %t", name, unitErr, err, m.Launched(), tt.wantLaunch)
			}
			if waited := time.Since(began); waited != tt.wantWait {
				t.Errorf("%s: waited for %v, want %v", name, waited, tt.wantWait)
			}
		})
	}
}

func TestRestart(t *testing.T) {
	proctest.RequireLinux(t, "sh")
	tier.CI(t)
	var output strings.Builder
	m := &Machine{Options: Options{RestartCommand: "echo denied >&2; false", Out: &output}}
	if err := m.Restart(t.Context()); !strings.HasSuffix(fmt.Sprint(err), "exit status 1") || output.String() != "denied\n" {
		t.Errorf("got %v and %q, want the status and the output", err, output.String())
	}

	// A command that is no longer awaited goes on, and can still print.
	dir := t.TempDir()
	m.RestartCommand = fmt.Sprintf("cd %s; while [ -e hold ]; do sleep 0.01; done; echo started && touch done", dir)
	if err := os.WriteFile(filepath.Join(dir, "hold"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := m.Restart(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the wait to end", err)
	}
	if err := os.Remove(filepath.Join(dir, "hold")); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, proctest.Timeout, "the command has ended", func() bool { return exists(filepath.Join(dir, "done")) })
}
