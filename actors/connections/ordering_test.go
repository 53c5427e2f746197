package connections

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
)

func mustPublish(t *testing.T, c naming.Connection, instances ...*naming.Instance) {
	t.Helper()
	if err := c.Publish(t.Context(), key(1), instances); err != nil {
		t.Errorf("publish: %v", err)
	}
}

// The repair of an old connection's publication does not undo what the client has published since.
func TestRepairDoesNotOutrankLaterRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t)
		mustPublish(t, n.connect("old"), instance(1), instance(2))
		time.Sleep(time.Second)
		changed := instance(1)
		changed.Weight = 5
		mustPublish(t, n.connect("new"), changed)
		n.end(t, "old")
		time.Sleep(2 * verifyEvery)
		if n.listed(2) == nil {
			t.Fatal("the old connection's publication was not repaired")
		}
		if got := n.listed(1); got == nil || got.Weight != changed.Weight {
			t.Errorf("listed %+v, want the later request's weight %v", got, changed.Weight)
		}
	})
}

// What a client does while its registration is in flight takes effect right after it.
func TestChangeDuringRegistration(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*testing.T, naming.Connection)
		want   [2]bool // whether instances 1 and 2 are listed
	}{
		"replace":  {func(t *testing.T, c naming.Connection) { mustPublish(t, c, instance(2)) }, [2]bool{false, true}},
		"repeat":   {func(t *testing.T, c naming.Connection) { mustPublish(t, c, instance(1)) }, [2]bool{true, false}},
		"withdraw": {func(t *testing.T, c naming.Connection) { mustPublish(t, c) }, [2]bool{}},
		"close":    {func(_ *testing.T, c naming.Connection) { c.Close(); time.Sleep(2100 * time.Millisecond) }, [2]bool{}},
		"detach":   {func(_ *testing.T, c naming.Connection) { c.Detach(); time.Sleep(2100 * time.Millisecond) }, [2]bool{true, false}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := start(t)
				n.registry.slow.Store(true)
				conn := n.connect("c1")
				var first sync.WaitGroup
				defer first.Wait()
				first.Go(func() { mustPublish(t, conn, instance(1)) })
				synctest.Wait()
				tt.change(t, conn)
				if got := [2]bool{n.listed(1) != nil, n.listed(2) != nil}; got != tt.want {
					t.Errorf("instances 1 and 2 are listed: %v, want %v", got, tt.want)
				}
			})
		})
	}
}

// A request that repeats the previous one is executed if the registry has lost that.
func TestRepeatedRequestRestoresInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t)
		conn := n.connect("c1")
		mustPublish(t, conn, instance(1))
		n.end(t, "c1")
		mustPublish(t, conn, instance(1))
		if n.listed(1) == nil {
			t.Error("the request was acknowledged, but the instance is not listed")
		}
	})
}

// A client that has been silent for long may be dead, even if no tombstone says so.
func TestSilentClientIsNotRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t)
		mustPublish(t, n.Connect(naming.ConnectionInfo{ID: "silent", Idle: func() time.Duration { return maxIdle }}), instance(1))
		mustPublish(t, n.Connect(naming.ConnectionInfo{ID: "live", Idle: func() time.Duration { return 5 * time.Second }}), instance(2))
		n.Views.Clear()
		n.Views.Resume()
		time.Sleep(2 * verifyEvery)
		if silent, live := n.listed(1) != nil, n.listed(2) != nil; silent || !live {
			t.Errorf("the silent client is listed: %t, the live one: %t; want only the live one", silent, live)
		}
	})
}

// The removal at a close is retried, although the connection's actor is gone.
func TestFailedRemovalIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const twoSweeps = 2 * sweepEvery * verifyEvery
		n := start(t)
		conn := n.connect("c1")
		mustPublish(t, conn, instance(1), instance(2))
		time.Sleep(twoSweeps)
		n.registry.failing.Store(true)
		conn.Close()
		time.Sleep(twoSweeps)
		n.registry.failing.Store(false)
		time.Sleep(twoSweeps)
		if got := n.Views.Counts().Instances; got != 0 {
			t.Errorf("%d instances of a closed connection are listed, want none", got)
		}
	})
}
