package logging

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// lockedBuilder is a writer that can be read while it is written.
type lockedBuilder struct {
	sync.Mutex
	b strings.Builder
}

func (l *lockedBuilder) Write(p []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuilder) count(line string) int {
	l.Lock()
	defer l.Unlock()
	return strings.Count(l.b.String(), line)
}

// When Write returns, its line has been written once, whichever goroutine did it.
func TestConcurrentLinesAreWrittenOnce(t *testing.T) { synctest.Test(t, testConcurrentLines) }

func testConcurrentLines(t *testing.T) {
	var w lockedBuilder
	o := Writer{w: &w, yield: true}
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			for j := range 20 {
				line := fmt.Sprintf("<%d %d>\n", i, j)
				if _, err := o.Write([]byte(line)); err != nil || w.count(line) != 1 {
					t.Errorf("%q was written %d times: %v", line, w.count(line), err)
				}
			}
		})
	}
	wg.Wait()
	if n := w.count("\n"); n != 400 {
		t.Errorf("%d lines, want 400", n)
	}
}

// hangingWriter blocks until it is released.
type hangingWriter struct {
	lockedBuilder
	release chan struct{}
}

func (h *hangingWriter) Write(p []byte) (int, error) {
	<-h.release
	return h.lockedBuilder.Write(p)
}

func TestHangingFileBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &hangingWriter{release: make(chan struct{})}
		o := NewWriter(w)
		line, began := strings.Repeat("x", 1023)+"\n", time.Now()
		const kept, dropped = 1 + maxPending/1024, 7
		for range kept + dropped {
			fmt.Fprint(o, line)
		}
		logs := Discard()
		logs.writers = []*Writer{o}
		if err := logs.Close(); err == nil || time.Since(began) != maxWait+flushTimeout {
			t.Errorf("closed after %v with error %v, want an error after %v", time.Since(began), err, maxWait+flushTimeout)
		}
		close(w.release)
		o.Flush()
		if w.count(line) != kept || w.count("too slow count=7\n") != 1 || logs.Dropped() != dropped {
			t.Errorf("%d lines written and %d dropped, want %d and %d, and a line that says so", w.count(line), logs.Dropped(), kept, dropped)
		}
		fmt.Fprintln(o, "again")
		if w.count("again") != 1 {
			t.Error("Write does not wait for its line after the file has recovered")
		}
	})
}
