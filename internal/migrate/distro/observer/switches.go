package observer

import (
	"context"
	"errors"
	"fmt"

	"nactor/internal/backup"
	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
)

// CopySwitches makes the switches of this cluster those of the Java nodes, where these lead. One node
// of ours does so for all. Without them, health checks that an operator has switched off would begin
// when the last Java node goes.
func (o *Observer) CopySwitches(ctx context.Context, ours naming.Settings) error {
	java := o.For(naming.Key{})
	if !o.Lead().Java || !o.Decides() || len(java) == 0 {
		return nil
	}
	theirs, err := o.Client.Node(java[0]).Switches(ctx)
	if err != nil {
		return fmt.Errorf("copy the switches of the Java nodes: %w", err)
	}
	if distro.Paused(theirs) { // it is being changed; soon it has those of the others again
		return nil
	}
	var errs []error
	// Those that are not set there may be set here.
	for _, set := range append(backup.SwitchesOf(theirs), backup.SwitchesOf(ours.Switches())...) {
		if set.Entry == "limitedUrlMap" { // closes paths of one node, such as one that has just started
			continue
		}
		value, _ := backup.SwitchValue(theirs, set.Entry)
		if old, _ := backup.SwitchValue(ours.Switches(), set.Entry); old == value {
			continue
		}
		if err := ours.SetSwitch(ctx, set.Entry, value, false); err != nil {
			errs = append(errs, fmt.Errorf("copy the switch %s of the Java nodes: %w", set.Entry, err))
			continue
		}
		o.Logger.Info("copied a switch of the Java nodes", "entry", set.Entry, "value", value)
	}
	return errors.Join(errs...)
}
