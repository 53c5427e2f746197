package fence

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

// cluster responds as the nodes of Nacos 2.5.5 do. Node i is named n<i>.
type cluster struct {
	mu      sync.Mutex
	leaders map[string]string
	fenced  []string
	failure map[int]string // of resetPeers, by node
}

func (c *cluster) start(t *testing.T, size int) (nodes []*admin.Client) {
	c.leaders = map[string]string{Overrides: "n1:7848", Instances: "n2:7848"}
	for i := range size {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.serve(i, w, r) }))
		t.Cleanup(server.Close)
		nodes = append(nodes, &admin.Client{Client: nacosclient.New(server.URL, nacosclient.Options{})})
	}
	return nodes
}

func (c *cluster) serve(node int, w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var request struct{ GroupID, Command, Value string }
	_ = json.NewDecoder(r.Body).Decode(&request)
	switch {
	case r.Method == http.MethodGet:
		fmt.Fprintf(w, `{"code":200,"data":{"address":"n%d:8848","extendInfo":{"raftPort":"7848","raftMetaData":{"metaDataMap":{%q:{"leader":%q},%q:{"leader":%q}}}}}}`,
			node, Overrides, c.leaders[Overrides], Instances, c.leaders[Instances])
		return
	case request.Command == "transferLeader":
		c.leaders[request.GroupID] = request.Value
	case c.failure[node] != "":
		fmt.Fprintf(w, `{"code":500,"message":%q}`, c.failure[node])
		return
	default:
		c.fenced = append(c.fenced, fmt.Sprint(node, request.GroupID))
	}
	fmt.Fprint(w, `{"code":200}`)
}

func TestTheBridgeReadsTheLastLeader(t *testing.T) {
	for _, prepared := range []bool{true, false} {
		var c cluster
		nodes := c.start(t, 3)
		if prepared {
			if err := Prepare(t.Context(), nodes); err != nil {
				t.Fatal(err)
			}
		}
		warned := false
		err := Close(t.Context(), nodes, []string{Overrides, Instances}, func(error) { warned = true })
		if slices.Sort(c.fenced); err != nil || warned == prepared || len(slices.Compact(c.fenced)) != 6 {
			t.Errorf("prepared %t: %v, warned %t, fenced %v", prepared, err, warned, c.fenced)
		}
	}
}

func TestCloseNeedsAMajority(t *testing.T) {
	for _, tt := range []struct {
		size               int
		failure            map[int]string
		fails, unsupported bool
	}{
		{3, map[int]string{2: "timeout"}, false, false},
		{3, map[int]string{1: "timeout", 2: "timeout"}, true, false},
		{1, map[int]string{0: "Not support command : resetPeers"}, true, true},
	} {
		c := cluster{failure: tt.failure}
		err := Close(t.Context(), c.start(t, tt.size), []string{Instances}, func(error) {})
		if (err != nil) != tt.fails || errors.Is(err, ErrUnsupported) != tt.unsupported {
			t.Errorf("%v: %v", tt.failure, err)
		}
	}
}
