package storetest

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Hang is the latency of a disk that completes no write.
const Hang = 1000 * time.Hour

// SlowDisk is raft's log and stable store in memory, with a write latency. It is for tests in virtual
// time.
type SlowDisk struct {
	*raft.InmemStore
	latency atomic.Int64
}

// NewSlowDisk returns a disk without latency.
func NewSlowDisk() *SlowDisk { return &SlowDisk{InmemStore: raft.NewInmemStore()} }

// SetLatency sets how long a write takes, including those in flight.
func (d *SlowDisk) SetLatency(latency time.Duration) { d.latency.Store(int64(latency)) }

func (d *SlowDisk) wait() {
	for began := time.Now(); time.Since(began) < time.Duration(d.latency.Load()); {
		time.Sleep(50 * time.Millisecond)
	}
}

// StoreLogs implements [raft.LogStore].
func (d *SlowDisk) StoreLogs(entries []*raft.Log) error {
	d.wait()
	return d.InmemStore.StoreLogs(entries)
}

// Set implements [raft.StableStore].
func (d *SlowDisk) Set(key, value []byte) error {
	d.wait()
	return d.InmemStore.Set(key, value)
}

// SetUint64 implements [raft.StableStore].
func (d *SlowDisk) SetUint64(key []byte, value uint64) error {
	d.wait()
	return d.InmemStore.SetUint64(key, value)
}

// IsMonotonic implements [raft.MonotonicLogStore], as the real log does.
func (d *SlowDisk) IsMonotonic() bool { return true }
