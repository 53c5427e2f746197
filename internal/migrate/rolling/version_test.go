//go:build !windows

package rolling

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/internal/mixed"
)

// The home has authentication without a key, which any other check would report.
func TestCommandsCheckTheVersionFirst(t *testing.T) {
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/nacos/v1/console/server/state" {
			http.NotFound(w, r)
			return
		}
		fmt.Fprint(w, `{"version":"2.3.2"}`)
	}))
	defer java.Close()
	address := java.Listener.Addr().(*net.TCPAddr)
	h := newFlaggedHome(t)
	h.write("conf/cluster.conf", address.String())
	h.write("conf/application.properties", fmt.Sprintf("server.port=%d\nserver.address=127.0.0.1\nnacos.core.auth.enabled=true\n", address.Port))
	expectRefusal := func(command string, err error) {
		t.Helper()
		if want := mixed.LaterNacosProblem(address.String(), "2.3.2"); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", command, err, want)
		}
	}
	expectRefusal("replace", Replace(t.Context(), h.Options, false))
	expectRefusal("return", Rollback(t.Context(), h.Options))
	expectRefusal("stop", Stop(t.Context(), h.Options))
	if h.java == nil {
		t.Fatal("a command has stopped Java")
	}

	h.Force = true
	if err := Stop(t.Context(), h.Options); err != nil || h.java != nil {
		t.Fatalf("stop --force: got %v, want Java to stop", err)
	}
	expectRefusal("replace, while a member still runs", Replace(t.Context(), h.Options, false))
}
