package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"nactor/cmd/nactor/cutover"
	"nactor/internal/backup"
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
			at := cutover.Overridden{Key: object.Service.Key(), Addr: o.Instance().Addr(), Ephemeral: ephemeral}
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

// copyOverride implements [cutover.BridgeHandover.CopyOverride]. It reads the instance just before it writes,
// because the bridge would take an outdated value for an edit in Nacos, and copy it back.
func copyOverride(ctx context.Context, local *admin.Client, remote *api.SyncAPI, o cutover.Overridden) error {
	listed, _, err := local.InstancesWithOverrides(ctx, o.Namespace, o.Grouped())
	if err != nil && !errors.Is(err, admin.ErrNoService) {
		return err
	}
	at := slices.IndexFunc(listed, func(l admin.Instance) bool {
		return l.Ephemeral == o.Ephemeral && o.Addr == naming.Addr{IP: l.IP, Port: l.Port, Cluster: l.Cluster}
	})
	if at < 0 {
		return nil
	}
	l := listed[at]
	in := &naming.Instance{IP: l.IP, Port: l.Port, Cluster: l.Cluster, Ephemeral: l.Ephemeral, Healthy: l.Healthy, Weight: l.Weight, Enabled: l.Enabled}
	if l.Override != nil { // otherwise it was reset, which Nacos cannot do
		in.Metadata = naming.MetadataOf(l.Override.Metadata)
	}
	return remote.WriteInstance(ctx, http.MethodPut, o.Key, in)
}
