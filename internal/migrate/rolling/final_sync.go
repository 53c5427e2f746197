package rolling

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// finalSync verifies that the Nactor nodes have all data of the last Java node, and makes them fetch
// what they lack. [finalSync.finish] needs no request for an unchanged service, so it can run while the
// Java node rejects writes.
type finalSync struct {
	home    string
	java    *distro.Node
	nactor  []*distro.Node // they respond with their own copy, even if it is stale
	clients []*client      // the same nodes, with an administrator's permissions

	files distro.Files // at the last scan
	// written are the services whose files have changed and are not known to match Nactor. The value
	// says whether the change was a deletion.
	written map[naming.Key]bool
	// kept are the services that Java had lost before this run. Nactor has their only copy.
	kept map[naming.Key]bool
	// ephemeral are the Java node's lists before the last pass, so the registry has these or newer ones.
	ephemeral api.Lists
}

// listingLag is how long an overloaded Java node may take to list a write. Files that are older have
// shown in its lists or never will.
const listingLag = 3 * time.Minute

// usualListingLag stands in for the files if they are not in the home.
const usualListingLag = time.Second

// begin compares all services with their files, while clients keep writing.
func (s *finalSync) begin(ctx context.Context) (err error) {
	s.written, s.kept = map[naming.Key]bool{}, map[naming.Key]bool{}
	s.files, err = distro.ScanFiles(s.home)
	if err != nil {
		return err
	}
	for _, k := range s.files.Changed(s.files.Before(time.Now().Add(-listingLag), s.home)) {
		s.written[k] = false
	}
	lists, copies, err := s.lists(ctx)
	if err != nil {
		return err
	}
	for k := range copies[0] {
		if _, listed := lists[k]; !listed {
			s.kept[k] = true
		}
	}
	// This removes those of them that were deleted rather than lost.
	if err := s.onEachNode(func(i int) error { return s.clients[i].syncServices(ctx, nil) }); err != nil {
		return err
	}
	stale, err := s.unlikeFiles(ctx, "comparing settings", slices.Collect(maps.Keys(s.files)))
	if err != nil {
		return err
	}
	for k := range lists {
		if _, exists := copies[0][k]; !exists && s.files.Has(k) || !distro.HasStore(s.home) { // no comparison sees an empty service
			stale = append(stale, k)
		}
	}
	return s.fetch(ctx, "copying settings", stale)
}

// catchUp copies what has changed, so that little is left for [finalSync.finish].
func (s *finalSync) catchUp(ctx context.Context) error {
	err := retryWhileProgressing(ctx, func(ctx context.Context) (err error) {
		s.ephemeral, err = ephemeralLists(ctx, s.java)
		if err != nil {
			return err
		}
		return s.syncLists(ctx)
	})
	// A pass leaves what was written during it, so passes repeat until the backlog stops shrinking.
	for last, backlog := math.MaxInt, 0; err == nil; last = backlog {
		err = retryWhileProgressing(ctx, func(ctx context.Context) (err error) { backlog, err = s.copyChanges(ctx); return err })
		if backlog >= last-last/4 {
			break
		}
	}
	return err
}

// copyChanges has the services fetched that have changed since the last pass, and returns their number.
func (s *finalSync) copyChanges(ctx context.Context) (int, error) {
	changed, lists, err := s.changedLists(ctx)
	if err != nil {
		return 0, err
	}
	changed = s.fetchable(changed)
	if err := s.fetch(ctx, "copying ephemeral instances", changed); err != nil {
		return 0, err
	}
	s.ephemeral = lists
	written, err := s.scanFiles()
	if err != nil {
		return 0, err
	}
	_, err = s.syncWritten(ctx, written)
	return len(changed) + len(written), err
}

// finish returns once the Nactor nodes have all writes that the paused Java node has acknowledged.
func (s *finalSync) finish(ctx context.Context) error {
	var both errgroup.Group
	var changed []naming.Key
	var lists api.Lists
	both.Go(func() (err error) { changed, lists, err = s.changedLists(ctx); return err })
	both.Go(func() error {
		if !distro.HasStore(s.home) {
			if err := wake.Sleep(ctx, usualListingLag); err != nil {
				return err
			}
			return s.syncLists(ctx)
		}
		return wake.Retry(ctx, 20*time.Millisecond, func() error {
			keys, err := s.scanFiles()
			if err != nil {
				return err
			}
			unlike, err := s.syncWritten(ctx, keys)
			if len(unlike) > 0 {
				err = cmp.Or(err, fmt.Errorf("the Java node does not list its latest writes to %d services, such as %s", len(unlike), unlike[0]))
			}
			return err
		})
	})
	if err := both.Wait(); err != nil {
		return err
	}
	if err := s.fetch(ctx, "copying the latest writes", changed); err != nil {
		return err
	}
	s.ephemeral = lists
	return nil
}

// checkUnchanged calls suspend, and returns an error if the Java node has accepted a write since [finalSync.finish].
func (s *finalSync) checkUnchanged(ctx context.Context, suspend func() error) error {
	datums, err := s.java.DatumsThenStop(ctx, suspend)
	if err != nil {
		return err
	}
	files, err := distro.ScanFiles(s.home)
	changed := append(files.Changed(s.files), reconcile.Differing(datums.Lists(), s.ephemeral, reconcile.Health)...)
	if err == nil && len(changed) > 0 {
		err = fmt.Errorf("%w to service %s", errLateWrite, changed[0])
	}
	return err
}

// scanFiles returns the services whose files have changed and are not known to match Nactor.
func (s *finalSync) scanFiles() ([]naming.Key, error) {
	files, err := distro.ScanFiles(s.home)
	if err != nil {
		return nil, err
	}
	for _, k := range files.Changed(s.files) {
		s.written[k] = files.Deleted(k, s.files)
		delete(s.kept, k)
	}
	s.files = files
	return s.fetchable(slices.Collect(maps.Keys(s.written))), nil
}

// syncWritten has the services of a scan fetched, and returns those that still differ from their files.
func (s *finalSync) syncWritten(ctx context.Context, keys []naming.Key) ([]naming.Key, error) {
	if err := s.fetch(ctx, "copying recent writes", keys); err != nil {
		return nil, err
	}
	unlike, err := s.unlikeFiles(ctx, "comparing recent writes", keys)
	if err == nil {
		maps.DeleteFunc(s.written, func(k naming.Key, _ bool) bool { return !slices.Contains(unlike, k) })
	}
	return unlike, err
}

// syncLists has the services fetched that a Nactor node lists differently.
func (s *finalSync) syncLists(ctx context.Context) error {
	lists, copies, err := s.lists(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(s.kept, func(k naming.Key, _ bool) bool { _, listed := lists[k]; return listed })
	var differing []naming.Key
	for _, other := range copies {
		differing = append(differing, reconcile.Differing(lists, other, reconcile.Health)...)
	}
	return s.fetch(ctx, "copying services", differing)
}

// changedLists returns the services whose ephemeral instances have changed since the last pass, or differ
// in a Nactor node's mirror, which may have got a change that was undone since. It also returns Java's lists.
func (s *finalSync) changedLists(ctx context.Context) (keys []naming.Key, java api.Lists, err error) {
	var read errgroup.Group
	read.Go(func() (err error) { java, err = ephemeralLists(ctx, s.java); return err })
	mirrors := make([]api.Lists, len(s.nactor))
	err = s.onEachNode(func(i int) (err error) { mirrors[i], err = ephemeralLists(ctx, s.nactor[i]); return err })
	err = cmp.Or(read.Wait(), err)
	if err != nil {
		return nil, nil, err
	}
	for _, other := range append(mirrors, s.ephemeral) {
		keys = append(keys, reconcile.Differing(java, other, reconcile.Health)...) // Nactor checks health anew
	}
	return keys, java, nil
}

func ephemeralLists(ctx context.Context, n *distro.Node) (api.Lists, error) {
	d, err := n.Datums(ctx)
	return d.Lists(), err
}

// lists returns the lists of the Java node and those of each Nactor node.
func (s *finalSync) lists(ctx context.Context) (java api.Lists, nactor []api.Lists, err error) {
	nactor = make([]api.Lists, len(s.nactor))
	var reads errgroup.Group
	reads.Go(func() (err error) { java, err = s.java.Lists(ctx); return err })
	err = s.onEachNode(func(i int) (err error) { nactor[i], err = s.nactor[i].Lists(ctx); return err })
	err = cmp.Or(reads.Wait(), err)
	return java, nactor, err
}

// compareConcurrency is the number of services read from a Nactor node in parallel.
const compareConcurrency = 8

// unlikeFiles returns the services that Nactor does not have as the Java node has stored them.
func (s *finalSync) unlikeFiles(ctx context.Context, task string, keys []naming.Key) (unlike []naming.Key, err error) {
	var mu sync.Mutex
	err = progress.ForEach(ctx, task, keys, compareConcurrency, func(ctx context.Context, k naming.Key) error {
		same, err := s.matchesFiles(ctx, k)
		if !same {
			mu.Lock()
			defer mu.Unlock()
			unlike = append(unlike, k)
		}
		return err
	})
	return unlike, err
}

func (s *finalSync) matchesFiles(ctx context.Context, k naming.Key) (bool, error) {
	have, err := s.nactor[0].Service(ctx, k)
	if err != nil {
		return false, err
	}
	stored, hasSettings, err := distro.ReadFiles(s.home, k)
	switch {
	case err != nil: // Java may be writing the file
		return false, nil
	case s.written[k]: // its instances are deleted only afterwards
		stored = nil
	case have == nil && !hasSettings: // those of a deleted service may be left over
		listed, err := s.java.Service(ctx, k)
		if listed == nil {
			return true, err
		}
	}
	// Java's files and its API disagree on these.
	return reconcile.Diff(stored.View(), have.View(), reconcile.Health|reconcile.ClusterMetadata) == 0, nil
}

// fetchable returns the keys sorted, each once, and without those that a fetch would delete wrongly.
func (s *finalSync) fetchable(keys []naming.Key) []naming.Key {
	keys = slices.DeleteFunc(slices.SortedFunc(slices.Values(keys), naming.Key.Compare), func(k naming.Key) bool { return s.kept[k] })
	return slices.Compact(keys)
}

// fetchBatch is the number of services that a Nactor node fetches for one request.
const fetchBatch = 32

// fetch makes the Nactor nodes copy services from the Java node.
func (s *finalSync) fetch(ctx context.Context, task string, keys []naming.Key) error {
	keys, done := s.fetchable(keys), 0
	for batch := range slices.Chunk(keys, fetchBatch) {
		if err := s.onEachNode(func(i int) error { return s.clients[i].syncServices(ctx, batch) }); err != nil {
			return err
		}
		done += len(batch)
		progress.Report(ctx, task, done, len(keys))
	}
	return nil
}

func (s *finalSync) onEachNode(do func(i int) error) error {
	var group errgroup.Group
	for i := range s.nactor {
		group.Go(func() error { return do(i) })
	}
	return group.Wait()
}
