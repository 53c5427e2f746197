package handover

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

func TestCopyOfOverrides(t *testing.T) {
	writes := make(chan string, 10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			writes <- fmt.Sprintln(r.FormValue("port"), r.FormValue("ephemeral"), r.FormValue("weight"), r.FormValue("enabled"), r.FormValue("metadata"))
			return
		}
		const at = `"ip":"127.0.0.1","clusterName":"C","metadata":{"own":"1","set":"2"}`
		fmt.Fprintf(w, `{"list":[{%s,"port":1,"ephemeral":true,"weight":5,"override":{"metadata":{"set":"2"}}},
			{%[1]s,"port":2,"weight":1,"enabled":true}, {%[1]s,"port":3,"ephemeral":true,"override":{}}]}`, at)
	}))
	defer s.Close()
	node := connect(t.Context(), s.URL)
	defer node.Close()
	at := func(port int, ephemeral bool) InstanceKey {
		key := naming.Key{Namespace: "public", Group: "G", Name: "shop"}
		return InstanceKey{Key: key, Addr: naming.Addr{IP: "127.0.0.1", Port: port, Cluster: "C"}, Ephemeral: ephemeral}
	}
	drained, reset, gone := at(1, true), at(2, false), at(4, true)
	copier := overrideCopier{nactor: nactorCluster{client: node}, java: javaCluster{api: node.SyncAPI("2.2.3")}}
	err := copier.copy(t.Context(), []InstanceKey{drained, reset, gone})
	var got []string
	for len(writes) > 0 {
		got = append(got, <-writes)
	}
	if want := []string{"1 true 5 false {\"set\":\"2\"}\n", "2 false 1 true {}\n"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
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
	local := connect(t.Context(), nactor)
	defer local.Close()
	for name, c := range map[string]struct {
		addresses []string
		want      Route
	}{
		"before":       {[]string{nactor, nactor}, RouteToNactor},
		"after":        {[]string{java, java}, RouteToJava},
		"split":        {[]string{nactor, java}, RouteUnknown},
		"an error":     {[]string{java, refusing}, RouteUnknown},
		"no addresses": {nil, RouteUnknown},
	} {
		if got := (nactorCluster{local, connect, c.addresses}).Route(t.Context()); got != c.want {
			t.Errorf("%s: got route %d, want %d", name, got, c.want)
		}
	}
}

func connect(_ context.Context, address string) *admin.Client {
	return &admin.Client{Client: nacosclient.New(address, nacosclient.Options{})}
}
