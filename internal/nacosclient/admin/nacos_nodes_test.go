package admin

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	api "nactor/internal/nacosclient"
)

func withoutMemberPorts(nodes ...*Client) *NacosNodes {
	return &NacosNodes{Version: "2.5.1", nodes: nodes, members: make([]*api.Conn, len(nodes))}
}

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
	node := &Client{Client: api.New(s.URL, api.Options{})}
	defer node.Close()
	got, err := withoutMemberPorts(node).Registered(t.Context())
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
	var nodes []*Client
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
		node := &Client{Client: api.New(s.URL, api.Options{})}
		t.Cleanup(node.Close)
		nodes = append(nodes, node)
	}
	if got, err := withoutMemberPorts(nodes...).Registered(t.Context()); err != nil || got.Count() != 1 {
		t.Errorf("got %v, %v; want the one that both working nodes have", got, err)
	}
}
