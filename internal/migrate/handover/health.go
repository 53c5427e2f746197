package handover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Java nodes take health from the status reports of a service's owner, and mark an instance unhealthy if
// they have it and the owner does not, as when it has just registered. If the service moves before the
// next report, only a heartbeat or health checks correct that, seconds later or never.

// HealthFix is a service whose health differs between its owner and the next one.
type HealthFix struct {
	key         naming.Key
	owner, next string
}

// WrongHealth returns what [Cluster.FixHealth] must correct before the next ring takes effect. The next
// owners must be paused, so that no other status report changes it.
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
			if slices.ContainsFunc(list.Instances, func(in *naming.Instance) bool {
				j, found := slices.BinarySearchFunc(copies, in, (*naming.Instance).Compare)
				return found && copies[j].Healthy != in.Healthy
			}) {
				fixes = append(fixes, HealthFix{k, owner, next.Owner(k)})
			}
		}
	}
	return fixes, nil
}

const (
	healthTimeout  = 5 * time.Second
	healthInterval = 100 * time.Millisecond
)

// FixHealth has the next owners copy the health from the owners, and waits until they have.
func (c *Cluster) FixHealth(ctx context.Context, fixes []HealthFix) error {
	fixes = slices.Clone(fixes)
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	return wake.Retry(ctx, healthInterval, func() (first error) {
		fixes = slices.DeleteFunc(fixes, func(fix HealthFix) bool {
			err := c.fixHealth(ctx, fix)
			if err != nil && first == nil {
				first = fmt.Errorf("copy the health of service %s from %s to %s: %w", fix.key, fix.owner, fix.next, err)
			}
			return err == nil
		})
		return first
	})
}

// fixHealth returns nil once both nodes agree. A node copies in the background.
func (c *Cluster) fixHealth(ctx context.Context, fix HealthFix) error {
	want, err := c.Client.Node(fix.owner).Statuses(ctx, fix.key)
	if err != nil {
		return err
	}
	next := c.Client.Node(fix.next)
	got, err := next.Statuses(ctx, fix.key)
	if err != nil {
		return err
	}
	maps.DeleteFunc(got, func(address string, healthy bool) bool {
		wanted, known := want[address]
		return !known || wanted == healthy
	})
	if len(got) == 0 {
		return nil
	}
	if err := next.CopyHealth(ctx, fix.key, fix.owner); err != nil {
		return err
	}
	return errors.New("it still differs")
}
