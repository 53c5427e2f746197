package tlsport

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"nactor/internal/tlsport/tlsporttest"
	"nactor/test/harness/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

var quiet = slog.New(slog.DiscardHandler)

// echo starts an echo server with the given certificates, and returns its address.
func echo(t *testing.T, f Files, plain bool) string {
	t.Helper()
	certificates, err := Load(f, quiet)
	if err != nil {
		t.Fatal(err)
	}
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &Listener{Listener: inner, Config: certificates.Config(), AllowPlain: func(net.Addr) bool { return plain }}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.SetDeadline(time.Now().Add(time.Minute))
			go func() {
				defer c.Close()
				io.Copy(c, c)
			}()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return l.Addr().String()
}

// roundTrip sends a line and returns the response.
func roundTrip(c net.Conn, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := c.Write([]byte("hello\n")); err != nil {
		return "", err
	}
	return bufio.NewReader(c).ReadString('\n')
}

func TestBothOnOnePort(t *testing.T) {
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	f := Files{NextProtos: []string{"h2"}}
	f.Cert, f.Key = ca.IssueFiles(t, dir, "server")
	if text, err := os.ReadFile(f.Cert); err != nil || os.WriteFile(f.Cert, append([]byte("\ufeff"), bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))...), 0o600) != nil { // as Notepad saves it
		t.Fatal(err)
	}
	trusting := &tls.Config{RootCAs: ca.Pool(), NextProtos: []string{"h2"}}
	for _, plain := range []bool{true, false} {
		addr := echo(t, f, plain)
		c, err := tls.Dial("tcp", addr, trusting)
		if err != nil || c.ConnectionState().NegotiatedProtocol != "h2" {
			t.Fatal(err)
		}
		if got, err := roundTrip(c, nil); got != "hello\n" {
			t.Errorf("TLS: %q %v", got, err)
		}
		got, err := roundTrip(net.Dial("tcp", addr))
		if plain && got != "hello\n" || !plain && !strings.HasPrefix(got, "HTTP/1.0 400") {
			t.Errorf("plain, allowed %t: %q %v", plain, got, err)
		}
		if _, err := roundTrip(tls.Dial("tcp", addr, &tls.Config{RootCAs: ca.Pool(), MaxVersion: tls.VersionTLS11})); err == nil {
			t.Error("TLS 1.1 is accepted")
		}
	}
	// An idle connection does not block others.
	addr := echo(t, f, true)
	idle, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	if got, err := roundTrip(net.Dial("tcp", addr)); got != "hello\n" {
		t.Error(got, err)
	}
}

func TestClientCertificates(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	ca, otherCA := tlsporttest.NewAuthority(t, dir), tlsporttest.NewAuthority(t, other)
	f := Files{ClientCA: ca.File}
	f.Cert, f.Key = ca.IssueFiles(t, dir, "server")
	clientConfig := func(a *tlsporttest.Authority) *tls.Config {
		c := &tls.Config{RootCAs: ca.Pool()}
		if a != nil {
			cert, key := a.Issue(t, "client")
			c.Certificates = []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: key}}
		}
		return c
	}
	strict := echo(t, f, false)
	f.AnyClient = true
	loose := echo(t, f, false)
	for _, tt := range []struct {
		name string
		addr string
		by   *tlsporttest.Authority
		ok   bool
	}{{"none", strict, nil, false}, {"its own", strict, ca, true}, {"a stranger's", strict, otherCA, false}, {"none", loose, nil, false}, {"a stranger's", loose, otherCA, true}} {
		if got, err := roundTrip(tls.Dial("tcp", tt.addr, clientConfig(tt.by))); (got == "hello\n") != tt.ok {
			t.Errorf("%s: %q %v", tt.name, got, err)
		}
	}
}

// Changed files are loaded without a restart; broken ones are ignored.
func TestReload(t *testing.T) {
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	f := Files{}
	f.Cert, f.Key = ca.IssueFiles(t, dir, "first")
	c, err := Load(f, quiet)
	if err != nil {
		t.Fatal(err)
	}
	name := func() string {
		c.Refresh()
		return c.config.Load().Certificates[0].Leaf.Subject.CommonName
	}
	ca.IssueFiles(t, dir, "second")
	if got := name(); got != "second" {
		t.Error(got)
	}
	if err := os.WriteFile(f.Key, []byte("half a fi"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := name(); got != "second" {
		t.Errorf("with a broken key: %s", got)
	}
	ca.IssueFiles(t, dir, "third")
	if got := name(); got != "third" {
		t.Error(got)
	}
}

func TestKeyStore(t *testing.T) {
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	cert, key := ca.Issue(t, "server")
	store := filepath.Join(dir, "store.p12")
	data, err := pkcs12.Modern.Encode(key, cert, nil, "secret")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(store, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := roundTrip(tls.Dial("tcp", echo(t, Files{KeyStore: store, KeyStorePassword: "secret"}, false), &tls.Config{RootCAs: ca.Pool()})); got != "hello\n" {
		t.Error(got, err)
	}
	jks, encrypted := filepath.Join(dir, "store.jks"), filepath.Join(dir, "encrypted.pem")
	for name, text := range map[string]string{jks: "\xfe\xed\xfe\xed\x00\x00\x00\x02", encrypted: "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for want, f := range map[string]Files{
		"the password is wrong":   {KeyStore: store, KeyStorePassword: "x"},
		"the file is damaged":     {KeyStore: jks},
		"keytool -importkeystore": {KeyStore: encrypted},
		"no such file":            {KeyStore: store + "x"},
		"is encrypted":            {Cert: ca.File, Key: encrypted},
		"certificate and key":     {Cert: ca.File, Key: ca.File},
		"client CA certificates":  {KeyStore: store, KeyStorePassword: "secret", ClientCA: "none"},
	} {
		if _, err := Load(f, quiet); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
