package query_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/actorstest"
	"nactor/actors/query"
)

// runner is an actor that calls the functions that it is sent.
type runner struct{}

func (runner) Receive(ctx actor.Context) {
	if f, ok := ctx.Message().(func()); ok {
		f()
	}
}

func TestMeter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := actorstest.System(t).Root
		var m query.Meter
		pid := root.Spawn(m.Props(func() actor.Actor { return runner{} }))
		want := func(when string, mailbox int64, handled, restarts uint64, idle time.Duration) {
			t.Helper()
			synctest.Wait()
			if a := m.Read("x", pid); a.PID != pid.Id || a.Mailbox != mailbox || a.Handled != handled || a.Restarts != restarts || a.Idle != idle {
				t.Errorf("%s: %+v", when, a)
			}
		}
		root.Send(pid, &struct{ query.Inspection }{})
		want("inspected", 0, 0, 0, -1)

		stuck := make(chan struct{})
		root.Send(pid, func() { <-stuck })
		root.Send(pid, func() { panic("a bug") })
		root.Send(pid, func() {})
		time.Sleep(time.Second)
		want("stuck", 3, 1, 0, time.Second)

		close(stuck)
		want("restarted", 0, 3, 1, 0)
	})
}
