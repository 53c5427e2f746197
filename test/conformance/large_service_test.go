//go:build ci || full

package conformance

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"nactor/internal/tlsport/tlsporttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Every client follows a service of 500 instances, and those that accept gzip get it.
func TestLargeService(t *testing.T) {
	t.Parallel()
	t.Run("direct", func(t *testing.T) {
		node := proctest.Start(t, t.TempDir())
		eachOf(t, func(s sdk) bool { return (s.GRPC && acceptsGzip(s)) || tier.IsFull }, func(t *testing.T, s sdk) {
			followLargeService(t, s, node.Addr, args{Servers: node.Addr}, s.GRPC && acceptsGzip(s))
		})
	})
	const compressHTTP = "--set=server.compression.enabled=true"
	t.Run("nginx", func(t *testing.T) {
		tier.Full(t)
		node := proctest.Start(t, t.TempDir(), compressHTTP)
		front := startNginx(t, node.Addr, "")
		each(t, func(t *testing.T, s sdk) { followLargeService(t, s, node.Addr, args{Servers: front}, acceptsGzip(s)) })
	})
	t.Run("TLS", func(t *testing.T) {
		tier.Full(t)
		dir := t.TempDir()
		ca := tlsporttest.NewAuthority(t, dir)
		cert, key := ca.IssueFiles(t, dir, "server")
		const set = "--set=nacos.remote.server.rpc.tls."
		node := proctest.Start(t, t.TempDir(), compressHTTP,
			set+"enableTls=true", set+"certChainFile=file:"+cert, set+"certPrivateKey="+key, set+"compatibility=false")
		front := startNginx(t, node.Addr, fmt.Sprintf("ssl; ssl_certificate %s; ssl_certificate_key %s", cert, key))
		eachOf(t, func(s sdk) bool { return !s.GRPC || hasGRPCTLS(s) }, func(t *testing.T, s sdk) {
			if !s.GRPC {
				s = s.Under([]string{"env", "SSL_CERT_FILE=" + ca.File, "NODE_EXTRA_CA_CERTS=" + ca.File, "JAVA_TOOL_OPTIONS=-Dtls.enable=true"})
			}
			followLargeService(t, s, node.Addr, args{Servers: front, CA: ca.File, Cert: cert, Key: key}, acceptsGzip(s))
		})
	})
}

func acceptsGzip(s sdk) bool {
	return !s.GRPC || s.Language == "java" || s.Language == "python"
}

// followLargeService has a client query a service on a node, subscribe to it, and see it grow.
func followLargeService(t *testing.T, s sdk, node string, create args, wantGzip bool) {
	const size = 500
	service := "large-" + s.Name
	lasting := url.QueryEscape(`{"preserved.heart.beat.timeout":"900000","preserved.ip.delete.timeout":"900000"}`)
	add := func(port int) {
		target := fmt.Sprintf("/nacos/v1/ns/instance?serviceName=%s&ip=127.0.0.9&port=%d&metadata=%s", service, port, lasting)
		if err := proctest.OK(proctest.Send(node, "", http.MethodPost, target, "")); err != nil {
			t.Fatalf("register: %v", err)
		}
	}
	for i := range size {
		add(1 + i)
	}
	link := startMeter(t, create.Servers)
	create.Op = "create"
	create.Servers = link.addr
	create.Dir = t.TempDir()
	c := s.Run(t)
	c.Must(create)
	c.Must(args{Op: "subscribe", Service: service})
	if got := len(c.Must(args{Op: "list", Service: service}).Hosts); got != size {
		t.Fatalf("the client lists %d instances, want %d", got, size)
	}
	add(size + 1)
	deadline := time.After(proctest.Timeout)
	for got := 0; got != size+1; {
		select {
		case p := <-c.Pushes:
			got = len(p.Hosts)
		case <-deadline:
			t.Fatalf("the listener last got %d instances, want %d", got, size+1)
		}
	}
	const plainList = 300 * size // at least; all compressed lists together are smaller
	received := link.received.Load()
	t.Logf("received %d bytes over TCP", received)
	if got := received < plainList; got != wantGzip {
		t.Errorf("compressed is %t, want %t", got, wantGzip)
	}
}
