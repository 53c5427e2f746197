package logging

import (
	"io"
	"runtime"
	"sync"
)

// output is shared by a handler and all handlers derived from it. Lines that are logged
// concurrently share one Write.
type output struct {
	// yield lets other goroutines add their lines before a write. A group commit completes many
	// requests at once, and each logs a line.
	yield bool

	mu      sync.Mutex
	pending []byte // at most one line for each goroutine in write

	writeMu sync.Mutex
	w       io.Writer
	spare   []byte
}

// write returns once the line is written. Only the caller that did the Write gets its error.
func (o *output) write(line []byte) (err error) {
	o.mu.Lock()
	o.pending = append(o.pending, line...)
	o.mu.Unlock()
	if o.yield {
		runtime.Gosched()
	}
	o.writeMu.Lock()
	defer o.writeMu.Unlock()
	o.mu.Lock()
	lines := o.pending
	o.pending, o.spare = o.spare[:0], lines
	o.mu.Unlock()
	if len(lines) > 0 {
		_, err = o.w.Write(lines)
	}
	return err
}
