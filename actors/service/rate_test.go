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
		got := map[string][3]uint64{}
		for _, a := range r.List("", r.Rates()) {
			got[a.Identity] = [3]uint64{a.Rate, a.Handled, a.Instances}
		}
		if want := map[string][3]uint64{key.String(): {3, 1, 1}, named(1).String(): {1, 0, 0}}; !maps.Equal(got, want) {
			t.Errorf("rate, handled and instances are %v, want %v", got, want)
		}
		r.do(beat)
		if rates := r.Rates(); len(rates) > 0 {
			t.Errorf("an idle second: %v", rates)
		}
	})
}
