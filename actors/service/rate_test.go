package service_test

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/service"
	"nactor/internal/naming"
)

func TestRatesCountWhatBypassesTheGrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.do(naming.Register{Instance: instance(1, true)})
		beat := naming.Beat{Addr: instance(1, true).Addr()}
		time.AfterFunc(service.SampleTime/2, func() {
			r.do(beat)
			r.do(naming.Register{Instance: instance(1, true)})
			r.Beats(key, []service.Heartbeat{{Addr: beat.Addr, At: r.clock.Now()}})
			r.DoAll([]service.Request{{Key: named(1), Command: beat, Reply: func(naming.Result, []naming.Registration, error) {}}})
		})
		got := map[string][3]float64{}
		for _, a := range r.List("", r.Rates()) {
			got[a.Identity] = [3]float64{a.Rate, float64(a.Handled), float64(a.Instances)}
		}
		if want := map[string][3]float64{key.String(): {2.2, 1, 1}, named(1).String(): {1, 0, 0}}; !maps.Equal(got, want) {
			t.Errorf("rate, handled and instances are %v, want %v", got, want)
		}
		r.do(beat)
		if rates := r.Rates(); len(rates) > 0 {
			t.Errorf("an idle second: %v", rates)
		}
	})
}

func TestRateOfHeartbeatsInBursts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		for i := range 10 {
			r.do(naming.Register{Instance: instance(i+1, true)})
		}
		time.AfterFunc(service.SampleTime/2, func() {
			for i := range 10 {
				r.do(naming.Beat{Addr: instance(i+1, true).Addr()})
			}
		})
		for second, want := range []uint64{2, 2, 2, 2, 2, 2, 2, 0} { // no second burst follows
			if got := service.RoundRate(r.List("", r.Rates())[0].Rate); got != want {
				t.Errorf("second %d: the rate is %d, want %d", second, got, want)
			}
		}
	})
}
