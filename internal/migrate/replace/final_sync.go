package replace

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/reconcile"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/wake"
)

// finalSync verifies that the Nactor nodes have all data of the last Java node, and makes them fetch
// what they lack. Only [newFinalSync] needs requests for unchanged services, so [finalSync.verify] can
// run while the Java node rejects writes.
type finalSync struct {
	home   string
	java   *distro.Node
	nactor []*client

	files   distro.Files        // at the last scan
	written map[naming.Key]bool // services whose files have changed, and are not known to match Nactor
	// kept are the services that Java had lost before this run. Nactor has their only copy.
	kept map[naming.Key]bool
}

// listingLag is how long an overloaded Java node may take to list a write. Files that are older have
// shown in its lists or never will.
const listingLag = 3 * time.Minute

// usualListingLag stands in for the files if they are not in the home.
const usualListingLag = time.Second

// newFinalSync copies all that differs now, while clients keep writing.
func newFinalSync(ctx context.Context, home string, java *distro.Node, nactor []*client) (*finalSync, error) {
	s := &finalSync{home: home, java: java, nactor: nactor, written: map[naming.Key]bool{}, kept: map[naming.Key]bool{}}
	files, err := distro.ScanFiles(home)
	if err != nil {
		return nil, err
	}
	s.files = files.Before(time.Now().Add(-listingLag), home)
	lists, copies, err := s.lists(ctx)
	if err != nil {
		return nil, err
	}
	for k := range copies[0] {
		if _, listed := lists[k]; !listed {
			s.kept[k] = true
		}
	}
	// This removes those of them that were deleted rather than lost.
	if err := s.onEachNode(func(_ int, c *client) error { return c.setLead(ctx, "java") }); err != nil {
		return nil, err
	}
	stale, err := s.unlikeFiles(ctx, "comparing settings", slices.Collect(maps.Keys(s.files)), lists)
	if err != nil {
		return nil, err
	}
	for k := range s.files {
		if _, exists := copies[0][k]; !exists { // an empty service is like a missing one to a comparison
			stale = append(stale, k)
		}
	}
	if !distro.HasStore(home) {
		stale = slices.Collect(maps.Keys(lists))
	}
	return s, s.fetch(ctx, "copying settings", stale)
}

// verify returns once the Nactor nodes list the same instances as the Java node, and have the writes
// that are in its files.
func (s *finalSync) verify(ctx context.Context) error {
	if !distro.HasStore(s.home) {
		if err := wake.Sleep(ctx, usualListingLag); err != nil {
			return err
		}
	}
	return poll(ctx, 20*time.Millisecond, func() error {
		differing, err := s.catchUp(ctx)
		if len(differing) > 0 {
			err = cmp.Or(err, fmt.Errorf("%d services differ between Java and Nactor, such as %s", len(differing), differing[0]))
		}
		return err
	})
}

// catchUp makes the Nactor nodes fetch the services that differ, and returns them.
func (s *finalSync) catchUp(ctx context.Context) ([]naming.Key, error) {
	files, err := distro.ScanFiles(s.home)
	if err != nil {
		return nil, err
	}
	changed := files.Changed(s.files)
	for _, k := range changed {
		s.written[k] = true
	}
	s.files = files
	if err := s.fetch(ctx, "copying the latest writes", changed); err != nil {
		return nil, err
	}
	lists, copies, err := s.lists(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(s.kept, func(k naming.Key, _ bool) bool { _, listed := lists[k]; return listed })
	differing, err := s.unlikeFiles(ctx, "comparing the latest writes", slices.Collect(maps.Keys(s.written)), lists)
	if err != nil {
		return nil, err
	}
	clear(s.written)
	for _, k := range differing {
		s.written[k] = true
	}
	for _, other := range copies {
		differing = append(differing, lists.Differing(other)...)
	}
	differing = s.fetchable(differing)
	return differing, s.fetch(ctx, "copying services", differing)
}

// checkUnchanged returns an error if the Java node has stored a write since [finalSync.verify].
func (s *finalSync) checkUnchanged() error {
	files, err := distro.ScanFiles(s.home)
	if changed := files.Changed(s.files); err == nil && len(changed) > 0 {
		err = fmt.Errorf("the Java node has stored a late write to service %s", changed[0])
	}
	return err
}

// lists returns the lists of the Java node and those of each Nactor node.
func (s *finalSync) lists(ctx context.Context) (java api.Lists, nactor []api.Lists, err error) {
	nactor = make([]api.Lists, len(s.nactor))
	var reads errgroup.Group
	reads.Go(func() (err error) { java, err = s.java.Lists(ctx); return err })
	err = s.onEachNode(func(i int, c *client) (err error) { nactor[i], err = c.Lists(ctx); return c.explain(err) })
	err = cmp.Or(reads.Wait(), err)
	return java, nactor, err
}

// compareConcurrency is the number of services read from a Nactor node in parallel.
const compareConcurrency = 8

// unlikeFiles returns the services that Nactor does not have as the Java node has stored them.
func (s *finalSync) unlikeFiles(ctx context.Context, task string, keys []naming.Key, java api.Lists) (unlike []naming.Key, err error) {
	var mu sync.Mutex
	var reads errgroup.Group
	reads.SetLimit(compareConcurrency)
	done := 0
	for _, k := range keys {
		reads.Go(func() error {
			stored, hasSettings, fileErr := distro.ReadFiles(s.home, k) // it fails while Java is writing the file
			if _, listed := java[k]; !listed && !hasSettings {
				stored = nil // deleted; its instances are deleted afterwards
			}
			have, err := s.nactor[0].Service(ctx, k)
			if err != nil {
				return s.nactor[0].explain(err)
			}
			mu.Lock()
			defer mu.Unlock()
			if fileErr != nil || len(reconcile.Plan(withoutVolatile(stored), withoutVolatile(have))) > 0 {
				unlike = append(unlike, k)
			}
			done++
			progress.Report(ctx, task, done, len(keys))
			return nil
		})
	}
	err = reads.Wait()
	return unlike, err
}

// withoutVolatile returns a service without what Java's files and its API disagree on: health, and the
// metadata of clusters. A missing service is like an empty one.
func withoutVolatile(s *api.Service) *naming.View {
	v := &naming.View{Meta: &naming.ServiceMeta{}}
	if s == nil {
		return v
	}
	v.Meta, v.Instances = &s.Meta, slices.SortedFunc(slices.Values(s.Instances), (*naming.Instance).Compare)
	for i := range v.Meta.Clusters {
		v.Meta.Clusters[i].Metadata = nil
	}
	for _, in := range v.Instances {
		in.Healthy = true
	}
	return v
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
		if err := s.onEachNode(func(_ int, c *client) error { return c.syncServices(ctx, batch) }); err != nil {
			return err
		}
		done += len(batch)
		progress.Report(ctx, task, done, len(keys))
	}
	return nil
}

func (s *finalSync) onEachNode(do func(int, *client) error) error {
	var group errgroup.Group
	for i, c := range s.nactor {
		group.Go(func() error { return do(i, c) })
	}
	return group.Wait()
}
