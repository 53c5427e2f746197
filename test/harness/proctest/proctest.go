// Package proctest runs the real binary in tests. It builds the binary once per test process,
// starts servers on loopback in separate home directories, and kills only the processes it started.
package proctest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"nactor/internal/sys/egress"
	"nactor/test/harness/tier"
)

// BuildDir creates the directory for build output, once per test process. [Run] removes it.
var BuildDir = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "nactor-test-")
	buildDir.Store(&dir)
	return dir, err
})

var buildDir atomic.Pointer[string] // nil if nothing was built

// build builds the binary, once per test process.
var build = sync.OnceValues(func() (string, error) {
	dir, err := BuildDir()
	if err != nil {
		return "", err
	}
	bin := filepath.Join(dir, "nactor")
	args := []string{"build", "-o", bin}
	if tier.Race {
		args = append(args, "-race")
	}
	out, err := exec.Command("go", append(args, "nactor/cmd/nactor")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return bin, nil
})

// Binary returns the path of the freshly built binary. TestMain must go through [Run].
func Binary(t testing.TB) string {
	t.Helper()
	tier.CI(t)
	bin, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return bin
}

// Install links a binary into a directory with the scripts, as in the archive, and returns its new path.
// The test must be in a directory of test/.
func Install(t testing.TB, binary string) string {
	t.Helper()
	dir := t.TempDir()
	unpacked := filepath.Join(dir, "target", "nactor")
	if err := errors.Join(os.CopyFS(filepath.Join(dir, "bin"), os.DirFS("../../bin")), os.Mkdir(filepath.Dir(unpacked), 0o755)); err != nil {
		t.Fatal(err)
	}
	if os.Link(binary, unpacked) == nil {
		return unpacked
	}
	if out, err := exec.Command("cp", binary, unpacked).CombinedOutput(); err != nil { // from another file system
		t.Fatalf("copy %s: %v\n%s", binary, err, out)
	}
	return unpacked
}

// Run runs a package's tests and removes the binaries that they built. Call it from TestMain.
// The run fails if a server that a script or a command started tried to contact another machine.
func Run(m *testing.M) int {
	rejected, err := newEgressLog()
	if err != nil {
		fmt.Println("FAIL:", err)
		return 1
	}
	os.Setenv(egress.LogEnv, string(rejected))
	code := m.Run()
	if err := rejected.close(); err != nil {
		fmt.Println("FAIL: a server of this package's tests", err)
		code = 1
	}
	if dir := buildDir.Load(); dir != nil {
		os.RemoveAll(*dir)
	}
	return code
}

// Server is a server process.
type Server struct {
	Addr string // host:port of the HTTP server
	Home string

	t    testing.TB
	spec Spec
	cmd  *exec.Cmd
	out  *lockedBuffer
	done chan struct{}
	err  error
}

// Spec says how to run a server.
type Spec struct {
	Mode string   // standalone or cluster
	Addr string   // host:port of the HTTP server
	Home string   // holds conf, data and logs
	Args []string // extra arguments for nactor server
	// Prefix is a wrapper command, such as ip netns exec. It must exec the server, so that the
	// process started is the server itself.
	Prefix []string
	Binary string   // overrides the freshly built binary, e.g. with an earlier release
	Env    []string // key=value, added to the test's environment
	// HTTP is the client used to reach Addr. It defaults to http.DefaultClient.
	HTTP *http.Client
}

// Start starts a standalone server in home and waits until it is ready. The server is killed when
// the test ends.
func Start(t testing.TB, home string, args ...string) *Server {
	t.Helper()
	s := Launch(t, home, args...)
	if err := s.Ready(Timeout); err != nil {
		t.Fatal(err)
	}
	return s
}

// Launch is Start without waiting.
func Launch(t testing.TB, home string, args ...string) *Server {
	t.Helper()
	return Spec{Mode: "standalone", Addr: fmt.Sprintf("127.0.0.1:%d", FreePort(t)), Home: home, Args: args}.Launch(t)
}

// Restart starts a new process with the same home, port and arguments and waits until it is ready.
// The previous process must have exited.
func (s *Server) Restart() *Server { return s.RestartAs(s.spec.Args...) }

// RestartAs is Restart with other arguments instead of [Spec.Args].
func (s *Server) RestartAs(args ...string) *Server {
	s.t.Helper()
	spec := s.spec
	spec.Args = args
	next := spec.Launch(s.t)
	if err := next.Ready(Timeout); err != nil {
		s.t.Fatal(err)
	}
	return next
}

// Launch starts a server without waiting for it. The server is killed when the test ends or the
// test process dies. The test fails if the server tries to contact another machine.
func (spec Spec) Launch(t testing.TB) *Server {
	t.Helper()
	host, port, err := net.SplitHostPort(spec.Addr)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Addr: spec.Addr, Home: spec.Home, t: t, spec: spec, out: &lockedBuffer{}, done: make(chan struct{})}
	bin := spec.Binary
	if bin == "" {
		bin = Binary(t)
	}
	argv := append(slices.Clone(spec.Prefix), bin, "server", "-m", spec.Mode, "--home", spec.Home,
		"--set", "server.address="+host, "--set", "server.port="+port, "--set", "nactor.check.this-host=true")
	argv = append(argv, spec.Args...)
	s.cmd = exec.Command(argv[0], argv[1:]...)
	s.cmd.Stdout, s.cmd.Stderr = s.out, s.out
	rejected, err := newEgressLog()
	if err != nil {
		t.Fatal(err)
	}
	s.cmd.Env = slices.Concat(os.Environ(), []string{egress.LogEnv + "=" + string(rejected)}, spec.Env)
	if err := StartChild(s.cmd); err != nil {
		t.Fatal(err)
	}
	go func() {
		s.err = s.cmd.Wait()
		close(s.done)
	}()
	t.Cleanup(func() {
		s.Kill()
		if err := rejected.close(); err != nil {
			t.Errorf("the server on %s %v", s.Addr, err)
		}
		if t.Failed() {
			t.Logf("output of the server on %s:\n%s", s.Addr, s.out.String())
		}
	})
	return s
}

// Ready waits until the server is ready. It returns an error if the server exits or the timeout
// expires first.
func (s *Server) Ready(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	client := s.spec.HTTP
	if client == nil {
		client = http.DefaultClient
	}
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Addr+"/nacos/v1/console/health/readiness", nil)
		if err != nil {
			return err
		}
		if resp, err := client.Do(req); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case <-s.done:
			return fmt.Errorf("the server exited before it was ready: %v\n%s", s.err, s.out.String())
		case <-ctx.Done():
			return fmt.Errorf("the server was not ready within %v\n%s", timeout, s.out.String())
		case <-tick.C:
		}
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (s *Server) Kill() {
	s.cmd.Process.Kill()
	<-s.done
}

// Pause suspends the process with SIGSTOP until Resume is called.
func (s *Server) Pause() { s.signal(SIGSTOP) }

// Resume continues a paused process.
func (s *Server) Resume() { s.signal(SIGCONT) }

func (s *Server) signal(sig syscall.Signal) {
	s.t.Helper()
	if err := s.cmd.Process.Signal(sig); err != nil {
		s.t.Fatalf("%v for the server on %s: %v", sig, s.Addr, err)
	}
}

// Ended returns a channel that is closed when the process exits.
func (s *Server) Ended() <-chan struct{} { return s.done }

// Terminate sends SIGTERM without waiting.
func (s *Server) Terminate() { s.cmd.Process.Signal(syscall.SIGTERM) }

// Stop sends SIGTERM and returns the exit code. It fails the test on timeout.
func (s *Server) Stop(timeout time.Duration) int {
	s.t.Helper()
	s.Terminate()
	return s.Wait(timeout)
}

// Wait waits for the process to exit and returns its exit code.
func (s *Server) Wait(timeout time.Duration) int {
	s.t.Helper()
	select {
	case <-s.done:
	case <-time.After(timeout):
		s.t.Fatalf("the server did not exit within %v\n%s", timeout, s.out.String())
	}
	if exit, ok := errors.AsType[*exec.ExitError](s.err); ok {
		return exit.ExitCode()
	}
	return 0
}

// Pid returns the process id.
func (s *Server) Pid() int { return s.cmd.Process.Pid }

// Output returns what the process has printed so far.
func (s *Server) Output() string { return s.out.String() }

// Log returns the content of a log file, or "" if it does not exist.
func (s *Server) Log(name string) string {
	b, err := os.ReadFile(filepath.Join(s.Home, "logs", name))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		s.t.Fatal(err)
	}
	return string(b)
}

// lockedBuffer is a buffer that is safe to read while a process writes to it.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
