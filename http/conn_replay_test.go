package http

import (
	"bufio"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttputil"
)

const twoContentTypes = "content-type: application/x-www-form-urlencoded\r\nContent-Type: application/json\r\n"

// rawPublish returns a request whose body only counts if the first content type is a form.
func rawPublish(query, headers, content string) string {
	body := "content=" + content
	return fmt.Sprintf("POST /nacos/v1/cs/configs?group=g&dataId=%s HTTP/1.1\r\nHost: node\r\n%sContent-Length: %d\r\n\r\n%s", query, headers, len(body), body)
}

func TestRepairedRequests(t *testing.T) {
	r := start(t)
	padding := strings.Repeat("x", 2*readBufferSize)
	const form = "Content-Type: application/x-www-form-urlencoded\r\n"
	for _, tt := range []struct{ name, before, query, headers, content string }{
		{name: "two types", headers: twoContentTypes, content: "a"},
		{name: "three types", headers: twoContentTypes + "CONTENT-TYPE: a/b\r\n", content: "a"},
		{name: "after a blank line", before: "\r\n", headers: twoContentTypes, content: "a"},
		{name: "the body is kept", headers: twoContentTypes, content: "# a\r\n\r\nContent-Type: a/b\r\nContent-Type: a/c\r\n"},
		{name: "a large body", headers: twoContentTypes, content: padding + padding},
		{name: "a large header follows", headers: twoContentTypes + "X: " + padding + "\r\n", content: "a"},
		{name: "a large query", query: "&x=" + padding, headers: twoContentTypes, content: "a"},
		{name: "a fragment", query: "#x&tenant=other", headers: form, content: "a"},
		{name: "a fragment and two types", query: "#", headers: twoContentTypes, content: "a"},
	} {
		id := strings.ReplaceAll(tt.name, " ", "-")
		r.expectStatus(t, tt.name, fasthttp.StatusOK, tt.before+rawPublish(id+tt.query, tt.headers, tt.content))
		if a := r.send("GET", "/v1/cs/configs?group=g&dataId="+url.QueryEscape(id), ""); a.body != tt.content {
			t.Errorf("%s: published %.100q, want %.100q", tt.name, a.body, tt.content)
		}
	}
}

// A repair must never serve an earlier request of the connection again.
func TestRepairOnAUsedConnection(t *testing.T) {
	r := start(t)
	const missing = "GET /nacos/missing HTTP/1.1\r\nHost: node\r\n\r\n"
	faulty := rawPublish("d", twoContentTypes, "a")
	for _, tt := range []struct {
		name   string
		writes []string
		want   string
	}{
		{"kept alive", []string{missing, faulty}, "404 200"},
		{"in pieces", []string{missing + faulty[:70], faulty[70:]}, "404 200"},
		{"pipelined", []string{missing + faulty, ""}, "404 400"},
	} {
		c, err := r.ln.Dial()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		responses := bufio.NewReader(c)
		var got []string
		for _, write := range tt.writes {
			if write != "" {
				if _, err := c.Write([]byte(write)); err != nil {
					t.Fatal(err)
				}
			}
			var response fasthttp.Response
			if err := response.Read(responses); err != nil {
				t.Fatalf("%s: after %v: %v", tt.name, got, err)
			}
			got = append(got, itoa(response.StatusCode()))
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %v, want %s", tt.name, got, tt.want)
		}
	}
}

func TestRepairDropsAFoldedHeaderWhole(t *testing.T) {
	got := keepFirstContentType([]byte("PUT / HTTP/1.1\r\nA: a\r\nContent-Type: x\r\n , b\r\nContent-Type: y\r\n ;z\r\n\r\n body"))
	if want := "PUT / HTTP/1.1\r\nA: a\r\nContent-Type: x\r\n , b\r\n\r\n body"; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The error for a bad trailer quotes it. Whatever it says, the body before it is no request.
func TestBodyIsNeverRepairedIntoARequest(t *testing.T) {
	r := start(t)
	c, err := r.ln.Dial()
	if err != nil {
		t.Fatal(err)
	}
	hidden := rawPublish("hidden", twoContentTypes, "a")
	if _, err := fmt.Fprintf(c, "POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: node\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n", len(hidden)); err != nil {
		t.Fatal(err)
	}
	if got := pipeline(t, c, hidden+"\r\n0\r\nconflicting content-type headers\r\n\r\n"); !slices.Equal(got, []int{400}) {
		t.Errorf("got %v, want 400", got)
	}
	if a := r.send("GET", "/v1/cs/configs?group=g&dataId=hidden", ""); a.body == "a" {
		t.Error("the body was served as a request")
	}
}

// A repaired request is still limited to the routes of its port.
func TestRepairOnTheConsolePort(t *testing.T) {
	r := start(t)
	ln := fasthttputil.NewInmemoryListener()
	go r.server.ServeConsolePort(loopbackListener{ln})
	for path, want := range map[string]int{"/v3/console/health/liveness": 200, "/nacos/v1/console/health/liveness": 404} {
		c, err := ln.Dial()
		if err != nil {
			t.Fatal(err)
		}
		if got := pipeline(t, c, "GET "+path+" HTTP/1.1\r\nHost: node\r\n"+twoContentTypes+"\r\n"); !slices.Equal(got, []int{want}) {
			t.Errorf("%s: got %v, want %d", path, got, want)
		}
	}
}
