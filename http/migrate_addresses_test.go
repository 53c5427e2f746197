package http

import (
	"fmt"
	"strings"
	"testing"
)

func TestNodeNamesUnlistedSourceAndContextPath(t *testing.T) {
	r := handlerRig(t, func(c *Config) {
		c.JavaNodes = &fakeJavaNodes{}
		c.ContextPath = "/reg"
	})
	r.from = localAddr
	for path, want := range map[string]string{datumPath: "127.0.0.1 is not the address", "/v1/console/server/state": "/reg"} {
		if got := fmt.Sprint(r.send("GET", path, "")); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want it to name %q", path, got, want)
		}
	}
}
