package javanodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/nodestate"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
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
		if err != nil {
			return err
		}
		if !slices.Equal(distro.RingOf(members), distro.NewRing(c.Nodes...)) {
			return fmt.Errorf("%s does not know yet which members are Java nodes", address)
		}
		return node.CheckUp(ctx)
	})
}

// Join brings a newly started node into the ring, and returns when it began to accept heartbeats and
// instances. Such a node considers itself an owner immediately, but has seen no heartbeats during its
// startup, so it would delete live instances. It therefore rejects clients until it has been sent the
// instance lists of its services. Then it is announced to all nodes at once, because otherwise they
// would disagree about owners for several seconds.
//
// Nothing keeps the others from forwarding to the node once it listens, so no request before it
// accepts them may be for a single service. They also retry the pushes that it has missed during its startup.
// Those would overwrite the writes that it accepts, so it ignores them.
//
// All nodes stay paused until [Cluster.Resume], because heartbeats are delayed while the new node
// warms up. The new node also keeps rejecting queries and writes of settings, because it lists no
// persistent data yet.
func (c *Cluster) Join(ctx context.Context, address string) (accepting time.Time, err error) {
	current, next := distro.NewRing(c.without(address)...), distro.NewRing(c.Nodes...)
	var services nacosclient.Lists
	var known distro.Datums
	var prepare errgroup.Group
	prepare.Go(func() error { return c.Client.Node(address).Pause(ctx, distro.RejectInstances.IgnoringPushes()) })
	prepare.Go(func() error { return c.PauseOthers(ctx, address) })
	prepare.Go(func() (err error) { services, err = c.Client.Node(c.without(address)[0]).Lists(ctx); return err })
	prepare.Go(func() (err error) { known, err = c.lists(ctx, current); return err })
	if err := prepare.Wait(); err != nil {
		return accepting, err
	}
	// A node that lacks a service acknowledges a deregistration without effect, and resets the settings
	// on a registration. It creates the service when it receives a list, even an empty one.
	moving, own := movedLists(known, current, next), distro.Datums{}
	for k := range services {
		if next.Owner(k) == address && fsm.ValidInV1(k, nil) {
			own[k] = nil
		}
	}
	maps.Copy(own, moving[address])
	moving[address] = own
	if err := c.send(ctx, moving, current); err != nil {
		return accepting, err
	}
	// From here until the others learn of the new node, two nodes accept writes to the same service.
	if err := c.Client.Node(address).Pause(ctx, distro.RejectServices.IgnoringPushes()); err != nil {
		return accepting, err
	}
	accepting = time.Now()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { c.ShareNewServices(ctx, address); return nil }) // also those that it was sent just after their deletion
	group.Go(func() error {
		if err := parallel(current, func(_ int, other string) error { return c.Introduce(ctx, other, []string{address}) }); err != nil {
			return err
		}
		return c.completeJoin(ctx, address, known, accepting)
	})
	return accepting, group.Wait()
}

// completeJoin sends what has changed since the former owners had the known lists.
func (c *Cluster) completeJoin(ctx context.Context, address string, known distro.Datums, accepting time.Time) error {
	current, next := distro.NewRing(c.without(address)...), distro.NewRing(c.Nodes...)
	retried := time.Now().Add(retryWindow)
	known, err := c.sendLateChanges(ctx, known, current, next)
	if err != nil {
		return err
	}
	if err := wake.Sleep(ctx, inFlightTime); err != nil {
		return err
	}
	unmixed, cancel := context.WithDeadline(ctx, accepting.Add(pushDelay))
	defer cancel()
	if latest, err := c.lists(unmixed, current); err == nil { // otherwise the first read was late enough
		if err := c.mergeChanges(ctx, known, latest, current, next); err != nil {
			return err
		}
	}
	_ = c.sendRest(ctx, address) // repeated below
	if err := wake.Sleep(ctx, time.Until(retried)); err != nil {
		return err
	}
	return retry(ctx, "send "+address+" the other services", func() error {
		return cmp.Or(c.Client.Node(address).Pause(ctx, distro.RejectServices), c.sendRest(ctx, address))
	})
}

// sendRest sends a node that has joined the services that it lacks, and the lists of the other owners.
func (c *Cluster) sendRest(ctx context.Context, address string) error {
	services, err := c.Client.Node(c.without(address)[0]).Lists(ctx)
	if err != nil {
		return err
	}
	have, err := c.Client.Node(address).Lists(ctx)
	if err != nil {
		return err
	}
	ring := distro.NewRing(c.Nodes...)
	rest, err := c.lists(ctx, ring)
	if err != nil {
		return err
	}
	missing := distro.Datums{}
	for k := range services {
		if _, known := have[k]; !known && ring.Owner(k) != address && fsm.ValidInV1(k, nil) {
			missing[k] = rest[k]
		}
	}
	if err := c.Client.Node(address).Send(ctx, missing); err != nil {
		return err
	}
	maps.DeleteFunc(rest, func(k naming.Key, _ []distro.Instance) bool { return ring.Owner(k) == address })
	return c.SendChanged(ctx, rest, c.Snapshots(ctx, []string{address}))
}

const (
	// inFlightTime lets the writes finish that a former owner has accepted.
	inFlightTime = 500 * time.Millisecond
	// pushDelay is when a Java node pushes a change. From then on, a former owner also has the new one's writes.
	pushDelay = 2 * time.Second
	// retryWindow covers the 5 s after which it retries a failed push, with its list at that time.
	retryWindow = 5*time.Second + pushDelay
)

// PauseOthers pauses all nodes except address until [Cluster.Resume]. Services change owners as
// soon as the nodes see that node's state change. The new owners have seen no heartbeats yet and
// would delete live instances.
func (c *Cluster) PauseOthers(ctx context.Context, address string) error {
	return parallel(c.without(address), func(_ int, other string) error { return c.Client.Node(other).Pause(ctx, distro.RejectNothing) })
}

// Hold makes all nodes reject some requests. Even after an error, call release.
func (c *Cluster) Hold(ctx context.Context, rejected distro.Rejection) (release func() error, err error) {
	ctx = context.WithoutCancel(ctx) // a node could apply an abandoned request after its release
	releases := make([]func(context.Context) error, len(c.Nodes))
	err = parallel(c.Nodes, func(i int, address string) (err error) {
		releases[i], err = c.Client.Node(address).Hold(ctx, rejected)
		return err
	})
	return func() error {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second) // a node sets no switch during a raft election
		defer cancel()
		return parallel(c.Nodes, func(i int, address string) error {
			return retry(ctx, "resume "+address, func() error { return releases[i](ctx) })
		})
	}, err
}

// sendLateChanges sends the new owners the changes that clients have made on the old owners since
// known was read, and returns the old owners' lists.
func (c *Cluster) sendLateChanges(ctx context.Context, known distro.Datums, current, next distro.Ring) (distro.Datums, error) {
	all, err := c.lists(ctx, current)
	if err != nil {
		return nil, err
	}
	return all, c.mergeChanges(ctx, known, all, current, next)
}

// mergeChanges applies to the new owners what has turned the old owners' lists from known into all.
func (c *Cluster) mergeChanges(ctx context.Context, known, all distro.Datums, current, next distro.Ring) error {
	changed := maps.Clone(all)
	maps.DeleteFunc(changed, func(k naming.Key, list []distro.Instance) bool {
		return distro.Checksum(known[k]) == distro.Checksum(list)
	})
	for owner, late := range movedLists(changed, current, next) {
		remote, err := c.Client.Node(owner).Datum(ctx, slices.Collect(maps.Keys(late))...)
		if err != nil {
			return err
		}
		for k, list := range late {
			late[k] = distro.Merge(known[k], list, remote[k])
			if distro.Checksum(late[k]) == distro.Checksum(remote[k]) {
				delete(late, k) // sending it could only undo a write
			}
		}
		if err := c.Client.Node(owner).Send(ctx, late); err != nil {
			return err
		}
	}
	return nil
}

// Lists returns the ephemeral instances of all services, each read from its owner.
func (c *Cluster) Lists(ctx context.Context) (distro.Datums, error) {
	return c.lists(ctx, distro.NewRing(c.Nodes...))
}

// distantExpiry is so far ahead that an instance needs no heartbeat yet. It exceeds a lease.
const distantExpiry = 10 * time.Minute

// CountMissedHeartbeats returns the number of healthy instances that sent no heartbeat between two
// results of [Cluster.Lists], and will need one soon.
func CountMissedHeartbeats(before, current distro.Datums) int {
	count := 0
	for k, list := range current {
		last := map[string]int64{}
		for _, in := range before[k] {
			last[in.Cluster+"/"+distro.Address(&in)] = in.LastBeat
		}
		for _, in := range list {
			expiry := time.UnixMilli(in.LastBeat).Add(naming.BeatTimeout(naming.MetadataOf(in.Metadata)))
			if in.Healthy && last[in.Cluster+"/"+distro.Address(&in)] == in.LastBeat && time.Until(expiry) < distantExpiry {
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
	// An operator may have set a switch meanwhile; see [distro.Node.Pause].
	return errors.Join(err, wake.Retry(ctx, raftRetryInterval, func() error { return c.Client.Node(c.Nodes[i]).BroadcastSwitches(ctx) }))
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
// node would list the services as empty, and delete them in the whole cluster. Limit the wait with
// [progress.WithTimeout].
func (c *Cluster) ReplicateInstances(ctx context.Context) error {
	ring := distro.NewRing(c.Nodes...)
	return parallel(c.Nodes, func(_ int, address string) error {
		var lists nacosclient.Lists
		var ephemeral distro.Datums
		if err := retry(ctx, "list the services of "+address, func() (err error) {
			lists, err = c.Client.Node(address).Lists(ctx)
			if err == nil {
				ephemeral, err = c.Client.Node(address).Datums(ctx)
			}
			return err
		}); err != nil {
			return err
		}
		var keys []naming.Key
		for k, list := range lists {
			if ring.Owner(k) == address && fsm.ValidInV1(k, list.Instances) && hasPersistent(list, ephemeral[k]) {
				keys = append(keys, k)
			}
		}
		return progress.ForEach(ctx, "writing the instances of "+address+" to the raft log", keys, writeConcurrency,
			func(ctx context.Context, k naming.Key) error {
				return retry(ctx, "prepare "+address+" for a new node", func() error { return c.rewriteInstances(ctx, k, lists[k].Instances) })
			})
	})
}

// hasPersistent reports whether a service lists more than its ephemeral instances.
func hasPersistent(list nacosclient.List, ephemeral []distro.Instance) bool {
	known := map[naming.Addr]bool{}
	for _, in := range distro.ListOf(ephemeral).Instances {
		known[in.Addr()] = true
	}
	for _, in := range list.Instances {
		if !known[in.Addr()] {
			return true
		}
		delete(known, in.Addr()) // an address may have an instance of each kind
	}
	return list.Count > len(ephemeral)
}

// rewriteInstances makes the owner of a service write its instances to the raft log, by
// deregistering one that does not exist. Unlike a registration, that cannot undo a client's write.
func (c *Cluster) rewriteInstances(ctx context.Context, k naming.Key, instances []*naming.Instance) error {
	absent := naming.Addr{IP: "0.0.0.0", Port: 0, Cluster: naming.DefaultCluster}
	if len(instances) > 0 {
		absent.Cluster = instances[0].Cluster // Java would create another
	}
	if _, err := c.Do(ctx, k, naming.Deregister{Addr: absent}); err != nil {
		return fmt.Errorf("rewrite the instances of service %s: %w", k, err)
	}
	return nil
}
