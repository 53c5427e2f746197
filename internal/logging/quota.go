package logging

import (
	"io"
	"sync"
	"time"
)

// quota is a writer that passes a limited number of bytes per day to log, and the rest to overflow.
type quota struct {
	log, overflow io.Writer
	perDay        int64

	mu    sync.Mutex
	since time.Time
	used  int64
}

func (q *quota) Write(lines []byte) (int, error) {
	if q.reserve(int64(len(lines))) {
		return q.log.Write(lines)
	}
	return q.overflow.Write(lines)
}

func (q *quota) reserve(n int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if time.Since(q.since) >= 24*time.Hour {
		q.since, q.used = time.Now(), 0
	}
	q.used += n
	return q.used <= q.perDay
}
