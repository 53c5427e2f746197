package machine

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/settings"
)

func TestJavaAccepts(t *testing.T) {
	own, other := auth.DecodeSecret(strings.Repeat("own-key.", 8)), auth.DecodeSecret(strings.Repeat("another.", 8))
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := own.Verify(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), time.Now())
		switch path := strings.TrimPrefix(r.URL.Path, "/nacos"); {
		case path == "/removed":
			http.NotFound(w, r)
		case err != nil && path == "/reworded":
			http.Error(w, "Invalid signature", http.StatusForbidden)
		case err != nil:
			http.Error(w, string(auth.ErrTokenInvalid), http.StatusForbidden)
		case path == "/fingerprint":
			http.Error(w, "token is invalid or has been revoked!", http.StatusForbidden)
		case path == "/restricted":
			http.Error(w, "authorization failed!", http.StatusForbidden)
		}
	}))
	defer java.Close()
	m := &Machine{Config: &settings.Config{}}
	for paths, acceptsOwn := range map[string]bool{
		"/list": true, "/reworded": true, "/restricted": true, "/fingerprint": true, "/removed /list": true, "/removed": false,
	} {
		accepts := func(key auth.Secret) bool {
			return m.JavaAccepts(t.Context(), java.Listener.Addr().String(), key, strings.Fields(paths)...)
		}
		if accepts(own) != acceptsOwn || accepts(other) {
			t.Errorf("%s: accepts its own key: %t, want %t; another: %t", paths, accepts(own), acceptsOwn, accepts(other))
		}
	}
}
