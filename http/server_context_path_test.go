package http

import (
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

func (r *rig) rawRequest(method, target, body string) string {
	return r.raw(method + " " + target + " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\nContent-Type: application/x-www-form-urlencoded\r\n" +
		"Content-Length: " + itoa(len(body)) + "\r\n\r\n" + body)
}

func TestCustomContextPath(t *testing.T) {
	for _, custom := range []string{"/registry", "/", "/n", "/nacos2", "/nacos/a"} {
		r := start(t, func(c *Config) { c.ContextPath = custom })
		want := func(method, target, body, part string) {
			t.Helper()
			if got := r.rawRequest(method, target, body); !strings.Contains(got, part) {
				t.Errorf("%s: %s %s: %.300s", custom, method, target, got)
			}
		}
		custom := strings.TrimSuffix(custom, "/")
		for _, prefix := range []string{custom, "/nacos"} {
			want("POST", prefix+inst+"?serviceName=s", "ip=10.0.0.1&port=80", "200 ok")
			want("GET", prefix+inst+"/list?serviceName=s", "", `"10.0.0.1"`)
			want("GET", prefix+"/", "", "console/main.js")
			want("GET", prefix+"/console/main.js", "", "import { html")
			if prefix != "" {
				var req fasthttp.Request
				req.SetRequestURI("http://127.0.0.1" + prefix)
				if got := string(r.handle(&req).Header.Peek("Location")); got != prefix+"/" {
					t.Errorf("%s redirects to %q", prefix, got)
				}
			}
		}
		want("POST", custom+configsPath, "dataId=a&group=g&content="+strings.Repeat("x", 1<<20), "200 true")
		want("GET", "/other"+inst+"/list?serviceName=s", "", "404 {")
		want("PUT", custom+"/v1/ns/operator/switches?entry=limitedUrlMap&value="+custom+inst+":503", "", "200 ok")
		want("GET", custom+inst+"/list?serviceName=s", "", "503 ")
	}
}

func TestConsoleAndMetricsOff(t *testing.T) {
	r := start(t, func(c *Config) { c.NoConsole, c.NoMetrics = true, true })
	for path, want := range map[string]int{"/": 404, "/console/main.js": 404, metricsPath: 404, "/actuator/health": 200} {
		if got := r.send("GET", path, ""); got.code != want {
			t.Errorf("%s: %d, want %d", path, got.code, want)
		}
	}
}
