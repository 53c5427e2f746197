package replace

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

	"nactor/test/javatest"
	"nactor/test/proctest"
)

// upgrade runs nactor upgrade for a node, as an operator does.
func upgrade(t testing.TB, n *javatest.Node, args ...string) error {
	t.Helper()
	return launch(t, n, nil, args...).wait()
}

// command is a running nactor upgrade.
type command struct {
	*exec.Cmd
	t     testing.TB
	begun time.Time

	ended chan struct{} // closed when err and hung are set
	err   error
	hung  bool

	mu      sync.Mutex
	output  strings.Builder
	written chan struct{} // signals new output
}

// launch starts nactor upgrade for a node. Its output is captured, unless stdout takes it. The
// command ends with the test, or with a goroutine dump after the node's timeout.
func launch(t testing.TB, n *javatest.Node, stdout io.Writer, args ...string) *command {
	t.Helper()
	target := []string{"--home", n.Home}
	if args[0] == "status" {
		target = []string{"--server", n.Addr}
	}
	binary := proctest.Binary(t)
	ctx, cancel := context.WithTimeout(t.Context(), n.Timeout)
	c := &command{
		Cmd: exec.CommandContext(ctx, binary, slices.Concat([]string{"upgrade"}, args, target)...),
		t:   t, begun: time.Now(), ended: make(chan struct{}), written: make(chan struct{}, 1),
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
		close(c.ended)
	}()
	t.Cleanup(func() { <-c.ended })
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

// prints waits until the command has printed text, and reports false if it ends without.
func (c *command) prints(text string) bool {
	for !strings.Contains(c.printed(), text) {
		select {
		case <-c.written:
		case <-c.ended:
			return strings.Contains(c.printed(), text)
		}
	}
	return true
}

// wait logs the output of the command and returns how it ended. A hang ends the test.
func (c *command) wait() error {
	c.t.Helper()
	<-c.ended
	c.t.Logf("nactor %s, from %s: %v\n%s", strings.Join(c.Args[1:], " "), c.begun.Format("15:04:05.0"), c.err, c.printed())
	if c.hung {
		c.t.Fatalf("the command hung for %v", time.Since(c.begun).Round(time.Second))
	}
	return c.err
}
