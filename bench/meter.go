package bench

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"nactor/internal/nacosclient"
)

// meter samples the CPU time and memory of a process: by its ID if that is known, and otherwise
// from the server's metrics.
type meter struct {
	name   string
	pid    int
	client *nacosclient.Client

	first, last cpuSample
	peak        int64 // resident bytes
}

type cpuSample struct {
	at   time.Time
	used time.Duration
}

// sampleAll takes a sample of each process that responds within a second.
func sampleAll(ctx context.Context, meters []*meter) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var group sync.WaitGroup
	for _, m := range meters {
		group.Go(func() { m.sample(ctx) })
	}
	group.Wait()
}

func (m *meter) sample(ctx context.Context) {
	var used time.Duration
	var resident int64
	if m.pid > 0 {
		used, resident = cpuTime(m.pid), residentMemory(m.pid)
	} else {
		metrics, _ := m.client.Get(ctx, "/actuator/prometheus", nil)
		used = time.Duration(metricValue(metrics, metricCPU) * float64(time.Second))
		resident = int64(metricValue(metrics, metricResident))
	}
	if used == 0 || resident == 0 {
		return
	}
	m.last, m.peak = cpuSample{time.Now(), used}, max(m.peak, resident)
	if m.first.at.IsZero() || used < m.first.used { // it has restarted
		m.first = m.last
	}
}

// metricValue returns the value of a metric without labels, or 0.
func metricValue(metrics []byte, name string) float64 {
	_, rest, _ := strings.Cut("\n"+string(metrics), "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, _ := strconv.ParseFloat(text, 64)
	return value
}

func (m *meter) String() string {
	switch {
	case m.last.at.After(m.first.at):
		return fmt.Sprintf("%.2f cores, %.0f MiB", (m.last.used-m.first.used).Seconds()/m.last.at.Sub(m.first.at).Seconds(), mib(m.peak))
	case m.pid > 0:
		return fmt.Sprintf("CPU and memory unavailable: cannot read process %d", m.pid)
	}
	return "CPU and memory unavailable: it has no such metrics; if it is local, give a --pid for each node"
}
