package replication

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// A partition that matched or was sent is not compared again, however many others differ. Under
// load, each further comparison could see a change in flight and transfer the whole partition.
func TestPartitionsAreComparedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		time.Sleep(compareEvery / 2) // the initial comparisons are over

		large := instance(0)
		large.Metadata = naming.NewMetadata(naming.Pair{Key: "k", Value: strings.Repeat("x", messageSize/4)})
		large.Version = a.time.Next()
		large.HealthTime = large.Version.Time
		missing := map[int]bool{} // partitions that b has not been sent
		for i := range 20 {
			missing[service(i).Partition()] = true
			a.views.Merge(service(i), []naming.Registration{large.Registration()}, replica.FromOwner, a.time.Timestamp)
		}
		var compared []uint32
		n.mu.Lock()
		n.onSend = func(_, _ string, m proto.Message) {
			if k, ok := m.(*actorpb.Known); ok {
				for _, s := range k.Services {
					key, _, err := actorpb.DecodeService(s, 0)
					if err != nil {
						t.Error(err)
					}
					delete(missing, key.Partition())
				}
				compared = k.Partitions // the last part has the final list
			}
		}
		n.mu.Unlock()
		n.dropTo(b.id) // so that there is only one response
		b.compare(true)
		time.Sleep(timeouts.RetryInterval / 2)
		n.mu.Lock()
		defer n.mu.Unlock()
		if len(missing) == 0 {
			t.Fatal("everything fits into one response")
		}
		for p := range naming.Partitions {
			if done := slices.Contains(compared, uint32(p)); done == missing[p] {
				t.Fatalf("partition %d counts as compared: %v; still missing on b: %v", p, done, missing[p])
			}
		}
	})
}

// An exchange ends although each response takes longer than the wait before a resend.
func TestExchangeWithASlowPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		n.mu.Lock()
		n.lag = 600 * time.Millisecond
		n.mu.Unlock()
		a.Exchange()
		time.Sleep(4 * time.Second)
		if !a.SyncedWith("b") {
			t.Error("the exchange has not ended")
		}
	})
}

func TestRoundsResumeAfterABurst(t *testing.T) {
	start := time.Now()
	s := schedule{compared: start, checked: start}
	const burst = 1_000_000
	if s.next(start.Add(compareEvery+time.Second), burst, false) || !s.next(start.Add(2*(compareEvery+time.Second)), burst, false) {
		t.Error("want only the round of the burst put off")
	}
}

// Heavy churn makes the periodic rounds rare, but does not stop them.
func TestRoundsDuringChurn(t *testing.T) {
	for perSecond, want := range map[int]int{10: 6, 2 * heavyChurn: 1} {
		synctest.Test(t, func(t *testing.T) {
			n := connect(t, 0, "a", "b")
			a := n.nodes["a"]
			time.Sleep(2 * timeouts.NewOwnerGrace)
			rounds, key := 0, a.owned()
			n.mu.Lock()
			n.onSend = func(from, _ string, m proto.Message) {
				if d, ok := m.(*actorpb.Digest); ok && from == "a" && !d.Back {
					rounds++
				}
			}
			n.mu.Unlock()
			for range maxCompareGap/time.Second + 1 {
				r := a.publish(key, 0, naming.Healthy, nil)
				a.Publish(key, slices.Repeat([]naming.Registration{r}, perSecond-1), false, "") // a batch counts by its size
				time.Sleep(time.Second)
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			if rounds != want {
				t.Errorf("%d changes per second: %d rounds, want %d", perSecond, rounds, want)
			}
		})
	}
}

// A second copy of a response is no sign of a slow peer, and must not delay the next resend.
func TestDuplicateResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		b := n.nodes["b"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		var response *actorpb.Known
		n.onResponse(func(k *actorpb.Known) { response = k })
		b.Exchange()
		time.Sleep(100 * time.Millisecond)
		n.onResponse(func(*actorpb.Known) {})
		n.dropTo("a")
		b.Exchange()
		for range 10 {
			b.Receive("a", response)
		}
		time.Sleep(100 * time.Millisecond)
		n.dropTo("")
		time.Sleep(2 * timeouts.RetryInterval)
		if !b.SyncedWith("a") {
			t.Error("the lost digest was not resent")
		}
	})
}
