//go:build ci || full

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"nactor/cmd/nactor/exit"
	"nactor/cmd/nactor/homedir"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// scriptHome is a home laid out like a make dist archive. Its nactor binary is this test binary.
type scriptHome struct {
	t    *testing.T
	dir  string
	port int
}

func newScriptHome(t *testing.T) *scriptHome {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	h := &scriptHome{t: t, dir: filepath.Join(dir, "a home with spaces"), port: proctest.FreePort(t)}
	for _, d := range []string{"bin", "conf", "target"} {
		if err := os.MkdirAll(filepath.Join(h.dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range []string{"startup.sh", "shutdown.sh"} {
		text, err := os.ReadFile(filepath.Join("../../bin", s))
		if err != nil {
			t.Fatal(err)
		}
		h.write("bin/"+s, string(text))
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, filepath.Join(h.dir, "target", "nactor")); err != nil {
		t.Fatal(err)
	}
	h.write("conf/application.properties", fmt.Sprintf("server.port=%d\nserver.address=127.0.0.1\n", h.port))
	t.Cleanup(func() {
		if pid, _, _ := homedir.RunningServer(filepath.Join(h.dir, "data")); pid != 0 {
			proctest.Signal(pid, syscall.SIGKILL)
		}
	})
	return h
}

func (h *scriptHome) write(name, text string) {
	h.t.Helper()
	if err := os.WriteFile(filepath.Join(h.dir, name), []byte(text), 0o755); err != nil {
		h.t.Fatal(err)
	}
}

func (h *scriptHome) read(name string) string {
	h.t.Helper()
	b, err := os.ReadFile(filepath.Join(h.dir, name))
	if err != nil {
		h.t.Fatal(err)
	}
	return string(b)
}

// result is the outcome of a script.
type result struct {
	code        int
	out, errors string
}

// run runs a script with shell (sh or bash) in the working directory cwd.
func (h *scriptHome) run(shell, cwd, script string, args ...string) result {
	h.t.Helper()
	cmd := exec.Command(shell, append([]string{script}, args...)...)
	cmd.Dir = cwd
	// A minimal environment, so that the machine's variables do not affect the server.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "NACTOR_TEST_RUN_MAIN=1", "STARTUP_TIMEOUT=30",
		"GORACE=atexit_sleep_ms=0"}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		h.t.Fatal(err)
	}
	return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
}

func (r result) want(t *testing.T, code int, texts ...string) {
	t.Helper()
	if r.code != code {
		t.Errorf("exit code %d, want %d", r.code, code)
	}
	for _, text := range texts {
		if !strings.Contains(r.out+r.errors, text) {
			t.Errorf("%q is missing", text)
		}
	}
	if t.Failed() {
		t.Fatalf("script output:\n%s%s", r.out, r.errors)
	}
}

func TestStartAndShutdown(t *testing.T) {
	for _, shell := range []string{"sh", "bash"} {
		t.Run(shell, func(t *testing.T) {
			if shell == "bash" {
				tier.Full(t)
			}
			t.Parallel()
			h := newScriptHome(t)
			bin := filepath.Join(h.dir, "bin")
			h.run(shell, bin, "shutdown.sh").want(t, 255, "No nacosServer running.")

			r := h.run(shell, bin, "startup.sh", "-m", "standalone", "-p", "embedded", "-f", "naming", "-s", "nacos-server",
				"--", "--set", "nactor.cluster.key=a secret with spaces")
			r.want(t, 0, "nacos is starting with standalone",
				"nacos is starting，you can check the "+h.dir+"/logs/start.out", "nacos is ready, pid ")
			r.want(t, 0, " --set nactor.cluster.key=****** --set ")
			if log := h.read("logs/start.out"); strings.Contains(log, "secret") {
				t.Errorf("start.out has the key:\n%s", log)
			}
			pid, _, err := homedir.RunningServer(filepath.Join(h.dir, "data"))
			if err != nil || pid == 0 {
				t.Fatal("no server is running in the home:", pid, err)
			}
			if got := strings.TrimSpace(h.read("data/nactor.pid")); got != strconv.Itoa(pid) {
				t.Errorf("nactor.pid says %q, the process is %d", got, pid)
			}
			const started = "Nacos started successfully in stand alone mode. use embedded storage\n"
			awaitStarts := func(log string, want int) { // a server logs the line just after it is ready
				t.Helper()
				proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("%s shows %d starts", log, want), func() error {
					if text := h.read(log); strings.Count(text, started) != want {
						return fmt.Errorf("it has:\n%s", text)
					}
					return nil
				})
			}
			for _, log := range []string{"logs/start.out", "logs/nacos.log"} {
				awaitStarts(log, 1)
			}

			instances := fmt.Sprintf("http://127.0.0.1:%d/nacos/v1/ns/instance", h.port)
			resp, err := http.PostForm(instances, url.Values{"serviceName": {"orders"}, "ip": {"10.0.0.5"}, "port": {"8080"}})
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp, err = http.Get(instances + "/list?serviceName=orders"); err != nil {
				t.Fatal(err)
			}
			list, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if err != nil || !strings.Contains(string(list), `"ip":"10.0.0.5"`) {
				t.Errorf("the registered instance is not listed: %s %v", list, err)
			}

			if code, found, errs := runCLI("doctor", "--home", h.dir); code != 0 || !strings.Contains(found, "the single node is ready") ||
				!strings.Contains(found, "1.x and 2.x clients can reach") {
				t.Errorf("doctor: exit code %d\n%s%s", code, found, errs)
			}

			// Called through a symlink from another directory, the script finds the same home.
			link := filepath.Join(t.TempDir(), "start me")
			if err := os.Symlink(filepath.Join(bin, "startup.sh"), link); err != nil {
				t.Fatal(err)
			}
			h.run(shell, "/", link, "-m", "standalone").want(t, 1, fmt.Sprintf("The nacosServer(%d) is already running", pid))

			h.run(shell, "/", filepath.Join(bin, "shutdown.sh")).want(t, 0,
				fmt.Sprintf("The nacosServer(%d) is running...\nSend shutdown request to nacosServer(%d) OK\n", pid, pid),
				fmt.Sprintf("nacosServer(%d) has stopped", pid))
			if pid, _, _ := homedir.RunningServer(filepath.Join(h.dir, "data")); pid != 0 {
				t.Error("the server is still running, pid", pid)
			}
			h.run(shell, bin, "shutdown.sh").want(t, 255, "No nacosServer running.")

			// The next run appends to the logs. Without -m it is standalone too, because no cluster
			// is configured.
			h.run(shell, bin, "startup.sh", "-p", "embedded").want(t, 0)
			awaitStarts("logs/start.out", 2)
			h.run(shell, bin, "shutdown.sh").want(t, 0)
		})
	}
}

func TestStartupReportsErrors(t *testing.T) {
	tier.Full(t)
	h := newScriptHome(t)
	start := filepath.Join(h.dir, "bin", "startup.sh")
	h.run("sh", "/", start, "-h").want(t, 0, "Usage: startup.sh")
	h.run("sh", "/", start, "-x").want(t, 1, "Unknown parameter")
	h.run("sh", "/", start, "-m").want(t, 1, "Unknown parameter")
	h.run("sh", "/", start, "-s", "other").want(t, 1, "/target/other not found")
	h.run("sh", "/", start).want(t, exit.Usage, "nacos is starting with cluster", "add -m standalone", "exit code 2")
	h.run("sh", "/", start, "-m", "standalone", "--", "--set", "server.port=x").want(t, exit.Usage, `server.port: "x" is not a port number (--set)`)

	ln, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(h.port))
	if err != nil {
		t.Fatal(err)
	}
	r := h.run("sh", "/", start, "-m", "standalone")
	r.want(t, exit.Bind, "address already in use")
	if strings.Contains(r.errors, "-p embedded") {
		t.Error("lines of an earlier start are shown:", r.errors)
	}
	ln.Close()
}

func TestStartupSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	h := newScriptHome(t)
	missing := fmt.Sprintf("127.0.0.1:%d", proctest.FreePort(t))
	h.write("conf/cluster.conf", fmt.Sprintf("127.0.0.1:%d\n%s\n", h.port, missing))
	cmd := exec.Command("sh", filepath.Join(h.dir, "bin", "startup.sh"), "-p", "embedded")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "NACTOR_TEST_RUN_MAIN=1"}
	out, err := cmd.StdoutPipe() // the report of a timeout goes to standard error
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.Contains(lines.Text(), missing) {
			return
		}
	}
	t.Errorf("the script did not name %s while it waited", missing)
}

// A killed server leaves its pid file behind. Neither script may mistake it for a running server,
// even if the pid has been reused.
func TestStalePID(t *testing.T) {
	tier.Full(t)
	h := newScriptHome(t)
	start, shutdown := filepath.Join(h.dir, "bin", "startup.sh"), filepath.Join(h.dir, "bin", "shutdown.sh")
	h.run("sh", "/", start, "-m", "standalone").want(t, 0)
	pid, _, _ := homedir.RunningServer(filepath.Join(h.dir, "data"))
	if err := proctest.Signal(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	waitUnlocked(t, h)
	h.write("data/nactor.pid", strconv.Itoa(os.Getpid())+"\n")
	h.run("sh", "/", shutdown).want(t, 255, "No nacosServer running.")
	h.run("sh", "/", start, "-m", "standalone").want(t, 0)
	h.run("sh", "/", shutdown).want(t, 0)
}

// waitUnlocked waits until the home is unlocked.
func waitUnlocked(t *testing.T, h *scriptHome) {
	t.Helper()
	proctest.Eventually(t, time.Minute, "the killed server releases its lock", func() bool {
		pid, _, _ := homedir.RunningServer(filepath.Join(h.dir, "data"))
		return pid == 0
	})
}

// Of several concurrent starts, one wins and the others report that a server is running.
func TestStartsRace(t *testing.T) {
	tier.Full(t)
	h := newScriptHome(t)
	start := filepath.Join(h.dir, "bin", "startup.sh")
	var results [3]result
	var wg sync.WaitGroup
	for i := range results {
		wg.Go(func() { results[i] = h.run("sh", "/", start, "-m", "standalone") })
	}
	wg.Wait()
	won := 0
	for _, r := range results {
		switch {
		case r.code == 0:
			won++
		case !strings.Contains(r.errors, "is already"):
			t.Errorf("exit %d without mentioning the running server:\n%s%s", r.code, r.out, r.errors)
		}
	}
	if won != 1 {
		t.Errorf("%d starts succeeded", won)
	}
	h.run("sh", "/", filepath.Join(h.dir, "bin", "shutdown.sh")).want(t, 0)
}

// mockServer makes the home's binary a server that logs its arguments, and is never ready.
func (h *scriptHome) mockServer(reason string) {
	h.t.Helper()
	if err := os.Remove(filepath.Join(h.dir, "target", "nactor")); err != nil {
		h.t.Fatal(err)
	}
	h.write("target/nactor", `#!/bin/sh
case $1 in
    server) shift 3; echo "$$ got $*."; while [ -e "$0.stays" ]; do sleep 0.1; done ;;
    ready) echo "`+reason+`"; exit 1 ;;
esac`)
}

func TestStartupOptionsFile(t *testing.T) {
	h := newScriptHome(t)
	h.mockServer("")
	if err := os.Mkdir(filepath.Join(h.dir, "bin-java"), 0o755); err != nil {
		t.Fatal(err)
	}
	h.write("bin-java/startup.sh", `while getopts ":m:p:r:" opt`)
	for _, shell := range []string{"sh", "bash"} {
		h.write("bin/startup.options", "\uFEFF# 模式\r\n -m \"standalone\" # edited\r\n\r\n-F\t-P pid")
		for args, want := range map[string]string{
			"":                "-m standalone",
			"-r 1 -p 8848":    "-m standalone",
			"-m cluster":      "-m cluster",
			"-p embedded & x": "-m standalone -p embedded",
			"-- --set a=b":    "-m standalone --set a=b",
		} {
			h.run(shell, h.dir, "bin/startup.sh", strings.Fields(args)...).want(t, 0)
			if got, want := h.read("logs/start.out"), strings.TrimSpace(h.read("pid"))+" got "+want+".\n"; !strings.HasSuffix(got, want) {
				t.Errorf("%s with %q: the log has %q, want %q at its end", shell, args, got, want)
			}
		}
		for _, text := range []string{"MODE=standalone", "–m standalone", "-m", "\xff\xfe-\x00F\x00"} {
			h.write("bin/startup.options", text)
			h.run(shell, h.dir, "bin/startup.sh").want(t, 1, "startup.options may only have options")
		}
	}
}

// Only in the home of a replaced Nacos is such a word ignored, and with it the settings that follow.
func TestStartupRejectsStrayWord(t *testing.T) {
	h := newScriptHome(t)
	h.run("sh", h.dir, "bin/startup.sh", "-m", "standalone", "server", "--set", "server.port=0").want(t, 2)
}

// test/boot has the cases in which systemd responds.
func TestStartupTimeoutUnderUnit(t *testing.T) {
	const lacksPeers = "the store has no leader: waiting for a majority of its members"
	for _, tt := range []struct {
		env, reason string
		want        int
	}{
		{"INVOCATION_ID=1", lacksPeers, 0},
		{"INVOCATION_ID=1", "the disk is full", 1},
		{"INVOCATION_ID=1 SYSTEMD_EXEC_PID=1", lacksPeers, 1},
		{"INVOCATION_ID=1 CI=true", lacksPeers, 1},
		{"", lacksPeers, 1},
	} {
		h := newScriptHome(t)
		h.mockServer(tt.reason)
		h.write("target/nactor.stays", "")
		h.write("bin/systemctl", "#!/bin/sh\n")
		args := append(strings.Fields(tt.env), "PATH="+h.dir+"/bin:"+os.Getenv("PATH"), "bin/startup.sh")
		h.run("env", h.dir, "STARTUP_TIMEOUT=0", args...).want(t, tt.want, "after ")
	}
}
