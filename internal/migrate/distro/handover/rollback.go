package handover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/nodestate"
	"nactor/internal/wake"
)

// Introduce sends a newly started Java node a report for each member. The node has no persistent
// services until it knows the version of every member.
func (c *Cluster) Introduce(ctx context.Context, address string, members []string) error {
	for _, m := range members {
		if _, err := c.Client.Node(address).Report(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// CheckWritable returns an error unless the nodes can store persistent data, and forward none of it
// to Nactor nodes.
func (c *Cluster) CheckWritable(ctx context.Context) error {
	return parallel(c.Nodes, func(_ int, address string) error {
		node := c.Client.Node(address)
		if uses, err := node.UsesRaftGroup(ctx); err != nil || !uses {
			return cmp.Or(err, fmt.Errorf("%s does not use its raft group yet", address))
		}
		if err := CheckLeader(ctx, address); err != nil {
			return err
		}
		members, err := node.Nodes(ctx)
		if err == nil && !slices.Equal(distro.RingOf(members), distro.NewRing(c.Nodes...)) {
			err = fmt.Errorf("%s does not know yet which members are Java nodes", address)
		}
		return cmp.Or(err, node.CheckUp(ctx))
	})
}

// Join brings a newly started node into the ring. Such a node considers itself an owner
// immediately, but has seen no heartbeats during its startup, so it would delete live instances. It
// therefore rejects clients until it has been sent the instance lists of its services. Then it is
// announced to all nodes at once, because otherwise they would disagree about owners for several
// seconds.
//
// All nodes stay paused until [Cluster.Resume], because heartbeats are delayed while the new node
// warms up. The new node also keeps rejecting queries, because it lists no persistent instances
// yet.
func (c *Cluster) Join(ctx context.Context, address string) error {
	if err := parallel(c.Nodes, func(_ int, a string) error { // some nodes already forward writes to the new one, which rejects them
		rejected := distro.RejectNothing
		if a == address {
			rejected = distro.RejectInstances
		}
		return c.Client.Node(a).Pause(ctx, rejected)
	}); err != nil {
		return err
	}
	if err := c.announceServices(ctx, address); err != nil {
		return err
	}
	current, next := distro.NewRing(c.without(address)...), distro.NewRing(c.Nodes...)
	known, err := c.lists(ctx, current)
	if err != nil {
		return err
	}
	moving := movedLists(known, current, next)
	if err := c.send(ctx, moving); err != nil {
		return err
	}
	// From here until the others learn of the new node, two nodes accept writes to the same service
	// and can overwrite each other's changes.
	if err := c.Client.Node(address).Pause(ctx, distro.RejectQueries); err != nil {
		return err
	}
	if err := parallel(current, func(_ int, other string) error { return c.Introduce(ctx, other, []string{address}) }); err != nil {
		return err
	}
	if err := c.sendLateChanges(ctx, known, current, next); err != nil {
		return err
	}
	if err := c.relayChanges(ctx, address, slices.Collect(maps.Keys(moving[address]))); err != nil {
		return err
	}
	rest, err := c.lists(ctx, next)
	if err != nil {
		return err
	}
	maps.DeleteFunc(rest, func(k naming.Key, _ []distro.Instance) bool { return next.Owner(k) == address })
	return c.SendChanged(ctx, rest, c.Snapshots(ctx, []string{address}))
}

// If a push fails because the receiver is not listening, a Java node retries it after 5 s with its
// list at that time. retryWindow covers that delay.
const (
	retryWindow   = 6 * time.Second
	relayInterval = 250 * time.Millisecond
)

// relayChanges quickly relays changes from a node that has just joined to the others, until they
// have retried the pushes that it missed during startup. The node would push the changes itself,
// but only after a second or two, and a retry in between would overwrite them with an older list.
func (c *Cluster) relayChanges(ctx context.Context, address string, services []naming.Key) error {
	known := c.Snapshots(ctx, c.without(address))
	for deadline := time.Now().Add(retryWindow); len(services) > 0 && time.Now().Before(deadline); {
		if current, err := c.Client.Node(address).Datum(ctx, services...); err == nil && c.SendChanged(ctx, current, known) == nil {
			for other := range known {
				known[other] = current
			}
		}
		if err := wake.Sleep(ctx, relayInterval); err != nil {
			return err
		}
	}
	return nil
}

// PauseOthers pauses all nodes except address until [Cluster.Resume]. Services change owners as
// soon as the nodes see that node's state change. The new owners have seen no heartbeats yet and
// would delete live instances.
func (c *Cluster) PauseOthers(ctx context.Context, address string) error {
	return parallel(c.without(address), func(_ int, other string) error { return c.Client.Node(other).Pause(ctx, distro.RejectNothing) })
}

// sendLateChanges sends the new owners the changes that clients have made on the old owners since
// known was read.
func (c *Cluster) sendLateChanges(ctx context.Context, known distro.Datums, current, next distro.Ring) error {
	all, err := c.lists(ctx, current)
	if err != nil {
		return err
	}
	maps.DeleteFunc(all, func(k naming.Key, list []distro.Instance) bool {
		return distro.Checksum(known[k]) == distro.Checksum(list)
	})
	for owner, late := range movedLists(all, current, next) {
		remote, err := c.Client.Node(owner).Datum(ctx, slices.Collect(maps.Keys(late))...)
		if err != nil {
			return err
		}
		for k, list := range late {
			late[k] = distro.Merge(known[k], list, remote[k])
		}
		if err := c.Client.Node(owner).Send(ctx, late); err != nil {
			return err
		}
	}
	return nil
}

// Missing returns the ephemeral instances of each service that is incomplete on the Java node at
// address, compared with the node at from. If a Java node receives a list before it knows the
// service, it may not serve that list until it receives it again.
func (c *Cluster) Missing(ctx context.Context, from, address string) (distro.Datums, error) {
	missing, err := c.Client.Node(from).Datums(ctx)
	if err != nil {
		return nil, err
	}
	remote, target := c.Client.Catalog(from), c.Client.Catalog(address)
	defer remote.Close()
	defer target.Close()
	want, err := remote.Counts(ctx)
	if err != nil {
		return nil, err
	}
	have, err := target.Counts(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(missing, func(k naming.Key, list []distro.Instance) bool {
		return len(list) == 0 || have[k] >= max(want[k], len(list))
	})
	return missing, nil
}

// Lists returns the ephemeral instances of all services, each read from its owner.
func (c *Cluster) Lists(ctx context.Context) (distro.Datums, error) {
	return c.lists(ctx, distro.NewRing(c.Nodes...))
}

// CountMissedHeartbeats returns the number of healthy instances that sent no heartbeat between two
// results of [Cluster.Lists].
func CountMissedHeartbeats(before, current distro.Datums) int {
	count := 0
	for k, list := range current {
		last := map[string]int64{}
		for _, in := range before[k] {
			last[in.Cluster+"/"+distro.Address(&in)] = in.LastBeat
		}
		for _, in := range list {
			if in.Healthy && last[in.Cluster+"/"+distro.Address(&in)] == in.LastBeat {
				count++
			}
		}
	}
	return count
}

// Resume resumes all paused nodes, so that they check health and serve clients again.
func (c *Cluster) Resume(ctx context.Context) error {
	wasPaused := make([]bool, len(c.Nodes))
	err := parallel(c.Nodes, func(i int, address string) (err error) {
		wasPaused[i], err = c.Client.Node(address).Resume(ctx)
		return err
	})
	i := slices.Index(wasPaused, true)
	if i < 0 {
		return err
	}
	for { // an operator may have set a switch meanwhile; see [distro.Node.Pause]
		broadcastErr := c.Client.Node(c.Nodes[i]).BroadcastSwitches(ctx)
		if broadcastErr == nil {
			return err
		}
		select {
		case <-time.After(raftRetryInterval):
		case <-ctx.Done():
			return errors.Join(err, broadcastErr)
		}
	}
}

// CheckSettled returns an error unless all nodes see each other as UP, and so agree on owners.
func (c *Cluster) CheckSettled(ctx context.Context) error {
	for _, address := range c.Nodes {
		members, err := c.Client.Node(address).Nodes(ctx)
		if err != nil {
			return err
		}
		for _, other := range c.Nodes {
			if m, err := findMember(members, other); err != nil || m.State != nodestate.Up {
				return fmt.Errorf("%s does not see %s up", address, other)
			}
		}
	}
	return nil
}

// ReplicateInstances writes the persistent instances of every service to the raft log, for a node
// that is about to join. Nodes that have loaded them from their files have them in no log. The new
// node would list the services as empty, and delete them in the whole cluster.
func (c *Cluster) ReplicateInstances(ctx context.Context) error {
	ring := distro.NewRing(c.Nodes...)
	return parallel(c.Nodes, func(_ int, address string) error {
		node, err := c.read(ctx, address)
		writes, ctx := errgroup.WithContext(ctx)
		writes.SetLimit(requestConcurrency)
		for k, s := range node.persistent {
			if ring.Owner(k) == address && fsm.ValidInV1(k, s.Instances) {
				writes.Go(func() error { return c.rewriteInstances(ctx, s) })
			}
		}
		return cmp.Or(err, writes.Wait())
	})
}

// rewriteInstances makes the owner of a service write its instances to the raft log, by
// deregistering one that does not exist. Unlike a registration, that cannot undo a client's write.
func (c *Cluster) rewriteInstances(ctx context.Context, s *nacosclient.Service) error {
	if len(s.Instances) == 0 {
		return nil
	}
	absent := naming.Addr{IP: "0.0.0.0", Port: 0, Cluster: s.Instances[0].Cluster}
	if _, err := c.Do(ctx, s.Key, naming.Deregister{Addr: absent}); err != nil {
		return fmt.Errorf("rewrite the instances of service %s: %w", s.Key, err)
	}
	return nil
}

// announceServices makes a node that is about to join create the persistent services, by sending it
// their ephemeral instances, if any. A node that lacks a service acknowledges a deregistration
// without effect, and resets the settings on a registration.
func (c *Cluster) announceServices(ctx context.Context, address string) error {
	from := c.without(address)[0]
	node, err := c.read(ctx, from)
	if err != nil {
		return err
	}
	lists, err := c.Client.Node(from).Datums(ctx) // again: reading the services takes long
	if err != nil {
		return err
	}
	d := distro.Datums{}
	for k := range node.persistent {
		d[k] = lists[k]
	}
	return c.Client.Node(address).Send(ctx, d)
}
