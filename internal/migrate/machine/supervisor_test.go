package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// restartCase is what a restart command does.
type restartCase struct {
	status      error
	hangs       bool
	from, until time.Duration // when its Nactor runs
	startsJava  bool
	unit        *launcher.Launcher
}

// machine returns one in virtual time, and what it has started and killed.
func (c restartCase) machine(t *testing.T) (_ *Machine, actions *[]string) {
	const inUnit, direct, java = 1, 2, 3
	actions = new([]string)
	did := func(action string) bool { return slices.Contains(*actions, action) }
	began := time.Now()
	env := &Env{
		Start: func(_ string, command Command) (int, <-chan error, error) {
			action := command.Args[len(command.Args)-1]
			*actions = append(*actions, action)
			exited := make(chan error, 1)
			if action != "server" && !c.hangs {
				exited <- c.status
			}
			return direct, exited, nil
		},
		RunningServer: func(string) (pid int, _ string, _ error) {
			if now := time.Since(began); did("server") {
				pid = direct
			} else if did("restart") && c.from <= now && now < c.until {
				pid = inUnit
			}
			return pid, "", nil
		},
		FindJava: func(string) (*Process, error) {
			if c.startsJava && !did("kill") {
				return &Process{PID: java}, nil
			}
			return nil, nil
		},
		Signal: func(int, syscall.Signal) error {
			*actions = append(*actions, "kill")
			return nil
		},
		Ready: func(context.Context, string) error { return nil },
		Launchers: func(_ string, pid int) (s launcher.Survey) {
			if c.unit != nil {
				s.Launchers = append(s.Launchers, c.unit)
			}
			if pid == inUnit {
				s.Owner = c.unit
			}
			return s
		},
	}
	m := &Machine{Options: Options{Home: t.TempDir(), RestartCommand: "restart", Env: env}, Config: &settings.Config{}}
	m.installation.Owner = c.unit
	return m, actions
}

func TestServerRunsWhateverTheRestartDoes(t *testing.T) {
	failure := errors.New("exit status 1")
	unit := &launcher.Launcher{Name: "nacos.service", Manager: launcher.Systemd, AtBoot: true}
	busy := &launcher.Launcher{Name: "nacos.service", Manager: launcher.Systemd, AtBoot: true, Running: true}
	const done, outside, direct = "At the next boot, nacos.service starts Nactor.", "outside nacos.service", "started directly"
	for name, tt := range map[string]struct {
		restartCase
		wantActions, want string
		wantWait          time.Duration
	}{
		"it succeeds":               {restartCase{until: time.Hour, unit: unit}, "restart", done, 0},
		"it fails":                  {restartCase{status: failure}, "restart server", direct, 0},
		"it fails, a server runs":   {restartCase{status: failure, until: time.Hour, unit: unit}, "restart", done, 0},
		"it hangs":                  {restartCase{hangs: true}, "restart server", direct, restartTimeout},
		"it waits for the server":   {restartCase{hangs: true, until: time.Hour}, "restart", "could not tell", 0},
		"it restarts another unit":  {restartCase{}, "restart server", direct, settleTime},
		"it starts Java":            {restartCase{startsJava: true, unit: busy}, "restart kill server", outside, settleTime},
		"the unit stops the server": {restartCase{until: 2 * time.Second, unit: unit}, "restart server", outside, 0},
		"the unit's script waits":   {restartCase{from: 20 * time.Second, until: time.Hour, unit: busy}, "restart", done, 20 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, actions := tt.machine(t)
			began := time.Now()
			startErr := m.StartServer(Nactor, Command{Args: []string{"server"}})
			if waited := time.Since(began); waited != tt.wantWait {
				t.Errorf("%s: waited for %v, want %v", name, waited, tt.wantWait)
			}
			line, err := m.Confirm(t.Context(), Nactor)
			if got := cmp.Or(line, fmt.Sprint(err)); startErr != nil || !strings.Contains(got, tt.want) {
				t.Errorf("%s: got %v and %q, want %q", name, startErr, got, tt.want)
			}
			if got := strings.Join(*actions, " "); got != tt.wantActions || (err != nil) != m.Launched() {
				t.Errorf("%s: did %q and returned %v, want %q, and an error after a direct start", name, got, err, tt.wantActions)
			}
		})
	}
}

func TestRestartShowsItsOutput(t *testing.T) {
	proctest.RequireLinux(t, "sh")
	tier.CI(t)
	var output strings.Builder
	m := &Machine{Options: Options{RestartCommand: "echo denied >&2; false", Out: &output}}
	m.BeginRestart()
	m.awaitRestart()
	if !strings.Contains(fmt.Sprint(m.restartErr), "exit status 1") || output.String() != "denied\n" {
		t.Errorf("got %v and %q, want the status and the output", m.restartErr, output.String())
	}
}

// A respawn comes after two seconds, and may have the port before it was seen free.
func TestRestartAfterKill(t *testing.T) {
	proctest.RequireLinux(t, "sh")
	tier.CI(t)
	for _, tt := range []struct {
		manager    string
		portBusy   time.Duration
		respawns   bool
		wantOutput string
		wantWait   time.Duration
	}{
		{launcher.Systemd, time.Second, false, "restarted", time.Second},
		{launcher.Systemd, time.Hour, true, "restarted", 2 * time.Second},
		{launcher.Supervisord, time.Second, false, "restarted", time.Second + settleTime},
		{launcher.Supervisord, time.Second, true, "", 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			java, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer java.Close()
			time.AfterFunc(tt.portBusy, func() { java.Close() })
			var output strings.Builder
			killed := time.Now()
			m := &Machine{Options: Options{RestartCommand: "printf restarted", Out: &output, Env: &Env{
				RunningServer: func(string) (pid int, _ string, _ error) {
					if tt.respawns && time.Since(killed) >= 2*time.Second {
						pid = 2
					}
					return pid, "", nil
				},
			}}}
			m.Config = &settings.Config{IP: "127.0.0.1", Port: java.Addr().(*net.TCPAddr).Port}
			m.installation.Owner = &launcher.Launcher{Manager: tt.manager}
			m.BeginRestartAfterKill()
			err = <-m.restarting
			if waited := time.Since(killed).Truncate(time.Second); err != nil || output.String() != tt.wantOutput || waited != tt.wantWait {
				t.Errorf("%+v: got %v and %q after %v", tt, err, &output, waited)
			}
		})
	}
}
