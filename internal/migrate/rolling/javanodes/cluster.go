package javanodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

// Cluster is the set of running Java nodes of a cluster.
type Cluster struct {
	Client *distro.Client
	Nodes  []string // ip:port, as in cluster.conf
}

// without returns all nodes except address.
func (c *Cluster) without(address string) []string {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(a string) bool { return a == address })
}

// parallel calls f for all addresses concurrently and joins the errors.
func parallel(addresses []string, f func(i int, address string) error) error {
	errs := make([]error, len(addresses))
	var wg sync.WaitGroup
	for i, a := range addresses {
		wg.Go(func() { errs[i] = f(i, a) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func findMember(members []distro.Member, address string) (distro.Member, error) {
	for _, m := range members {
		if m.Address == address {
			return m, nil
		}
	}
	return distro.Member{}, fmt.Errorf("%s is not in the member list", address)
}

// Stop reads a node's instance lists, stops the node by calling stop, and returns the lists that it
// owned. The other nodes may not have them yet, because Java nodes batch changes for up to two
// seconds. Writes that the node accepts after the read are lost, so it is stopped before the
// response is parsed.
func (c *Cluster) Stop(ctx context.Context, address string, stop func() error) (distro.Datums, error) {
	d, err := c.Client.Node(address).DatumsThenStop(ctx, stop)
	ring := distro.NewRing(c.Nodes...)
	maps.DeleteFunc(d, func(k naming.Key, _ []distro.Instance) bool { return ring.Owner(k) != address })
	return d, err
}

// CheckRing returns an error unless each node divides the services among exactly these nodes.
func (c *Cluster) CheckRing(ctx context.Context) error {
	return parallel(c.Nodes, func(_ int, address string) error {
		members, err := c.Client.Node(address).Nodes(ctx)
		if ring := distro.RingOf(members); err == nil && !slices.Equal(ring, distro.NewRing(c.Nodes...)) {
			err = fmt.Errorf("%s still divides the services among %v", address, ring)
		}
		return err
	})
}

// Snapshots returns the instance lists of the given nodes, Java or Nactor, by address. The entry of
// a node that does not respond is nil.
func (c *Cluster) Snapshots(ctx context.Context, others []string) map[string]distro.Datums {
	lists := make([]distro.Datums, len(others))
	_ = parallel(others, func(i int, other string) (err error) { lists[i], err = c.Client.Node(other).Datums(ctx); return err })
	known := map[string]distro.Datums{}
	for i, other := range others {
		known[other] = lists[i]
	}
	return known
}

// SendChanged sends each node in known the lists of d that differ from its own. known is a result
// of [Cluster.Snapshots].
func (c *Cluster) SendChanged(ctx context.Context, d distro.Datums, known map[string]distro.Datums) error {
	return parallel(slices.Collect(maps.Keys(known)), func(_ int, other string) error {
		stale := distro.Datums{}
		for k, list := range d {
			if distro.Checksum(list) != distro.Checksum(known[other][k]) {
				stale[k] = list
			}
		}
		return c.Client.Node(other).Send(ctx, stale)
	})
}

// RefreshMoving prevents the expiry of instances whose service is about to change owners, by
// sending them to the new owner with a fresh heartbeat time. The next ring must take effect within
// 10 s. It returns the number of services that change owners.
func (c *Cluster) RefreshMoving(ctx context.Context, current, next distro.Ring) (int, error) {
	all, err := c.lists(ctx, current)
	if err != nil {
		return 0, err
	}
	count, moving := 0, movedLists(all, current, next)
	for _, d := range moving {
		count += len(d)
	}
	if err := c.send(ctx, moving, current); err != nil || count == 0 {
		return count, err
	}
	_, err = c.sendLateChanges(ctx, all, current, next) // the lists may have overwritten newer ones
	return count, err
}

// LeaseOffline leases the [isOffline] lists that move to each of these nodes when another one joins. It uses
// the node's own copies, so that it depends on no other.
func (c *Cluster) LeaseOffline(ctx context.Context, joining string) error {
	current, next := distro.NewRing(c.Nodes...), distro.NewRing(append([]string{joining}, c.Nodes...)...)
	return parallel(c.Nodes, func(_ int, address string) error {
		node := c.Client.Node(address)
		return retry(ctx, "lease the offline instances of "+address, func() error {
			lists, err := node.Datums(ctx)
			if err != nil {
				return err
			}
			maps.DeleteFunc(lists, func(_ naming.Key, list []distro.Instance) bool { return !isOffline(list) })
			return node.Put(ctx, Leased(movedLists(lists, current, next)[address]))
		})
	})
}

// lists returns the ephemeral instances of all services, each read from its owner in the current
// ring.
func (c *Cluster) lists(ctx context.Context, current distro.Ring) (distro.Datums, error) {
	lists := make([]distro.Datums, len(current))
	err := parallel(current, func(i int, address string) (err error) {
		lists[i], err = c.Client.Node(address).Datums(ctx)
		return err
	})
	all := distro.Datums{}
	for i, address := range current {
		for k, list := range lists[i] {
			if current.Owner(k) == address {
				all[k] = list
			}
		}
	}
	return all, err
}

// movedLists returns the lists that change owners, grouped by the new owner.
func movedLists(all distro.Datums, current, next distro.Ring) map[string]distro.Datums {
	out := map[string]distro.Datums{}
	for k, list := range all {
		owner := next.Owner(k)
		if owner == current.Owner(k) || owner == "" {
			continue
		}
		if out[owner] == nil {
			out[owner] = distro.Datums{}
		}
		out[owner][k] = list
	}
	return out
}

// send sends each node its lists. The map is keyed by address. Those in serving may have subscribers.
func (c *Cluster) send(ctx context.Context, lists map[string]distro.Datums, serving distro.Ring) error {
	return parallel(slices.Collect(maps.Keys(lists)), func(_ int, address string) error {
		node := c.Client.Node(address)
		if slices.Contains(serving, address) {
			dropKnownOffline(ctx, node, lists[address])
		}
		return node.Send(ctx, lists[address])
	})
}

// dropKnownOffline deletes the [isOffline] lists from d that a node has already, if it is paused.
func dropKnownOffline(ctx context.Context, node *distro.Node, d distro.Datums) {
	offline := slices.DeleteFunc(slices.Collect(maps.Keys(d)), func(k naming.Key) bool { return !isOffline(d[k]) })
	if len(offline) == 0 {
		return
	}
	if switches, err := node.Switches(ctx); err != nil || !distro.Paused(switches) {
		return
	}
	held, _ := node.Datum(ctx, offline...) // or all are sent
	for k, list := range held {
		if distro.Checksum(list) == distro.Checksum(d[k]) {
			delete(d, k)
		}
	}
}

// isOffline reports whether subscribers see a list as empty, and its heartbeats arrive within a pause. Such a list is
// better not resent: Java would push it, and a 1.4 client would then ignore its next poll, which is a minute later.
func isOffline(list []distro.Instance) bool {
	return !slices.ContainsFunc(list, func(in distro.Instance) bool {
		md := naming.MetadataOf(in.Metadata)
		return in.Enabled || naming.BeatInterval(md) > naming.DefaultBeatInterval || naming.DeleteTimeout(md) > naming.DefaultDeleteTimeout
	})
}
