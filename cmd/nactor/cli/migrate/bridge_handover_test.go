package migrate

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"nactor/cmd/nactor/cli"
	"nactor/internal/migrate/cutover"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

func TestCopiesAreNotTakenForArrivedClients(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ports := map[string]int{"application": 1, "127.0.0.1:2#true": 2, "bridge": 3, "just connected": 4}
		switch r.URL.Path {
		case "/nacos/v2/core/loader/current":
			fmt.Fprint(w, `{"application":{"metaInfo":{"version":"Nacos-Java-Client:v2.2.3"}},"bridge":{"metaInfo":{"version":"Nactor-Bridge:v1"}}}`)
		case "/nacos/v2/ns/client/list":
			fmt.Fprint(w, `{"code":0,"data":["application","127.0.0.1:2#true","bridge","just connected"]}`)
		default:
			fmt.Fprintf(w, `{"code":0,"data":[{"serviceName":"s","registeredInstance":{"ip":"127.0.0.1","port":%d}}]}`, ports[r.FormValue("clientId")])
		}
	}))
	defer s.Close()
	node := cli.NewAnonymousClient(s.URL)
	defer node.Close()
	got, err := registeredByApplications(t.Context(), []*admin.Client{node}, []*api.Conn{nil}, "2.5.1")
	if err != nil || got.Count() != 2 {
		t.Fatalf("got %v, %v; want the two applications", got, err)
	}
	for _, addrs := range got {
		for addr := range addrs {
			if addr.Port > 2 {
				t.Errorf("got %v; want the two applications", got)
			}
		}
	}
}

func TestClientArrivesOnceAllNodesHaveIt(t *testing.T) {
	var nodes []*admin.Client
	for _, clients := range []string{`["127.0.0.1:1#true", "127.0.0.1:2#true"]`, `["127.0.0.1:1#true"]`, ""} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch id := r.FormValue("clientId"); {
			case clients == "":
				http.NotFound(w, r)
			case id == "":
				fmt.Fprintf(w, `{"code":0,"data":%s}`, clients)
			default:
				fmt.Fprintf(w, `{"code":0,"data":[{"serviceName":"s","registeredInstance":{"ip":"127.0.0.1","port":%c}}]}`, id[len("127.0.0.1:")])
			}
		}))
		t.Cleanup(s.Close)
		node := cli.NewAnonymousClient(s.URL)
		t.Cleanup(node.Close)
		nodes = append(nodes, node)
	}
	if got, err := registeredByApplications(t.Context(), nodes, make([]*api.Conn, len(nodes)), "2.5.1"); err != nil || got.Count() != 1 {
		t.Errorf("got %v, %v; want the one that both working nodes have", got, err)
	}
}

func TestRouteOfLoadBalancer(t *testing.T) {
	cluster := func(member string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if member == "" {
				w.WriteHeader(http.StatusForbidden)
			}
			fmt.Fprintf(w, `{"code":200,"data":[{"address":%q,"state":"UP"}]}`, member)
		}))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	nactor, java, refusing := cluster("nactor-0:8848"), cluster("nacos-0:8848"), cluster("")
	local := cli.NewAnonymousClient(nactor)
	defer local.Close()
	for name, c := range map[string]struct {
		addresses []string
		want      cutover.Route
	}{
		"before":       {[]string{nactor, nactor}, cutover.RouteToNactor},
		"after":        {[]string{java, java}, cutover.RouteToJava},
		"split":        {[]string{nactor, java}, cutover.RouteUnknown},
		"an error":     {[]string{java, refusing}, cutover.RouteUnknown},
		"no addresses": {nil, cutover.RouteUnknown},
	} {
		if got := routeOf(t.Context(), local, c.addresses); got != c.want {
			t.Errorf("%s: got route %d, want %d", name, got, c.want)
		}
	}
}
