package localcluster

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"syscall"
	"time"
)

// Process is a server that runs as a child of this process.
type Process struct {
	Addr string // of its HTTP API

	cmd    *exec.Cmd
	out    bytes.Buffer
	exited chan struct{}
	err    error // of cmd.Wait; set before exited is closed
}

// StartProcess starts a server that will listen on addr, and does not wait for it.
func StartProcess(addr string, cmd *exec.Cmd) (*Process, error) {
	p := &Process{Addr: addr, cmd: cmd, exited: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &p.out, &p.out
	cmd.SysProcAttr = killWithParent()
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd, err)
	}
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// Pid returns the process ID.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// AwaitReady waits until the server passes its readiness check. If it does not, it is killed, and
// the error includes its output.
func (p *Process) AwaitReady(parent context.Context) (err error) {
	defer func() {
		if err != nil && parent.Err() != nil { // such as Ctrl+C, which reaches the server too
			err = context.Cause(parent)
		}
	}()
	ctx, cancel := context.WithTimeout(parent, 20*time.Second)
	defer cancel()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.Addr+"/nacos/v1/console/health/readiness", nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case <-p.exited:
			return fmt.Errorf("the server at %s exited before it was ready: %v\n%s", p.Addr, p.err, p.Kill())
		case <-ctx.Done():
			return fmt.Errorf("the server at %s was not ready in time:\n%s", p.Addr, p.Kill())
		case <-tick.C:
		}
	}
}

// Stop terminates the process, and kills it if it does not exit in time.
func (p *Process) Stop() {
	defer p.Kill()
	err := p.cmd.Process.Signal(syscall.SIGTERM)
	if err != nil {
		return // Windows has no SIGTERM
	}
	select {
	case <-p.exited:
	case <-time.After(10 * time.Second):
	}
}

// Kill kills the process unless it has exited, and returns its output.
func (p *Process) Kill() string {
	p.cmd.Process.Kill()
	<-p.exited
	return p.out.String()
}
