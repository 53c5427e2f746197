package mirror

import (
	"context"
	"errors"
	"fmt"

	"nactor/internal/backup"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

// CopySwitches copies the Java nodes' switches to this cluster while the Java nodes lead. One node
// does this for the whole cluster. Otherwise health checks that an operator has disabled would
// start when the last Java node stops.
func (r *Reconciler) CopySwitches(ctx context.Context, local naming.Settings) error {
	java := r.JavaNodesByUptime()
	if !r.Lead().Java || !r.IsLeader() || len(java) == 0 {
		return nil
	}
	remote, err := r.Client.Node(java[0]).Switches(ctx)
	if err != nil {
		return fmt.Errorf("copy the switches of the Java nodes: %w", err)
	}
	if distro.Paused(remote) { // a paused node's switches are temporary
		return nil
	}
	var errs []error
	// Include the local switches, so that those set only locally are reset.
	for _, set := range append(backup.SwitchesOf(remote), backup.SwitchesOf(local.Switches())...) {
		if set.Entry == "limitedUrlMap" { // blocks paths on one node, such as one that has just started
			continue
		}
		value, _ := backup.SwitchValue(remote, set.Entry)
		if old, _ := backup.SwitchValue(local.Switches(), set.Entry); old == value {
			continue
		}
		if err := local.SetSwitch(ctx, set.Entry, value, false); err != nil {
			errs = append(errs, fmt.Errorf("copy the switch %s of the Java nodes: %w", set.Entry, err))
			continue
		}
		r.Logger.Info("copied a switch of the Java nodes", "entry", set.Entry, "value", value)
	}
	return errors.Join(errs...)
}
