package forward_test

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/service"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// A paused node may have lost its services, so it takes neither commands nor heartbeats.
func TestPausedOwnerExecutesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startNodes(t, "b", "a", "b", "c")
		a, b, c := w.nodes["a"], w.nodes["b"], w.nodes["c"]
		b.paused = true
		if _, err := b.router.Do(t.Context(), key, naming.CreateService{}); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("its own command returns %v, want unavailable", err)
		}
		a.router.Forward(key, []service.Heartbeat{{Addr: instance().Addr(), At: a.clock.Now()}})
		time.AfterFunc(time.Second, func() { w.setOwner("c") })
		if _, err := a.router.Do(t.Context(), key, naming.Register{Instance: instance()}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if len(b.executed) != 0 || len(b.beats) != 0 || len(c.executed) != 1 {
			t.Errorf("it took %d commands and %d heartbeats, and its successor %d commands; want 0, 0 and 1",
				len(b.executed), len(b.beats), len(c.executed))
		}
	})
}

// A command that was on its way while the service moved is executed by the new owner only.
func TestFormerOwnerExecutesNothing(t *testing.T) {
	for _, through := range []string{"a", "b"} {
		synctest.Test(t, func(t *testing.T) {
			w := startNodes(t, "b", "a", "b", "c")
			b, c := w.nodes["b"], w.nodes["c"]
			b.moved = through == "b" // a local command gets as far as the grain
			time.AfterFunc(time.Millisecond/2, func() { w.setOwner("c") })
			_, err := w.nodes[through].router.Do(t.Context(), key, naming.Register{Instance: instance()})
			synctest.Wait()
			if err != nil || len(b.executed) != 0 || len(c.executed) != 1 {
				t.Errorf("through %s: the former owner executed %d commands and the new one %d, want 0 and 1: %v",
					through, len(b.executed), len(c.executed), err)
			}
		})
	}
}

// A second attempt would report that the service is missing, although the first has removed it.
func TestLostRemovalIsNotRepeated(t *testing.T) {
	for _, cmd := range []naming.Command{naming.RemoveService{}, naming.InDataModel{Command: naming.RemoveService{}}} {
		synctest.Test(t, func(t *testing.T) {
			w := startNodes(t, "b", "a", "b")
			a, b := w.nodes["a"], w.nodes["b"]
			w.drop = func(_, _ string, m proto.Message) bool {
				_, isReply := m.(*actorpb.Replies)
				return isReply
			}
			time.AfterFunc(time.Second, func() { a.router.ConnectionLost("b") })
			_, err := a.router.Do(t.Context(), key, cmd)
			synctest.Wait()
			if errdefs.KindOf(err) != errdefs.KindUnavailable || len(b.executed) != 1 {
				t.Errorf("%T was executed %d times, with error %v; want once, and unavailable", cmd, len(b.executed), err)
			}
		})
	}
}
