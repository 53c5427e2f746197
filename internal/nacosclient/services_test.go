package nacosclient

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"nactor/internal/naming"
	"nactor/test/harness/replaytest"
)

// recorded returns a client of a server that replays the recorded responses of a real Nacos.
func recorded(t *testing.T, file string) *Client {
	t.Helper()
	c := New(replaytest.Serve(t, "testdata/"+file), Options{})
	t.Cleanup(c.Close)
	return c
}

func serve(t *testing.T, h http.HandlerFunc) *Client {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	c := New(server.URL, Options{})
	t.Cleanup(c.Close)
	return c
}

func services(t *testing.T, c *Client) []*Service {
	t.Helper()
	var out []*Service
	for s, err := range c.Services(t.Context(), nil) {
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, s)
	}
	return out
}

func TestServices(t *testing.T) {
	none := naming.Selector{Type: "none"}
	instance := func(ip string, port int, cluster string, weight float64, enabled, healthy bool, metadata ...naming.Pair) *naming.Instance {
		return &naming.Instance{IP: ip, Port: port, Cluster: cluster, Weight: weight, Enabled: enabled, Healthy: healthy, Metadata: naming.NewMetadata(metadata...)}
	}
	rack := func(n string) []naming.Pair { return []naming.Pair{{Key: "rack", Value: n}, {Key: "zone", Value: "a"}} }
	want := []*Service{
		{Key: naming.Key{Namespace: "dev", Group: "DEFAULT_GROUP", Name: "labelled"},
			Meta: naming.ServiceMeta{Selector: naming.Selector{Type: "label", Expression: "CONSUMER.label.zone = PROVIDER.label.zone"}}},
		{Key: naming.Key{Namespace: "dev", Group: "DEFAULT_GROUP", Name: "static"}, Meta: naming.ServiceMeta{Selector: none},
			Instances: []*naming.Instance{instance("10.0.1.2", 80, "DEFAULT", 1, true, true)}},
		{Key: naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "empty"}, Meta: naming.ServiceMeta{Selector: none}},
		{Key: naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "walkin"}, Meta: naming.ServiceMeta{Selector: none}, Ephemeral: 1},
		{Key: naming.Key{Namespace: "public", Group: "shop", Name: "orders"},
			Meta: naming.ServiceMeta{ProtectThreshold: 0.5, Selector: none, Metadata: naming.NewMetadata(naming.Pair{Key: "owner", Value: "ann"}), Clusters: []naming.ClusterMeta{
				{Name: "c1", CheckPort: 9090, Metadata: naming.NewMetadata(naming.Pair{Key: "k", Value: "v"}),
					Checker: naming.HealthChecker{Type: "HTTP", Path: "/health", Headers: "a:b", ExpectedResponseCode: 204}},
				{Name: "c2", CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "NONE"}},
			}},
			Instances: []*naming.Instance{
				instance("10.0.0.1", 8080, "c1", 0.5, true, false, rack("1")...),
				instance("10.0.0.2", 8080, "c1", 0.5, true, false, rack("2")...),
				instance("10.0.0.3", 8080, "c1", 0.5, true, false, rack("3")...),
				instance("10.0.0.9", 8081, "c2", 1, false, true),
			}},
	}
	for _, file := range []string{"nacos-1.4.2.json", "nacos-2.0.3.json"} {
		t.Run(file, func(t *testing.T) {
			got := services(t, recorded(t, file))
			g, _ := json.Marshal(got)
			w, _ := json.Marshal(want)
			if !reflect.DeepEqual(g, w) {
				t.Errorf("got %s\nwant %s", g, w)
			}
			for _, s := range got {
				if n := s.List().Count; n != len(s.Instances)+s.Ephemeral {
					t.Errorf("%s lists %d instances of both kinds", s.Key, n)
				}
				if s.Persistent() != (s.Key.Name != "walkin") {
					t.Errorf("%s is persistent: %v", s.Key, s.Persistent())
				}
			}
		})
	}
}

// A service that is deleted while the others are read is not an error.
func TestServiceRemovedMeanwhile(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case strings.HasSuffix(path, "/names"):
			w.Write([]byte(`{"services":{"public":["a","b"]},"count":1}`))
		case strings.HasSuffix(path, "/services"):
			w.Write([]byte(`{"serviceList":[{"name":"a","groupName":"G"},{"name":"b","groupName":"G"}],"count":2}`))
		case r.FormValue("serviceName") == "G@@a":
			http.Error(w, "caused: service G@@a is not found!;", http.StatusNotFound)
		default:
			w.Write([]byte(`{"service":{"selector":null},"clusters":[]}`))
		}
	})
	if got := services(t, c); len(got) != 1 || got[0].Key.Name != "b" {
		t.Errorf("got %v", got)
	}
}

func TestServicesErrorContext(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/names") {
			w.Write([]byte(`{"services":{"public":[]}}`))
			return
		}
		http.Error(w, "server is DOWN now, please try again later!", http.StatusServiceUnavailable)
	})
	for _, err := range c.Services(t.Context(), nil) {
		if err == nil || !strings.Contains(err.Error(), `namespace "public"`) || !strings.Contains(err.Error(), "503") {
			t.Errorf("got error %v", err)
		}
	}
}

// A bridge would deregister all instances that it mirrors from the namespace.
func TestErrorIsNoEmptyListing(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(`{"code":403,"message":"no token"}`)) })
	if lists, err := c.SyncAPI("2.5.1").NamespaceLists(t.Context(), "public"); err == nil {
		t.Errorf("got %v, want an error", lists)
	}
}
