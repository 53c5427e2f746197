package rolling

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// Java nodes that reject the home's tokens use either a key that has since been replaced or Nacos's
// built-in key.
func TestForeignKey(t *testing.T) {
	env := &machine.Env{SavedToken: func(string) string { return "" }, Explain: func(_ *api.Client, err error) error { return err }}
	own, other := auth.DecodeSecret(strings.Repeat("own-key.", 8)), auth.DecodeSecret(strings.Repeat("another.", 8))
	for _, tt := range []struct {
		java auth.Secret
		want string
	}{
		{own, ""},
		{other, "different token secret key"},
		{auth.DecodeSecret(auth.DefaultNacosSecret), "built-in"},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := tt.java.Verify(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), time.Now()); err != nil {
				http.Error(w, string(auth.ErrTokenInvalid), http.StatusForbidden)
			}
		}))
		defer s.Close()
		n := newLocalNode(machine.Options{Env: env, Client: &distro.Client{}})
		n.Config = &settings.Config{Access: settings.Access{Required: true, Secret: own, TokenTTL: time.Hour}}
		if err := n.Authenticate(); err != nil {
			t.Fatal(err)
		}
		err := n.checkAuth(t.Context(), s.Listener.Addr().String())
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("got %v, want %q", err, tt.want)
		}
	}
}

func TestJavaNodeRequiresLoginButSettingsDoNot(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusForbidden} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer s.Close()
		n := newLocalNode(machine.Options{Env: &machine.Env{SavedToken: func(string) string { return "" }}, Client: &distro.Client{}})
		n.Config = &settings.Config{}
		if err := n.checkOpen(t.Context(), s.Listener.Addr().String()); (err != nil) != (status == http.StatusForbidden) {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
