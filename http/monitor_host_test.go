package http

import (
	"math"
	"testing"

	"github.com/prometheus/procfs"
)

func TestCPUMeter(t *testing.T) {
	var m cpuMeter
	for _, step := range []struct {
		cpu  procfs.CPUStat
		want float64
	}{
		{procfs.CPUStat{User: 1, Nice: 1, System: 1, Idle: 6, Iowait: 1, Guest: 1}, 0.3}, // since boot
		{procfs.CPUStat{User: 1, Nice: 1, System: 1, Idle: 6, Iowait: 1.1}, 0.3},         // too few ticks: previous value
		{procfs.CPUStat{User: 9, Nice: 2, System: 1, Idle: 6, Iowait: 2}, 0.9},
		{procfs.CPUStat{User: 9, Nice: 2, System: 1, Idle: 16, Iowait: 2}, 0},
	} {
		if got := m.read(step.cpu); math.Abs(got-step.want) > 1e-9 {
			t.Errorf("%+v: %v, want %v", step.cpu, got, step.want)
		}
	}
}
