//go:build (ci || full) && linux

package cutover

import (
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// command is a running nactor upgrade.
type command struct {
	*exec.Cmd
	t       *testing.T
	input   io.WriteCloser
	release func()        // lets a held command go on
	done    chan struct{} // closed when it has exited, and output is complete

	mu     sync.Mutex
	output string
	holdAt string
}

// launch starts nactor upgrade on a machine. If it hangs, it ends with a goroutine dump.
func (c *cluster) launch(n *javatest.Node, args ...string) *command {
	t := c.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), n.Timeout)
	held, release := context.WithCancel(ctx)
	cmd := &command{Cmd: exec.CommandContext(ctx, c.binary, "upgrade"), t: t, release: release, done: make(chan struct{})}
	cmd.Args = append(append(cmd.Args, args...), "--home", n.Home)
	if !c.firewall {
		cmd.Args = append(cmd.Args, "--firewall=false")
	}
	cmd.Env = n.Env
	cmd.Cancel = func() error {
		if t.Failed() {
			return cmd.Process.Kill()
		}
		return cmd.Process.Signal(syscall.SIGQUIT)
	}
	cmd.WaitDelay = 5 * time.Second
	r, w := narrowPipe(t)
	defer w.Close()
	cmd.Stdout = w
	cmd.Stderr = w
	var err error
	cmd.input, err = cmd.StdinPipe()
	must(t, err)
	must(t, proctest.StartChild(cmd.Cmd))
	go func() {
		defer cancel()
		defer close(cmd.done)
		defer r.Close()
		cmd.read(r, held.Done())
		_ = cmd.Wait() // ProcessState has the result
	}()
	t.Cleanup(func() {
		<-cmd.done
		if t.Failed() {
			t.Logf("nactor upgrade %v on %s: %v\n%s", args, n.Addr, cmd.ProcessState, cmd.printed())
		}
	})
	return cmd
}

// narrowPipe returns a pipe that buffers a single write.
func narrowPipe(t *testing.T) (r, w *os.File) {
	fds := make([]int, 2)
	must(t, unix.Pipe2(fds, unix.O_DIRECT|unix.O_CLOEXEC))
	_, err := unix.FcntlInt(uintptr(fds[0]), unix.F_SETPIPE_SZ, os.Getpagesize())
	must(t, err)
	return os.NewFile(uintptr(fds[0]), "output"), os.NewFile(uintptr(fds[1]), "output")
}

func (c *command) read(r io.Reader, released <-chan struct{}) {
	for packet := make([]byte, os.Getpagesize()); ; {
		n, err := r.Read(packet)
		if err != nil {
			return
		}
		c.mu.Lock()
		c.output += string(packet[:n])
		hold := c.holdAt != "" && strings.Contains(c.output, c.holdAt)
		c.mu.Unlock()
		if hold {
			<-released
		}
	}
}

// hold stops reading the output after a text, so that the command blocks in the second write from
// there. After the title of a step, it runs that step but not the next.
func (c *command) hold(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holdAt = text
}

func (c *command) printed() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.output
}

// await waits until the command has printed a text.
func (c *command) await(text string) {
	c.t.Helper()
	for tick := time.Tick(2 * time.Millisecond); !strings.Contains(c.printed(), text); {
		select {
		case <-tick:
		case <-c.done:
			if !strings.Contains(c.printed(), text) {
				c.t.Fatalf("the command has ended without %q:\n%s", text, c.printed())
			}
		}
	}
}

const prompt = "[y/N]"

func (c *command) answer(line string) {
	c.t.Helper()
	c.await(prompt)
	_, _ = io.WriteString(c.input, line+"\n") // it may have just failed
}

// succeed waits for commands, which must succeed.
func succeed(commands ...*command) {
	for _, c := range commands {
		c.t.Helper()
		<-c.done
		if !c.ProcessState.Success() {
			c.t.Fatalf("the command has failed:\n%s", c.printed())
		}
	}
}

// fail waits for commands, which must fail and print a text.
func fail(text string, commands ...*command) {
	for _, c := range commands {
		c.t.Helper()
		<-c.done
		if c.ProcessState.Success() || strings.Contains(c.printed(), "\ngoroutine ") {
			c.t.Fatalf("the command has not reported an error:\n%s", c.printed())
		}
		c.await(text)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
