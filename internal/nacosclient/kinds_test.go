package nacosclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/naming"
)

// confusedNacos has two services with an instance at one address. That of "db" is persistent.
type confusedNacos struct {
	version       string
	clientsStatus int          // of the clients API, if it fails
	confused      atomic.Bool  // db is listed as ephemeral
	extra         atomic.Int32 // requests beyond the catalog
}

func (n *confusedNacos) serveHTTP(w http.ResponseWriter, r *http.Request) {
	const clients = `{"data":["127.0.0.1:80#false","127.0.0.1:80#true"]}`
	ephemeral := n.confused.Load() || !strings.HasSuffix(r.FormValue("serviceName"), "db")
	instances := fmt.Sprintf(`[{"ip":"127.0.0.1","port":80,"ephemeral":%t}]`, ephemeral)
	const services = `[{"name":"db","groupName":"g","ipCount":1},{"name":"web","groupName":"g","ipCount":1}]`
	responses := map[string]string{
		"/v1/ns/service/names":     `{"services":{"public":["g@@db","g@@web"]}}`,
		"/v1/ns/catalog/services":  `{"count":2,"serviceList":` + services + `}`,
		"/v1/ns/catalog/service":   `{"clusters":[{"name":"c","healthChecker":{"type":"TCP"}}]}`,
		"/v1/ns/catalog/instances": `{"count":1,"list":` + instances + `}`,
	}
	switch n.version {
	case "2.0.3":
		responses["/v1/ns/upgrade/ops/metrics"] = "upgraded = true"
	case "2.5.1":
		responses["/v2/ns/client/list"] = clients
		responses["/v2/ns/client/publish/list"] = `{"data":[{"namespace":"public","group":"g","serviceName":"db"}]}`
	case "3.0.3":
		responses = map[string]string{
			"/v3/admin/core/state":             `{"data":{"version":"3.0.3"}}`,
			"/v3/admin/core/namespace/list":    `{"data":[]}`,
			"/v3/admin/ns/service/list":        `{"data":{"totalCount":2,"pageItems":` + services + `}}`,
			"/v3/admin/ns/service":             `{"data":{"clusterMap":{"c":{"healthChecker":{"type":"TCP"}}}}}`,
			"/v3/admin/ns/instance/list":       `{"data":` + instances + `}`,
			"/v3/admin/ns/client/list":         clients,
			"/v3/admin/ns/client/publish/list": `{"data":[{"namespaceId":"public","groupName":"g","serviceName":"db"}]}`,
		}
	}
	path := strings.TrimPrefix(r.URL.Path, "/nacos")
	asksClients, rebuilds := strings.Contains(path, "/client/"), strings.HasSuffix(path, "/metrics")
	if asksClients || rebuilds {
		n.extra.Add(1)
	}
	switch {
	case asksClients && n.clientsStatus != 0:
		w.WriteHeader(n.clientsStatus)
	case responses[path] == "":
		http.NotFound(w, r)
	default:
		if rebuilds {
			n.confused.Store(false)
		}
		fmt.Fprint(w, responses[path])
	}
}

// A backup or an import has the persistent instance, or says that it may lack some.
func TestContentsHaveTrueKinds(t *testing.T) {
	for _, tc := range []struct {
		version       string
		clientsStatus int
		want          string
	}{
		{"1.4.2", 0, "[]"}, // its lists are always right
		{"2.0.3", 0, "[db]"},
		{"2.0.3", http.StatusForbidden, "[db]"}, // by a proxy
		{"2.5.1", 0, "[db]"},
		{"3.0.3", 0, "[db]"},
		{"2.5.1", http.StatusForbidden, "[note]"},
		{"2.5.1", http.StatusServiceUnavailable, "[note]"},
	} {
		nacos := &confusedNacos{version: tc.version, clientsStatus: tc.clientsStatus}
		nacos.confused.Store(true)
		var got []string
		for o, err := range serve(t, nacos.serveHTTP).Contents(t.Context(), backup.Services) {
			switch omitted, ok := errors.AsType[*backup.OmittedError](err); {
			case ok && omitted.Unlikely:
				got = append(got, "note")
			case err != nil:
				got = append(got, "failed")
			case len(o.Service.Instances) == 1 && o.Service.Ephemeral == 0:
				got = append(got, o.Service.Name)
			}
		}
		if fmt.Sprint(got) != tc.want {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}

// A bridge reads the same services again and again. It must never miss the persistent instance,
// which it would take for a deregistration, and pays only when a list has turned ephemeral.
func TestRepeatedReadsHaveTrueKinds(t *testing.T) {
	db, web := naming.Key{Namespace: "public", Group: "g", Name: "db"}, naming.Key{Namespace: "public", Group: "g", Name: "web"}
	for _, version := range []string{"2.0.3", "2.5.1", "3.0.3"} {
		nacos := &confusedNacos{version: version}
		api := serve(t, nacos.serveHTTP).SyncAPI(version)
		read := func(step string, key naming.Key, wantPersistent int, wantExtra int32) {
			t.Helper()
			for range 3 {
				s, err := api.Service(t.Context(), key)
				inCluster, clusterErr := api.PersistentInstances(t.Context(), key, "c")
				if err := errors.Join(err, clusterErr); err != nil {
					t.Fatal(err)
				}
				if len(s.Instances) != wantPersistent || len(inCluster) != wantPersistent {
					t.Errorf("%s, %s: %d and %d persistent instances, want %d", version, step, len(s.Instances), len(inCluster), wantPersistent)
				}
			}
			if got := nacos.extra.Swap(0); got != wantExtra {
				t.Errorf("%s, %s: %d extra requests, want %d", version, step, got, wantExtra)
			}
		}
		read("listed as persistent", db, 1, 0)
		read("ephemeral", web, 0, 2)
		nacos.confused.Store(true)
		read("listed as ephemeral", db, 1, 2)
		for s, err := range api.Services(t.Context(), []naming.Key{db}) {
			if err != nil || len(s.Instances) != 1 {
				t.Errorf("%s, as the cutover reads it: %+v, %v", version, s, err)
			}
		}
	}
}

// A bridge would take the missing instance for a deregistration.
func TestRepeatedReadFailsWithTheClientsAPI(t *testing.T) {
	t.Parallel()
	nacos := &confusedNacos{version: "2.5.1", clientsStatus: http.StatusServiceUnavailable}
	nacos.confused.Store(true)
	api := serve(t, nacos.serveHTTP).SyncAPI(nacos.version)
	if s, err := api.Service(t.Context(), naming.Key{Namespace: "public", Group: "g", Name: "db"}); err == nil {
		t.Errorf("got %+v", s)
	}
}

func TestFrozenListsAreNotRebuilt(t *testing.T) {
	for version, pushEnabled := range map[string]bool{"2.0.3": false, "2.1.2": true} {
		nacos := &confusedNacos{version: version}
		nacos.confused.Store(true)
		c := serve(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case pushEnabled && strings.HasPrefix(r.RequestURI, "/nacos/v1/ns/operator/switches?frozen="):
				w.WriteHeader(http.StatusLocked)
			case strings.HasSuffix(r.URL.Path, "/operator/switches"):
				fmt.Fprintf(w, `{"pushEnabled": %t}`, pushEnabled)
			default:
				nacos.serveHTTP(w, r)
			}
		})
		s, err := c.SyncAPI(version).Service(t.Context(), naming.Key{Namespace: "public", Group: "g", Name: "db"})
		if err != nil || len(s.Unverified) != 1 {
			t.Fatalf("Nacos %s: got %+v, %v; want an unverified instance", version, s, err)
		}
		if !nacos.confused.Load() {
			t.Errorf("Nacos %s has rebuilt its lists", version)
		}
	}
}

// After a restart, the service itself can be ephemeral, and then a rebuild does not help.
func TestKindsFromTheMemberPort(t *testing.T) {
	nacos := &confusedNacos{version: "2.0.3"}
	api := serve(t, func(w http.ResponseWriter, r *http.Request) {
		nacos.confused.Store(true)
		nacos.serveHTTP(w, r)
	}).SyncAPI(nacos.version)
	in := func(service string) (c clientData) {
		text := `{"namespaces": ["public"], "groupNames": ["g"], "serviceNames": ["` + service + `"], "instancePublishInfos": [{"ip": "127.0.0.1", "port": 80}]}`
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			t.Fatal(err)
		}
		return c
	}
	node := &distro22{snapshot: []clientData{in("web")}, clients: map[string]clientData{"127.0.0.1:80#false": in("db")}}
	api.kinds.asMember = func(_ context.Context, use func(distroNode) error) error { return use(distroNode{send: node.send}) }
	for name, want := range map[string]int{"db": 1, "web": 0} {
		s, err := api.Service(t.Context(), naming.Key{Namespace: "public", Group: "g", Name: name})
		if err != nil || len(s.Instances) != want || len(s.Unverified) > 0 {
			t.Errorf("%s: got %+v, %v; want %d persistent instances", name, s, err, want)
		}
	}
}
