//go:build ci || full

package conformance

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"nactor/test/harness/proctest"
)

func freeAddr(t *testing.T) string { return fmt.Sprint("127.0.0.1:", proctest.FreePort(t)) }

func grpcAddr(httpAddr string) string {
	a := netip.MustParseAddrPort(httpAddr)
	return netip.AddrPortFrom(a.Addr(), a.Port()+1000).String()
}

// startNginx runs deploy/nginx.conf in front of a node, and returns its address. listenOptions
// follow the address of its HTTP port.
func startNginx(t *testing.T, node, listenOptions string) string {
	nginx, err := exec.LookPath("nginx")
	proctest.Require(t, err)
	shipped, err := os.ReadFile("../../deploy/nginx.conf")
	if err != nil {
		t.Fatal(err)
	}
	addr := freeAddr(t)
	conf := strings.NewReplacer(
		"NODE:8848", node,
		"NODE:9848", grpcAddr(node),
		"listen 8848", "listen "+addr+" "+listenOptions,
		"listen 9848", "listen "+grpcAddr(addr),
		"http {", "http { access_log off; proxy_max_temp_file_size 0;",
	).Replace(regexp.MustCompile(`server [\d.]+:`).ReplaceAllString(string(shipped), "server NODE:"))
	file := filepath.Join(t.TempDir(), "nginx.conf")
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(nginx, "-e", "stderr", "-c", file, "-g", "daemon off; master_process off; pid "+file+".pid;")
	cmd.Stderr = t.Output()
	if err := proctest.StartChild(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	proctest.Eventually(t, proctest.Timeout, "nginx listens", func() error {
		_, err := os.Stat(file + ".pid")
		return err
	})
	return addr
}

// meter relays a server's HTTP and gRPC ports, and counts the bytes that clients receive.
type meter struct {
	addr     string
	received atomic.Int64
	wg       sync.WaitGroup
}

// startMeter starts a meter. Its clients must have exited when it is cleaned up.
func startMeter(t *testing.T, server string) *meter {
	m := &meter{addr: freeAddr(t)}
	t.Cleanup(m.wg.Wait)
	for from, to := range map[string]string{m.addr: server, grpcAddr(m.addr): grpcAddr(server)} {
		l, err := net.Listen("tcp", from)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		m.wg.Go(func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				m.wg.Go(func() { m.relay(conn, to) })
			}
		})
	}
	return m
}

func (m *meter) relay(client net.Conn, to string) {
	defer client.Close()
	server, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	m.wg.Go(func() {
		io.Copy(server, client)
		server.Close()
	})
	io.Copy(client, io.TeeReader(server, m))
}

func (m *meter) Write(b []byte) (int, error) {
	m.received.Add(int64(len(b)))
	return len(b), nil
}
