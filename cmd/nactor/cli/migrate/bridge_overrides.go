package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"nactor/internal/backup"
	"nactor/internal/migrate/cutover"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

// readOverrides implements [cutover.BridgeHandover.Overrides].
func readOverrides(ctx context.Context, local *admin.Client) (cutover.Overrides, error) {
	all := cutover.Overrides{}
	for object, err := range local.Contents(ctx, backup.Services) {
		if err != nil {
			return nil, local.WithLoginHint(err)
		}
		add := func(o backup.Instance, ephemeral bool) {
			at := cutover.InstanceKey{Key: object.Service.Key(), Addr: o.Instance().Addr(), Ephemeral: ephemeral}
			all[at] = fmt.Sprint(o.Weight, o.Enabled, o.InheritsWeight, o.InheritsEnabled, o.Metadata)
		}
		for _, o := range object.Service.Overrides {
			add(o, true)
		}
		for _, in := range object.Service.Instances {
			if in.Override != nil {
				add(*in.Override, false)
			}
		}
	}
	return all, nil
}

// copyOverrides implements [cutover.BridgeHandover.CopyOverrides]. It reads the instances just before it writes,
// because the bridge would take an outdated value for an edit in Nacos, and copy it back.
func copyOverrides(ctx context.Context, local *admin.Client, remote *api.SyncAPI, list []cutover.InstanceKey) error {
	key := list[0].Key
	listed, _, err := local.InstancesWithOverrides(ctx, key.Namespace, key.Grouped())
	if err != nil && !errors.Is(err, admin.ErrNoService) {
		return err
	}
	due := map[cutover.InstanceKey]bool{}
	for _, o := range list {
		due[o] = true
	}
	for _, l := range listed {
		in := &naming.Instance{IP: l.IP, Port: l.Port, Cluster: l.Cluster, Ephemeral: l.Ephemeral, Healthy: l.Healthy, Weight: l.Weight, Enabled: l.Enabled}
		at := cutover.InstanceKey{Key: key, Addr: in.Addr(), Ephemeral: in.Ephemeral}
		if !due[at] {
			continue
		}
		delete(due, at)
		if l.Override != nil { // otherwise it was reset, which Nacos cannot do
			in.Metadata = naming.MetadataOf(l.Override.Metadata)
		}
		if err := remote.WriteInstance(ctx, http.MethodPut, key, in); err != nil {
			return fmt.Errorf("%s:%d: %w", in.IP, in.Port, err)
		}
	}
	return nil
}
