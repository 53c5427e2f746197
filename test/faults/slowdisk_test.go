//go:build (ci || full) && linux

package faults

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// yieldLimit is the time from the stall of a disk until its node is unready and another one leads.
const yieldLimit = 10 * time.Second

// stallDisk delays each fsync of a node. It returns how long it took until the node was unready for that
// reason, and until each other node had accepted a persistent write.
func (r *run) stallDisk(victim *node, delay string) (unready, writable interval, repair func()) {
	r.t.Helper()
	// Until it yields, the node serves from a store that lags.
	endLag := r.history.Begin(loadtest.NetworkFault{Side: map[int]int{victim.id: 1}, Settle: loadtest.ListedAfter})
	began, repair := time.Now(), victim.delaySyncs(delay)
	proctest.Eventually(r.t, proctest.Timeout, "the node is unready and reports why", func() error {
		err := victim.api.Do("GET", "/v1/console/health/readiness", nil, time.Second, nil)
		if !strings.Contains(fmt.Sprint(err), "has a disk that hangs") {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})
	endLag()
	unready = since(began)
	for _, n := range r.except(victim) {
		in := r.history.NewInstance(r.load.Services, true)
		proctest.Eventually(r.t, proctest.Timeout, "a persistent registration", func() bool {
			return r.load.Attempt(in, loadtest.Register, n.api.Endpoint) == loadtest.Acked
		})
	}
	return unready, since(began), repair
}

func (r *run) withinYieldLimit(unready, writable []interval) {
	r.t.Helper()
	r.within("disk stalled → unready", yieldLimit, unready...)
	r.within("disk stalled → persistent writes through the others", yieldLimit, writable...)
}

func requireStrace(t *testing.T) {
	if out, err := exec.Command("strace", "-qq", "-o", "/dev/null", "true").CombinedOutput(); err != nil {
		proctest.Require(t, fmt.Errorf("trace a process with strace: %w: %s", err, out))
	}
}

// delaySyncs delays each fsync of the process. The function that it returns ends that, and waits until
// the node is ready.
func (n *node) delaySyncs(delay string) (repair func()) {
	t := n.c.t
	n.c.history.NodeDown(n.id, false)
	n.up = false
	strace := exec.CommandContext(t.Context(), "strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
		"-e", "inject=fsync,fdatasync:delay_enter="+delay, "-p", strconv.Itoa(n.server.Pid()))
	if err := strace.Start(); err != nil {
		t.Fatal(err)
	}
	return func() {
		// The kernel detaches a killed tracer, and the delayed calls go on.
		if err := strace.Process.Kill(); err != nil || !errors.As(strace.Wait(), new(*exec.ExitError)) {
			t.Errorf("end strace: %v", err)
		}
		n.awaitReady()
	}
}
