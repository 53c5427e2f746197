package javanodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// Java nodes can disagree for good on which persistent services exist, although their raft log has the
// instances: a node lists those only if it has seen the service's settings. So every repair writes the
// settings again, as an update through a node that has the service, or else by creating it.

// applyDelay is how long a node usually takes to show a write that the raft group has committed.
const applyDelay = 50 * time.Millisecond

// replica is one node's copy of a service.
type replica struct {
	node    string
	service *nacosclient.Service
}

// isStored reports whether a service has persistent instances or settings. Java deletes any other
// service once it is empty.
func isStored(s *nacosclient.Service) bool {
	return s != nil && (len(s.Instances) > 0 || s.Content().Configured())
}

// RepairAll restores the persistent services that some nodes do not list, or list without their
// instances or settings, and returns how many there were. It reads every service of each node once.
// Clients may write meanwhile.
func (c *Cluster) RepairAll(ctx context.Context) (int, error) {
	if len(c.Nodes) < 2 {
		return 0, nil
	}
	byNode := make([]contents, len(c.Nodes))
	if err := parallel(c.Nodes, func(i int, address string) (err error) {
		byNode[i], err = c.read(ctx, address)
		return err
	}); err != nil {
		return 0, err
	}
	var suspects []naming.Key
	for _, one := range byNode {
		for k, s := range one.persistent {
			if slices.ContainsFunc(byNode, func(other contents) bool { return !alike(s, other.persistent[k]) }) {
				suspects = append(suspects, k)
			}
		}
	}
	return c.repairPersistent(ctx, suspects)
}

// RepairServices is a [Fix] for Java nodes. It restores the persistent part of the services, and sends each node
// the owner's ephemeral instances again: a node that got them before it knew the service does not list them.
func (c *Cluster) RepairServices(ctx context.Context, _ string, keys []naming.Key) error {
	if _, err := c.repairPersistent(ctx, keys); err != nil {
		return err
	}
	ring := distro.NewRing(c.Nodes...)
	return parallel(c.Nodes, func(_ int, owner string) error {
		owned := slices.DeleteFunc(slices.Clone(keys), func(k naming.Key) bool { return ring.Owner(k) != owner })
		if len(owned) == 0 {
			return nil
		}
		if err := c.resendUnlisted(ctx, owner, owned); err != nil {
			return err
		}
		lists, err := c.Client.Node(owner).Datum(ctx, owned...)
		if err != nil {
			return err
		}
		return parallel(c.without(owner), func(_ int, address string) error { return c.Client.Node(address).Send(ctx, lists) })
	})
}

// resendUnlisted makes the owner of services list the ephemeral instances that it holds. Sending it a list can
// undo a client's write, so that happens only where they differ, and right after reading the list.
func (c *Cluster) resendUnlisted(ctx context.Context, owner string, keys []naming.Key) error {
	node := c.Client.Node(owner)
	listed, err := node.Lists(ctx)
	if err != nil {
		return err
	}
	held, err := node.Datum(ctx, keys...)
	if err != nil {
		return err
	}
	for k, list := range held {
		if !slices.ContainsFunc(list, func(in distro.Instance) bool {
			return !slices.ContainsFunc(listed[k].Instances, func(l *naming.Instance) bool { return l.Addr() == in.ToNaming().Addr() })
		}) {
			continue
		}
		latest, err := node.Datum(ctx, k)
		if err == nil {
			err = node.Send(ctx, latest)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// replicateSettings writes a service's settings to the raft log, so that all nodes pick it up with its instances.
func (c *Cluster) replicateSettings(ctx context.Context, r replica) error {
	k := r.service.Key
	_, err := c.Client.Node(r.node).Do(ctx, k, naming.UpdateService{Meta: r.service.Meta})
	if err == nil {
		return nil
	}
	catalog := c.Client.Catalog(r.node)
	defer catalog.Close()
	if s, readErr := catalog.Service(ctx, k); readErr == nil && s == nil {
		return nil // it was deleted meanwhile
	}
	return fmt.Errorf("rewrite service %s: %w", k, err)
}

// RecreateService creates a persistent service that the nodes do not know. Its instances normally come back
// from the raft log; if none does, they are registered again. Until then, the nodes acknowledge a
// deregistration without effect.
func (c *Cluster) RecreateService(ctx context.Context, v *naming.View) error {
	var meta naming.ServiceMeta
	if v.Meta != nil {
		meta = *v.Meta
	}
	_, createErr := c.Do(ctx, v.Key, naming.CreateService{Meta: meta}) // another node may have been faster
	catalog := c.Client.Catalog(c.Nodes[0])
	defer catalog.Close()
	var s *nacosclient.Service
	for range restoreRounds {
		err := wake.Sleep(ctx, applyDelay)
		if err == nil {
			s, err = catalog.Service(ctx, v.Key)
		}
		if err != nil || s != nil && len(s.Instances) > 0 {
			return err
		}
	}
	if s == nil {
		return fmt.Errorf("create service %s again: %w", v.Key, cmp.Or(createErr, errors.New("it is not listed")))
	}
	return retry(ctx, "register the instances of "+v.Key.Grouped()+" again", func() error {
		_, err := reconcile.Services(ctx, c, []naming.Key{v.Key}, func(naming.Key) (want, have *naming.View) {
			return &naming.View{Instances: v.Instances}, &naming.View{}
		})
		return err
	})
}

// contents are the services of one node.
type contents struct {
	ephemeral  distro.Datums
	persistent map[naming.Key]*nacosclient.Service // those with persistent instances or settings
}

func (c *Cluster) read(ctx context.Context, address string) (contents, error) {
	d, err := c.Client.Node(address).Datums(ctx)
	if err != nil {
		return contents{}, err
	}
	all, err := readServices(ctx, c.Client, address, d.Counts())
	maps.DeleteFunc(all, func(_ naming.Key, s *nacosclient.Service) bool { return !isStored(s) })
	return contents{d, all}, err
}

const (
	repairConcurrency = 4                      // services that are compared or repaired in parallel
	rewriteBatch      = 64                     // services that are rewritten while clients wait
	rewriteGap        = 250 * time.Millisecond // between batches, for those clients
)

// repairPersistent rewrites the suspects that some node has lost, and returns how many there were. Java has no
// conditional write, so the nodes reject other settings from the last read until the rewrite.
func (c *Cluster) repairPersistent(ctx context.Context, suspects []naming.Key) (int, error) {
	lost, err := c.findLost(ctx, suspects)
	for i, batch := range slices.Collect(slices.Chunk(slices.Collect(maps.Keys(lost)), rewriteBatch)) {
		if err == nil {
			err = wake.Sleep(ctx, rewriteGap)
		}
		if err != nil {
			break
		}
		release, holdErr := c.Hold(ctx, distro.RejectSettings)
		err = holdErr
		if err == nil {
			err = wake.Sleep(ctx, applyDelay) // writes that have begun go first
		}
		if err == nil {
			_, err = c.selectCopies(ctx, fmt.Sprint("repairing batch ", i+1), batch, func(k naming.Key, copies []replica) (bool, error) {
				if !isLost(lost[k], copies) {
					return false, nil
				}
				return true, c.replicateSettings(ctx, mostComplete(copies))
			})
		}
		err = errors.Join(err, release())
	}
	return len(lost), err
}

// findLost returns the copies of the suspects that some node has lost. It reads them twice, because
// copies also differ while a write is in flight.
func (c *Cluster) findLost(ctx context.Context, suspects []naming.Key) (map[naming.Key][]replica, error) {
	suspects = slices.Compact(slices.SortedFunc(slices.Values(suspects), naming.Key.Compare))
	suspects = slices.DeleteFunc(suspects, func(k naming.Key) bool { return !fsm.ValidInV1(k, nil) }) // loaded from a file; cannot be written
	differing, err := c.selectCopies(ctx, "checking the services that differ", suspects, func(_ naming.Key, copies []replica) (bool, error) {
		return slices.ContainsFunc(copies, func(r replica) bool { return !alike(copies[0].service, r.service) }), nil
	})
	if err != nil || len(differing) == 0 {
		return nil, err
	}
	if err := wake.Sleep(ctx, ReplicationLag); err != nil {
		return nil, err
	}
	return c.selectCopies(ctx, "checking them again", slices.Collect(maps.Keys(differing)), func(k naming.Key, copies []replica) (bool, error) {
		return isLost(differing[k], copies), nil
	})
}

// isLost reports whether the copies of a service differ in the same way as at least [ReplicationLag] before.
// Otherwise a rewrite could undo a write to its settings. Clients may keep changing the instances,
// if some node has had nothing both times, and the others have had the same settings.
func isLost(before, now []replica) bool {
	if slices.EqualFunc(before, now, func(a, b replica) bool { return alike(a.service, b.service) }) {
		return true
	}
	missing, reference := false, mostComplete(now).service
	complete := func(r replica) bool {
		return r.service != nil && len(r.service.Instances) > 0 && sameSettings(r.service, reference)
	}
	for i := range now {
		switch {
		case completeness(before[i].service) == 0 && completeness(now[i].service) == 0:
			missing = true
		case !complete(before[i]) || !complete(now[i]):
			return false
		}
	}
	return missing
}

func mostComplete(copies []replica) replica {
	return slices.MaxFunc(copies, func(a, b replica) int { return cmp.Compare(completeness(a.service), completeness(b.service)) })
}

// selectCopies reads each service from all nodes, and returns the copies for which keep reports true.
func (c *Cluster) selectCopies(
	ctx context.Context, task string, keys []naming.Key, keep func(naming.Key, []replica) (bool, error),
) (map[naming.Key][]replica, error) {
	var mu sync.Mutex
	kept := map[naming.Key][]replica{}
	return kept, progress.ForEach(ctx, task, keys, repairConcurrency, func(ctx context.Context, k naming.Key) error {
		copies := make([]replica, len(c.Nodes))
		if err := parallel(c.Nodes, func(i int, address string) (err error) {
			copies[i].node = address
			copies[i].service, err = c.Client.Node(address).Service(ctx, k)
			return err
		}); err != nil {
			return err
		}
		ok, err := keep(k, copies)
		if ok {
			mu.Lock()
			defer mu.Unlock()
			kept[k] = copies
		}
		return err
	})
}

// alike reports whether two copies of a service, which may be nil, agree in all that a node can lose.
func alike(a, b *nacosclient.Service) bool {
	return reconcile.Diff(a.View(), b.View(), reconcile.Attributes|reconcile.Health|reconcile.Clusters) == 0
}

func sameSettings(a, b *nacosclient.Service) bool {
	return reconcile.Diff(a.View(), b.View(), ^reconcile.Settings) == 0
}

// completeness ranks the copies of a service by how much they have. A node that has missed a service has
// it without instances, with the default settings, or not at all.
func completeness(s *nacosclient.Service) int {
	if s == nil {
		return 0
	}
	w := 0
	if len(s.Instances) > 0 {
		w++
	}
	if !sameSettings(s, nil) {
		w += 2
	}
	return w
}
