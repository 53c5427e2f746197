package javanodes

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/sys/wake"
)

// An owner creates a service at its first registration. If it cannot write to its raft group just then, it
// keeps the service all the same, and the other nodes list none of its persistent instances, for good.

const (
	// staleRouteTime is how long a node may fail such writes after its start or a change of the raft leader.
	// It looks up the leader every 5 to 10 s.
	staleRouteTime = 11 * time.Second
	// shareInterval exceeds the time for which nodes differ on a write to the raft group.
	shareInterval = 300 * time.Millisecond
)

// CopyUnsharedServices recreates the persistent services that only the node at address knows on the other nodes.
// It must still be in the raft group, or it may list services that have been deleted since.
func (c *Cluster) CopyUnsharedServices(ctx context.Context, address string) error {
	others := &Cluster{Client: c.Client, Nodes: c.without(address)}
	counts, err := c.unshared(ctx, address)
	for k, instances := range counts {
		if instances == 0 {
			continue
		}
		s, err := c.Client.Node(address).Service(ctx, k)
		if err == nil && s != nil && len(s.Instances) > 0 && fsm.ValidInV1(k, s.Instances) {
			err = others.RecreateService(ctx, &naming.View{Key: k, Meta: &s.Meta}) // the log has its instances, and may be newer
		}
		if err != nil {
			return err
		}
	}
	return err
}

// ShareNewServices watches some owners whose route to the raft leader may be stale, and has them write such services
// again. It includes empty ones, whose next instance would be missed. What it fails to share is left to [AwaitEqual].
func (c *Cluster) ShareNewServices(ctx context.Context, owners ...string) {
	if len(c.Nodes) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*staleRouteTime)
	defer cancel()
	ring, end := distro.NewRing(c.Nodes...), time.Now().Add(staleRouteTime)
	_ = parallel(owners, func(_ int, owner string) error {
		for before := map[naming.Key]int(nil); ; {
			start := time.Now()
			now, _ := c.unshared(ctx, owner)
			pause := max(shareInterval, 2*time.Since(start))
			for k := range now {
				if _, again := before[k]; again && ring.Owner(k) == owner {
					_ = c.share(ctx, owner, k) // or in the next round
				}
			}
			before = now
			if start.After(end) || wake.Sleep(ctx, pause) != nil {
				return nil
			}
		}
	})
}

// unshared returns the number of instances of each service that a node has, and another lacks.
func (c *Cluster) unshared(ctx context.Context, address string) (map[naming.Key]int, error) {
	own, err := c.Client.Node(address).Counts(ctx)
	if err != nil {
		return nil, err
	}
	shared, err := c.Client.Node(c.without(address)[0]).Counts(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(own, func(k naming.Key, _ int) bool { _, known := shared[k]; return known })
	return own, nil
}

// share leaves a service with only ephemeral instances to Distro. To create it on another node would drop the
// owner's clusters, and hide their ephemeral instances. A deletion that the owner has failed to apply is undone.
func (c *Cluster) share(ctx context.Context, owner string, k naming.Key) (err error) {
	node := c.Client.Node(owner)
	s, err := node.Service(ctx, k)
	if err != nil || s == nil || len(s.Instances) == 0 && s.Ephemeral > 0 || !fsm.ValidInV1(k, s.Instances) {
		return err
	}
	switches, err := node.Switches(ctx)
	if err != nil {
		return err
	}
	if !c.Client.RejectsSettings(switches) { // otherwise the release could undo a step of [Cluster.Join]
		release, holdErr := (&Cluster{Client: c.Client, Nodes: []string{owner}}).Hold(ctx, distro.RejectSettings)
		defer func() { err = errors.Join(err, release()) }()
		if err := cmp.Or(holdErr, wake.Sleep(ctx, applyDelay)); err != nil { // writes that have begun go first
			return err
		}
		s, err = node.Settings(ctx, k)
		if err != nil || s == nil {
			return err
		}
	}
	return c.replicateSettings(ctx, replica{owner, s})
}
