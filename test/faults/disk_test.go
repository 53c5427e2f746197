//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
)

// F7: an fsync fails on one node. It exits at once, acknowledges nothing after the fault, and
// restarts with everything it acknowledged before.
func TestFailedSync(t *testing.T) {
	const fault = "F7 EIO on fdatasync"
	long(t)
	requireStrace(t)
	p := defaultPlan
	p.PersistentInstances, p.PersistentLife = 100, [2]loadtest.Seconds{0.5, 3}
	r := beginRun(t, fault, loopback{}, 3, p)
	var exits []interval
	wrong := 0
	for i := range 3 {
		r.awaitMembers()
		victim := r.nodes[i%3]
		victim.stop()
		trace := filepath.Join(r.dir, fmt.Sprintf("strace%d", i))
		originalPrefix := victim.spec.Prefix
		// With -D the started process is the server, and the tracer is its grandchild.
		victim.spec.Prefix = []string{"strace", "-D", "-f", "-qq", "--seccomp-bpf", "-ttt", "-o", trace,
			"-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EIO:when=" + strconv.Itoa(15+10*i)}
		victim.launch() // it may be unavailable from now on
		select {
		case <-victim.server.Ended():
		case <-time.After(time.Minute):
			t.Errorf("no fdatasync failed, or the node is still running\n%s", victim.tail("naming-raft.log", 2000))
			victim.server.Kill()
		}
		exitedAt := time.Now()
		if code := victim.server.Wait(time.Second); code != exitStorage {
			t.Errorf("exit code %d, want %d\n%s", code, exitStorage, victim.server.Output())
			wrong++
		}
		if at := firstInjection(t, trace); !at.IsZero() {
			exits = append(exits, interval{at, exitedAt})
		}
		victim.spec.Prefix = originalPrefix
		victim.launch()
		victim.awaitReady()
		r.runLoad(2 * time.Second)
	}
	r.within("fdatasync failed → process exited", time.Second, exits...)
	r.expect(wrong == 0, "exits with a code other than 5", fmt.Sprint(wrong), "0")
	r.end()
}

// exitStorage is the exit code after a failed write.
const exitStorage = 5

var injectedLine = regexp.MustCompile(`(?m)^\d+ +(\d+)\.(\d{6}) .*\(INJECTED\)`)

// firstInjection returns when strace first made a call fail.
func firstInjection(t *testing.T, trace string) time.Time {
	text, err := os.ReadFile(trace)
	if err != nil {
		t.Fatal(err)
	}
	m := injectedLine.FindStringSubmatch(string(text))
	if m == nil {
		t.Errorf("no injected fault in\n%s", lastLines(string(text), 5))
		return time.Time{}
	}
	sec, _ := strconv.ParseInt(m[1], 10, 64)
	micro, _ := strconv.ParseInt(m[2], 10, 64)
	return time.Unix(sec, micro*1000)
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
