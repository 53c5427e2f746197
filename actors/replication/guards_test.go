package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/internal/naming"
)

// A message that a partition has delayed may have instances whose tombstones are gone by now.
func TestDelayedMessageIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := connect(t, 1, "a").nodes["a"]
		r := a.publish(service(0), 1, naming.Healthy, nil)
		services := 0
		for _, message := range []func([][]byte, uint64) proto.Message{
			func(s [][]byte, at uint64) proto.Message { return &actorpb.Changes{Services: s, Time: at} },
			func(s [][]byte, at uint64) proto.Message { return &actorpb.Merged{Services: s, Time: at} },
			func(s [][]byte, at uint64) proto.Message { return &actorpb.Known{Services: s, Time: at} },
		} {
			for age, want := range map[time.Duration]bool{maxTransit / 2: true, 2 * maxTransit: false} {
				services++
				key := service(services)
				encoded := actorpb.EncodeService(key, []naming.Registration{r}, a.cfg.Clock.Now())
				m := message([][]byte{encoded}, a.time.Now()-uint64(age))
				a.Receive("b", m)
				if got := a.views.View(key) != nil; got != want {
					t.Errorf("%T after %v in transit is merged: %t, want %t", m, age, got, want)
				}
			}
		}
	})
}

// Sequence numbers start over with each process, so an acknowledgement for an earlier one proves nothing.
func TestAckForEarlierProcessIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 1, "a", "b")
		a := n.nodes["a"]
		time.Sleep(time.Second)
		n.dropTo("b")
		acknowledged := make(chan struct{}, 1)
		a.publish(a.owned(), 1, naming.Healthy, func() { acknowledged <- struct{}{} })
		synctest.Wait()
		for _, process := range []uint64{a.process - 1, a.process} {
			a.Receive("b", &actorpb.Merged{Process: process, From: 1, To: a.feed.last(), Time: a.time.Now()})
			synctest.Wait()
			if got, want := len(acknowledged) > 0, process == a.process; got != want {
				t.Errorf("the write is acknowledged: %t, want %t", got, want)
			}
		}
	})
}

// After a partition, b can take a for the owner again while a still suspects b, and so has not synced with it.
func TestTimeoutsDoNotSpreadToSuspect(t *testing.T) {
	for suspect, want := range map[bool]naming.Health{true: naming.Healthy, false: naming.Unhealthy} {
		synctest.Test(t, func(t *testing.T) {
			n := connect(t, 1, "a", "b")
			a, b := n.nodes["a"], n.nodes["b"]
			key := a.owned()
			r := a.publish(key, 1, naming.Healthy, nil)
			time.Sleep(time.Minute)

			a.SetPeers([]Peer{{ID: "b", Process: "b1", Suspect: suspect}}, false)
			r.Health = naming.Unhealthy
			r.HealthTime = a.time.Timestamp()
			merged := a.views.Merge(key, []naming.Registration{r}, replica.FromOwner, a.time.Timestamp)
			a.Publish(key, merged.Applied, false, "")
			b.Exchange()
			time.Sleep(time.Second)
			if got, _ := b.views.Lookup(key, r.Addr); got.Health != want {
				t.Errorf("b is suspect: %t; its instance has the health %v, want %v", suspect, got.Health, want)
			}
		})
	}
}

func TestSuspensionIsNeverShortened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := connect(t, 1, "a").nodes["a"]
		a.SuspendHealthChecks(3 * time.Second)
		a.SuspendHealthChecks(time.Second)
		for _, want := range []bool{false, true} {
			time.Sleep(2 * time.Second)
			if got := a.Synced(); got != want {
				t.Errorf("instances may time out: %t, want %t", got, want)
			}
		}
	})
}
