package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"

	"nactor/internal/settings"
)

func TestVersion(t *testing.T) {
	file, err := os.ReadFile("../../VERSION")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.TrimSpace(string(file))
	if version != want {
		t.Fatalf("version.go has %s and VERSION has %s: change both", version, want)
	}
	for _, args := range []string{"version", "--version", "-v", "-v members", "--version server"} {
		if code, stdout, _ := runCLI(strings.Fields(args)...); code != 0 || !strings.HasPrefix(stdout, "nactor "+want+" (reports Nacos 2.") {
			t.Errorf("%s: exit %d: %s", args, code, stdout)
		}
	}
	code, stdout, _ := runCLI("version", "--json")
	var got map[string]string
	if err := json.Unmarshal([]byte(stdout), &got); err != nil || code != 0 ||
		got["nactorVersion"] != want || got["nacosVersion"] != settings.NacosVersion || got["commit"] != commit {
		t.Errorf("version --json: exit %d, %v: %s", code, err, stdout)
	}
}

func TestShortCommit(t *testing.T) {
	const unset, a, b = "$Format", "aaaaaaaaaaaa", "bbbbbbbbbbbb"
	clone := &debug.BuildInfo{Settings: []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: b + "0123"}}}
	for _, c := range []struct {
		name, rev string
		info      *debug.BuildInfo
		want      string
	}{
		{"make, or a source archive", a + "0123", &debug.BuildInfo{}, a},
		{"a source archive inside another repository", a + "0123", clone, a},
		{"go install in a clone", unset, clone, b},
		{"a copy without .git", unset, &debug.BuildInfo{}, "unknown"},
		{"no build info", unset, nil, "unknown"},
	} {
		if got := shortCommit(c.rev, func() (*debug.BuildInfo, bool) { return c.info, c.info != nil }); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestCommandsSendTheirVersion(t *testing.T) {
	for _, command := range []string{"ready", "config history a", "doctor"} {
		var requests atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			if got, want := r.UserAgent(), "Nactor/"+version; got != want {
				t.Errorf("%s: %s has the User-Agent %q, want %q", command, r.URL.Path, got, want)
			}
		}))
		runCLI(append(strings.Fields(command), "--server", server.URL)...)
		server.Close()
		if requests.Load() == 0 {
			t.Errorf("%s sent no request", command)
		}
	}
}
