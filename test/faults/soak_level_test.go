//go:build (ci || full) && linux

package faults

import (
	"strings"
	"testing"
)

// The soak fails on a leak, and not on a warm-up or a peak.
func TestLevelCheck(t *testing.T) {
	const rounds = 30
	for _, tt := range []struct {
		name, resource string
		value          func(round float64) float64
		leaks          bool
	}{
		{"goroutine leak", "goroutines", func(round float64) float64 { return 200 + 3*round }, true},
		{"memory leak", "heap MiB", func(round float64) float64 { return 20 + round/2 }, true},
		{"file leak", "files", func(round float64) float64 { return 50 + 2*round }, true},
		{"growing store", "data MiB", func(round float64) float64 { return 5 + round/4 }, true},
		{"logs beyond their limit", "logs MiB", func(round float64) float64 { return round / 2 }, true},
		{"logs below their limit", "logs MiB", func(round float64) float64 { return round / 4 }, false},
		{"growth in the first half", "heap MiB", func(round float64) float64 { return min(round, rounds/2) }, false},
		{"peak at the end", "goroutines", func(round float64) float64 { return 200 + 1000*max(0, round-(rounds-2)) }, false},
	} {
		var h usageHistory
		for round := range rounds {
			level, changing := make([]float64, len(resources)), make([]float64, len(resources))
			for i, r := range resources {
				if r.name == tt.resource {
					changing[i] = tt.value(float64(round))
				}
			}
			h = append(h, usageSample{values: [][]float64{changing, level}})
		}
		if err := h.checkLevel(); (err != nil) != tt.leaks || tt.leaks && !strings.HasPrefix(err.Error(), "node 0: "+tt.resource) {
			t.Errorf("%s: got %v", tt.name, err)
		}
	}
}
