package webhook

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/events"
)

func switchedTo(model string) events.Event {
	return events.Event{ID: events.Identify(model), Time: time.Now(), Kind: events.UpgradeSwitched, Details: &events.Details{DataModel: model}}
}

// Every node records a switch, and one sends it.
func TestSwitchAndDowngrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON, Namespaces: []string{"prod"}})
		for model, want := range map[string]string{"v2": "0: upgrade.switched ", "v1": "0: upgrade.downgraded "} {
			for _, n := range r.nodes {
				n.Observe(switchedTo(model))
			}
			r.expect(settle, want)
		}
	})
}
