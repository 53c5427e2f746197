package node

import "github.com/prometheus/client_golang/prometheus"

var roundTripMetric = prometheus.NewDesc("nactor_node_round_trip_seconds",
	"Round trip of the direct link from this node to another. Absent while that link is broken.", []string{"peer"}, nil)

// roundTrips collects a series for each of the current peers.
type roundTrips struct{ node *Node }

// Describe implements [prometheus.Collector].
func (roundTrips) Describe(out chan<- *prometheus.Desc) { out <- roundTripMetric }

// Collect implements [prometheus.Collector].
func (r roundTrips) Collect(out chan<- prometheus.Metric) {
	byAddr := map[string]float64{} // a replaced node briefly shares its address, and a duplicate fails the scrape
	for _, id := range r.node.directory.LivePeers() {
		if d := r.node.services.Mesh.RoundTrip(id); d > 0 {
			byAddr[r.node.directory.AddrOf(id)] = d.Seconds()
		}
	}
	for addr, seconds := range byAddr {
		out <- prometheus.MustNewConstMetric(roundTripMetric, prometheus.GaugeValue, seconds, addr)
	}
}
