package mirror

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// listed is what a [Syncer] knows about a service in the latest listing.
type listed struct {
	list       nacosclient.List
	node       string // whose listing it is
	mismatches int    // consecutive listings that were the same, and differed from the mirror
	status     lastStatus
	checkedAt  time.Time // when the settings were last read; zero if they are due
}

// lastStatus is the last status checksum of a service. The same one again proves the mirror current only
// if the mirror has not changed either: it may have fetched a write that was undone since.
type lastStatus struct {
	sum   string // empty if there was none
	edits int    // see [Mirror.edits]
}

// overdueAfter is how late a listing may be before the whole mirror counts as stale.
const overdueAfter = 3 * time.Second

// ListingPause returns the time to wait after a listing of some services. It keeps listings a small
// share of the Java nodes' work. A short one is cheap even if a busy node is slow to send it.
func ListingPause(took time.Duration, nodes, services int) time.Duration {
	least := time.Second
	if nodes == 1 { // what has not been fetched when it stops is lost
		least /= 4
	}
	return max(least, min(15*took, 3*time.Second+time.Duration(nodes*services)*time.Millisecond))
}

func (f *Syncer) pollLoop(ctx context.Context) {
	for {
		pause, err := f.poll(ctx, false)
		f.warn(ctx, "cannot list the services of the Java nodes; retrying", err)
		if wake.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// Listing reports whether the Java nodes have listed their services as recently as planned.
func (f *Syncer) Listing() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Now().Before(f.freshUntil)
}

// Poll lists the services of all Java nodes now. Afterwards, those that differ from the mirror are
// among the [Syncer.Suspects].
func (f *Syncer) Poll(ctx context.Context) error {
	_, err := f.poll(ctx, true)
	return err
}

// poll returns the pause until the next listing.
func (f *Syncer) poll(ctx context.Context, thorough bool) (time.Duration, error) {
	if f.polling.Acquire(ctx, 1) != nil {
		return 0, context.Cause(ctx)
	}
	defer f.polling.Release(1)
	nodes := slices.DeleteFunc(f.Nodes(naming.Key{}), func(node string) bool { return f.Settled(node) == "" })
	if len(nodes) == 0 {
		return minFetchDelay, errNoJavaNodes
	}
	start := time.Now()
	byNode, err := f.listNodes(ctx, nodes)
	took := time.Since(start)
	if len(byNode) == 0 {
		return time.Second, err
	}
	all := f.merge(byNode)
	differing := f.compare(all, err == nil, thorough)
	// Most changes are in ephemeral instances, which take one request for many services.
	listsErr := f.fetchLists(ctx, differing)
	f.Suspect(slices.DeleteFunc(differing, func(k naming.Key) bool { return f.mirrors(k, all[k]) })...)

	pause := ListingPause(took, len(nodes), len(all))
	f.mu.Lock()
	f.freshUntil = time.Now().Add(pause + min(2*took, pause) + overdueAfter)
	f.mu.Unlock()
	return pause, cmp.Or(err, listsErr)
}

// listNodes returns the listings of the nodes that respond, and queues the services that they have
// deleted to be fetched.
func (f *Syncer) listNodes(ctx context.Context, nodes []string) (map[string]nacosclient.Lists, error) {
	start := time.Now()
	lists, errs := make([]nacosclient.Lists, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { lists[i], errs[i] = f.Client.Node(node).Lists(ctx) })
	}
	wg.Wait()
	byNode := map[string]nacosclient.Lists{}
	for i, node := range nodes {
		if errs[i] != nil {
			continue
		}
		byNode[node] = lists[i]
		for _, k := range f.Listings.Update(node, start, maps.Keys(lists[i])) {
			f.Mirror.MarkDeleted(k)
			f.Suspect(k)
		}
	}
	return byNode, errors.Join(errs...)
}

// merge returns each service as the node that [Syncer.Fetch] would read lists it. The others may lag.
func (f *Syncer) merge(byNode map[string]nacosclient.Lists) map[naming.Key]*listed {
	all := map[naming.Key]*listed{}
	for node, lists := range byNode {
		for k, list := range lists {
			if all[k] != nil {
				continue
			}
			all[k] = &listed{list: list, node: node}
			for _, trusted := range f.Nodes(k) {
				trusted = f.Settled(trusted)
				if list, ok := byNode[trusted][k]; ok {
					all[k].list, all[k].node = list, trusted
					break
				}
			}
		}
	}
	return all
}

// maxMismatchGap is the most listings between two fetches of a service that keeps differing.
const maxMismatchGap = 16

// compare makes all the latest listing, and returns the services in which the mirror differs from it.
// A Java node's listing can contradict its other responses for good, so unless thorough is set, a
// service whose listing has not changed is returned less and less often.
func (f *Syncer) compare(all map[naming.Key]*listed, allNodes, thorough bool) (differing []naming.Key) {
	for _, k := range f.Mirror.keys() {
		if allNodes && all[k] == nil && !f.mirrors(k, nil) {
			differing = append(differing, k)
		}
	}
	f.mu.Lock()
	last := f.listed
	f.mu.Unlock()
	for k, l := range all {
		if f.mirrors(k, l) {
			continue
		}
		if old := last[k]; old != nil && reconcile.DiffLists(old.list, l.list, 0) == 0 {
			l.mismatches = old.mismatches
		}
		l.mismatches++
		if n := l.mismatches; thorough || n&(n-1) == 0 || n%maxMismatchGap == 0 {
			differing = append(differing, k)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for k, old := range last {
		if l := all[k]; l != nil {
			l.status, l.checkedAt = old.status, old.checkedAt
		} else if !allNodes {
			all[k] = old
		}
	}
	f.listed, f.listedAll = all, f.listedAll || allNodes
	f.changed.Notify()
	return differing
}

// mirrors reports whether the mirror has a service as it is listed, or has left it to the initial
// load. l is nil if it is not listed.
func (f *Syncer) mirrors(k naming.Key, l *listed) bool {
	switch v, presence := f.Mirror.Lookup(k); {
	case presence == Unread:
		return true
	case l == nil:
		return v == nil && presence != Present
	default:
		return presence == Present && matches(l.list, v)
	}
}

// matches reports whether a service, which may be nil, looks as a listing shows it.
func matches(l nacosclient.List, v *naming.View) bool {
	return reconcile.DiffLists(l, nacosclient.ListOf(v), 0) == 0
}
