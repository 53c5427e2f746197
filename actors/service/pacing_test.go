package service_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/service"
	"nactor/internal/naming"
)

// The instances of each service time out, and then recover, one after the other within an interval.
func TestMassTimeoutIsAppliedInBatches(t *testing.T) {
	const services, size = 300, 15
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		keyOf := func(s int) naming.Key { return naming.Key{Namespace: "n", Group: "g", Name: fmt.Sprint(s)} }
		inTurn := func(send func(i int, k naming.Key)) {
			for i := range size {
				for s := range services {
					send(i, keyOf(s))
				}
				time.Sleep(naming.DefaultBeatInterval / size)
			}
		}
		expect := func(want int) {
			t.Helper()
			synctest.Wait()
			for s := range services {
				if healthy, all := r.views.View(keyOf(s)).Count(); healthy != want || all != size {
					t.Fatalf("service %d has %d healthy instances of %d, want %d of %d", s, healthy, all, want, size)
				}
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			if got := len(r.published) / services; got > size/3 {
				t.Errorf("each service was published %d times until %d instances were healthy", got, want)
			}
			r.published = nil
		}
		known := func(result naming.Result, _ []naming.Registration, err error) {
			if !result.Known || err != nil {
				t.Errorf("a heartbeat got %+v, %v", result, err)
			}
		}

		inTurn(func(i int, k naming.Key) {
			r.Do(t.Context(), k, naming.Register{Instance: instance(i, true)}, naming.Version{})
		})
		r.mu.Lock()
		r.published = nil
		r.mu.Unlock()
		time.Sleep(naming.DefaultBeatTimeout + 2*time.Second)
		expect(0)

		inTurn(func(i int, k naming.Key) {
			switch beat := (naming.Beat{Addr: instance(i, true).Addr()}); i % 3 {
			case 0:
				result, err := r.Do(t.Context(), k, beat, naming.Version{})
				known(result, nil, err)
			case 1:
				r.DoAll([]service.Request{{From: "b", Key: k, Command: beat, Reply: known}})
			default:
				r.Beats(k, []service.Heartbeat{{Addr: beat.Addr, At: r.clock.Now()}})
			}
		})
		time.Sleep(2 * time.Second)
		expect(size)
	})
}
