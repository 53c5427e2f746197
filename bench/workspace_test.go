package bench

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"nactor/internal/sys/network"
)

// What cannot be deleted is named, and stays visible in its namespace.
func TestCleanupNamesWhatIsLeft(t *testing.T) {
	c := newFakeCluster(t, network.Network{}, "127.0.0.1")
	fleet := Fleet{Services: 3, Instances: 2, Prefix: "own"}
	err := Options{}.inWorkspace(t.Context(), target{name: "fake", addrs: c.addrs}, io.Discard, io.Discard, func(ctx context.Context, s target) error {
		c.mu.Lock()
		c.intercept = func(_ int, w http.ResponseWriter, r *http.Request) bool {
			denied := strings.HasSuffix(r.URL.Path, "/service") && r.FormValue("serviceName") == groupPrefix+"own-1"
			if denied {
				http.Error(w, "revoked", http.StatusForbidden)
			}
			return denied
		}
		c.mu.Unlock()
		s.workspace.claimInstances(fleet, fleet.Size())
		_, err := Load{Addr: s.addrs[0], Connections: 1, Count: fleet.Size(), Request: s.place(fleet).Register}.Run(ctx)
		return err
	})
	left := c.left()
	if len(left) != 2 || err == nil {
		t.Fatalf("left %v: %v", left, err)
	}
	for _, want := range []string{"namespace " + left[1] + " of fake", "1 services, such as own-1", "revoked"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in: %v", want, err)
		}
	}
}

// A stamp must not redirect a request to another namespace.
func TestStamp(t *testing.T) {
	requests := [][]byte{[]byte("namespaceId=returns-eu&serviceName=a-" + stampMarker + "-1&turn")}
	stamp(requests, 7)
	stamp(requests, 42)
	if got := string(requests[0]); got != "namespaceId=returns-eu&serviceName=a-turn00042-1&turn" {
		t.Error(got)
	}
}
