package upgrade

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Entries of the switches API.
const (
	entryDoubleWrite = "doubleWriteEnabled"
	entryBatch       = "batch" // a JSON object with all switches
)

// WithDoubleWriteSwitch maps the doubleWriteEnabled switch to the cluster's upgrade decision: reading
// it returns the decision, and turning it off closes double write. barrier waits until the local
// store has all acknowledged writes.
func (u *Upgrade) WithDoubleWriteSwitch(stored naming.Settings, barrier func(context.Context) error) naming.Settings {
	return &doubleWriteSettings{Settings: stored, upgrade: u, barrier: barrier}
}

type doubleWriteSettings struct {
	naming.Settings
	upgrade *Upgrade
	barrier func(context.Context) error
	cache   atomic.Pointer[cachedSwitches]
}

// cachedSwitches pairs the stored switches with a copy that has the cluster's doubleWriteEnabled.
type cachedSwitches struct{ stored, visible *naming.Switches }

// Switches implements [naming.Settings].
func (d *doubleWriteSettings) Switches() *naming.Switches {
	stored, on := d.Settings.Switches(), d.upgrade.Applied().DoubleWrite
	if stored.DoubleWriteEnabled == on {
		return stored
	}
	if s := d.cache.Load(); s != nil && s.stored == stored && s.visible.DoubleWriteEnabled == on {
		return s.visible
	}
	visible := *stored
	visible.DoubleWriteEnabled = on
	d.cache.Store(&cachedSwitches{stored, &visible})
	return &visible
}

// SetSwitch implements [naming.Settings]. With debug, a switch is set on this node only.
func (d *doubleWriteSettings) SetSwitch(ctx context.Context, entry, value string, debug bool) error {
	switch entry {
	case entryDoubleWrite:
		return d.setDoubleWrite(ctx, value, debug)
	case entryBatch:
		return d.setBatch(ctx, value, debug)
	}
	return d.Settings.SetSwitch(ctx, entry, value, debug)
}

var errLocalDoubleWrite = errdefs.Invalid("%s applies to the whole cluster: set it without debug", entryDoubleWrite)

func (d *doubleWriteSettings) setDoubleWrite(ctx context.Context, value string, debug bool) error {
	on, err := d.requested(ctx, entryDoubleWrite, value, debug)
	if err != nil {
		return err
	}
	if err := checkBool(value); err != nil {
		return err
	}
	switch state := d.upgrade.Applied(); {
	case debug:
		return errLocalDoubleWrite
	case !on:
		return d.upgrade.CloseDoubleWrite(ctx)
	case state.Closed():
		return errdefs.Invalid("double write was turned off permanently at %s: the cluster cannot be downgraded to 1.x",
			state.DecidedAt.Format(time.RFC3339))
	}
	return nil
}

// setBatch closes double write first: if that is rejected nothing has changed, and if the other
// switches fail they can be retried.
func (d *doubleWriteSettings) setBatch(ctx context.Context, value string, debug bool) error {
	on, err := d.requested(ctx, entryBatch, value, debug)
	if err != nil {
		return err
	}
	if !on && !d.upgrade.Applied().Closed() {
		if debug {
			return errLocalDoubleWrite
		}
		if err := d.upgrade.CloseDoubleWrite(ctx); err != nil {
			return err
		}
	}
	return d.Settings.SetSwitch(ctx, entryBatch, value, debug)
}

// requested returns what doubleWriteEnabled would be after a request. It first catches up with the
// cluster, because the response depends on whether double write is closed.
func (d *doubleWriteSettings) requested(ctx context.Context, entry, value string, debug bool) (on bool, err error) {
	if !debug {
		if err := d.barrier(ctx); err != nil {
			return false, err
		}
		if err := d.upgrade.CatchUp(ctx); err != nil {
			return false, errdefs.Unavailable("this node has not applied the latest decision of the cluster: %w; try again", err)
		}
	}
	next, err := d.Switches().Set(entry, value)
	if err != nil {
		return false, err
	}
	return next.DoubleWriteEnabled, nil
}

// boolWords are the values that Nacos's BooleanUtils recognizes.
var boolWords = []string{"true", "t", "yes", "y", "on", "false", "f", "no", "n", "off"}

// checkBool rejects a value that is neither true nor false. Nacos treats anything but true as
// false, but false closes double write permanently, and a typo must not do that.
func checkBool(value string) error {
	if slices.Contains(boolWords, strings.ToLower(value)) {
		return nil
	}
	return errdefs.Invalid("turning %s off is permanent and requires the value false; %.40q is neither true nor false",
		entryDoubleWrite, value)
}
