package migrate

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"nactor/cmd/nactor/cli"
	"nactor/internal/migrate/cutover"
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
	node := cli.NewAnonymousClient(s.URL)
	defer node.Close()
	at := func(port int, ephemeral bool) cutover.InstanceKey {
		key := naming.Key{Namespace: "public", Group: "G", Name: "shop"}
		return cutover.InstanceKey{Key: key, Addr: naming.Addr{IP: "127.0.0.1", Port: port, Cluster: "C"}, Ephemeral: ephemeral}
	}
	drained, reset, gone := at(1, true), at(2, false), at(4, true)
	err := copyOverrides(t.Context(), node, node.SyncAPI("2.2.3"), []cutover.InstanceKey{drained, reset, gone})
	var got []string
	for len(writes) > 0 {
		got = append(got, <-writes)
	}
	if want := []string{"1 true 5 false {\"set\":\"2\"}\n", "2 false 1 true {}\n"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
