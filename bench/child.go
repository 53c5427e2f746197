package bench

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"

	"github.com/prometheus/procfs"

	"nactor/internal/localcluster"
)

// residentMemory returns the RSS of a process in bytes, or 0 if it cannot be read.
func residentMemory(pid int) int64 {
	proc, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, _ := proc.Stat() // zero if the process has exited
	return int64(stat.ResidentMemory())
}

// startBare starts a bare server for the given number of connections. Its address is the HTTP
// one, as a real server's is.
func startBare(ctx context.Context, p protocol, size, connections int) (*localcluster.Process, error) {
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
	c, err := localcluster.StartProcess(addr, exec.Command(self, args...))
	if err != nil {
		return nil, err
	}
	err = localcluster.Await(ctx, func() error {
		conn, err := net.Dial("tcp", to.String())
		if err == nil {
			conn.Close()
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("start a bare server: %w\n%s", err, c.Kill())
	}
	return c, nil
}

// startServer starts a standalone server and waits until it is ready.
func startServer(ctx context.Context, binary, home string, args ...string) (*localcluster.Process, error) {
	if err := os.MkdirAll(home, 0o755); err != nil {
		return nil, fmt.Errorf("create a home directory for the server: %w", err)
	}
	addr := newAddress()
	host, port, _ := strings.Cut(addr, ":")
	args = append([]string{"server", "-m", "standalone", "--home", home,
		"--set", "server.address=" + host, "--set", "server.port=" + port}, args...)
	c, err := localcluster.StartProcess(addr, exec.Command(binary, args...))
	if err != nil {
		return nil, err
	}
	if err := c.AwaitReady(ctx); err != nil {
		return nil, err
	}
	return c, nil
}
