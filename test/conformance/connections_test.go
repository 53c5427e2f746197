//go:build ci || full

package conformance

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// getJSON decodes a node's response. A nil target accepts any response.
func getJSON(t *testing.T, addr, path string, into any) {
	t.Helper()
	a, err := proctest.Send(addr, "", http.MethodGet, "/nacos"+path, "")
	if err == nil && into != nil {
		err = errors.Join(proctest.OK(a, nil), json.Unmarshal([]byte(a.Body), into))
	}
	if err != nil {
		t.Fatalf("%s of %s: %v", path, addr, err)
	}
}

// awaitPush waits until a client receives a push that contains the given IP.
func awaitPush(t *testing.T, c *client, ip string) {
	t.Helper()
	for deadline := time.After(proctest.Timeout); ; {
		select {
		case p := <-c.Pushes:
			for _, h := range p.Hosts {
				if h.IP == ip {
					return
				}
			}
		case <-deadline:
			t.Fatalf("%s got no push with %s", c.SDK.Name, ip)
		}
	}
}

// Clients connect to different nodes of a cluster. What one registers is pushed to the others, for
// any combination of SDKs. Operators can list the connections of each node and redirect them, and
// subscriptions survive the redirect.
func TestClusterConnections(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w := watchCluster(t, "connections", "--set", "nactor.upgrade.check-interval=500")
	w.awaitMetrics("upgraded = true")
	w.at.stopPolling(t)
	var publishers, subscribers []*client // on the first node; on the other nodes
	grpcClients := 0
	for _, s := range clienttest.SDKs() {
		if !failsOver(s) {
			continue
		}
		publishers, subscribers = append(publishers, s.Start(t, w.at[:1], "")), append(subscribers, s.Start(t, w.at[1:], ""))
		if s.GRPC {
			grpcClients++
		}
	}
	for _, p := range publishers {
		service := "spread-" + p.SDK.Name
		p.Must(register(service, "10.4.0.1"))
		for _, c := range subscribers {
			c.Must(args{Op: "subscribe", Service: service})
			awaitPush(t, c, "10.4.0.1")
		}
		second := p.SDK.Start(t, w.at[2:], "")
		second.Must(register(service, "10.4.0.2"))
		for _, c := range subscribers {
			awaitPush(t, c, "10.4.0.2")
		}
		second.Kill()
	}

	var load struct {
		Detail []struct {
			Address string
			Metric  map[string]string
		}
		MemberCount, MetricsCount, Total int
		Completed                        bool
	}
	proctest.Eventually(t, proctest.Timeout, "the killed clients are gone", func() bool {
		getJSON(t, w.at[2], "/v2/core/loader/cluster", &load)
		return load.Total == 2*grpcClients
	})
	first := slices.Index(slices.Sorted(slices.Values(w.at)), w.at[0]) // sorted as strings: .10 precedes .8
	if !load.Completed || load.MemberCount != 3 || load.Detail[first].Address != w.at[0] || load.Detail[first].Metric["sdkConCount"] == "0" {
		t.Errorf("loads, of %d clients: %+v", 2*grpcClients, load)
	}
	var actors struct{ Data struct{ Count int } }
	getJSON(t, w.at[0], "/v1/core/ops/actors?kind=client&pageSize=5", &actors)
	if actors.Data.Count != 2*grpcClients {
		t.Errorf("%d client actors, %d clients", actors.Data.Count, 2*grpcClients)
	}
	type current map[string]struct {
		Connected bool
		MetaInfo  struct{ Version, ClientIP, AppName, ConnectionID string }
		Labels    map[string]string
	}
	var at1, at2 current
	getJSON(t, w.at[1], "/v2/core/loader/current", &at1)
	getJSON(t, w.at[2], "/v2/core/loader/current", &at2)
	if len(at1)+len(at2) != grpcClients {
		t.Errorf("%d clients, want %d", len(at1)+len(at2), grpcClients)
	}
	both := maps.Clone(at1)
	maps.Copy(both, at2)
	for id, c := range both {
		if !c.Connected || c.MetaInfo.ConnectionID != id || !strings.HasPrefix(c.MetaInfo.Version, "Nacos-") || c.Labels["source"] != "sdk" || c.Labels["module"] != "naming" || c.MetaInfo.AppName == "" {
			t.Errorf("%s: %+v", id, c)
		}
	}
	// All clients leave the second node when redirected. Some reconnect to it by themselves.
	before := at1
	getJSON(t, w.at[1], "/v2/core/loader/reloadCurrent?count=0&redirectAddress="+w.at[2], nil)
	proctest.Eventually(t, proctest.Timeout, "the clients of the second node have left it", func() error {
		at1 = nil
		getJSON(t, w.at[1], "/v2/core/loader/current", &at1)
		for id := range before {
			if c, ok := at1[id]; ok {
				return fmt.Errorf("%s is still connected", c.MetaInfo.Version)
			}
		}
		return nil
	})
	proctest.Eventually(t, proctest.Timeout, "all are connected again", func() bool {
		at1, at2 = nil, nil
		getJSON(t, w.at[1], "/v2/core/loader/current", &at1)
		getJSON(t, w.at[2], "/v2/core/loader/current", &at2)
		return len(at1)+len(at2) == grpcClients
	})
	publishers[0].Must(register("spread-"+publishers[0].SDK.Name, "10.4.0.3"))
	for _, c := range subscribers {
		awaitPush(t, c, "10.4.0.3") // Python resubscribes on a 30 s timer
	}
}
