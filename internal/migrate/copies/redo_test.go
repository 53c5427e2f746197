package copies

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
)

func TestStaleRedo(t *testing.T) {
	const old, stop = 1, 0 // the weight that Nacos had, and a deregistration
	for name, c := range map[string]struct {
		bridge   fakeBridge
		otherSDK bool
		pause    time.Duration // before the last write
		writes   []float64
		dropped  bool // the last one
	}{
		"undoes a change":           {bridge: fakeBridge{id: "bridge"}, writes: []float64{2, old}, dropped: true},
		"undoes two changes":        {bridge: fakeBridge{id: "bridge"}, writes: []float64{2, 3, old}, dropped: true},
		"has values that were read": {bridge: fakeBridge{id: "bridge", own: []*naming.Instance{instance(7)}}, writes: []float64{2, 7}, dropped: true},
		"follows a deregistration":  {bridge: fakeBridge{id: "bridge"}, writes: []float64{2, stop, old}},
		"came first":                {bridge: fakeBridge{id: "bridge"}, writes: []float64{old, 2, old}},
		"does not come":             {bridge: fakeBridge{id: "bridge"}, writes: []float64{2, 3}},
		"is long past":              {bridge: fakeBridge{id: "bridge"}, writes: []float64{2, old}, pause: 2 * redoPeriod},
		"of another SDK":            {bridge: fakeBridge{id: "bridge"}, writes: []float64{2, old}, otherSDK: true},
		"outside of a takeover":     {writes: []float64{2, old}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o, r := takeoverOf(&c.bridge, instance(old))
				resets := make(chan struct{}, 2)
				conn := o.Connections(r).Connect(naming.ConnectionInfo{StaleRedo: !c.otherSDK, Reset: func() { resets <- struct{}{} }})
				for i, weight := range c.writes {
					if i == len(c.writes)-1 {
						time.Sleep(c.pause)
						r.commands = nil
					}
					if weight == stop {
						conn.Withdraw(t.Context(), key, nil)
					} else if err := conn.Publish(t.Context(), key, []*naming.Instance{instance(weight)}); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(time.Minute)
				if dropped := !slices.Contains(r.commands, "publish"); dropped != c.dropped || (len(resets) == 1) != c.dropped {
					t.Errorf("dropped: %v, with %d requests to reconnect; want %v", dropped, len(resets), c.dropped)
				}
			})
		})
	}
}

func TestReconnectWaitsForTheEndOfTheRedo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, r := takeoverOf(&fakeBridge{id: "bridge"}, instance(1))
		reset := make(chan time.Time, 1)
		conn := o.Connections(r).Connect(naming.ConnectionInfo{StaleRedo: true, Reset: func() { reset <- time.Now() }})
		conn.Publish(t.Context(), key, []*naming.Instance{instance(2)})
		conn.Publish(t.Context(), key, []*naming.Instance{instance(1)})
		time.Sleep(redoPause - 1)
		conn.Publish(t.Context(), naming.Key{Name: "other"}, []*naming.Instance{instance(1)})
		time.Sleep(redoPause - 1)
		conn.Subscribe(key, "")
		end := time.Now()
		time.Sleep(redoPause - 1)
		conn.Publish(t.Context(), key, []*naming.Instance{instance(3)}) // no part of it
		if waited := (<-reset).Sub(end); waited != redoPause {
			t.Errorf("the client is asked to reconnect %v after its redo", waited)
		}
	})
}
