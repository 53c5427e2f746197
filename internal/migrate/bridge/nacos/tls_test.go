package nacos_test

import (
	"runtime"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/tlsport/tlsporttest"
	"nactor/test/harness/nacostest"
)

// The remote's gRPC port may require TLS while its HTTP port does not.
func TestTLS(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux, where SSL_CERT_FILE sets the trusted authorities")
	}
	dir := t.TempDir()
	authority := tlsporttest.NewAuthority(t, dir)
	t.Setenv("SSL_CERT_FILE", authority.File)
	certificate, err := credentials.NewServerTLSFromFile(authority.IssueFiles(t, dir, "nacos"))
	if err != nil {
		t.Fatal(err)
	}
	remote := nacostest.Start(t, "2.5.1", grpc.Creds(certificate))
	for _, tls := range []bool{true, false} {
		s, err := nacos.New(nacos.Options{URL: remote.Addr, TLS: tls})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Handshake(t.Context()); (err == nil) != tls {
			t.Errorf("TLS %v: Handshake() = %v", tls, err)
		}
		s.Close()
	}
}
