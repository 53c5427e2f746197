package javanodes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// ReplicationLag is how long nodes may differ on a service that has just changed.
const ReplicationLag = 3 * time.Second

// compareInterval is the least time between two listings of a node.
const compareInterval = 250 * time.Millisecond

// Fix repairs the services that a node lists differently.
type Fix func(ctx context.Context, node string, keys []naming.Key) error

// AwaitEqual waits until each of the nodes lists the same persistent and ephemeral instances as
// reference, and returns the number of services. Any of them may be a Java or a Nactor node.
//
// Clients may write meanwhile: a service counts as equal once both nodes have shown the same list,
// not necessarily at the same time. fix may be nil; it gets the services that differ for longer than
// [ReplicationLag]. Limit the wait with [progress.WithTimeout].
func AwaitEqual(ctx context.Context, c *distro.Client, reference string, nodes []string, fix Fix) (services int, err error) {
	for _, node := range nodes {
		if node == reference {
			continue
		}
		pair := comparison{client: c, nodes: [2]string{reference, node}, fix: fix}
		if err := wake.Retry(ctx, compareInterval, func() error { return pair.compare(ctx) }); err != nil {
			return 0, err
		}
		services = pair.services
	}
	return services, nil
}

// comparison compares the lists of two nodes.
type comparison struct {
	client *distro.Client
	nodes  [2]string
	fix    Fix

	services int
	open     map[naming.Key]*[2][]nacosclient.List // what each node has shown of the services that still differ
	fixAt    time.Time
	took     time.Duration // the last pass
}

func (c *comparison) compare(ctx context.Context) error {
	if err := wake.Sleep(ctx, min(c.took, ReplicationLag)-compareInterval); err != nil { // slow nodes get a longer pause
		return err
	}
	defer func(start time.Time) { c.took = time.Since(start) }(time.Now())
	var lists [2]nacosclient.Lists
	if err := parallel(c.nodes[:], func(i int, address string) (err error) {
		lists[i], err = c.client.Node(address).Lists(ctx)
		return err
	}); err != nil {
		return err
	}
	if c.open == nil {
		c.open, c.fixAt = map[naming.Key]*[2][]nacosclient.List{}, time.Now().Add(ReplicationLag)
		for _, k := range reconcile.Differing(lists[0], lists[1], reconcile.Health) {
			c.open[k] = &[2][]nacosclient.List{}
		}
		c.services = max(len(lists[0]), len(c.open))
	}
	for k, shown := range c.open {
		for i := range shown {
			if list := lists[i][k]; !among(shown[i], list) {
				shown[i] = append(shown[i], list)
			}
		}
		if among(shown[0], lists[1][k]) || among(shown[1], lists[0][k]) {
			delete(c.open, k)
		}
	}
	progress.Report(ctx, "comparing "+c.nodes[1]+" with "+c.nodes[0], c.services-len(c.open), c.services)
	if len(c.open) == 0 {
		return nil
	}
	keys := slices.SortedFunc(maps.Keys(c.open), naming.Key.Compare)
	err := fmt.Errorf("%s and %s list different instances in %d services, such as %s", c.nodes[0], c.nodes[1], len(keys), keys[0])
	if c.fix != nil && time.Now().After(c.fixAt) {
		if fixErr := c.fix(ctx, c.nodes[1], keys); fixErr != nil {
			err = fmt.Errorf("%w: %w", err, fixErr)
		}
		c.fixAt = time.Now().Add(ReplicationLag)
	}
	return err
}

func among(shown []nacosclient.List, list nacosclient.List) bool {
	return slices.ContainsFunc(shown, func(l nacosclient.List) bool { return reconcile.DiffLists(l, list, reconcile.Health) == 0 })
}
