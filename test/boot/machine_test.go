//go:build full && linux

package boot

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

//go:embed testdata/operator.sh
var vocabulary string

// commandTimeout only detects a hang.
const commandTimeout = 3 * proctest.Timeout

// machine is a Debian whose files survive a reboot. Nactor's archive is unpacked in /opt/nactor.
type machine struct {
	t    *testing.T
	root string

	// Each boot has its own.
	cgroup string
	parent *exec.Cmd // of systemd
	init   string    // the PID of systemd, outside the machine
}

// newMachine boots a new machine.
func newMachine(t *testing.T) *machine {
	m := &machine{t: t, root: filepath.Join(t.TempDir(), "root")}
	if out, err := debian("overlay", m.root).CombinedOutput(); err != nil {
		t.Fatalf("mount Debian: %v\n%s", err, out)
	}
	t.Cleanup(func() { must(t, syscall.Unmount(m.root, syscall.MNT_DETACH)) })
	m.share(proctest.Binary(t), "/opt/nactor/target/nactor")
	must(t, os.CopyFS(m.path("/opt/nactor/bin"), os.DirFS("../../bin")))
	must(t, os.Remove(m.path("/etc/systemd/system/multi-user.target.wants/supervisor.service")))
	must(t, os.RemoveAll(m.path("/etc/systemd/system/timers.target.wants"))) // Debian's housekeeping
	m.write("/etc/hostname", "localhost\n")
	m.write("/etc/hosts", "127.0.0.1 localhost\n")
	m.boot()
	t.Cleanup(m.powerOff)
	return m
}

// powerOff kills the machine. If the test has failed, it first logs what ran there.
func (m *machine) powerOff() {
	if m.parent.ProcessState != nil {
		return
	}
	if m.t.Failed() {
		out, _ := m.try("root", "ps -eHww -o pid,user,unit:24,args; journalctl -b -n 20 -u 'nacos*' -u rc-local -u supervisor; tail "+home+"/logs/start.out")
		m.t.Logf("the machine:\n%s", out)
	}
	_ = m.parent.Process.Kill()
	_ = m.parent.Wait()
}

// debian returns a command that calls a function of test/deploy/debian.sh.
func debian(args ...string) *exec.Cmd {
	cmd := exec.Command("bash", append([]string{"-ec", `. test/deploy/debian.sh; "$@"`, "-"}, args...)...)
	cmd.Dir = "../.."
	return cmd
}

// path returns where the test finds a file of the machine.
func (m *machine) path(name string) string { return filepath.Join(m.root, name) }

func (m *machine) write(name, text string) {
	m.t.Helper()
	must(m.t, os.MkdirAll(filepath.Dir(m.path(name)), 0o755))
	must(m.t, os.WriteFile(m.path(name), []byte(text), 0o644))
}

// share gives the machine a file or socket of the test, from its next boot on.
func (m *machine) share(file, name string) {
	m.t.Helper()
	m.write(name, "")
	must(m.t, syscall.Mount(file, m.path(name), "", syscall.MS_BIND, ""))
}

// boot returns when systemd has finished its jobs, whether or not they have succeeded.
func (m *machine) boot() {
	m.t.Helper()
	var err error
	m.cgroup, err = os.MkdirTemp(machinesCgroup, "")
	must(m.t, err)
	must(m.t, os.Chmod(m.cgroup, 0o755))
	m.parent = debian("boot", m.root, m.cgroup, "multi-user.target")
	m.parent.Stderr = os.Stderr
	must(m.t, proctest.StartChild(m.parent))
	m.eventually("systemd runs", func() error {
		pid, err := exec.Command("pgrep", "--parent", fmt.Sprint(m.parent.Process.Pid), "--exact", "systemd").Output()
		m.init = strings.TrimSpace(string(pid))
		return err
	})
	m.await("systemctl is-system-running --wait | grep -xE 'running|degraded'")
}

func (m *machine) reboot() {
	m.t.Helper()
	hung := time.AfterFunc(proctest.Timeout, func() { _ = m.parent.Process.Kill() })
	out, _ := m.try("root", "systemctl --no-block exit") // it may end with the machine
	_ = m.parent.Wait()
	if !hung.Stop() {
		m.t.Fatalf("the machine does not shut down: %s", out)
	}
	m.boot()
}

// try runs shell commands as a user who has logged in, and so outside of any service.
func (m *machine) try(user, commands string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", `mkdir -p "$0"; echo 0 >"$0/cgroup.procs"; exec "$@"`, m.cgroup+"/session-1.scope",
		"nsenter", "--target", m.init, "--all", "setpriv", "--reuid", user, "--regid", user, "--init-groups", "--reset-env", "setsid", "bash", "-e")
	// Not as arguments, where whoever searches the processes would find them.
	cmd.Stdin = strings.NewReader(vocabulary + "PATH=/opt/nactor/target:$PATH\n{\n" + commands + "\n} </dev/null")
	cmd.WaitDelay = 5 * time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", commands, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// run runs shell commands as root. They must succeed.
func (m *machine) run(commands string) string {
	m.t.Helper()
	out, err := m.try("root", commands)
	must(m.t, err)
	return out
}

// await repeats shell commands until they succeed.
func (m *machine) await(commands string) {
	m.t.Helper()
	m.eventually("a command succeeds", func() error {
		_, err := m.try("root", commands)
		return err
	})
}

// pollInterval is long, because each poll starts several processes.
const pollInterval = 300 * time.Millisecond

func (m *machine) eventually(what string, check func() error) {
	m.t.Helper()
	tick := time.Tick(pollInterval)
	proctest.Eventually(m.t, proctest.Timeout, what, func() error {
		err := check()
		if err != nil {
			<-tick
		}
		return err
	})
}
