package actors_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorpb"
	"nactor/actors/actorstest"
	"nactor/actors/clock"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// A node that was paused executes no queued command and accepts no heartbeat from that time, until
// it has released its partitions and rejoined.
func TestPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := &offsetClock{Clock: clock.New()}
		steady := clock.NewSteady(base)
		observe := time.NewTicker(clock.ObserveEvery)
		defer observe.Stop()
		done := make(chan struct{})
		defer close(done)
		go func() {
			for {
				select {
				case <-observe.C:
					steady.Observe()
				case <-done:
					return
				}
			}
		}()
		pauses := make(chan time.Duration, 1)
		var acked, forwarded atomic.Int64
		n := actorstest.Start(t, actors.Config{Clock: steady, OnPause: func(d time.Duration) bool {
			pauses <- d
			return true
		}}, func(_, _ string, m proto.Message) {
			switch m := m.(type) {
			case *actorpb.BeatsTaken:
				acked.Add(1)
			case *actorpb.Beats:
				forwarded.Add(int64(len(m.Services)))
			}
		})
		n.SetTopology(actorstest.OwnedBy("a", "b"))
		time.Sleep(time.Second)
		in := instance(1, true)
		if _, err := n.Do(t.Context(), key, naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}

		const pause = 10 * time.Second
		base.ahead.Add(int64(pause))
		if _, err := n.Do(t.Context(), key, naming.Register{Instance: instance(2, true)}); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("a queued request returned %v", err)
		}
		beats := &actorpb.Beats{
			Id: 1, Services: []*actorpb.ServiceBeats{{Key: actorpb.FromKey(key), Addrs: []*actorpb.Addr{actorpb.FromAddr(in.Addr())}}},
		}
		n.Inboxes(nil)["command"]("b", beats)
		if acked.Load() != 1 {
			t.Error("heartbeats are not acknowledged, so they would be resent")
		}
		if d := <-pauses; d < pause || d > pause+time.Second {
			t.Errorf("stalled for %v, want %v", d, pause)
		}
		time.Sleep(time.Second)
		if _, err := n.Do(t.Context(), key, naming.Beat{Addr: in.Addr()}); err == nil {
			t.Error("serves again before releasing its partitions")
		}
		others := func() ([]string, bool) { return nil, true }
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if n.AwaitSync(soon, others) == nil {
			t.Error("in sync before releasing its partitions")
		}
		n.SetTopology(actorstest.OwnedBy("b", "b"))
		if err := n.AwaitSync(t.Context(), others); err != nil {
			t.Error(err)
		}
		if forwarded.Load() != 0 {
			t.Error("forwards heartbeats from before the stall")
		}
		if _, err := n.Do(t.Context(), key, naming.Beat{Addr: in.Addr()}); err != nil {
			t.Errorf("does not serve after rejoining: %v", err)
		}
	})
}

// A short pause has no effect.
func TestShortPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := &offsetClock{Clock: clock.New()}
		n := actorstest.Start(t, actors.Config{Clock: clock.NewSteady(base), OnPause: func(time.Duration) bool {
			t.Error("rejoins after a short pause")
			return false
		}}, func(string, string, proto.Message) {})
		n.SetTopology(actorstest.OwnedBy("a"))
		base.ahead.Add(int64(timeouts.MaxPause - clock.ObserveEvery))
		if _, err := n.Do(t.Context(), key, naming.Register{Instance: instance(1, true)}); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
	})
}
