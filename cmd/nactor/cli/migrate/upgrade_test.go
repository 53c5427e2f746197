package migrate

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
	"nactor/internal/naming/switchover"
	"nactor/internal/sys/network"
	"nactor/test/harness/simnet"
)

func TestMain(m *testing.M) { clitest.Main(m) }

var runCLI = clitest.Runner(UpgradeCommand)

// statusServer is a fake server that reports an upgrade status.
type statusServer struct {
	*httptest.Server
	status   atomic.Pointer[switchover.Explanation]
	requests atomic.Int64
}

func startStatusServer(t *testing.T, e switchover.Explanation) *statusServer {
	u := &statusServer{}
	u.status.Store(&e)
	u.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u.requests.Add(1)
		if r.URL.Path != "/nacos/v1/ns/upgrade/ops/explain" {
			http.NotFound(w, r)
			return
		}
		if err := json.NewEncoder(w).Encode(u.status.Load()); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(u.Close)
	return u
}

func (u *statusServer) addr() string { return strings.TrimPrefix(u.URL, "http://") }

func upgradeStatus(phase switchover.Phase, mode switchover.Mode, members ...switchover.MemberExplanation) switchover.Explanation {
	e := switchover.Explanation{State: switchover.State{Mode: mode, Epoch: 1, DoubleWrite: true}, Phase: phase, Members: members}
	e.Progress = e.Assess(switchover.Evidence{})
	return e
}

func member(addr, status string, ready bool) switchover.MemberExplanation {
	return switchover.MemberExplanation{ID: addr, Address: addr, Version: "2.0.3", Status: status, Ready: &ready}
}

// Both commands name the instances that the switch would hide.
func TestLossIsPrinted(t *testing.T) {
	loss := switchover.Loss{Instances: 1, Blocking: 1, Twins: []switchover.LostTwins{{Service: "public##G@@ledger", Hidden: []string{"west"}, Blocking: true}}}
	status := upgradeStatus(switchover.Waiting, switchover.V1)
	status.Loss = loss
	responses := map[string]any{"GET /nacos/v1/ns/upgrade/ops/explain": status, "PUT /nacos/v1/ns/upgrade/ops/accept-loss": loss}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := json.NewEncoder(w).Encode(responses[r.Method+" "+r.URL.Path]); err != nil {
			t.Error(err)
		}
	}))
	defer s.Close()
	for _, command := range []string{"status", "accept-loss"} {
		if code, stdout, stderr := runCLI("upgrade", command, "--server", s.URL); code != 0 || !strings.Contains(stdout, "G@@ledger") {
			t.Errorf("%s: exit code %d\n%s%s", command, code, stdout, stderr)
		}
	}
}

func TestUpgradeStatus(t *testing.T) {
	u := startStatusServer(t, upgradeStatus(switchover.Waiting, switchover.V1, member("a:1", "alive", true), member("b:1", "failed", true), member("c:1", "alive", false)))
	code, stdout, stderr := runCLI("upgrade", "status", "--server", u.addr())
	// The last vote of a failed node is not counted.
	if code != 0 || !strings.Contains(stdout, "[>] all nodes vote") || !strings.Contains(clitest.Squeeze(stdout), "b:1 2.0.3 failed yes unknown none ") {
		t.Error(code, stdout, stderr)
	}
	code, stdout, stderr = runCLI("upgrade", "status", "--server", u.addr(), "--json")
	var e switchover.Explanation
	if err := json.Unmarshal([]byte(stdout), &e); code != 0 || err != nil || len(e.Members) != 3 || e.Mode != switchover.V1 {
		t.Error(code, err, stdout, stderr)
	}
	closed := upgradeStatus(switchover.Closed, switchover.V2, member("a:1", "alive", false))
	u.status.Store(&closed)
	code, stdout, _ = runCLI("upgrade", "status", "--server", u.addr())
	if code != 0 || strings.Contains(stdout, "replaced\n") || !strings.Contains(stdout, "there is nothing to do") {
		t.Error(code, stdout)
	}
}

func TestUpgradeWait(t *testing.T) {
	u := startStatusServer(t, upgradeStatus(switchover.Switching, switchover.V2, member("a:1", "alive", true)))
	wait := []string{"upgrade", "status", "--server", u.addr(), "--wait", "v2", "--timeout"}
	code, stdout, stderr := runCLI(append(wait, "1ms")...)
	if code != exit.Failure || !strings.Contains(stderr, "the cluster is not in mode v2 after 1ms") {
		t.Error(code, stdout, stderr)
	}
	done := upgradeStatus(switchover.Done, switchover.V2, member("a:1", "alive", true))
	before := u.requests.Load()
	go func() {
		for u.requests.Load() < before+2 {
			time.Sleep(time.Millisecond)
		}
		u.status.Store(&done)
	}()
	code, stdout, stderr = runCLI(append(wait, "1m")...)
	if code != 0 || !strings.Contains(stdout, "done") {
		t.Error(code, stdout, stderr)
	}
}

// A timeout that interrupts a poll does not hide why the one before it failed.
func TestUpgradeWaitReportsTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := simnet.New(1)
		sim.Delay(10*time.Millisecond, 0)
		server := sim.Boot("server").IP() + ":8848" // nothing listens
		root := &cobra.Command{Use: "nactor"}
		root.AddCommand(UpgradeCommand())
		root.SetContext(network.With(t.Context(), sim.Boot("operator").Network()))
		timeout := waitInterval + time.Millisecond
		var out strings.Builder
		code := cli.Run(root, []string{"upgrade", "status", "--server", server, "--wait", "v2", "--timeout", timeout.String()}, &out, &out)
		if code != exit.Failure || !strings.Contains(out.String(), "connection refused") {
			t.Errorf("got exit code %d and %q, want a refused connection", code, &out)
		}
		time.Sleep(time.Second) // the interrupted dial ends
	})
}

// The first server may be the node that is being replaced.
func TestServerFailover(t *testing.T) {
	first, other := startStatusServer(t, upgradeStatus(switchover.Waiting, switchover.V1)), startStatusServer(t, upgradeStatus(switchover.Done, switchover.V2))
	both := first.addr() + "," + other.addr()
	first.Close()
	if code, stdout, stderr := runCLI("upgrade", "status", "--server", both); code != 0 || !strings.Contains(stdout, "done") {
		t.Error(code, stdout, stderr)
	}
	other.Close()
	if code, _, stderr := runCLI("upgrade", "status", "--server", both); code != exit.Failure || !strings.Contains(stderr, first.addr()) || !strings.Contains(stderr, other.addr()) {
		t.Error(code, stderr)
	}
}

// --watch keeps working while the server given with --server is being replaced.
func TestUpgradeWatch(t *testing.T) {
	other := startStatusServer(t, upgradeStatus(switchover.Done, switchover.V2))
	first := startStatusServer(t, upgradeStatus(switchover.Waiting, switchover.V1, member(other.addr(), "alive", true)))
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	out := writerFunc(func(text string) {
		if strings.Contains(text, "waiting to switch") {
			first.Close()
		}
		if strings.Contains(text, "running in 2.0 mode") {
			stop()
		}
	})
	if err := watchUpgrade(ctx, out, &cli.Target{Server: first.addr()}); err != nil || ctx.Err() != context.Canceled {
		t.Error(err, ctx.Err())
	}
}

// writerFunc is an io.Writer that passes each write to a function.
type writerFunc func(string)

func (f writerFunc) Write(b []byte) (int, error) {
	f(string(b))
	return len(b), nil
}
