package logging

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxWait is how long a caller waits for its line. It is below raft's heartbeat timeout.
	maxWait = 250 * time.Millisecond
	// flushTimeout is how long the last lines may delay an exit.
	flushTimeout = time.Second
	maxPending   = 4 << 20 // bytes
)

// Writer shields its callers from a file or a pipe that hangs. Write returns once the line is written,
// so that a crash loses nothing. If that takes too long, lines are queued without waiting until the
// destination keeps up again, and dropped when the queue is full. Concurrent lines share one write.
type Writer struct {
	w io.Writer
	// yield lets other goroutines add their lines before a write. A group commit completes many
	// requests at once, and each logs a line.
	yield   bool
	dropped atomic.Uint64 // lines

	mu       sync.Mutex
	pending  []byte
	spare    []byte
	written  chan struct{} // closed when pending has been written; nil if it is empty
	drained  chan struct{} // closed when drain returns; nil if it is not running
	lagging  bool
	reported uint64 // of dropped
}

// NewWriter returns a Writer to w. Call [Writer.Flush] before the process exits.
func NewWriter(w io.Writer) *Writer { return &Writer{w: w} }

// Write implements [io.Writer]. It never fails, since there is no better place to report that.
func (o *Writer) Write(line []byte) (int, error) {
	if written := o.enqueue(line); written != nil && !closesWithin(written, maxWait) {
		o.mu.Lock()
		o.lagging = o.drained != nil
		o.mu.Unlock()
	}
	return len(line), nil
}

// enqueue returns the channel to wait for, or nil.
func (o *Writer) enqueue(line []byte) <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.pending) >= maxPending {
		o.dropped.Add(uint64(bytes.Count(line, []byte{'\n'})))
		return nil
	}
	o.pending = append(o.pending, line...)
	if o.written == nil {
		o.written = make(chan struct{})
	}
	if o.drained == nil {
		o.drained = make(chan struct{})
		go o.drain()
	}
	if o.lagging {
		return nil
	}
	return o.written
}

// drain writes until nothing is pending.
func (o *Writer) drain() {
	for {
		if o.yield {
			runtime.Gosched()
		}
		lines, written := o.take()
		if written == nil {
			return
		}
		began := time.Now()
		_, _ = o.w.Write(lines)
		o.mu.Lock()
		o.lagging = time.Since(began) >= maxWait
		o.mu.Unlock()
		close(written)
	}
}

// take returns the pending lines. If there are none, it records that drain has ended.
func (o *Writer) take() (lines []byte, written chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.written == nil {
		close(o.drained)
		o.drained = nil
		return nil, nil
	}
	lines, written = o.pending, o.written
	if n := o.dropped.Load() - o.reported; n > 0 {
		o.reported += n
		lines = fmt.Appendf(time.Now().AppendFormat(lines, timeLayout), "WARN lines were dropped because this log was too slow count=%d\n", n)
	}
	o.pending, o.spare, o.written = o.spare[:0], lines, nil
	return lines, written
}

// Flush waits briefly until the queued lines are written.
func (o *Writer) Flush() { closesWithin(o.idle(), flushTimeout) }

// idle returns a channel that is closed when nothing is left to write.
func (o *Writer) idle() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.drained != nil {
		return o.drained
	}
	closed := make(chan struct{})
	close(closed)
	return closed
}

func closesWithin(c <-chan struct{}, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-c:
		return true
	case <-t.C:
		return false
	}
}
