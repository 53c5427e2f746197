package handover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// Introduce tells a Java node that has started the version of all members. Before it knows them it
// has no persistent services.
func (c *Cluster) Introduce(ctx context.Context, address string, members []string) error {
	for _, m := range members {
		if _, err := c.Client.Node(address).Report(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// Restore writes the persistent services of one of our nodes to a Java node, as far as it lacks them,
// and returns how many these were.
func (c *Cluster) Restore(ctx context.Context, from, to string) (int, error) {
	ours, java := c.Client.Catalog(from), c.Client.Catalog(to)
	defer ours.Close()
	defer java.Close()
	written := 0
	for s, err := range ours.Services(ctx, nil) {
		if err != nil {
			return written, err
		}
		if !s.Persistent() {
			continue
		}
		there, err := java.Service(ctx, s.Key)
		if err != nil {
			return written, err
		}
		if there != nil && equal(there, s) {
			continue
		}
		if err := write(ctx, java, there != nil, s); err != nil {
			return written, fmt.Errorf("write service %s: %w", s.Key, err)
		}
		written++
	}
	return written, nil
}

// equal reports whether a Java node has all of a service.
func equal(there, want *nacosclient.Service) bool {
	return there.Meta.Same(&want.Meta) && len(there.Instances) == len(want.Instances) &&
		slices.EqualFunc(there.Instances, want.Instances, func(a, b *naming.Instance) bool {
			return a.Compare(b) == 0 && a.Weight == b.Weight && a.Enabled == b.Enabled && a.Metadata.Equal(b.Metadata)
		})
}

// write writes the settings of a service, then those of its clusters, then its persistent instances.
func write(ctx context.Context, java *nacosclient.Client, exists bool, s *nacosclient.Service) error {
	method := "POST"
	if exists {
		method = "PUT"
	}
	_, err := java.Send(ctx, method, "/v1/ns/service", definition(s))
	errs := []error{err}
	for _, m := range s.Meta.Clusters {
		errs = append(errs, java.PutCluster(ctx, s.Key, m))
	}
	for _, in := range s.Instances {
		_, err := java.Send(ctx, "POST", "/v1/ns/instance", url.Values{
			"namespaceId": {s.Key.Namespace}, "serviceName": {s.Key.Grouped()}, "clusterName": {in.Cluster},
			"ip": {in.IP}, "port": {strconv.Itoa(in.Port)}, "ephemeral": {"false"}, "weight": {strconv.FormatFloat(in.Weight, 'f', -1, 64)},
			"enabled": {strconv.FormatBool(in.Enabled)}, "healthy": {strconv.FormatBool(in.Healthy)}, "metadata": {string(wire.AppendMetadata(nil, in.Metadata))},
		})
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// RestoreSwitches gives a Java node those switches of one of our nodes that operators have set.
func (c *Cluster) RestoreSwitches(ctx context.Context, from *nacosclient.Client, java string) error {
	for o, err := range from.Contents(ctx, backup.Switches) {
		if err != nil {
			return err
		}
		if err := c.Client.Node(java).SetSwitch(ctx, o.Switch.Entry, o.Switch.Value); err != nil {
			return err
		}
	}
	return nil
}

// Join has a node that has just started take its part among the others. It takes itself for responsible at once, and
// has heard no heartbeat for as long as it took to start: it would delete what is alive. So it takes nothing from
// clients until it is told what there is of its services. Then all nodes are told of it at the same moment, else they
// would divide the services in different ways for some seconds.
//
// All of them are paused until [Cluster.Resume]: heartbeats come late while the new one is slow. It refuses queries,
// too, as it lists no persistent instances yet.
func (c *Cluster) Join(ctx context.Context, address string) error {
	if err := atOnce(c.Nodes, func(_ int, a string) error { // some send it changes already, which it refuses
		refused := distro.RefuseNothing
		if a == address {
			refused = distro.RefuseInstances
		}
		return c.Client.Node(a).Pause(ctx, refused)
	}); err != nil {
		return err
	}
	now, next := distro.NewRing(c.without(address)...), distro.NewRing(c.Nodes...)
	known, err := c.lists(ctx, now)
	if err != nil {
		return err
	}
	tell := moved(known, now, next)
	if err := c.send(ctx, tell); err != nil {
		return err
	}
	// From here on two nodes take changes of the same service, and one of them undoes those of the other, until the
	// others are told.
	if err := c.Client.Node(address).Pause(ctx, distro.RefuseQueries); err != nil {
		return err
	}
	if err := atOnce(now, func(_ int, other string) error { return c.Introduce(ctx, other, []string{address}) }); err != nil {
		return err
	}
	if err := c.tellLate(ctx, known, now, next); err != nil {
		return err
	}
	if err := c.spread(ctx, address, slices.Collect(maps.Keys(tell[address]))); err != nil {
		return err
	}
	rest, err := c.lists(ctx, next)
	if err != nil {
		return err
	}
	maps.DeleteFunc(rest, func(k naming.Key, _ []distro.Instance) bool { return next.Owner(k) == address })
	return c.Tell(ctx, rest, c.Known(ctx, []string{address}))
}

// What Java nodes send to one that does not listen yet, they repeat after 5 s: what they know of the service then.
const (
	repeatTime  = 6 * time.Second
	spreadPause = 250 * time.Millisecond
)

// spread tells the others at once what clients change at a node that has just joined them, until they have repeated
// what it did not take while it started. It would tell them by itself, but a second or two later, and meanwhile get its
// older lists back.
func (c *Cluster) spread(ctx context.Context, address string, services []naming.Key) error {
	known := c.Known(ctx, c.without(address))
	for end := time.Now().Add(repeatTime); len(services) > 0 && time.Now().Before(end); {
		if now, err := c.Client.Node(address).Datum(ctx, services...); err == nil && c.Tell(ctx, now, known) == nil {
			for other := range known {
				known[other] = now
			}
		}
		select {
		case <-time.After(spreadPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// PauseOthers has the other nodes judge no instance until [Cluster.Resume]. As soon as they see the new node up,
// services change owner. The new owners know no heartbeats yet and would delete living instances.
func (c *Cluster) PauseOthers(ctx context.Context, address string) error {
	return atOnce(c.without(address), func(_ int, other string) error { return c.Client.Node(other).Pause(ctx, distro.RefuseNothing) })
}

// tellLate tells the new owners of services what clients have changed since the old owners had the known lists.
func (c *Cluster) tellLate(ctx context.Context, known distro.Datums, now, next distro.Ring) error {
	all, err := c.lists(ctx, now)
	if err != nil {
		return err
	}
	maps.DeleteFunc(all, func(k naming.Key, list []distro.Instance) bool {
		return distro.Checksum(known[k]) == distro.Checksum(list)
	})
	for owner, late := range moved(all, now, next) {
		theirs, err := c.Client.Node(owner).Datum(ctx, slices.Collect(maps.Keys(late))...)
		if err != nil {
			return err
		}
		for k, list := range late {
			late[k] = distro.Merge(known[k], list, theirs[k])
		}
		if err := c.Client.Node(owner).Send(ctx, late); err != nil {
			return err
		}
	}
	return nil
}

// Missing returns the ephemeral instances of the services of which a Java node lists fewer than another node does.
// It may hold a list that came before it knew the service, and never show it, until it is sent again.
func (c *Cluster) Missing(ctx context.Context, from, address string) (distro.Datums, error) {
	missing, err := c.Client.Node(from).Datums(ctx)
	if err != nil {
		return nil, err
	}
	theirs, here := c.Client.Catalog(from), c.Client.Catalog(address)
	defer theirs.Close()
	defer here.Close()
	want, err := theirs.Counts(ctx)
	if err != nil {
		return nil, err
	}
	has, err := here.Counts(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(missing, func(k naming.Key, list []distro.Instance) bool {
		return len(list) == 0 || has[k] >= max(want[k], len(list))
	})
	return missing, nil
}

// Lists returns the ephemeral instances of all services, as the nodes have them that are responsible.
func (c *Cluster) Lists(ctx context.Context) (distro.Datums, error) {
	return c.lists(ctx, distro.NewRing(c.Nodes...))
}

// Silent returns how many healthy instances have sent no heartbeat from one [Cluster.Lists] to the next.
func Silent(before, now distro.Datums) int {
	count := 0
	for k, list := range now {
		last := map[string]int64{}
		for _, in := range before[k] {
			last[in.Cluster+"/"+in.Address()] = in.LastBeat
		}
		for _, in := range list {
			if in.Healthy && last[in.Cluster+"/"+in.Address()] == in.LastBeat {
				count++
			}
		}
	}
	return count
}

// Resume has all paused nodes judge instances and answer clients as before.
func (c *Cluster) Resume(ctx context.Context) error {
	was := make([]bool, len(c.Nodes))
	err := atOnce(c.Nodes, func(i int, address string) (err error) { was[i], err = c.Client.Node(address).Resume(ctx); return err })
	i := slices.Index(was, true)
	if i < 0 {
		return err
	}
	for { // an operator may have set a switch meanwhile, see [distro.Node.Pause]
		failed := c.Client.Node(c.Nodes[i]).ShareSwitches(ctx)
		if failed == nil {
			return err
		}
		select {
		case <-time.After(raftPause):
		case <-ctx.Done():
			return errors.Join(err, failed)
		}
	}
}

// Settled is an error until all nodes see each other up, and so divide the services alike.
func (c *Cluster) Settled(ctx context.Context) error {
	for _, address := range c.Nodes {
		members, err := c.Client.Node(address).Nodes(ctx)
		if err != nil {
			return err
		}
		for _, other := range c.Nodes {
			if m, err := find(members, other); err != nil || m.State != distro.StateUp {
				return fmt.Errorf("%s does not see %s up", address, other)
			}
		}
	}
	return nil
}
