package events

import (
	"time"

	"nactor/internal/errdefs"
)

// diskTimeout is how long the recorder waits for its files.
const diskTimeout = 2 * time.Second

var errHung error = errdefs.Unavailable("the files of the timeline do not respond: check the disk of the data directory")

// detach runs f in a goroutine, since a file operation cannot be canceled. If f does not return in
// time, detach returns a channel that is closed when it has.
func detach(timeout time.Duration, f func()) (overdue <-chan struct{}) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	t := time.NewTimer(timeout)
	defer t.Stop()
	select {
	case <-done:
		return nil
	case <-t.C:
		return done
	}
}

// hung reports whether a write is overdue. The caller must hold r.mu.
func (r *Recorder) hung() bool {
	select {
	case <-r.overdue:
		r.overdue = nil
	default:
	}
	return r.overdue != nil
}

// write stores events, and returns those that it could not write, and why. The caller must hold r.mu.
func (r *Recorder) write(batch []Event, now time.Time) ([]Event, error) {
	if r.hung() {
		return batch, errHung
	}
	var unwritten []Event
	var err error
	r.overdue = detach(diskTimeout, func() {
		unwritten, err = r.store.append(batch, now)
		if r.opt.MaxBytes > 0 {
			r.stored.Add(uint64(len(batch) - len(unwritten)))
		}
		r.bytes.Store(r.store.size())
	})
	if r.overdue != nil {
		return nil, errHung // they may still be written
	}
	return unwritten, err
}
