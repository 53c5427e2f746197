package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// Awaited changes are sent and acknowledged immediately, one by one. Others are batched, and
// acknowledged together before they would be resent.
func TestDelayedAcks(t *testing.T) {
	for awaited, want := range map[bool]int{true: 10, false: 1} {
		synctest.Test(t, func(t *testing.T) {
			n := connect(t, 0, "a", "b")
			a := n.nodes["a"]
			time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second)
			sent, acks, started := 0, 0, time.Now()
			n.mu.Lock()
			n.onSend = func(from, _ string, m proto.Message) {
				switch m := m.(type) {
				case *actorpb.Changes:
					if from == "a" && m.To >= m.From {
						sent++
					}
				case *actorpb.Merged:
					if from == "b" && m.To >= m.From {
						acks++
					}
				}
			}
			n.mu.Unlock()
			var done func()
			if awaited {
				done = func() {}
			}
			for i := range 10 {
				a.publish(a.owned(), i, naming.Healthy, done)
				time.Sleep(batchDelay * 9 / 20) // over a round trip, and about two for each batch
			}
			for !a.Idle() {
				time.Sleep(time.Millisecond)
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			if d := time.Since(started); (sent == 10) != awaited || acks > want+1 || acks < want || d > 200*time.Millisecond {
				t.Errorf("awaited %v: %d messages, %d acks in %v", awaited, sent, acks, d)
			}
		})
	}
}

// A caller waits for one of two nodes. The other gets the change with the next batch, and
// acknowledges immediately if the first has not.
func TestOneNodeGetsAChangeFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b", "c")
		a := n.nodes["a"]
		time.Sleep(compareEvery + timeouts.NewOwnerGrace + time.Second)
		for i, unreachable := range []string{"", "b"} {
			n.dropTo(unreachable)
			started := time.Now()
			done := make(chan time.Duration, 1)
			a.publish(a.owned(), i, naming.Healthy, func() { done <- time.Since(started) })
			want := 2 * time.Millisecond // one round trip
			if unreachable != "" {
				want += batchDelay
			}
			if d := <-done; d != want {
				t.Errorf("with %q unreachable, it takes %v until another node has a change, not %v", unreachable, d, want)
			}
			time.Sleep(batchDelay + time.Millisecond)
			if _, ok := n.nodes["c"].views.Lookup(a.owned(), instance(i).Addr()); !ok {
				t.Errorf("with %q unreachable, c lacks the change", unreachable)
			}
		}
	})
}
