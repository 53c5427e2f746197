// Package handover prepares a cluster of Java nodes of Nacos 1.x for a change of its members, so
// that clients do not notice it: before one of them is replaced by a node of ours, and before one
// comes back.
//
// Left alone, Java nodes lose something each time. Whoever becomes responsible for a service does
// not know when the last heartbeats came, and deletes instances that are alive ([Cluster.Shield]).
// Persistent services that only some nodes know go with these ([Cluster.Repair]). And without a
// majority of its raft groups a cluster takes persistent writes and forgets them
// ([Cluster.LeaveRaft]).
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

// Cluster is the Java nodes of a cluster that live.
type Cluster struct {
	Client *distro.Client
	Nodes  []string // ip:port, as in cluster.conf
}

// without returns the nodes but one.
func (c *Cluster) without(address string) []string {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(a string) bool { return a == address })
}

// atOnce does something with all addresses at the same time.
func atOnce(addresses []string, do func(i int, address string) error) error {
	errs := make([]error, len(addresses))
	var wg sync.WaitGroup
	for i, a := range addresses {
		wg.Go(func() { errs[i] = do(i, a) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Repair makes all nodes know the persistent services that some of them have lost, in whole or without
// their instances, and returns how many these were.
func (c *Cluster) Repair(ctx context.Context) (int, error) {
	lost, err := c.lost(ctx)
	if err != nil {
		return 0, err
	}
	for k, best := range lost {
		// When a node writes a service down again, all others take it, with its instances.
		catalog := c.Client.Catalog(best.node)
		_, err := catalog.Send(ctx, "PUT", "/v1/ns/service", definition(best.service))
		catalog.Close()
		if err != nil {
			return 0, fmt.Errorf("write service %s down again: %w", k, err)
		}
	}
	return len(lost), nil
}

// copyOf is a service as a node has it.
type copyOf struct {
	node    string
	service *nacosclient.Service
}

// lost returns the persistent services that some nodes do not have in full, and the best copy of each.
func (c *Cluster) lost(ctx context.Context) (map[naming.Key]copyOf, error) {
	saved := make([]map[naming.Key]int, len(c.Nodes)) // the persistent instances that each node lists
	all := map[naming.Key]bool{}
	for i, address := range c.Nodes {
		var err error
		if saved[i], err = c.savedAt(ctx, address); err != nil {
			return nil, err
		}
		for k := range saved[i] {
			all[k] = true
		}
	}
	lost := map[naming.Key]copyOf{}
	for k := range all {
		if !slices.ContainsFunc(saved, func(at map[naming.Key]int) bool {
			n, known := at[k]
			return !known || n != saved[0][k]
		}) {
			continue
		}
		best, same, err := c.best(ctx, k)
		if err != nil {
			return nil, err
		}
		if !same && best.service != nil && best.service.Persistent() {
			lost[k] = best
		}
	}
	return lost, nil
}

// savedAt returns how many persistent instances of each service a node lists.
func (c *Cluster) savedAt(ctx context.Context, address string) (map[naming.Key]int, error) {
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

// best returns the copy of a service with the most persistent instances, and whether all nodes have as many. It has
// no service when no node knows it any more.
func (c *Cluster) best(ctx context.Context, k naming.Key) (best copyOf, same bool, err error) {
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
			best = copyOf{address, s}
		}
	}
	return best, same, nil
}

// definition returns the parameters that create or update a service.
func definition(s *nacosclient.Service) url.Values {
	return url.Values{
		"namespaceId": {s.Key.Namespace}, "serviceName": {s.Key.Grouped()}, "groupName": {s.Key.Group},
		"protectThreshold": {strconv.FormatFloat(s.Meta.ProtectThreshold, 'f', -1, 32)},
		"metadata":         {string(wire.AppendMetadata(nil, s.Meta.Metadata))},
		"selector":         {string(wire.AppendSelector(nil, s.Meta.Selector))},
	}
}

func find(members []distro.Member, address string) (distro.Member, error) {
	for _, m := range members {
		if m.Address == address {
			return m, nil
		}
	}
	return distro.Member{}, fmt.Errorf("%s is not in the list of members", address)
}

// Stop ends a node by calling stop, and returns the lists that it was responsible for. Others may not know them yet:
// Java nodes gather changes for up to two seconds before they tell them. What the node answers while it tells its
// lists is lost, so it is stopped before anybody looks at them.
func (c *Cluster) Stop(ctx context.Context, address string, stop func() error) (distro.Datums, error) {
	d, err := c.Client.Node(address).LastDatums(ctx, stop)
	ring := distro.NewRing(c.Nodes...)
	maps.DeleteFunc(d, func(k naming.Key, _ []distro.Instance) bool { return ring.Owner(k) != address })
	return d, err
}

// Known returns the lists that other nodes have, of either make. One that does not answer has none.
func (c *Cluster) Known(ctx context.Context, others []string) map[string]distro.Datums {
	lists := make([]distro.Datums, len(others))
	_ = atOnce(others, func(i int, other string) (err error) { lists[i], err = c.Client.Node(other).Datums(ctx); return err })
	known := map[string]distro.Datums{}
	for i, other := range others {
		known[other] = lists[i]
	}
	return known
}

// Tell sends each node those lists of d that differ from its own. known has the nodes' own lists, by address.
func (c *Cluster) Tell(ctx context.Context, d distro.Datums, known map[string]distro.Datums) error {
	return atOnce(slices.Collect(maps.Keys(known)), func(_ int, other string) error {
		late := distro.Datums{}
		for k, list := range d {
			if distro.Checksum(list) != distro.Checksum(known[other][k]) {
				late[k] = list
			}
		}
		return c.Client.Node(other).Send(ctx, late)
	})
}

// Behind returns a persistent service that a node of ours lacks, or has in an older state than a Java node; "" if there is
// none. Ours ask for what has changed every few seconds.
func (c *Cluster) Behind(ctx context.Context, java, ours string) (string, error) {
	d, err := c.Client.Node(java).Datums(ctx)
	if err != nil {
		return "", err
	}
	from, to := c.Client.Catalog(java), c.Client.Catalog(ours)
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

// Shield keeps instances alive whose service is about to get another owner: each new owner is told
// that a heartbeat has just come. The next ring must come about within 10 s. It returns how many
// services these were.
func (c *Cluster) Shield(ctx context.Context, now, next distro.Ring) (int, error) {
	all, err := c.lists(ctx, now)
	if err != nil {
		return 0, err
	}
	count, tell := 0, moved(all, now, next)
	for _, d := range tell {
		count += len(d)
	}
	return count, c.send(ctx, tell)
}

// lists returns the ephemeral instances of all services, as the nodes have them that are responsible.
func (c *Cluster) lists(ctx context.Context, now distro.Ring) (distro.Datums, error) {
	lists := make([]distro.Datums, len(now))
	err := atOnce(now, func(i int, address string) (err error) {
		lists[i], err = c.Client.Node(address).Datums(ctx)
		return err
	})
	all := distro.Datums{}
	for i, address := range now {
		for k, list := range lists[i] {
			if now.Owner(k) == address {
				all[k] = list
			}
		}
	}
	return all, err
}

// moved returns the lists that get another owner, by that.
func moved(all distro.Datums, now, next distro.Ring) map[string]distro.Datums {
	out := map[string]distro.Datums{}
	for k, list := range all {
		owner := next.Owner(k)
		if owner == now.Owner(k) || owner == "" {
			continue
		}
		if out[owner] == nil {
			out[owner] = distro.Datums{}
		}
		out[owner][k] = list
	}
	return out
}

// send gives nodes lists, by their addresses.
func (c *Cluster) send(ctx context.Context, lists map[string]distro.Datums) error {
	return atOnce(slices.Collect(maps.Keys(lists)), func(_ int, address string) error {
		return c.Client.Node(address).Send(ctx, lists[address])
	})
}
