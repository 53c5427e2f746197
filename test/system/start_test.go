//go:build ci || full

package system

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// A startup failure is reported by exit code and message.
func TestStartupErrors(t *testing.T) {
	t.Parallel()
	damage := func(change func(path string) error) func(t *testing.T, home string) []string {
		return func(t *testing.T, home string) []string {
			first := proctest.Start(t, home)
			newClient(t, first.Addr).must(http.MethodPost, "/nacos/v1/ns/instance", instance("s", 1, "ephemeral", "false"))
			if code := first.Stop(proctest.Timeout); code != 0 {
				t.Fatalf("exit code %d", code)
			}
			if err := change(filepath.Join(home, "data", "nactor.db")); err != nil {
				t.Fatal(err)
			}
			return nil
		}
	}
	for name, c := range map[string]struct {
		prepare func(t *testing.T, home string) []string // returns extra arguments
		code    int
		message string
	}{
		"port in use": {func(t *testing.T, _ string) []string {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { ln.Close() })
			_, port, _ := net.SplitHostPort(ln.Addr().String())
			return []string{"--set", "server.port=" + port}
		}, 3, "server.port"},
		"home in use": {func(t *testing.T, home string) []string {
			proctest.Start(t, home)
			return nil
		}, 4, "already serving"},
		"database emptied": {damage(func(p string) error { return os.Truncate(p, 0) }), 4, "then run nactor restore"},
		"database removed": {damage(os.Remove), 4, "then run nactor restore"},
		"database damaged": {damage(func(p string) error {
			f, err := os.OpenFile(p, os.O_RDWR, 0)
			if err != nil {
				return err
			}
			_, first := f.WriteAt(make([]byte, 512), 16) // damage both meta pages, since one is enough to open it
			_, second := f.WriteAt(make([]byte, 512), 4096+16)
			return errors.Join(first, second, f.Close())
		}), 4, "damaged"},
		"bad property": {func(*testing.T, string) []string { return []string{"--set", "server.port=abc"} }, 2, "server.port"},
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			more := c.prepare(t, home)
			s := proctest.Launch(t, home, more...)
			if code := s.Wait(proctest.Timeout); code != c.code {
				t.Errorf("exit code %d, want %d", code, c.code)
			}
			if out := s.Output() + s.Log("nacos.log"); !strings.Contains(out, c.message) {
				t.Errorf("%q is missing from\n%s", c.message, out)
			}
		})
	}
}

// awaitStarted waits for the log line of a standalone server's start, which can follow its first
// response.
func awaitStarted(t *testing.T, s *proctest.Server, storage string) {
	t.Helper()
	line := "Nacos started successfully in stand alone mode. use " + storage + " storage"
	proctest.Eventually(t, proctest.Timeout, "nacos.log has "+line, func() bool { return strings.Contains(s.Log("nacos.log"), line) })
}

// A graceful stop completes accepted requests and is quick; durable data survives it.
func TestGracefulStop(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	s := proctest.Start(t, home)
	c := newClient(t, s.Addr)
	c.must(http.MethodPost, "/nacos/v1/ns/instance", instance("s", 1, "ephemeral", "false"))
	c.must(http.MethodPost, "/nacos/v1/ns/instance", instance("s", 2))
	c.must(http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {"check"}, "value": {"false"}})
	awaitStarted(t, s, "embedded")
	begin := time.Now()
	if code := s.Stop(proctest.Timeout); code != 0 {
		t.Errorf("exit code %d", code)
	}
	t.Logf("stopped in %v", time.Since(begin).Round(time.Millisecond))
	if log := s.Log("nacos.log"); strings.Contains(log, "panic") {
		t.Errorf("nacos.log:\n%s", log)
	}
	s = s.Restart()
	c = newClient(t, s.Addr)
	if h := c.list("s"); len(h) != 2 { // including the ephemeral one, so clients need not wait for it to re-register
		t.Errorf("after the restart: %+v", h)
	}
	if sw := c.must(http.MethodGet, "/nacos/v1/ns/operator/switches", nil); !strings.Contains(sw, `"healthCheckEnabled":false`) {
		t.Errorf("the switch was lost: %s", sw)
	}

	// Even a killed server has persisted its recent changes.
	c.must(http.MethodDelete, "/nacos/v1/ns/instance", instance("s", 2))
	last := instance("s", 3)
	c.must(http.MethodPost, "/nacos/v1/ns/instance", last)
	proctest.Eventually(t, proctest.Timeout, "the last instance is persisted", func() bool {
		text, err := os.ReadFile(filepath.Join(home, "data", "instances.log"))
		return err == nil && strings.Contains(string(text), last.Get("ip"))
	})
	s.Kill()
	<-s.Ended()
	c = newClient(t, s.Restart().Addr)
	if h := c.list("s"); len(h) != 2 || h[0].IP == instance("s", 2).Get("ip") || h[1].IP == instance("s", 2).Get("ip") {
		t.Errorf("after a kill: %+v", h)
	}
}
