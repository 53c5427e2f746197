package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/test/harness/simnet"
)

// world is a cluster in virtual time.
type world struct {
	t        *testing.T
	seed     uint64
	rand     *rand.Rand // for the script and its faults; clients have their own
	clocks   *rand.Rand // for the nodes' clock skew
	net      *simnet.Network
	victim   string // if set, the node that faults hit
	names    []string
	flags    map[string]flags // by node
	settings []string         // of every node, as key=value
	began    time.Time
	maxSpan  time.Duration   // caps random durations, such as those of faults; 0 for no cap
	healed   <-chan struct{} // closed when the network fault of the last overlap has ended; nil before the first

	operator atomic.Pointer[operator] // nil unless persistent writes are being checked

	// model guards the 2.x clients, their connections and the checker. Only views are read while it
	// is held, because any goroutine of a node may push.
	model sync.Mutex
	check *checker // nil unless clients are being checked

	versions     map[string]string // by node; the default is newVersion
	homes        map[string]string // by node; the default is a new directory
	upgradeCheck *upgradeChecker   // nil without an upgrade

	mu        sync.Mutex
	nodes     map[string]*node
	latencies map[string]time.Duration // of the disks that are slow, by host
	lines     []string
	history   disturbances
	trap      *trap
	wg        sync.WaitGroup // clients and checkers
	processes sync.WaitGroup
}

// inWorld runs script in a world with the named hosts, none of them booted yet.
func inWorld(t *testing.T, seed uint64, names []string, script func(*world)) {
	// Objects pooled by an earlier world hold timers of another virtual clock and must not be
	// reused. Two garbage collections empty a sync.Pool.
	runtime.GC()
	runtime.GC()
	ticks := make(chan struct{})
	defer close(ticks)
	go watchForStandstill(ticks)
	seedLibraries(t, seed)
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			t: t, seed: seed, net: simnet.New(seed), names: names,
			rand: rand.New(&sharedSource{source: rand.NewPCG(seed, 1)}), clocks: rand.New(rand.NewPCG(seed, 2)),
			began: time.Now(), nodes: map[string]*node{}, versions: map[string]string{}, latencies: map[string]time.Duration{},
			flags:    map[string]flags{},
			settings: []string{"nacos.core.support.upgrade.from.1x=false"},
		}
		for _, name := range names {
			w.net.IP(name)
		}
		defer func() {
			if t.Failed() {
				w.report()
			}
		}()
		defer w.tearDown()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go wake.Every(ctx, time.Second, func() { ticks <- struct{}{} })
		script(w)
	})
}

// tearDown kills all processes and waits for sleeping goroutines to finish.
func (w *world) tearDown() {
	w.net.Heal()
	for _, n := range w.all() {
		w.net.Resume(n.name)
		n.die()
	}
	w.processes.Wait()
	w.wg.Wait()
	time.Sleep(time.Minute)
}

func (w *world) add(n *node) {
	w.upgradeCheck.watch(n)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[n.name] = n
}

// node returns the latest incarnation of a node.
func (w *world) node(name string) *node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[name]
}

// all returns the latest incarnations of all nodes, in a fixed order.
func (w *world) all() []*node {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []*node
	for _, name := range w.names {
		if n := w.nodes[name]; n != nil {
			out = append(out, n)
		}
	}
	return out
}

// serving returns the nodes that serve clients.
func (w *world) serving() []*node {
	return slices.DeleteFunc(w.all(), func(n *node) bool { return !n.serving() })
}

// accepting returns the nodes that accept writes.
func (w *world) accepting() []*node {
	return slices.DeleteFunc(w.all(), func(n *node) bool { return !n.accepting() })
}

// version returns the version that a node advertises when it next starts.
func (w *world) version(name string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.versions[name], newVersion)
}

// wallClock returns a node's wall clock time at startup, with a new random skew of up to a minute
// in either direction.
func (w *world) wallClock() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Add(time.Duration(w.clocks.Int64N(int64(2*time.Minute))) - time.Minute)
}

// startAll starts all nodes and waits until they are serving.
func (w *world) startAll() {
	for _, name := range w.names {
		w.start(name)
	}
	w.within(15*time.Second, "all nodes are serving", func() bool { return len(w.serving()) == len(w.names) })
}

// kill stops a node abruptly.
func (w *world) kill(name string) {
	w.trace("kill %s", name)
	w.node(name).kill()
}

// owner returns the serving node that considers itself the owner of a service, or nil.
func (w *world) owner(key naming.Key) *node {
	for _, n := range w.serving() {
		if n.Services.Owner(key) == n.Directory.ID {
			return n
		}
	}
	return nil
}

// within waits until cond holds and returns how long that took.
func (w *world) within(limit time.Duration, what string, cond func() bool) time.Duration {
	w.t.Helper()
	begun := time.Now()
	for !cond() {
		if time.Since(begun) > limit {
			w.t.Fatalf("%s: not within %v", what, limit)
		}
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(begun)
}

// trace records an event for the failure report.
func (w *world) trace(format string, args ...any) {
	line := fmt.Sprintf("%10.3f ", w.seconds(time.Now())) + strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " ")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = append(w.lines, line)
}

// violation fails the test, and marks the place in the trace. Its text begins with the broken rule.
func (w *world) violation(format string, args ...any) {
	w.t.Helper()
	text := fmt.Sprintf(format, args...)
	w.trace("VIOLATION %s", text)
	w.t.Errorf("%.3f s: %s", w.seconds(time.Now()), text)
}

// seconds returns a time as the trace shows it.
func (w *world) seconds(t time.Time) float64 { return t.Sub(w.began).Seconds() }

// linesWith returns the last lines of the trace that contain text.
func (w *world) linesWith(text string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []string
	for _, line := range w.lines {
		if strings.Contains(line, text) {
			out = append(out, line)
		}
	}
	return strings.Join(out[max(0, len(out)-20):], "\n")
}

// How many trace events are printed before and after the first violation.
const (
	eventsBefore = 80
	eventsAfter  = 20
)

// report logs the events that led to a failure, and saves all of them.
func (w *world) report() {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines := w.lines
	first := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "VIOLATION") })
	if first < 0 {
		first = len(lines)
	}
	from, to := max(0, first-eventsBefore), min(len(lines), first+eventsAfter)
	if *simTrace {
		from, to = 0, len(lines)
	}
	w.t.Logf("%d events, showing %d to %d:\n%s", len(lines), from, to, strings.Join(lines[from:to], "\n"))
	if path, err := w.saveTrace(lines); err != nil {
		w.t.Logf("cannot save the trace: %v", err)
	} else {
		w.t.Logf("the whole trace is in %s", path)
	}
}

// saveTrace writes a file that outlasts the test, because the same seed may not fail again.
func (w *world) saveTrace(lines []string) (path string, err error) {
	test, _, _ := strings.Cut(w.t.Name(), "/")
	f, err := os.CreateTemp("", fmt.Sprintf("nactor-%s-seed%d-*.trace", test, w.seed))
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintln(f, strings.Join(lines, "\n"))
	return f.Name(), errors.Join(err, f.Close())
}
