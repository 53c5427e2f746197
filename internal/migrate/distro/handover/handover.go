// Package handover prepares a cluster of Nacos 1.x Java nodes for a membership change, so that
// clients do not notice it: before Nactor replaces a node, and before a Java node rejoins in a
// rollback.
//
// Without help, Java nodes lose data in every such change. The new owner of a service has not seen
// its recent heartbeats and deletes live instances ([Cluster.RefreshMoving]). Persistent services
// that only some nodes know are lost with those nodes ([Cluster.Repair]). And a cluster whose raft
// groups have no quorum accepts persistent writes and drops them ([Cluster.LeaveRaft]).
package handover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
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

// Repair restores the persistent services that some nodes have lost, entirely or just their
// instances, and returns how many there were.
func (c *Cluster) Repair(ctx context.Context) (int, error) {
	lost, err := c.findLost(ctx)
	if err != nil {
		return 0, err
	}
	for k, best := range lost {
		// Updating a service makes all other nodes pick it up, with its instances.
		catalog := c.Client.Catalog(best.node)
		_, err := catalog.Send(ctx, "PUT", "/v1/ns/service", serviceParams(best.service))
		catalog.Close()
		if err != nil {
			return 0, fmt.Errorf("rewrite service %s: %w", k, err)
		}
	}
	return len(lost), nil
}

// replica is one node's copy of a service.
type replica struct {
	node    string
	service *nacosclient.Service
}

// findLost returns the best replica of each persistent service that is incomplete on some node.
func (c *Cluster) findLost(ctx context.Context) (map[naming.Key]replica, error) {
	counts := make([]map[naming.Key]int, len(c.Nodes)) // persistent instances per node and service
	all := map[naming.Key]bool{}
	for i, address := range c.Nodes {
		var err error
		if counts[i], err = c.persistentCounts(ctx, address); err != nil {
			return nil, err
		}
		for k := range counts[i] {
			all[k] = true
		}
	}
	lost := map[naming.Key]replica{}
	for k := range all {
		if !slices.ContainsFunc(counts, func(nodeCounts map[naming.Key]int) bool {
			n, known := nodeCounts[k]
			return !known || n != counts[0][k]
		}) {
			continue
		}
		best, same, err := c.bestReplica(ctx, k)
		if err != nil {
			return nil, err
		}
		if !same && best.service != nil && best.service.Persistent() {
			lost[k] = best
		}
	}
	return lost, nil
}

// persistentCounts returns the number of persistent instances that a node lists for each service.
func (c *Cluster) persistentCounts(ctx context.Context, address string) (map[naming.Key]int, error) {
	d, err := c.Client.Node(address).Datums(ctx)
	if err != nil {
		return nil, err
	}
	catalog := c.Client.Catalog(address)
	defer catalog.Close()
	counts, err := catalog.Counts(ctx)
	for k := range counts {
		counts[k] -= len(d[k])
	}
	return counts, err
}

// bestReplica returns the replica with the most persistent instances, and whether all nodes have
// equally many. Its service is nil if no node has the service any more.
func (c *Cluster) bestReplica(ctx context.Context, k naming.Key) (best replica, same bool, err error) {
	same = true
	for _, address := range c.Nodes {
		catalog := c.Client.Catalog(address)
		s, err := catalog.Service(ctx, k)
		catalog.Close()
		if err != nil {
			return best, false, err
		}
		if s == nil {
			same = false
			continue
		}
		same = same && (best.service == nil || len(s.Instances) == len(best.service.Instances))
		if best.service == nil || len(s.Instances) > len(best.service.Instances) {
			best = replica{address, s}
		}
	}
	return best, same, nil
}

// serviceParams returns the parameters that create or update a service.
func serviceParams(s *nacosclient.Service) url.Values {
	return url.Values{
		"namespaceId": {s.Key.Namespace}, "serviceName": {s.Key.Grouped()}, "groupName": {s.Key.Group},
		"protectThreshold": {strconv.FormatFloat(s.Meta.ProtectThreshold, 'f', -1, 32)},
		"metadata":         {string(wire.AppendMetadata(nil, s.Meta.Metadata))},
		"selector":         {string(wire.AppendSelector(nil, s.Meta.Selector))},
	}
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

// FindStale returns the name of a persistent service that is missing or out of date on a Nactor
// node compared with a Java node, or "" if there is none. Nactor nodes fetch changes every few
// seconds.
func (c *Cluster) FindStale(ctx context.Context, java, nactor string) (string, error) {
	d, err := c.Client.Node(java).Datums(ctx)
	if err != nil {
		return "", err
	}
	from, to := c.Client.Catalog(java), c.Client.Catalog(nactor)
	defer from.Close()
	defer to.Close()
	for s, err := range from.Services(ctx, d.Counts()) {
		if err != nil {
			return "", err
		}
		if !s.Persistent() {
			continue
		}
		if known, err := to.Service(ctx, s.Key); err != nil || known == nil || !equal(known, s) {
			return s.Key.Grouped(), err
		}
	}
	return "", nil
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
	return count, c.send(ctx, moving)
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

// send sends each node its lists. The map is keyed by address.
func (c *Cluster) send(ctx context.Context, lists map[string]distro.Datums) error {
	return parallel(slices.Collect(maps.Keys(lists)), func(_ int, address string) error {
		return c.Client.Node(address).Send(ctx, lists[address])
	})
}
