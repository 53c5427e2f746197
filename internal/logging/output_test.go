package logging

import (
	"fmt"
	"strings"
	"sync"
	"testing"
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

// When write returns, its line has been written once, whichever goroutine did it.
func TestConcurrentLinesAreWrittenOnce(t *testing.T) {
	var w lockedBuilder
	o := output{w: &w, yield: true}
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			for j := range 20 {
				line := fmt.Sprintf("<%d %d>\n", i, j)
				if err := o.write([]byte(line)); err != nil || w.count(line) != 1 {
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
