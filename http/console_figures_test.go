package http

import (
	"context"
	"encoding/json"
	"net/netip"
	"slices"
	"testing"

	"nactor/internal/naming"
	"nactor/internal/sys/overlap"
)

// The peer's clock is a minute ahead, it started later, and it has just recorded a sample.
func TestSumSamples(t *testing.T) {
	local := []sample{
		{At: 0, totals: totals{Instances: 5, Subscribers: 1}},
		{At: 20_000, totals: totals{Instances: 6, Subscribers: 2}, Requests: 200},
		{At: 40_000, totals: totals{Instances: 7, Subscribers: 3}, Requests: 600, Pushes: 20, PushSeconds: 0.02, CPUSeconds: 10},
	}
	peer := []sample{
		{At: 90_000, totals: totals{Instances: 7}},
		{At: 99_900, totals: totals{Instances: 7}, Requests: 1000},
		{At: 100_000, totals: totals{Instances: 7, Subscribers: 10}, Connections: 4, Requests: 1000, Beats: 50, Pushes: 30, PushSeconds: 0.15, CPUSeconds: 10},
	}
	want := []figures{
		{At: 0, totals: totals{Instances: 5, Subscribers: 1}, Requests: 10},
		{At: 20_000, totals: totals{Instances: 6, Subscribers: 2}, Requests: 110, Beats: 5, Pushes: 3, PushMillis: 5, CPU: 1},
		{At: 40_000, totals: totals{Instances: 7, Subscribers: 13}, Connections: 4, Requests: 120, Beats: 5, Pushes: 4, PushMillis: 4, CPU: 1.5},
	}
	if got := sumSamples(local, [][]sample{peer}); !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if got := sumSamples(local[:1], nil); !slices.Equal(got, []figures{{totals: totals{Instances: 5, Subscribers: 1}}}) {
		t.Errorf("a single sample gives %+v", got)
	}
}

func TestStartingNodeChartsTotalsOfPeer(t *testing.T) {
	local := []sample{{At: 0, Starting: true}, {At: 20_000, totals: totals{Instances: 65}}}
	starting := []sample{{At: 0, Starting: true}, {At: 20_000, Starting: true}}
	ready := []sample{{At: 0, totals: totals{Instances: 64}}, {At: 20_000, totals: totals{Instances: 64}}}
	got := mapSlice(sumSamples(local, [][]sample{starting, ready}), func(f figures) float64 { return f.Instances })
	if want := []float64{64, 65}; !slices.Equal(got, want) {
		t.Errorf("got %v instances, want %v", got, want)
	}
}

func TestSubscriptionOnTwoNodesCountsOnce(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}
	addr := netip.MustParseAddrPort("127.0.0.1:5555")
	sketch := new(overlap.New([]uint32{hashSubscription(key, addr)}, 1))
	peer, _ := json.Marshal(nodeSamples{Samples: []sample{{totals: totals{Subscribers: 5}}}, UDP: sketch})
	r := start(t, func(c *Config) {
		c.PeerSamples = func(context.Context) [][]byte { return [][]byte{peer} }
	})
	r.Subscribe(key, naming.Subscriber{Addr: addr})
	r.rows([]endpointCase{
		{"POST", inst + "?serviceName=s&ip=127.0.0.1&port=80", "", 200, "ok"},
		{"GET", "/v1/console/figures/cluster", "", 200, `…"subscribers":5,`},
	})
}

func TestBeatsOfAllAPIsAreCounted(t *testing.T) {
	r := start(t)
	const instance = "?serviceName=s&ip=127.0.0.1&port=80"
	r.send("POST", "/v3/client/ns/instance"+instance, "")
	r.send("POST", "/v3/client/ns/instance"+instance+"&heartBeat=true", "")
	r.send("PUT", "/v2/ns/instance/beat"+instance, "")
	r.send("PUT", "/v1/ns/instance/beat"+instance, "")
	if got := r.server.takeSample().Beats; got != 3 {
		t.Errorf("got %v heartbeats, want 3", got)
	}
}
