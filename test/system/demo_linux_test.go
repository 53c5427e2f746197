//go:build ci || full

package system

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// The demo ends without a wrong response, and prints the lines that the README shows.
func TestDemo(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	d.readUntil("to another node)\n")
	d.expectExit(0, "")

	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, shown, _ := strings.Cut(string(readme), "## The upgrade demo\n")
	_, shown, _ = strings.Cut(shown, "```text\n")
	shown, _, found := strings.Cut(shown, "```")
	if !found {
		t.Fatal("the README shows no output")
	}
	varying := regexp.MustCompile(`\d\d:\d\d:\d\d,\d+|\d+ (requests|heartbeats|queries|failed over)`)
	printed := varying.ReplaceAllString(d.output, "N")
	for line := range strings.Lines(varying.ReplaceAllString(shown, "N")) {
		if !strings.Contains(printed, line) && strings.TrimSpace(line) != "..." {
			t.Errorf("the README shows %q, but the demo printed:\n%s", line, d.output)
		}
	}
}

// With --step there is time to break something. The demo counts that, and fails.
func TestDemoStepByStep(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "--step")
	d.readUntil("Press Enter")
	lost := url.Values{"serviceName": {"mail"}, "ip": {"127.0.0.1"}, "port": {"8091"}}
	newClient(t, d.addr()).must(http.MethodDelete, "/nacos/v1/ns/instance", lost)
	io.WriteString(d.stdin, strings.Repeat("\n", 7))
	d.readUntil("The cluster keeps running")
	if hosts := newClient(t, d.addr()).list("orders"); len(hosts) != 3 {
		t.Errorf("after the last step, orders has %v", hosts)
	}
	d.cmd.Process.Signal(syscall.SIGINT)
	d.expectExit(1, "got a wrong response")
}

func TestDemoInterrupted(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*demo){
		"Ctrl+C":  func(d *demo) { syscall.Kill(-d.cmd.Process.Pid, syscall.SIGINT) }, // a terminal signals the nodes too
		"SIGTERM": func(d *demo) { d.cmd.Process.Signal(syscall.SIGTERM) },
		"closed pipe": func(d *demo) {
			d.stdout.Close()
			io.WriteString(d.stdin, "\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := startDemo(t, "--step")
			d.readUntil("Press Enter")
			interrupt(d)
			d.expectExit(1, "the demo was stopped")
		})
	}
}

// demo is a running nactor demo.
type demo struct {
	t      *testing.T
	cmd    *exec.Cmd
	tmp    string // its temporary, working and home directory
	stdin  io.Writer
	stdout io.ReadCloser
	output string // read so far
	stderr strings.Builder
}

func startDemo(t *testing.T, args ...string) *demo {
	t.Helper()
	binary := proctest.Binary(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	d := &demo{t: t, tmp: t.TempDir(), cmd: exec.CommandContext(ctx, binary, append([]string{"demo"}, args...)...)}
	// The nodes would not start with authentication on and no key.
	d.cmd.Env = []string{"TMPDIR=" + d.tmp, "HOME=" + d.tmp, "NACOS_AUTH_ENABLE=true"}
	d.cmd.Dir, d.cmd.Stderr, d.cmd.SysProcAttr = d.tmp, &d.stderr, &syscall.SysProcAttr{Setpgid: true}
	stdin, err := d.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := d.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	d.stdin, d.stdout = stdin, stdout
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		d.cmd.Wait()
	})
	return d
}

func (d *demo) readUntil(text string) {
	d.t.Helper()
	buf := make([]byte, 4096)
	for !strings.Contains(d.output, text) {
		n, err := d.stdout.Read(buf)
		if err != nil {
			d.cmd.Wait()
			d.t.Fatalf("the demo did not print %q: %v\n%s%s", text, err, d.output, &d.stderr)
		}
		d.output += string(buf[:n])
	}
}

// addr returns the address of the node whose console the demo named.
func (d *demo) addr() string {
	return regexp.MustCompile(`http://([^/]+)/`).FindStringSubmatch(d.output)[1]
}

// expectExit waits for the demo to exit, and checks that it left no process and no file behind.
func (d *demo) expectExit(code int, message string) {
	d.t.Helper()
	d.cmd.Wait()
	if d.cmd.ProcessState.ExitCode() != code || !strings.Contains(d.stderr.String(), message) {
		d.t.Errorf("%v, want exit code %d and %q:\n%s%s", d.cmd.ProcessState, code, message, d.output, &d.stderr)
	}
	if err := syscall.Kill(-d.cmd.Process.Pid, 0); err != syscall.ESRCH {
		d.t.Errorf("its process group is not empty: %v", err)
	}
	if left, err := os.ReadDir(d.tmp); err != nil || len(left) > 0 {
		d.t.Errorf("it left %v behind: %v", left, err)
	}
}
