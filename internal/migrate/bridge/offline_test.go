package bridge

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/semaphore"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// serveRemote returns the client of a Nacos 2.2.3 that responds with handler.
func serveRemote(t *testing.T, handler http.HandlerFunc) *nacos.Server {
	t.Helper()
	remote := httptest.NewServer(handler)
	t.Cleanup(remote.Close)
	server, err := nacos.New(nacos.Options{URL: remote.URL})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	server.API = server.SyncAPI("2.2.3")
	return server
}

func TestLookUpOutlastsAFailure(t *testing.T) {
	t.Parallel()
	var failed atomic.Bool
	server := serveRemote(t, func(w http.ResponseWriter, _ *http.Request) {
		if !failed.Swap(true) {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		w.Write([]byte(`{"count": 1, "list": [{"ip": "127.0.0.1", "port": 80, "clusterName": "DEFAULT", "enabled": false, "ephemeral": true}]}`))
	})
	s := &session{
		cfg:      Config{Views: oneView{}, Logger: slog.New(slog.DiscardHandler)},
		settings: Settings{TakeOver: true},
		server:   server, recordSem: semaphore.NewWeighted(1), pending: map[naming.Key]*serviceUpdate{}, wake: wake.New(),
	}
	key := naming.Key{Namespace: "public", Group: "G", Name: "shop"}
	s.lookUp(t.Context(), key, []*naming.Instance{{IP: "127.0.0.1", Port: 80, Cluster: "DEFAULT"}}, nil)
	if update := s.pending[key]; update == nil || len(update.offline) != 1 {
		t.Errorf("got %+v, want the offline instance", update)
	}
}

// updates is a registry that collects overrides.
type updates struct{ got []naming.Update }

func (u *updates) Do(_ context.Context, _ naming.Key, cmd naming.Command) (naming.Result, error) {
	u.got = append(u.got, cmd.(naming.Update))
	return naming.Result{}, nil
}

// The application may stop before the next pass, which then finds nothing.
func TestDrainIsCopiedWhenItsInstanceLeavesTheList(t *testing.T) {
	server := serveRemote(t, func(w http.ResponseWriter, _ *http.Request) {
		const offline = `"ip": "127.0.0.1", "clusterName": "DEFAULT", "enabled": false, "ephemeral": true`
		fmt.Fprintf(w, `{"count": 2, "list": [{%s, "port": 1, "override": {"enabled": false}}, {%[1]s, "port": 2}]}`, offline)
	})
	registry := &updates{}
	s := &session{
		cfg:    Config{Views: oneView{view: &naming.View{DataModel: naming.V2}}, Registry: registry, Logger: slog.New(slog.DiscardHandler)},
		server: server, recordSem: semaphore.NewWeighted(1),
	}
	var rules services.Service
	rules.Listed(1, []*naming.Instance{{IP: "127.0.0.1", Port: 1, Cluster: "DEFAULT"}, {IP: "127.0.0.1", Port: 2, Cluster: "DEFAULT"}})
	s.lookUp(t.Context(), naming.Key{Namespace: "public", Group: "G", Name: "shop"}, rules.Listed(2, nil), &drainCopier{session: s})
	if got := registry.got; len(got) != 1 || got[0].Addr.Port != 1 || !got[0].Override.Offline() {
		t.Errorf("got %+v, want only the operator's drain", got)
	}
}

func TestPushDoesNotWaitForARemoteThatHoldsWrites(t *testing.T) {
	server := serveRemote(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			w.WriteHeader(http.StatusContinue)
			return
		}
		w.Write([]byte(`{}`))
	})
	f := offlineSync{session: &session{server: server}}
	in := &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Ephemeral: true}
	key := naming.Key{Namespace: "public", Group: "G", Name: "shop"}
	if err := f.push(t.Context(), key, services.Mismatch{Local: in, Remote: in}); !errors.Is(err, errHeld) {
		t.Errorf("got %v, want %v", err, errHeld)
	}
}

func TestRetainedOfflineInstanceEndsWhenItsApplicationArrives(t *testing.T) {
	at := func(port int, client *naming.Client) *naming.Instance {
		return &naming.Instance{IP: "127.0.0.1", Port: port, Cluster: "DEFAULT", Ephemeral: true, Client: client}
	}
	key := naming.Key{Namespace: "public", Group: "G", Name: "shop"}
	view := &naming.View{DataModel: naming.V2, Instances: []*naming.Instance{at(1, naming.MirrorClient("here")), at(2, nil)}}
	f := offlineSync{
		session: &session{cfg: Config{Views: oneView{view: view}}},
		offline: map[naming.Key][]*naming.Instance{key: {at(1, nil), at(2, nil)}},
	}
	retained, unprotected := map[naming.Key][]*naming.Instance{}, map[naming.Key][]*naming.Instance{}
	f.retain(key.Namespace, retained, unprotected)
	for name, got := range map[string][]*naming.Instance{"retained": retained[key], "unprotected": unprotected[key]} {
		if len(got) != 1 || got[0].Port != 1 {
			t.Errorf("%s are %v, want only the instance that has not moved", name, got)
		}
	}
}
