package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/internal/naming"
)

// Awaited changes are sent and acknowledged immediately, one by one. Others are batched, and
// acknowledged together before they would be resent.
func TestDelayedAcks(t *testing.T) {
	for awaited, want := range map[bool]int{true: 10, false: 1} {
		synctest.Test(t, func(t *testing.T) {
			n := connect(t, 0, "a", "b")
			a := n.nodes["a"]
			time.Sleep(compareEvery + clock.HandoverGrace + time.Second)
			sent, answers, began := 0, 0, time.Now()
			n.mu.Lock()
			n.seen = func(from, _ string, m proto.Message) {
				switch m := m.(type) {
				case *actorpb.Changes:
					if from == "a" && m.To >= m.From {
						sent++
					}
				case *actorpb.Merged:
					if from == "b" && m.To >= m.From {
						answers++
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
				time.Sleep(batchDelay - time.Millisecond) // not as long: which came first would be chance
			}
			for !a.Idle() {
				time.Sleep(time.Millisecond)
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			if d := time.Since(began); (sent == 10) != awaited || answers > want+1 || answers < want || d > 200*time.Millisecond {
				t.Errorf("awaited %v: %d messages, %d answers in %v", awaited, sent, answers, d)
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
		time.Sleep(compareEvery + clock.HandoverGrace + time.Second)
		for i, deaf := range []string{"", "b"} {
			n.dropTo(deaf)
			begun := time.Now()
			done := make(chan time.Duration, 1)
			a.publish(a.owned(), i, naming.Healthy, func() { done <- time.Since(begun) })
			want := 2 * time.Millisecond // there and back
			if deaf != "" {
				want += batchDelay
			}
			if d := <-done; d != want {
				t.Errorf("with %q deaf it takes %v until another node has a change, not %v", deaf, d, want)
			}
			time.Sleep(batchDelay + time.Millisecond)
			if _, ok := n.nodes["c"].views.Lookup(a.owned(), instance(i).Addr()); !ok {
				t.Errorf("with %q deaf c is not told", deaf)
			}
		}
	})
}
