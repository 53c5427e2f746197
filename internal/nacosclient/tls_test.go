package nacosclient

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"nactor/internal/tlsport"
)

func TestNodeURL(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	certified.Close() // only its certificate is needed
	for scheme, allowPlain := range map[string]bool{"http://": true, "https://": false} {
		node := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		node.Listener = &tlsport.Listener{Listener: node.Listener, Config: certified.TLS, AllowPlain: func(net.Addr) bool { return allowPlain }}
		node.Start()
		t.Cleanup(node.Close)
		address := node.Listener.Addr().String()
		if got := NodeURL(t.Context(), address); got != scheme+address {
			t.Errorf("with plaintext allowed: %t, NodeURL = %s, want %s", allowPlain, got, scheme+address)
		}
	}
}
