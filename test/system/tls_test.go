//go:build ci || full

package system

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"nactor/internal/tlsport/tlsporttest"
	"nactor/test/harness/proctest"
)

// The HTTP port accepts TLS from anywhere and plain HTTP from this machine. It accepts plain HTTP
// from elsewhere only if nactor.ssl.plain is set. A new certificate needs no restart.
func TestTLS(t *testing.T) {
	t.Parallel()
	hostIP := proctest.OwnAddress(t)
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	cert, key := ca.IssueFiles(t, dir, "first")
	args := []string{"--set", "server.ssl.enabled=true", "--set", "server.ssl.certificate=file:" + cert, "--set", "server.ssl.certificate-private-key=" + key}
	s := proctest.Start(t, t.TempDir(), append(args, "--set", "server.address=")...)
	_, port, _ := net.SplitHostPort(s.Addr)
	get := func(url string) (int, string, error) {
		name := ""
		client := http.Client{Timeout: proctest.Timeout, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
			RootCAs: ca.Pool(), ServerName: "localhost", VerifyConnection: func(c tls.ConnectionState) error {
				name = c.PeerCertificates[0].Subject.CommonName
				return nil
			},
		}}}
		req, err := http.NewRequestWithContext(context.Background(), http.MethodGet, url+"/nacos/v1/console/health/readiness", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Do(req)
		if err != nil {
			return 0, name, err
		}
		resp.Body.Close()
		return resp.StatusCode, name, nil
	}
	remoteAddr := net.JoinHostPort(hostIP, port)
	for url, want := range map[string]int{"https://" + s.Addr: 200, "https://" + remoteAddr: 200, "http://" + s.Addr: 200, "http://" + remoteAddr: 400} {
		if code, _, err := get(url); code != want {
			t.Errorf("%s: %d %v", url, code, err)
		}
	}
	if out, err := nactor(t, "members", "--server", remoteAddr); err == nil || !strings.Contains(out, "use https://"+remoteAddr) {
		t.Errorf("a command without TLS: %v %s", err, out)
	}
	// The test's certificates last an hour.
	if out, _ := nactor(t, "doctor", "--server", s.Addr); !strings.Contains(out, " expires on ") {
		t.Errorf("doctor misses the expiry: %s", out)
	}
	ca.IssueFiles(t, dir, "second")
	proctest.Eventually(t, proctest.Timeout, "the new certificate", func() bool {
		_, name, _ := get("https://" + s.Addr)
		return name == "second"
	})
	if code := s.Stop(proctest.Timeout); code != 0 {
		t.Error("exit code", code)
	}
	s.RestartAs(append(args, "--set", "server.address=", "--set", "nactor.ssl.plain=true")...)
	if code, _, err := get("http://" + remoteAddr); code != 200 {
		t.Errorf("plain HTTP with nactor.ssl.plain: %d %v", code, err)
	}
	// Local scripts can reach a server that is bound to a single address only at that address, and
	// still need no certificate.
	bound := proctest.Spec{Mode: "standalone", Addr: net.JoinHostPort(hostIP, strconv.Itoa(proctest.FreePort(t))), Home: t.TempDir(), Args: args}.Launch(t)
	if err := bound.Ready(proctest.Timeout); err != nil {
		t.Error(err)
	}
	if out, err := nactor(t, "actors", "--server", bound.Addr); err != nil {
		t.Errorf("%v %s", err, out)
	}
	if out, err := nactor(t, "server", "-m", "standalone", "--home", t.TempDir(), "--set", "server.ssl.enabled=true", "--set", "server.ssl.certificate=none", "--set", "server.ssl.certificate-private-key=none"); err == nil || !strings.Contains(out, "no such file") {
		t.Errorf("%v %s", err, out)
	}
}
