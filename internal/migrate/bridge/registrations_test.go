package bridge

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/migrate/bridge/services"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

func TestRegistrationsOutlastTheListsThatShowThem(t *testing.T) {
	var r registrations
	now := time.Now()
	for i, step := range []struct {
		after      time.Duration
		read, want []float64 // weights
	}{
		{0, []float64{1}, []float64{1}},
		{time.Second, []float64{1}, []float64{1}},
		{time.Minute, []float64{2}, []float64{2, 1}}, // however slow the readings are
		{time.Second, []float64{2}, []float64{2}},
		{time.Second, []float64{3}, []float64{3, 2}},
		{registrationLag, []float64{3}, []float64{3, 2}},
		{time.Second, []float64{3}, []float64{3}},
		{2 * registrationLag, nil, []float64{3}}, // its client has left
		{services.DrainGrace, nil, []float64{3}},
		{time.Second, nil, nil},
	} {
		read := nacosclient.Registrations{}
		for _, weight := range step.read {
			read[claimedService] = append(read[claimedService], &naming.Instance{IP: "127.0.0.1", Port: 80, Weight: weight})
		}
		now = now.Add(step.after)
		r.update(now, read)
		var got []float64
		for _, in := range r.of(claimedService, &naming.Instance{IP: "127.0.0.1", Port: 80}) {
			got = append(got, in.Weight)
		}
		if !slices.Equal(got, step.want) {
			t.Errorf("step %d: got %v, want %v", i, got, step.want)
		}
	}
}

func TestEveryFailedReadingIsAProblem(t *testing.T) {
	var r registrations
	if r.problem() == nil {
		t.Error("there is no problem before the first reading")
	}
	for range 2 {
		if r.update(time.Now(), nil); r.problem() != nil {
			t.Errorf("after a reading: %v", r.problem())
		}
		if r.fail(errChanging); r.problem() != errChanging {
			t.Errorf("after a failure: %v", r.problem())
		}
	}
}
