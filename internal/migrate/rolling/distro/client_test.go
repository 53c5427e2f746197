package distro_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
)

// A stalled Java node must not block the caller.
func TestUnresponsiveNode(t *testing.T) {
	end := make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-end }))
	defer s.Close()
	defer close(end)
	c := &distro.Client{Timeout: 10 * time.Millisecond}
	_, err := c.Node(s.Listener.Addr().String()).Datums(t.Context())
	if _, ok := errors.AsType[*nacosclient.TransportError](err); !ok {
		t.Errorf("got %v, want a timeout", err)
	}
}
