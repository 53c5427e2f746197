package http

import (
	"bytes"
	"os"
	"strconv"
	"sync"

	"github.com/prometheus/procfs"
)

// hostStats is the host's resource usage. Unknown values are -1.
type hostStats struct {
	cpu   float64 // CPU utilization, 0 to 1
	load  float64 // one-minute load average
	mem   float64 // memory utilization, 0 to 1
	total float64 // memory in bytes
}

// cpuMeter computes CPU utilization from successive readings of /proc/stat.
type cpuMeter struct {
	mu          sync.Mutex
	busy, all   float64 // seconds
	utilization float64
}

var hostCPU cpuMeter

// read returns the utilization since the last reading, or since boot. Readings in quick succession
// return the same value, because a few ticks are too small a sample.
func (m *cpuMeter) read(cpu procfs.CPUStat) float64 {
	busy := cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ + cpu.Steal // User and Nice include guest time
	all := busy + cpu.Idle + cpu.Iowait
	m.mu.Lock()
	defer m.mu.Unlock()
	if all-m.all >= 0.5 {
		m.utilization = (busy - m.busy) / (all - m.all)
		m.busy, m.all = busy, all
	}
	return min(max(m.utilization, 0), 1)
}

// memoryLimit returns the container's memory limit, or the host's memory if that is less.
func memoryLimit(host float64) float64 {
	for _, name := range []string{"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"} {
		if b, err := os.ReadFile(name); err == nil {
			if f, err := strconv.ParseFloat(string(bytes.TrimSpace(b)), 64); err == nil { // "max" means no limit
				return min(host, f)
			}
		}
	}
	return host
}

// readLoad reads the host's resource usage from Linux's /proc.
func readLoad() hostStats {
	l := hostStats{-1, -1, -1, -1}
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return l
	}
	if stat, err := fs.Stat(); err == nil {
		l.cpu = hostCPU.read(stat.CPUTotal)
	}
	if average, err := fs.LoadAvg(); err == nil {
		l.load = average.Load1
	}
	memory, _ := fs.Meminfo() // a field that could not be read is nil
	if memory.MemTotalBytes != nil {
		l.total = float64(*memory.MemTotalBytes)
	}
	if l.total > 0 && memory.MemAvailableBytes != nil {
		l.mem = 1 - float64(*memory.MemAvailableBytes)/l.total
	}
	return l
}
