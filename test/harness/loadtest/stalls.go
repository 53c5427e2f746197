package loadtest

import (
	"bytes"
	"fmt"
	"os"
	"sort"
	"sync"
	"time"
)

// Stalled returns how long any process on this machine waited for CPU or disk between two times.
// That bounds how much a busy machine has delayed a server, so a test subtracts it before it checks
// a time limit. It returns zero if Linux's pressure stall information is unavailable.
func Stalled(from, to time.Time) time.Duration {
	meter.mu.Lock()
	defer meter.mu.Unlock()
	s := meter.samples
	first := sort.Search(len(s), func(i int) bool { return s[i].at.After(from) }) - 1
	last := min(sort.Search(len(s), func(i int) bool { return !s[i].at.Before(to) }), len(s)-1)
	if first < 0 {
		return 0
	}
	return min(to.Sub(from), s[last].total-s[first].total+max(0, to.Sub(s[last].at)))
}

// NewExactHistory is [NewHistory] for virtual time, in which no machine stalls.
func NewExactHistory() *History { return &History{began: time.Now()} }

type stallSample struct {
	at    time.Time
	total time.Duration
}

var meter struct {
	mu      sync.Mutex
	samples []stallSample
}

// MeasureStalls samples the machine for [Stalled] until the process exits.
var MeasureStalls = sync.OnceFunc(func() {
	go func() {
		for range time.Tick(20 * time.Millisecond) {
			total, err := readPressure()
			if err != nil {
				fmt.Fprintln(os.Stderr, "time limits make no allowance for a busy machine:", err)
				return
			}
			meter.mu.Lock()
			meter.samples = append(meter.samples, stallSample{time.Now(), total})
			meter.mu.Unlock()
		}
	}()
})

func readPressure() (total time.Duration, err error) {
	for _, file := range []string{"/proc/pressure/cpu", "/proc/pressure/io"} {
		text, err := os.ReadFile(file)
		if err != nil {
			return 0, err
		}
		_, rest, _ := bytes.Cut(text, []byte("total=")) // from the first line, "some"
		var micros time.Duration
		if _, err := fmt.Sscan(string(rest), &micros); err != nil {
			return 0, fmt.Errorf("parse %s: %w", file, err)
		}
		total += micros * time.Microsecond
	}
	return total, nil
}
