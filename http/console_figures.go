package http

import (
	"context"
	"encoding/json"
	"slices"
	"sort"
	"time"

	"nactor/internal/sys/overlap"
)

// The overview's figures are the sum of all nodes' samples.

func figureRows() []row {
	return []row{
		{get, "/v1/console/figures/cluster", op(coreArea, authenticated, (*request).clusterFigures)},
	}
}

// nodeSamples is what a node sends to the node that adds them up.
type nodeSamples struct {
	Address string   `json:"address"`
	Samples []sample `json:"samples"` // oldest first; the last one is current

	UDP *overlap.Sketch `json:"udp"` // the current subscriptions of 1.x clients
}

func (s *Server) localSamples() nodeSamples {
	return nodeSamples{s.cfg.Members.Self().Address(), s.recentSamples(), s.udpSubscriptions()}
}

// Samples returns this node's samples for [Config].PeerSamples of another node.
func (s *Server) Samples() []byte {
	b, _ := json.Marshal(s.localSamples()) // on an error, the node is reported as missing
	return b
}

// figures describes the cluster at one time.
type figures struct {
	At int64 `json:"at"` // Unix ms
	totals
	Connections float64 `json:"connections"`
	Requests    float64 `json:"requestsPerSecond"`
	Beats       float64 `json:"beatsPerSecond"`
	Pushes      float64 `json:"pushesPerSecond"`
	PushMillis  float64 `json:"pushMillis"` // average latency
	CPU         float64 `json:"cpuCores"`
}

// clusterFigures responds with the figures of the last hour, and the nodes that they do not include.
func (r *request) clusterFigures() error {
	ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
	defer cancel()
	counted := map[string]bool{r.s.cfg.Members.Self().Address(): true}
	var peers []nodeSamples
	for _, response := range r.s.cfg.PeerSamples(ctx) {
		var n nodeSamples
		err := json.Unmarshal(response, &n)
		if err == nil && len(n.Samples) > 0 {
			counted[n.Address] = true
			peers = append(peers, n)
		}
	}
	missing := []string{}
	for _, m := range r.s.cfg.Members.Members() {
		if !counted[m.Address()] {
			missing = append(missing, m.Address())
		}
	}
	local := r.s.localSamples()
	list := sumSamples(local.Samples, mapSlice(peers, func(n nodeSamples) []sample { return n.Samples }))
	now := &list[len(list)-1]
	estimated := false
	if r.readsAll() {
		var repeats int
		repeats, estimated = repeatedSubscriptions(append(peers, local))
		now.Subscribers = max(0, now.Subscribers-float64(repeats))
	} else {
		for i := range list {
			list[i].totals = totals{}
		}
		now.totals = r.readableTotals()
	}
	return r.result(struct {
		Figures   []figures `json:"figures"`
		Missing   []string  `json:"missingNodes"`
		Filtered  bool      `json:"filtered,omitempty"`
		Estimated bool      `json:"subscribersEstimated,omitempty"`
	}{list, missing, !r.readsAll(), estimated})
}

func (r *request) readsAll() bool { return !r.authRequired() || r.caller.ReadsAll() }

// readableTotals counts what the caller may read now; the history has only the totals of everything.
// It leaves out the subscribers, which every node would have to list.
func (r *request) readableTotals() (sum totals) {
	for _, namespace := range r.s.cfg.Configs.Namespaces() {
		sum.Configs += float64(r.configCount(namespace))
	}
	for _, namespace := range r.s.namespaces() {
		if !r.caller.CanAccessNamespace(namespace) {
			continue
		}
		for k := range r.readable(r.s.cfg.Reader.Services(namespace)) {
			if v := r.s.cfg.Reader.View(k); v != nil {
				sum.Services++
				sum.Instances += float64(len(v.Instances))
			}
		}
	}
	return sum
}

// sumSamples returns the cluster's figures at the times of the local samples. Samples are matched by
// their age, because the nodes' clocks may differ.
func sumSamples(local []sample, peers [][]sample) []figures {
	nodes := mapSlice(append([][]sample{local}, peers...), withoutShortInterval)
	now := local[len(local)-1].At
	return mapSlice(nodes[0], func(s sample) figures {
		f := figures{At: s.At, totals: s.totals}
		for _, node := range nodes { // the local one is first
			if i, ran := sampleAt(node, now-s.At); ran && !node[i].Starting {
				f.totals = node[i].totals
				break
			}
		}
		f.Subscribers = 0 // every node has all of the others
		for _, node := range nodes {
			f.add(node, now-s.At)
		}
		return f
	})
}

// minRateInterval is the shortest interval that gives a meaningful rate.
const minRateInterval = 5 * time.Second

// withoutShortInterval drops the last recorded sample if the current one follows it too closely.
func withoutShortInterval(list []sample) []sample {
	n := len(list)
	if n < 3 || list[n-1].At-list[n-2].At >= minRateInterval.Milliseconds() {
		return list
	}
	return slices.Concat(list[:n-2], list[n-1:])
}

// sampleAt returns the index of a node's sample from age milliseconds ago, if it was running then.
func sampleAt(node []sample, age int64) (i int, ran bool) {
	at := node[len(node)-1].At - age
	if at < node[0].At-SampleInterval.Milliseconds() { // the nodes do not record their samples in step
		return 0, false
	}
	if age == 0 { // two samples can be from the same millisecond
		return len(node) - 1, true
	}
	return sort.Search(len(node)-1, func(i int) bool { return node[i].At >= at }), true
}

// add adds a node's share as of age milliseconds ago.
func (f *figures) add(node []sample, age int64) {
	i, ran := sampleAt(node, age)
	if !ran {
		return
	}
	f.Subscribers += node[i].Subscribers
	f.Connections += node[i].Connections
	if i == 0 && len(node) > 1 {
		i++ // no interval ends at the first sample
	}
	from, to := node[max(i-1, 0)], node[i]
	seconds := float64(to.At-from.At) / 1000
	if seconds <= 0 {
		return
	}
	f.Requests += (to.Requests - from.Requests) / seconds
	f.Beats += (to.Beats - from.Beats) / seconds
	f.CPU += (to.CPUSeconds - from.CPUSeconds) / seconds
	if to.Pushes > from.Pushes {
		total := f.PushMillis*f.Pushes + (to.PushSeconds-from.PushSeconds)*1000/seconds
		f.Pushes += (to.Pushes - from.Pushes) / seconds
		f.PushMillis = total / f.Pushes
	}
}
