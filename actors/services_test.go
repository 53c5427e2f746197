package actors_test

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorstest"
	"nactor/actors/clock"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

var key = naming.Key{Namespace: "n", Group: "g", Name: "s"}

func instance(i int, ephemeral bool) *naming.Instance {
	return &naming.Instance{
		IP: fmt.Sprintf("10.0.%d.%d", i/250, i%250), Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral,
	}
}

// offsetClock is a clock that can be advanced.
type offsetClock struct {
	clock.Clock
	ahead atomic.Int64
}

func (m *offsetClock) Now() naming.Instant { return m.Clock.Now() + naming.Instant(m.ahead.Load()) }

// stoppedClock keeps real time out of the checks at 100 ms before a timeout.
type stoppedClock naming.Instant

func (c stoppedClock) Now() naming.Instant { return naming.Instant(c) }

func TestConformance(t *testing.T) {
	for layout, model := range map[naming.Layout]namingtest.Model{{Serves: naming.V1}: namingtest.V1, {Serves: naming.V2}: namingtest.V2} {
		t.Run(layout.Serves.String(), func(t *testing.T) {
			m := &offsetClock{Clock: stoppedClock(clock.New().Now())}
			n := actorstest.Start(t, actors.Config{InitialLayout: layout, Clock: m}, nil)
			advance := func(d time.Duration) {
				m.ahead.Add(int64(d))
				active := n.Host.List("", nil)
				for _, a := range active {
					k, _ := naming.ParseIdentity(a.Identity)
					if _, err := n.Do(t.Context(), k, naming.Tick{}); err != nil {
						t.Error(err)
					}
				}
			}
			namingtest.Run(t, model, func(*testing.T) namingtest.Rig {
				return namingtest.Rig{Registry: n, Reader: n.Views, Advance: advance}
			})
		})
	}
}

// timeoutStore is a store whose writes time out but may still be applied.
type timeoutStore struct {
	late []naming.Record
}

func (s *timeoutStore) Commit(batch []naming.Record, done func(error)) {
	s.late = append(s.late, batch...)
	done(errdefs.Unavailable("the store did not respond in time"))
}

// A write that timed out but is applied later becomes visible, and the grain sees it.
func TestLateWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &timeoutStore{}
		n := actorstest.Start(t, actors.Config{Store: s}, nil)
		in := instance(1, false)
		if _, err := n.Do(t.Context(), key, naming.Register{Instance: in}); errdefs.KindOf(err) != errdefs.KindUnavailable ||
			n.Listed(key, in.Addr()) != nil {
			t.Fatalf("%v, listed: %v", err, n.Listed(key, in.Addr()))
		}
		if _, err := n.Do(t.Context(), key, naming.Register{Instance: instance(2, true)}); err != nil {
			t.Fatal(err)
		}
		n.Applied(s.late, true)
		if n.Listed(key, in.Addr()) == nil || n.Listed(key, instance(2, true).Addr()) == nil {
			t.Error("want both instances listed")
		}
		synctest.Wait()
		s.late = nil
		if _, err := n.Do(t.Context(), key, naming.Deregister{Addr: in.Addr()}); err == nil || len(s.late) != 1 || !s.late[0].Delete {
			t.Errorf("the grain did not see the late write: %v, %v", err, s.late)
		}
	})
}

// stuckStore is a store that never responds.
type stuckStore struct{}

func (stuckStore) Commit([]naming.Record, func(error)) {}

// A service may still be hosted here after another node has become its owner. Heartbeats go to that
// node now, so this one must not time out the instances.
func TestOnlyTheOwnerChecksHealth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := actorstest.Start(t, actors.Config{Store: stuckStore{}}, func(string, string, proto.Message) {})
		n.SetTopology(actorstest.OwnedBy("a"))
		time.Sleep(5 * time.Second)
		in := instance(1, true)
		if _, err := n.Do(t.Context(), key, naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
		go n.Do(t.Context(), key, naming.Register{Instance: instance(2, false)})
		synctest.Wait()
		n.SetTopology(actorstest.OwnedBy("b", "b"))
		time.Sleep(naming.DefaultBeatTimeout + time.Second)
		if listed := n.Listed(key, in.Addr()); listed == nil || !listed.Healthy {
			t.Errorf("listed as %v", listed)
		}
	})
}

// Registering the ten thousandth instance of a service costs as much as the first. The cost is
// measured in allocations, because time depends on the machine's load.
func TestFillingAServiceTakesLinearTime(t *testing.T) {
	n := actorstest.Start(t, actors.Config{}, nil)
	const all, step = 10_000, 1000
	var at [all/step + 1]runtime.MemStats
	for i := range all {
		if i%step == 0 {
			runtime.ReadMemStats(&at[i/step])
		}
		if _, err := n.Do(t.Context(), key, naming.Register{Instance: instance(i, false)}); err != nil {
			t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&at[all/step])
	first, last := at[1].Mallocs-at[0].Mallocs, at[all/step].Mallocs-at[all/step-1].Mallocs
	if last > 3*first {
		t.Errorf("the first %d instances take %d allocations, the last %d", step, first, last)
	}
}
