//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// node is one member of a cluster: a home directory, an address and, while it runs, a process.
type node struct {
	id     int
	addr   string // host:port of the HTTP server
	spec   proctest.Spec
	server *proctest.Server // the latest process; nil before the first start
	cgroup *proctest.Cgroup // nil unless the test limits its CPU
	api    api
	c      *cluster
	up     bool // expected to serve

	old atomic.Bool // runs as a 1.X node
}

// oldVersion is the version that a 1.X node runs as.
const oldVersion = "1.4.2"

func (n *node) String() string { return fmt.Sprintf("node %d (%s)", n.id, n.addr) }

// launch starts a process and does not wait for it.
func (n *node) launch(extraArgs ...string) {
	n.c.t.Helper()
	spec := n.spec
	spec.Args = slices.Concat(spec.Args, n.c.extraArgs, extraArgs)
	if n.old.Load() {
		spec.Args = append(spec.Args, "--as-version", oldVersion)
	}
	n.api.CloseIdleConnections()
	n.server = spec.Launch(n.c.owner)
}

// awaitReady waits until the node is ready, and returns how long that took.
func (n *node) awaitReady() time.Duration {
	n.c.t.Helper()
	begin := time.Now()
	if err := n.server.Ready(proctest.Timeout); err != nil {
		n.c.t.Fatalf("%v: %v", n, err)
	}
	n.markUp()
	return time.Since(begin)
}

// markUp records that the node is serving.
func (n *node) markUp() {
	n.up = true
	n.c.history.NodeUp(n.id)
}

// kill sends SIGKILL and waits until the process has exited.
func (n *node) kill() {
	n.c.history.NodeDown(n.id, true)
	n.up = false
	n.server.Kill()
}

// stop sends SIGTERM and returns how long the process took to exit.
func (n *node) stop() time.Duration {
	n.c.t.Helper()
	begin := time.Now()
	n.c.history.NodeDown(n.id, false)
	n.up = false
	if code := n.server.Stop(proctest.Timeout); code != 0 {
		n.c.t.Errorf("%v: exit code %d after SIGTERM", n, code)
	}
	return time.Since(begin)
}

// pause suspends the process and returns a function that resumes it.
func (n *node) pause(settle time.Duration) (resume func()) {
	n.c.t.Helper()
	endFault := n.c.history.Begin(loadtest.NetworkFault{Side: map[int]int{n.id: 1}, Settle: settle, Paused: true})
	n.c.history.NodeDown(n.id, false)
	n.server.Pause()
	return func() {
		n.server.Resume()
		endFault()
		if settle > loadtest.ListedAfter { // after a long pause it is unready until it has caught up
			if err := n.server.Ready(proctest.Timeout); err != nil {
				n.c.t.Errorf("%v: %v", n, err)
			}
		}
		n.c.history.NodeUp(n.id)
	}
}

// residentMiB returns the resident set size of the process, in MiB.
func (n *node) residentMiB(t testing.TB) float64 {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.server.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "VmRSS:")
	var kb float64
	if _, err := fmt.Sscan(rest, &kb); err != nil {
		t.Fatalf("VmRSS of %v: %v", n, err)
	}
	return kb / 1024
}

// tail returns the end of a log file.
func (n *node) tail(name string, bytes int) string {
	text, err := os.ReadFile(filepath.Join(n.spec.Home, "logs", name))
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-bytes):])
}

// log returns a log file, preceded by its rotated files.
func (n *node) log(name string) string {
	base := strings.TrimSuffix(name, ".log")
	files, _ := filepath.Glob(filepath.Join(n.spec.Home, "logs", base+"*.log")) // the newest sorts last: "." is after "-"
	var b strings.Builder
	for _, f := range files {
		text, _ := os.ReadFile(f)
		b.Write(text)
	}
	return b.String()
}
