package bench

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// child is a subprocess managed by the benchmark.
type child struct {
	cmd  *exec.Cmd
	addr string
	out  bytes.Buffer
	done chan error
}

func startChild(addr, program string, args ...string) (*child, error) {
	c := &child{cmd: exec.Command(program, args...), addr: addr, done: make(chan error, 1)}
	c.cmd.Stdout, c.cmd.Stderr = &c.out, &c.out
	c.cmd.SysProcAttr = killWithParent()
	if err := c.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", c.cmd, err)
	}
	go func() { c.done <- c.cmd.Wait() }()
	return c, nil
}

// awaitReady waits until the server passes its readiness check.
func (c *child) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.addr+"/nacos/v1/console/health/readiness", nil)
		if err != nil {
			return err
		}
		if resp, err := http.DefaultClient.Do(req); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case err := <-c.done:
			c.done <- err
			return fmt.Errorf("%s exited before it was ready: %v\n%s", c.cmd.Args[1], err, c.out.String())
		case <-ctx.Done():
			return fmt.Errorf("%s was not ready in time:\n%s", c.cmd.Args[1], c.out.String())
		case <-tick.C:
		}
	}
}

// stop terminates the child, and kills it if it does not exit in time.
func (c *child) stop() {
	c.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-c.done:
	case <-time.After(10 * time.Second):
		c.cmd.Process.Kill()
		<-c.done
	}
}

// kill kills the child immediately.
func (c *child) kill() {
	c.cmd.Process.Kill()
	<-c.done
}

// residentMemory returns the RSS of a process in bytes, or 0 if it cannot be read.
func residentMemory(pid int) int64 {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	var size, resident int64
	if _, err := fmt.Sscan(string(b), &size, &resident); err != nil {
		return 0
	}
	return resident * int64(os.Getpagesize())
}

// cpuTime returns the CPU time that a process has used, or 0 if it cannot be read.
func cpuTime(pid int) time.Duration {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	// The command name in parentheses may contain anything. User and system time are the 12th and
	// 13th fields after it, in ticks of 10 ms.
	f := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	if len(f) < 13 {
		return 0
	}
	user, _ := strconv.Atoi(f[11])
	system, _ := strconv.Atoi(f[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// startBare starts a bare server for the given number of connections. Its address is the HTTP
// one, as a real server's is.
func startBare(ctx context.Context, p protocol, size, connections int) (*child, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this executable: %w", err)
	}
	addr := newAddress()
	to, err := p.address(addr)
	if err != nil {
		return nil, err
	}
	args := []string{"bare", "--listen", to.String(), "--size", fmt.Sprint(size)}
	if _, ok := p.(overGRPC); ok {
		args = append(args, "--grpc-workers", fmt.Sprint(4*connections)) // each connection's stream occupies one
	}
	c, err := startChild(addr, self, args...)
	if err != nil {
		return nil, err
	}
	err = await(ctx, func() error {
		conn, err := net.Dial("tcp", to.String())
		if err == nil {
			conn.Close()
		}
		return err
	})
	if err != nil {
		c.kill()
		return nil, fmt.Errorf("start a bare server: %w\n%s", err, &c.out)
	}
	return c, nil
}

// startServer starts a standalone server and waits until it is ready.
func startServer(ctx context.Context, home string, args ...string) (*child, error) {
	if err := os.MkdirAll(home, 0o755); err != nil {
		return nil, fmt.Errorf("create a home directory for the server: %w", err)
	}
	addr := newAddress()
	host, port, _ := strings.Cut(addr, ":")
	c, err := startChild(addr, serverBinary, append([]string{"server", "-m", "standalone", "--home", home,
		"--set", "server.address=" + host, "--set", "server.port=" + port}, args...)...)
	if err != nil {
		return nil, err
	}
	if err := c.awaitReady(ctx); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}
