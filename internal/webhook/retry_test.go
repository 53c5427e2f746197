package webhook

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/events"
)

func TestRejectedMessageDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.reject("poison")
		r.nodes[0].Observe(published("poison"))
		r.after(settle) // its next retry is minutes away
		r.nodes[0].Observe(published("a"))
		r.expect(passEvery+gatherTime+time.Second/2, "0: config.published a")
		r.after(retryFor - 2*settle)
		r.expectDrops()
		r.after(settle + maxBackoff)
		r.expectDrops("1 config.published poison: the target returned 400 Bad Request")
		r.expect(retryFor)
	})
}

func TestRejectedEventTakesNoOtherWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.reject("poison")
		for i := range 50 {
			r.nodes[0].Observe(published(fmt.Sprint(i)))
		}
		r.nodes[0].Observe(published("poison"))
		r.nodes[0].Observe(recorded(events.NodeLost, events.Resource{}, "x"))
		r.after(2 * retryFor)
		r.expectDrops("1 config.published poison: the target returned 400 Bad Request")
	})
}

func TestFailureIsNotMergedWithRejections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.reject("poison")
		for i := range splitUntil {
			r.nodes[0].Observe(published(fmt.Sprint("poison", i)))
			r.after(time.Minute)
		}
		r.reject(everything)
		r.nodes[0].Observe(published("a"))
		r.after(minInterval)
		r.reject("poison")
		r.after(3 * retryFor)
		if got := r.nodes[0].Stats(0); got.Sent != 1 || got.Dropped != splitUntil {
			t.Errorf("%+v", got)
		}
	})
}

func TestRecoveryDoesNotOvertakeItsOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.reject(everything)
		r.nodes[0].Observe(lost("a"))
		r.nodes[0].Observe(lost("b"))
		r.after(2 * settle)
		r.reject("")
		r.setAvailable("a", true)
		r.expect(settle, "0: service.unavailable a, service.recovered a", "0: service.unavailable b")
	})
}

func TestLongFailureLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 300
		r := newRig(t, Target{Format: JSON})
		r.reject(everything)
		for i := range count { // for half an hour
			r.nodes[i%3].Observe(published(fmt.Sprint(i)))
			time.Sleep(6 * time.Second)
		}
		if requests := len(r.after(0)); requests > 30*12 {
			t.Errorf("%d requests in 30 minutes", requests)
		}
		r.reject("")
		arrived, total := map[string]bool{}, 0
		for _, body := range r.after(settle) {
			var m message
			json.Unmarshal([]byte(body), &m)
			for _, e := range m.Events {
				arrived[e.DataID], total = true, total+1
			}
		}
		if len(arrived) != count || total != count || r.nodes[0].Stats(0).Queued != 0 {
			t.Errorf("%d of %d events arrived, in %d copies: %+v", len(arrived), count, total, r.nodes[0].Stats(0))
		}
	})
}

func TestRetriesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: DingTalk})
		r.reject(everything)
		for i := range maxQueued {
			r.nodes[0].Observe(published(fmt.Sprint(i)))
		}
		r.after(minInterval / 2)
		r.nodes[0].Observe(published("late"))
		r.nodes[0].Observe(recorded(events.NodeLost, events.Resource{}, "x"))
		r.after(minInterval + time.Second)
		const reason = "the target returned 502 Bad Gateway"
		overflow := "1 config.published late: the queue was full, and " + reason
		r.expectDrops(overflow)
		r.stops[0]()
		r.expectDrops(overflow, "1 node.lost : "+reason, "10000 config.published : "+reason)
	})
}

func TestUnsafeLinkIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: DingTalk})
		r.nodes[0].Observe(published("unsafe"))
		if got := r.after(settle); len(got) != 2 || strings.Contains(got[1], "http") {
			t.Errorf("want a retry without the link, got %q", got)
		}
	})
}
