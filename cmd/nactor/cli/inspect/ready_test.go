package inspect

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/homedir"
)

func TestReady(t *testing.T) {
	requests := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests++; requests < 3 || r.URL.Path != "/nacos/v1/console/health/readiness" {
			http.Error(w, "Naming is not in readiness", http.StatusInternalServerError)
		}
	}))
	defer s.Close()
	if code, _, stderr := runCLI("ready", "--server", s.URL); code != 1 || !strings.Contains(stderr, "Naming is not in readiness") {
		t.Error(code, stderr)
	}
	if code, _, stderr := runCLI("ready", "--server", s.URL, "--timeout", "20s"); code != 0 || requests != 3 {
		t.Error(code, stderr, requests)
	}
	if code, _, stderr := runCLI("ready", "--home", t.TempDir()); code != 1 || !strings.Contains(stderr, "no server is running in this home") {
		t.Error(code, stderr)
	}
}

func TestReadyFindsLocalServer(t *testing.T) {
	home := t.TempDir()
	if address, err := localServer(home, false); address != cli.DefaultServer {
		t.Errorf("outside a home: %q, %v", address, err)
	}
	lock, err := homedir.Acquire(homedir.DataDir(home))
	if err != nil {
		t.Fatal(err)
	}
	lock.Release()
	if address, err := localServer(home, false); err == nil {
		t.Errorf("the server of a home has stopped, but %s would be asked", address)
	}
}
