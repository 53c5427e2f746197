//go:build full && linux

package apps

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"
)

// call is a finished call of a consumer, a reading of its config, or a write of that config.
type call struct {
	at     time.Time
	failed bool
	value  string // the provider's name, the config's counter, or the error
}

// configWriter is the caller under which the test records its acknowledged config writes.
const configWriter = "writer"

// callLog has the calls of each caller, in order.
type callLog struct {
	mu    sync.Mutex
	calls map[string][]call
}

func (l *callLog) add(caller string, failed bool, value string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls[caller] = append(l.calls[caller], call{time.Now(), failed, value})
}

func (l *callLog) since(caller string, from time.Time) []call {
	l.mu.Lock()
	defer l.mu.Unlock()
	calls := l.calls[caller]
	return calls[sort.Search(len(calls), func(i int) bool { return calls[i].at.After(from) }):]
}

// configDelay returns how long a write took to reach a reader.
func (l *callLog) configDelay(reader string, write call) (time.Duration, error) {
	want, _ := strconv.Atoi(write.value)
	for _, c := range l.since(reader, write.at) {
		if got, _ := strconv.Atoi(c.value); got >= want {
			return c.at.Sub(write.at), nil
		}
	}
	return 0, fmt.Errorf("%s has not read counter %d", reader, want)
}

// callParser adds the lines that Calls.java prints to a log.
type callParser struct {
	log     *callLog
	partial string
}

func (p *callParser) Write(b []byte) (int, error) {
	lines := strings.Split(p.partial+string(b), "\n")
	p.partial = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		if f := strings.SplitN(line, " ", 4); len(f) == 4 && f[0] == "CALL" {
			p.log.add(f[1], f[2] != "ok", f[3])
		}
	}
	return len(b), nil
}

// values returns the distinct values of calls, sorted.
func values(calls []call) []string {
	var all []string
	for _, c := range calls {
		all = append(all, c.value)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func failures(calls []call) []call {
	return slices.DeleteFunc(slices.Clone(calls), func(c call) bool { return !c.failed })
}

// fewestProviders returns the fewest providers that served any 35 calls in a row. So many random
// calls hardly ever miss one of three.
func fewestProviders(calls []call) int {
	const span = 35
	count := func(calls []call) int { return len(values(calls)) - len(values(failures(calls))) }
	fewest := count(calls)
	for i := span; i <= len(calls); i++ {
		fewest = min(fewest, count(calls[i-span:i]))
	}
	return fewest
}
