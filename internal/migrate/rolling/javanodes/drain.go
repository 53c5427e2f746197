package javanodes

import (
	"context"
	"maps"
	"slices"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Drain makes a node that has begun to join reject instances again, and returns when the other nodes
// have the writes that it has accepted. Limit the wait with [progress.WithTimeout].
func (c *Cluster) Drain(ctx context.Context, address string) error {
	node := c.Client.Node(address)
	accepted := false
	return retry(ctx, "pass on the last writes of "+address, func() error {
		switches, err := node.Switches(ctx)
		if err != nil {
			return err
		}
		accepted = accepted || !c.Client.RejectsInstances(switches)
		if !accepted {
			return nil
		}
		if err := node.Pause(ctx, distro.RejectInstances); err != nil {
			return err
		}
		if err := wake.Sleep(ctx, ReplicationLag); err != nil {
			return err
		}
		// On a slow machine, its own pushes take longer than that.
		owned, err := node.Datums(ctx)
		if err != nil {
			return err
		}
		ring := distro.NewRing(c.Nodes...)
		maps.DeleteFunc(owned, func(k naming.Key, _ []distro.Instance) bool { return ring.Owner(k) != address })
		send := func(ctx context.Context, to string) error {
			return c.SendChanged(ctx, owned, c.Snapshots(ctx, []string{to}))
		}
		return parallel(c.without(address), func(_ int, other string) error {
			members, err := c.Client.Node(other).Nodes(ctx)
			if err != nil || !slices.Equal(distro.RingOf(members), ring) { // it does not forward, so its own lists may be newer
				return err
			}
			// The node does not list the Nactor nodes yet. Their guards would resend older lists once it is gone.
			for _, m := range members {
				if !slices.Contains(c.Nodes, m.Address) {
					wait, cancel := context.WithTimeout(ctx, switchesTimeout)
					_ = send(wait, m.Address) // it may be down
					cancel()
				}
			}
			return send(ctx, other)
		})
	})
}
