package quorum

import (
	"cmp"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"

	"nactor/internal/sys/wake"
)

// probeFile is written while the log is idle, so that a stalled disk is found before a client's
// write finds it.
const probeFile = "disk.probe"

// In ticks; see progressTick.
const (
	slowWrite  = 4  // a write that takes this long is slow
	stallAfter = 10 // the disk has stalled once this much time went into slow writes in a row
	probeAfter = 4  // idle time before a probe
	// bytesPerTick is the throughput for which a large write gets extra time.
	bytesPerTick = 1 << 20
)

// diskMeter times the writes to the disk.
type diskMeter struct {
	mu      sync.Mutex
	now     int
	writing int // writes in flight
	waited  int // ticks spent in writes since the last one that was not slow
	idle    int // ticks since the last write
}

// measure runs a write of the given size.
func (d *diskMeter) measure(size int, write func() error) error {
	extra := size / bytesPerTick
	d.mu.Lock()
	due := d.now + slowWrite + extra
	d.writing++
	d.waited -= extra
	d.mu.Unlock()
	err := write()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writing--
	d.idle = 0
	if d.now < due {
		d.waited = 0
	}
	return err
}

// tick advances the meter's clock. It reports whether the disk has stalled, and whether it is time
// for a probe.
func (d *diskMeter) tick() (stalled, probe bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.now++
	if d.writing > 0 {
		d.waited++
	} else {
		d.idle++
	}
	return d.waited >= stallAfter, d.writing == 0 && (d.waited > 0 || d.idle >= probeAfter)
}

// meteredLog is a log whose appends are timed.
type meteredLog struct {
	raft.LogStore
	disk *diskMeter
}

// StoreLogs implements [raft.LogStore].
func (l meteredLog) StoreLogs(entries []*raft.Log) error {
	size := 0
	for _, e := range entries {
		size += len(e.Data)
	}
	return l.disk.measure(size, func() error { return l.LogStore.StoreLogs(entries) })
}

// IsMonotonic implements [raft.MonotonicLogStore].
func (l meteredLog) IsMonotonic() bool {
	m, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// probeDisk writes to the disk at each signal, until Close.
func (r *Store) probeDisk(due wake.Signal) {
	path := filepath.Join(r.opt.Dir, probeFile)
	defer os.Remove(path) // if that fails, the next start uses it
	write := func() error { return writeProbe(path) }
	if sim := r.opt.Simulation; sim != nil {
		write = func() error { return sim.Stable.Set([]byte(probeFile), nil) }
	} else if r.opt.Fsync != nil {
		write = func() error { r.opt.Fsync(); return nil }
	}
	for {
		select {
		case <-due:
			// Only the time counts: the store reports a full or failed disk by its own writes.
			_ = r.progress.disk.measure(0, write)
		case <-r.ctx.Done():
			return
		}
	}
}

// writeProbe syncs twice, as a commit of bbolt does.
func writeProbe(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	for i := 0; i < 2 && err == nil; i++ {
		if _, err = f.WriteAt([]byte{'\n'}, 0); err == nil {
			err = f.Sync()
		}
	}
	return cmp.Or(err, f.Close())
}
