package http

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/admission"
	"nactor/internal/tlsport"
)

const livenessRequest = "GET /nacos/v1/console/health/liveness HTTP/1.1\r\nHost: node\r\n\r\n"

// pipeline sends requests at once, and returns the statuses of their responses.
func pipeline(t *testing.T, c net.Conn, requests ...string) (statuses []int) {
	t.Helper()
	defer c.Close()
	if err := c.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	go io.WriteString(c, strings.Join(requests, "")) // ends with the connection
	for in := bufio.NewReader(c); len(statuses) < len(requests); {
		var resp fasthttp.Response
		if err := resp.Read(in); err != nil {
			t.Fatal(err)
		}
		statuses = append(statuses, resp.StatusCode())
	}
	return statuses
}

// expectStatus sends requests over a new connection, and checks that all get the same status.
func (r *rig) expectStatus(t *testing.T, what string, want int, requests ...string) {
	t.Helper()
	c, err := r.ln.Dial()
	if err != nil {
		t.Fatal(err)
	}
	if got := pipeline(t, c, requests...); !slices.Equal(got, slices.Repeat([]int{want}, len(requests))) {
		t.Errorf("%s: got %v, want %d", what, got, want)
	}
}

// Silent connections over a limit do not block a TLS port.
func TestConnectionLimits(t *testing.T) {
	for want, limits := range map[string]Limits{"HTTP/1.1 503 ": {Connections: 1}, "HTTP/1.1 429 ": {ConnectionsByIP: 1}} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		r := start(t, func(c *Config) { c.Limits = limits })
		go r.server.Serve(&tlsport.Listener{Listener: ln, Config: &tls.Config{}, AllowPlain: func(net.Addr) bool { return true }})
		dial := func() net.Conn {
			c, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
				t.Fatal(err)
			}
			return c
		}
		first := dial()
		for range 2 {
			if got, err := io.ReadAll(dial()); err != nil || !strings.HasPrefix(string(got), want) {
				t.Errorf("%+v: a connection over the limit got %q, %v", limits, got, err)
			}
		}
		first.Close()
		eventually(t, "the connection is closed", func() bool { return r.server.conns.count() == 0 })
		if status := pipeline(t, dial(), livenessRequest)[0]; status != fasthttp.StatusOK {
			t.Errorf("%+v: status %d", limits, status)
		}
	}
}

// Content in the URL is published, also behind a pipelined request.
func TestLargeHeader(t *testing.T) {
	memory := admission.New(admission.Options{Memory: 2 * 10 << 20})
	r := start(t, func(c *Config) { c.Admission = memory })
	publish := func(content string) string {
		return "POST /nacos/v1/cs/configs?dataId=d&group=g&content=" + content + " HTTP/1.1\r\nHost: node\r\nContent-Length: 0\r\n\r\n"
	}
	for _, size := range []int{readBufferSize - 100, readBufferSize, 500 << 10} {
		var content strings.Builder
		for content.Len() < size {
			fmt.Fprint(&content, content.Len(), "-")
		}
		r.expectStatus(t, fmt.Sprint(size, " bytes"), fasthttp.StatusOK, livenessRequest, publish(content.String()))
		if a := r.send("GET", "/v1/cs/configs?dataId=d&group=g", ""); a.body != content.String() {
			t.Errorf("%d bytes: the content differs", size)
		}
	}
	awaitReserved(t, memory, false)
	memory.TryAcquire(10 << 20)
	r.expectStatus(t, "without memory", fasthttp.StatusServiceUnavailable, publish(strings.Repeat("x", readBufferSize)))
}

// A small body needs no memory from the budget, however it is sent.
func TestChunkedBodies(t *testing.T) {
	memory := admission.New(admission.Options{Memory: 2 * 10 << 20})
	r := start(t, func(c *Config) { c.Admission = memory })
	const head = "POST /nacos/v1/ns/instance?serviceName=s&ip=127.0.0.9&port=80 HTTP/1.1\r\nHost: node\r\nContent-Type: application/x-www-form-urlencoded\r\n"
	chunked := func(chunks, size int) string {
		return head + "Transfer-Encoding: chunked\r\n\r\n8\r\ncontent=\r\n" + strings.Repeat(fmt.Sprintf("%x\r\n%s\r\n", size, strings.Repeat("x", size)), chunks) + "0\r\n\r\n"
	}
	r.expectStatus(t, "a large body", fasthttp.StatusOK, chunked(100, 1000), livenessRequest)
	r.expectStatus(t, "a large trailer", fasthttp.StatusRequestHeaderFieldsTooLarge, strings.TrimSuffix(chunked(1, 1), "\r\n")+"GET /nacos/v1/console/health/liveness?a="+strings.Repeat("a", readBufferSize)+" HTTP/1.1\r\nHost: node\r\n\r\n")
	awaitReserved(t, memory, false)
	memory.TryAcquire(10 << 20)
	r.expectStatus(t, "small bodies", fasthttp.StatusOK, slices.Repeat([]string{chunked(2, 5000)}, 10)...)
	r.expectStatus(t, "a small body with Expect", fasthttp.StatusOK, head+"Expect: 100-continue\r\nContent-Length: 9\r\n\r\ncontent=x")
	r.expectStatus(t, "many chunks", fasthttp.StatusServiceUnavailable, chunked(100, 1000))
	r.expectStatus(t, "a large chunk", fasthttp.StatusServiceUnavailable, chunked(1, 100_000))
}

// The interim response is not subject to the write deadline of the previous response.
func TestExpectOnIdleConnection(t *testing.T) {
	_, _, s := unstartedServer(t)
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer client.Close()
		c := s.newConn(server)
		if err := c.SetWriteDeadline(time.Now().Add(s.cfg.WriteTimeout)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * s.cfg.WriteTimeout)
		go io.Copy(io.Discard, client)
		if err := s.sendContinue(c); err != nil {
			t.Error(err)
		}
	})
}
