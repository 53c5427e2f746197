package http

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming"
)

const askForGzip = "Accept-Encoding: gzip"

// largeServiceRig returns a server with the services "large" and "small".
func largeServiceRig(t *testing.T, change func(*Config)) *rig {
	r := handlerRig(t, change)
	for service, n := range map[string]int{"large": 100, "small": 2} {
		for i := range n {
			if a := r.send("POST", inst, fmt.Sprintf("serviceName=%s&ip=10.0.0.%d&port=80", service, i)); a.code != 200 {
				t.Fatalf("register: %v", a)
			}
		}
	}
	return r
}

func TestCompressedListEqualsPlainList(t *testing.T) {
	refTime := regexp.MustCompile(`"lastRefTime":\d+`)
	for _, tt := range []struct {
		version string
		model   naming.DataModel
		path    string
	}{
		{"1.4.2", naming.V1, "/v1"},
		{"2.0.3", naming.V1, "/v1"},
		{"2.0.3", naming.V2, "/v1"},
		{"2.0.3", naming.V2, "/v2"},
		{"2.0.3", naming.V2, "/v3/client"},
	} {
		r := largeServiceRig(t, func(c *Config) {
			c.CompressLists = true
			c.Version = tt.version
			c.In1XMode = func() bool { return tt.model == naming.V1 }
		})
		path := tt.path + "/ns/instance/list?serviceName=large"
		plain := r.send("GET", path, "")
		zipped := r.send("GET", path, "", askForGzip)
		if string(zipped.head.ContentEncoding()) != "gzip" || string(zipped.head.Peek("Vary")) != "Accept-Encoding" || zipped.ct != plain.ct {
			t.Errorf("%v: got the headers\n%swant gzip, Vary and %s", tt, zipped.head, plain.ct)
		}
		got, err := fasthttp.AppendGunzipBytes(nil, []byte(zipped.body))
		if err != nil || refTime.ReplaceAllString(string(got), "") != refTime.ReplaceAllString(plain.body, "") {
			t.Errorf("%v: got %.200q, error %v; want %.200q", tt, got, err, plain.body)
		}
	}
}

func TestListsThatStayPlain(t *testing.T) {
	check := func(what string, r *rig, service, header string) {
		t.Helper()
		a := r.send("GET", inst+"/list?serviceName="+service, "", header)
		if encoding := a.head.ContentEncoding(); a.code != 200 || len(encoding) > 0 || a.body[0] != '{' {
			t.Errorf("%s: got %.20q with the encoding %q, want plain JSON", what, a, encoding)
		}
	}
	check("by default", largeServiceRig(t, func(*Config) {}), "large", askForGzip)
	r := largeServiceRig(t, func(c *Config) { c.CompressLists = true })
	check("a small list", r, "small", askForGzip)
	check("gzip is declined", r, "large", askForGzip+";q=0")
	java, _ := javaNode(t, 200, "{}")
	r.server.cfg.JavaNodes = &fakeJavaNodes{fresher: []string{java}}
	check("a Java node's response", r, "large", askForGzip)
}
