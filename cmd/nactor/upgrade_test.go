package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/naming/switchover"
	"nactor/test/proctest"
)

// upgrading is a server that tells where an upgrade stands.
type upgrading struct {
	*httptest.Server
	says  atomic.Pointer[switchover.Explanation]
	asked atomic.Int64
}

func startUpgrading(t *testing.T, e switchover.Explanation) *upgrading {
	u := &upgrading{}
	u.says.Store(&e)
	u.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u.asked.Add(1)
		if r.URL.Path != "/nacos/v1/ns/upgrade/ops/explain" {
			http.NotFound(w, r)
			return
		}
		if err := json.NewEncoder(w).Encode(u.says.Load()); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(u.Close)
	return u
}

func (u *upgrading) addr() string { return strings.TrimPrefix(u.URL, "http://") }

func explained(phase switchover.Phase, mode switchover.Mode, members ...switchover.MemberExplanation) switchover.Explanation {
	return switchover.Explanation{State: switchover.State{Mode: mode, Epoch: 1, DoubleWrite: true}, Phase: phase, Members: members}
}

func member(addr, status string, ready bool) switchover.MemberExplanation {
	return switchover.MemberExplanation{Address: addr, Status: status, Ready: &ready}
}

func TestUpgradeStatus(t *testing.T) {
	u := startUpgrading(t, explained(switchover.Waiting, switchover.V1, member("a:1", "alive", true), member("b:1", "failed", true), member("c:1", "alive", false)))
	code, stdout, stderr := runHere("upgrade", "status", "--server", u.addr())
	// The last word of a node that is away is not counted.
	if code != 0 || !strings.Contains(stdout, "  1 of 3 members ready\n") || !strings.Contains(squeeze(stdout), "b:1 - failed - ") {
		t.Error(code, stdout, stderr)
	}
	code, stdout, stderr = runHere("upgrade", "status", "--server", u.addr(), "--json")
	var e switchover.Explanation
	if err := json.Unmarshal([]byte(stdout), &e); code != 0 || err != nil || len(e.Members) != 3 || e.Mode != switchover.V1 {
		t.Error(code, err, stdout, stderr)
	}
	closed := explained(switchover.Closed, switchover.V2, member("a:1", "alive", false))
	u.says.Store(&closed)
	if code, stdout, _ = runHere("upgrade", "status", "--server", u.addr()); code != 0 || strings.Contains(stdout, "ready\n") || !strings.Contains(stdout, "there is nothing to do") {
		t.Error(code, stdout)
	}
}

func TestUpgradeWait(t *testing.T) {
	u := startUpgrading(t, explained(switchover.Switching, switchover.V2, member("a:1", "alive", true)))
	wait := []string{"upgrade", "status", "--server", u.addr(), "--wait", "v2", "--timeout"}
	code, stdout, stderr := runHere(append(wait, "1ms")...)
	if code != exitFailure || !strings.Contains(stderr, "the cluster does not serve by v2 after 1ms") {
		t.Error(code, stdout, stderr)
	}
	done := explained(switchover.Done, switchover.V2, member("a:1", "alive", true))
	before := u.asked.Load()
	go func() {
		for u.asked.Load() < before+2 {
			time.Sleep(time.Millisecond)
		}
		u.says.Store(&done)
	}()
	if code, stdout, stderr = runHere(append(wait, "1m")...); code != 0 || !strings.Contains(stdout, "done") {
		t.Error(code, stdout, stderr)
	}
	u.Close()
	proctest.Eventually(t, time.Minute, "the last error is reported", func() error { // the timeout may interrupt a request
		if code, _, stderr = runHere(append(wait, "300ms")...); code != exitFailure || !strings.Contains(stderr, "connection refused") {
			return fmt.Errorf("exit code %d: %s", code, stderr)
		}
		return nil
	})
}

// The node that was asked may be the one that is being replaced.
func TestAnotherServerIsAsked(t *testing.T) {
	first, other := startUpgrading(t, explained(switchover.Waiting, switchover.V1)), startUpgrading(t, explained(switchover.Done, switchover.V2))
	both := first.addr() + "," + other.addr()
	first.Close()
	if code, stdout, stderr := runHere("upgrade", "status", "--server", both); code != 0 || !strings.Contains(stdout, "done") {
		t.Error(code, stdout, stderr)
	}
	other.Close()
	if code, _, stderr := runHere("upgrade", "status", "--server", both); code != exitFailure || !strings.Contains(stderr, first.addr()) || !strings.Contains(stderr, other.addr()) {
		t.Error(code, stderr)
	}
}

// Who watches an upgrade goes on seeing it while the server that was named is being replaced.
func TestUpgradeWatch(t *testing.T) {
	other := startUpgrading(t, explained(switchover.Done, switchover.V2))
	first := startUpgrading(t, explained(switchover.Waiting, switchover.V1, member(other.addr(), "alive", true)))
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	out := writes(func(text string) {
		if strings.Contains(text, "waits to switch") {
			first.Close()
		}
		if strings.Contains(text, "serves by 2.0") {
			stop()
		}
	})
	if err := watchUpgrade(ctx, out, &target{first.addr()}); err != nil || ctx.Err() != context.Canceled {
		t.Error(err, ctx.Err())
	}
}

// writes is called with each text that is written.
type writes func(string)

func (f writes) Write(b []byte) (int, error) {
	f(string(b))
	return len(b), nil
}
