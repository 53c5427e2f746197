//go:build ci || full

package system

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/rollout"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// poller is a 1.x client of app.txt. It exits when it gets the content "crash".
func poller(t *testing.T, server, ip string) {
	send := func(method, path, form string) (md5, body string) {
		req, _ := http.NewRequestWithContext(t.Context(), method, "http://"+server+configs+path, strings.NewReader(form))
		req.Header = http.Header{
			"X-Real-Ip": {ip}, "Long-Pulling-Timeout": {"30000"}, "Content-Type": {"application/x-www-form-urlencoded"},
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return "", ""
		}
		defer resp.Body.Close()
		body, _ = bufio.NewReader(resp.Body).ReadString('\n')
		return resp.Header.Get("Content-MD5"), body
	}
	for {
		md5, content := send(http.MethodGet, "?dataId=app.txt&group=DEFAULT_GROUP", "")
		if md5 == "" || content == "crash" {
			return
		}
		send(http.MethodPost, "/listener", "Listening-Configs=app.txt%02DEFAULT_GROUP%02"+md5+"%01")
	}
}

func awaitListeners(t *testing.T, server string, n int) {
	t.Helper()
	proctest.Eventually(t, proctest.Timeout, "all clients listen", func() bool {
		body := newClient(t, server).must(http.MethodGet, configs+"/listener", url.Values{"dataId": {"app.txt"}, "group": {"DEFAULT_GROUP"}})
		return strings.Count(body, `"127.`) == n
	})
}

func TestRollout(t *testing.T) {
	t.Parallel()
	checkRollout(t, proctest.Start(t, t.TempDir()))
}

func TestRolloutWithDatabase(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	d := databasetest.Start(t, databasetest.MySQL).Create(t, "nacos")
	checkRollout(t, proctest.Start(t, t.TempDir(), d.ServerArgs()...))
}

func checkRollout(t *testing.T, s *proctest.Server) {
	run := cliFor(t, s.Addr)
	run("old", "config put app.txt", 0)
	run("new", "config rollout start app.txt", 8, "no client listens")
	for i := range 5 {
		go poller(t, s.Addr, fmt.Sprint("127.0.1.", i+1))
	}
	awaitListeners(t, s.Addr, 5)
	run("crash", "config rollout start app.txt --steps 1 --tolerance 1s --wait", 9, "rolled-back in step 1: 2 of 2 canaries disconnected")
	run("", "config rollout show "+strings.Fields(run("", "config rollout list", 0))[7], 0, "rolled-back", "-old", "+crash")

	id := strings.Fields(run("new", "config propose app.txt --reason why", 0, "proposed"))[0]
	run("", "config rollout show "+id, 0, "-old", "+new")
	run("", "config rollout approve "+id+" --steps 1:1s,50%:manual --dry-run", 0, "2 of 3")
	run("", "config rollout approve "+id+" --steps 1:1s,50%:manual --wait --timeout 1ms", 10)
	proctest.Eventually(t, proctest.Timeout, "the manual step waits", func() bool {
		return strings.Contains(run("", "config rollout list --open", 0), "paused in step 2")
	})
	run("", "actors --kind rollout", 0, "rollouts", "active")
	run("", "config list", 0, "has a gray release")
	run("", "config gray list app.txt", 0, id)
	run("", "config gray get app.txt", 0, "new")
	run("", "config rollout continue "+id+" --wait", 0, "finished")
	run("", "config rollout abort "+id, 8, "its state is finished")
	run("", "config get app.txt", 0, "new")
	run("", "config gray get app.txt", 7)
}

// fleet is applications on the official Go SDK.
type fleet struct {
	t               *testing.T
	binary, servers string

	mu  sync.Mutex
	got map[string][]string // the contents that each has received, by IP address
}

func (f *fleet) start(ip string) {
	cmd := exec.Command(f.binary, ip, f.servers, f.t.TempDir())
	out, err := cmd.StdoutPipe()
	noError(f.t, cmp.Or(err, cmd.Start()))
	f.t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			f.mu.Lock()
			if slices.Contains([]string{"old", "crash", "sick", "good", ""}, lines.Text()) { // not the SDK's log
				f.got[ip] = slices.Compact(append(f.got[ip], lines.Text()))
			}
			f.mu.Unlock()
		}
	}()
}

// with returns the applications whose contents, joined by spaces, end with a suffix.
func (f *fleet) with(suffix string) (ips []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for ip, got := range f.got {
		if strings.HasSuffix(strings.Join(got, " "), suffix) {
			ips = append(ips, ip)
		}
	}
	return ips
}

// Bad configs reach one or two of twenty applications. A good one reaches all, although the driving node is
// killed at each step.
func TestRolloutInCluster(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	f := &fleet{t: t, binary: filepath.Join(t.TempDir(), "app"), got: map[string][]string{}}
	proctest.Require(t, exec.Command("go", "build", "-C", "../harness/clienttest/gosdk2", "-o", f.binary, "./app").Run())
	nodes := proctest.StartCluster(t, 3, "--set", "nactor.check.this-host=true")
	f.servers = nodes[0].Addr + "," + nodes[1].Addr + "," + nodes[2].Addr
	run := cliFor(t, f.servers)
	run("old", "config put app.txt", 0)
	for range 20 {
		f.start(proctest.Host())
	}
	const start = "config rollout start app.txt --health-path /health --bake 8s "
	await := func(suffix string, n int) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, fmt.Sprint(n, " applications got: ", suffix), func() bool { return len(f.with(suffix)) == n })
	}

	awaitListeners(t, nodes[0].Addr, 20)
	began := time.Now()
	run("crash", start+"--wait", 9, "rolled-back in step 1", "disconnected")
	await("old crash", 2)
	for _, ip := range f.with("old crash") {
		f.start(ip)
	}
	await("old crash old", 2)
	t.Logf("the applications that crashed have the old content again after %v", time.Since(began))

	awaitListeners(t, nodes[0].Addr, 20)
	began = time.Now()
	run("sick", start+"--wait", 9, "rolled-back in step 1", "status 503")
	await("old sick old", 1)
	t.Logf("the application that failed its health URL has the old content again after %v", time.Since(began))

	began = time.Now()
	run("good", start, 0)
	for step := 1; step <= 3; step++ {
		var actors struct{ Actors []struct{ Node string } }
		proctest.Eventually(t, 2*proctest.Timeout, fmt.Sprint("step ", step), func() error {
			var list []rollout.Status
			noError(t, json.Unmarshal([]byte(run("", "config rollout list --json", 0)), &list))
			if list[0].Step < step {
				return fmt.Errorf("%+v: %v", list[0], list[0].Reason)
			}
			return nil
		})
		body := newClient(t, nodes[0].Addr).must(http.MethodGet, "/nacos/v1/core/ops/actors", url.Values{"kind": {"rollout"}})
		noError(t, json.Unmarshal([]byte(body), &struct{ Data any }{&actors}))
		if len(actors.Actors) != 1 {
			t.Fatalf("the drivers: %s", body)
		}
		driver := slices.IndexFunc(nodes, func(n *proctest.Server) bool { return n.Addr == actors.Actors[0].Node })
		nodes[driver].Kill()
		nodes[driver] = nodes[driver].Restart()
	}
	proctest.Eventually(t, 2*proctest.Timeout, "it finishes", func() bool {
		return strings.Contains(run("", "config rollout list", 0), "finished")
	})
	await("good", 20)
	t.Logf("all have the good content after %v", time.Since(began))
	f.mu.Lock()
	defer f.mu.Unlock()
	bad := 0
	for ip, got := range f.got {
		bad += strings.Count(strings.Join(got, " "), "crash") + strings.Count(strings.Join(got, " "), "sick")
		if slices.Index(got, "good") != len(got)-1 {
			t.Errorf("%s went back: %q", ip, got)
		}
	}
	if bad != 3 {
		t.Errorf("bad content was received %d times: %q", bad, f.got)
	}
}
