package bridge

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
)

func TestPushDoesNotWaitForARemoteThatHoldsWrites(t *testing.T) {
	remote := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			w.WriteHeader(http.StatusContinue)
			return
		}
		w.Write([]byte(`{}`))
	}))
	defer remote.Close()
	server, err := nacos.New(nacos.Options{URL: remote.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	server.API = server.SyncAPI("2.2.3")
	f := offlineSync{session: &session{server: server}}
	in := &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Ephemeral: true}
	key := naming.Key{Namespace: "public", Group: "G", Name: "shop"}
	if err := f.push(t.Context(), key, services.Mismatch{Local: in, Remote: in}); !errors.Is(err, errHeld) {
		t.Errorf("got %v, want %v", err, errHeld)
	}
}
