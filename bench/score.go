package bench

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// score holds the results of one server in a scenario.
type score struct {
	rates, cpu       []float64 // per round: requests per second, and µs per request
	requests, errors int64
	p50, p99, p999   []float64 // per round: µs at latencyRate
	latencyRate      float64   // requests per second; the same for all servers
	disk             diskStats
	failed           error // why it did not complete all rounds
}

// add records the peak rate of a round.
func (s *score) add(o Outcome, used time.Duration) {
	s.rates, s.cpu = append(s.rates, o.Rate()), append(s.cpu, float64(used.Microseconds())/float64(max(o.Requests, 1)))
	s.requests, s.errors = s.requests+o.Requests, s.errors+o.Errors
}

func (s *score) addLatency(o Outcome) {
	at := func(percentile float64) float64 { return float64(o.Latency.ValueAtQuantile(percentile)) }
	s.p50, s.p99, s.p999 = append(s.p50, at(50)), append(s.p99, at(99)), append(s.p999, at(99.9))
	s.requests, s.errors = s.requests+o.Requests, s.errors+o.Errors
}

// latencyRate returns the rate at which latency is compared: half of the slowest server's peak.
func latencyRate(scores []score) float64 {
	slowest := math.Inf(1)
	for _, s := range scores {
		if s.failed == nil {
			slowest = min(slowest, median(s.rates))
		}
	}
	return slowest / 2
}

// relativeTo returns the per-round rates as ratios to another score's.
func (s *score) relativeTo(other score) []float64 {
	out := make([]float64, len(s.rates))
	for i, rate := range s.rates {
		out[i] = rate / other.rates[i]
	}
	return out
}

// formatQuartiles formats the median with the lower and upper quartiles.
func formatQuartiles(v []float64, digits int) string {
	v = slices.Sorted(slices.Values(v))
	return fmt.Sprintf("%.*f (%.*f–%.*f)", digits, median(v), digits, v[(len(v)-1)/4], digits, v[len(v)-1-(len(v)-1)/4])
}

// median returns the middle value, or the mean of the two middle values.
func median(v []float64) float64 {
	v = slices.Sorted(slices.Values(v))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// whole formats the median without a fraction.
func whole(v []float64) string { return fmt.Sprintf("%.0f", median(v)) }
