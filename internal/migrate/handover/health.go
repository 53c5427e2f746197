package handover

import (
	"context"
	"fmt"
	"slices"

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Java nodes take health from the status reports of a service's owner, and mark an instance unhealthy
// if they list it before the owner does, or after it. If the service moves before the next report, only a
// heartbeat or a health check corrects that, seconds later or never.

// HealthFix is an instance as its owner lists it, whose health is wrong on the next owner.
type HealthFix struct {
	node     string
	key      naming.Key
	instance *naming.Instance
}

// WrongHealth returns what [Cluster.FixHealth] must correct once the next ring has taken effect. The next
// owners must be paused, so that no status report changes it.
func (c *Cluster) WrongHealth(ctx context.Context, next distro.Ring) (fixes []HealthFix, err error) {
	if len(next) == 0 {
		return nil, nil
	}
	current := distro.NewRing(c.Nodes...)
	lists := make([]nacosclient.Lists, len(current))
	if err := parallel(current, func(i int, address string) (err error) {
		lists[i], err = c.Client.Node(address).Lists(ctx)
		return err
	}); err != nil {
		return nil, err
	}
	for i, owner := range current {
		for k, list := range lists[i] {
			if current.Owner(k) != owner || next.Owner(k) == owner {
				continue
			}
			copies := lists[slices.Index(current, next.Owner(k))][k].Instances
			for _, in := range list.Instances {
				j, found := slices.BinarySearchFunc(copies, in, (*naming.Instance).Compare)
				if found && copies[j].Healthy != in.Healthy {
					fixes = append(fixes, HealthFix{next.Owner(k), k, in})
				}
			}
		}
	}
	return fixes, nil
}

// FixHealth applies the fixes. One that fails does not stop the others.
func (c *Cluster) FixHealth(ctx context.Context, fixes []HealthFix) (err error) {
	for _, fix := range fixes {
		if failed := c.Client.Node(fix.node).SetHealth(ctx, fix.key, fix.instance); failed != nil && err == nil {
			err = fmt.Errorf("set the health of %s:%d in service %s: %w", fix.instance.IP, fix.instance.Port, fix.key, failed)
		}
	}
	return err
}
