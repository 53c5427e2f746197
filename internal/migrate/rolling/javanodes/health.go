package javanodes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Java nodes take health from the status reports of a service's owner, and mark an instance unhealthy if
// they have it and the owner does not, as when it has just registered. If the service moves before the
// next report, only a heartbeat or health checks correct that, seconds later or never.

// HealthFix is an instance as its owner lists it, whose health is wrong on the next owner.
type HealthFix struct {
	owner, next string
	key         naming.Key
	instance    *naming.Instance
}

// WrongHealth returns what [Cluster.CopyHealth] and [Cluster.FixHealth] must correct. The next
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
			for _, in := range list.Instances {
				j, found := slices.BinarySearchFunc(copies, in, (*naming.Instance).Compare)
				if found && copies[j].Healthy != in.Healthy {
					fixes = append(fixes, HealthFix{owner, next.Owner(k), k, in})
				}
			}
		}
	}
	return fixes, nil
}

const (
	copyHealthTimeout  = 5 * time.Second
	copyHealthInterval = 100 * time.Millisecond
)

// CopyHealth has the next owners copy the health from the owners, which must still run, and waits until they have.
func (c *Cluster) CopyHealth(ctx context.Context, fixes []HealthFix) error {
	// FixHealth corrects the host names that Java misreads.
	fixes = slices.DeleteFunc(slices.Clone(fixes), func(fix HealthFix) bool { return strings.Contains(fix.instance.IP, "_") })
	ctx, cancel := context.WithTimeout(ctx, copyHealthTimeout)
	defer cancel()
	return wake.Retry(ctx, copyHealthInterval, func() (first error) {
		fixes = slices.DeleteFunc(fixes, func(fix HealthFix) bool {
			err := c.copyHealth(ctx, fix)
			if err != nil && first == nil {
				first = fmt.Errorf("copy the health of service %s from %s to %s: %w", fix.key, fix.owner, fix.next, err)
			}
			return err == nil
		})
		return first
	})
}

// copyHealth returns nil once both nodes agree. A node copies in the background.
func (c *Cluster) copyHealth(ctx context.Context, fix HealthFix) error {
	want, err := c.Client.Node(fix.owner).Statuses(ctx, fix.key)
	if err != nil {
		return err
	}
	next := c.Client.Node(fix.next)
	got, err := next.Statuses(ctx, fix.key)
	if address := fmt.Sprintf("%s:%d", fix.instance.IP, fix.instance.Port); err != nil || got[address] == want[address] {
		return err
	}
	if err := next.CopyHealth(ctx, fix.key, fix.owner); err != nil {
		return err
	}
	return errors.New("it still differs")
}

// FixHealth sets the health of instances without a health check, once the next ring has taken effect. A status report
// cannot tell apart the clusters at one address, and Java misreads a host name with "_" in it. One that fails
// does not stop the others.
func (c *Cluster) FixHealth(ctx context.Context, fixes []HealthFix) (err error) {
	for _, fix := range fixes {
		if failed := c.Client.Node(fix.next).SetHealth(ctx, fix.key, fix.instance); failed != nil && err == nil {
			err = fmt.Errorf("set the health of %s:%d in service %s: %w", fix.instance.IP, fix.instance.Port, fix.key, failed)
		}
	}
	return err
}
