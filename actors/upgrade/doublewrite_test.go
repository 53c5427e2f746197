package upgrade

import (
	"context"
	"testing"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// fixedSwitches are settings that accept every change, and ignore it.
type fixedSwitches struct {
	naming.Settings
	stored *naming.Switches
}

func (f fixedSwitches) Switches() *naming.Switches { return f.stored }

func (fixedSwitches) SetSwitch(context.Context, string, string, bool) error { return nil }

// Closing double write is permanent, so only an explicit request to the whole cluster does it.
func TestDoubleWriteSwitch(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.startAll()
		var barrierErr error
		settings := r.node("b").WithDoubleWriteSwitch(fixedSwitches{stored: naming.DefaultSwitches()}, func(context.Context) error { return barrierErr })
		const closingBatch = `{"doubleWriteEnabled":false}`
		for _, step := range []struct {
			entry, value     string
			debug            bool
			barrierErr       error
			accepted, closed bool
		}{
			{entry: entryDoubleWrite, value: "true", accepted: true},
			{entry: entryDoubleWrite, value: "true", barrierErr: errdefs.Unavailable("no quorum")},
			{entry: entryDoubleWrite, value: "ture"},
			{entry: entryDoubleWrite, value: "false", debug: true},
			{entry: entryBatch, value: closingBatch, debug: true},
			{entry: entryBatch, value: `{"pushEnabled":false}`, accepted: true},
			{entry: entryBatch, value: closingBatch, accepted: true, closed: true},
			{entry: entryDoubleWrite, value: "true", closed: true},
			{entry: entryDoubleWrite, value: "false", accepted: true, closed: true},
		} {
			barrierErr = step.barrierErr
			err := settings.SetSwitch(t.Context(), step.entry, step.value, step.debug)
			if closed := !settings.Switches().DoubleWriteEnabled; (err == nil) != step.accepted || closed != step.closed {
				t.Fatalf("error %v, closed: %t; want %+v", err, closed, step)
			}
		}
	})
}
