package doctor

import (
	"fmt"
	"maps"
	"slices"

	"nactor/internal/nacosclient/admin"
)

// A node is far if it needs at least farMillis to reach a quorum, and farFactor times as long as the
// best placed one.
const (
	farMillis = 10
	farFactor = 4
)

// checkDistances suggests marking far nodes as remote.
func checkDistances(all []member) (out []Finding) {
	distances := map[string]float64{}
	for _, m := range all {
		if millis, known := m.quorumRoundTrip(); known && !m.remote() {
			distances[m.address] = millis
		}
	}
	for _, address := range slices.Sorted(maps.Keys(distances)) {
		best := slices.Min(slices.Collect(maps.Values(distances)))
		if millis := distances[address]; millis >= max(farMillis, farFactor*best) {
			out = append(out, newFinding("distance", Note,
				fmt.Sprintf("%s has a round trip of %.0f ms to a quorum, and other nodes %.1f ms, so it slows their clients", address, millis, best),
				"set nactor.cluster.remote=true on it, and restart it; see docs/zones.md"))
		}
	}
	return out
}

// quorumRoundTrip returns the round trip within which a node reaches a majority. It is known only if
// all links are measured: a node whose neighbors are down would seem far.
func (m member) quorumRoundTrip() (millis float64, known bool) {
	var measured []float64
	for _, n := range m.nodes {
		if n.ExtendInfo.RoundTripMillis > 0 {
			measured = append(measured, n.ExtendInfo.RoundTripMillis)
		}
	}
	if len(measured) == 0 || len(measured) < len(m.nodes)-1 {
		return 0, false
	}
	slices.Sort(measured)
	return measured[(len(measured)-1)/2], true
}

func (m member) remote() bool {
	return slices.ContainsFunc(m.nodes, func(n admin.Member) bool { return n.Address == m.address && n.ExtendInfo.Remote })
}
