//go:build ci || full

package rolling

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// upgrade runs nactor upgrade for a node, as an operator does.
func upgrade(t testing.TB, n *javatest.Node, args ...string) error {
	t.Helper()
	return launch(t, n, nil, args...).wait()
}

// command is a running nactor upgrade.
type command struct {
	*exec.Cmd
	t       testing.TB
	started time.Time

	done chan struct{} // closed when err and hung are set
	err  error
	hung bool

	mu      sync.Mutex
	output  strings.Builder
	written chan struct{} // signals new output
}

// unpackedBinary returns a binary that has the scripts next to it, as in the archive.
func unpackedBinary(t testing.TB) string {
	t.Helper()
	return proctest.Install(t, proctest.Binary(t))
}

// launch starts nactor upgrade for a node and captures its output, unless stdout is set. When the
// test ends or the node's timeout expires, the command is stopped with a goroutine dump.
func launch(t testing.TB, n *javatest.Node, stdout io.Writer, args ...string) *command {
	t.Helper()
	target := []string{"--home", n.Home}
	if args[0] == "status" {
		target = []string{"--server", n.Addr}
	}
	binary := unpackedBinary(t)
	ctx, cancel := context.WithTimeout(t.Context(), n.Timeout)
	c := &command{
		Cmd: exec.CommandContext(ctx, binary, slices.Concat([]string{"upgrade"}, args, target)...),
		t:   t, started: time.Now(), done: make(chan struct{}), written: make(chan struct{}, 1),
	}
	c.Env, c.Stdout, c.Stderr = n.Env, c, c
	if stdout != nil {
		c.Stdout = stdout
	}
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGQUIT) }
	c.WaitDelay = proctest.Timeout
	if err := proctest.StartChild(c.Cmd); err != nil {
		cancel()
		t.Fatal(err)
	}
	go func() {
		defer cancel()
		c.err = c.Wait()
		c.hung = errors.Is(ctx.Err(), context.DeadlineExceeded)
		close(c.done)
	}()
	t.Cleanup(func() { <-c.done })
	return c
}

func (c *command) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case c.written <- struct{}{}:
	default:
	}
	return c.output.Write(b)
}

func (c *command) printed() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.output.String()
}

// waitForOutput waits until the command has printed text. It returns false if the command exits
// first.
func (c *command) waitForOutput(text string) bool {
	for !strings.Contains(c.printed(), text) {
		select {
		case <-c.written:
		case <-c.done:
			return strings.Contains(c.printed(), text)
		}
	}
	return true
}

// wait waits for the command, logs its output and returns its error. It fails the test if the
// command hung.
func (c *command) wait() error {
	c.t.Helper()
	<-c.done
	c.t.Logf("nactor %s, from %s: %v\n%s", strings.Join(c.Args[1:], " "), c.started.Format("15:04:05.0"), c.err, c.printed())
	if c.hung {
		c.t.Fatalf("the command hung for %v", time.Since(c.started).Round(time.Second))
	}
	return c.err
}
