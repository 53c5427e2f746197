package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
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

func TestSwitchIsNotLeftToThePreviousRelease(t *testing.T) {
	n := New(Config{
		Targets: []Target{{}}, ID: "new", Ready: func() bool { return true },
		Namespaces: func() []naming.Namespace { return nil },
		Peers:      func() []string { return []string{"0.5.0"} },
		Pass:       func(_ context.Context, _ string, b []byte) bool { return json.Valid(bytes.TrimPrefix(b, []byte("+"))) },
	})
	n.Observe(switchedTo("v1"))
	n.pass(t.Context())
	if got := n.Stats(0).Queued; got != 1 {
		t.Errorf("the new node has queued %d events, want the downgrade", got)
	}
}
