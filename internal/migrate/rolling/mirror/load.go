package mirror

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// A listing lacks most settings of a service, so each service takes a request of its own: once in
// the initial load, unless this cluster has it already, and then in a slow sweep.

const (
	// scanConcurrency is the number of services read in parallel. More would slow Java's clients.
	scanConcurrency = 4
	// loadRetryDelay is the delay before the initial load resumes after a failure.
	loadRetryDelay = 500 * time.Millisecond
	// sweepInterval is the least time between two checks of a service's settings.
	sweepInterval = time.Minute
	// sweepPace limits the load on Java: after a check, the sweep waits this multiple of its duration.
	sweepPace = 20
	// sweepBatch is the number of checks after which the sweep looks for more urgent ones.
	sweepBatch = 100
)

// load runs until the mirror is complete or ctx is done.
func (f *Syncer) load(ctx context.Context) {
	for _, step := range []func(context.Context) error{f.loadDatums, f.loadUnread} {
		for err := step(ctx); err != nil; err = step(ctx) {
			f.warn(ctx, "cannot load all data from the Java nodes; retrying", err)
			if wake.Sleep(ctx, loadRetryDelay) != nil {
				return
			}
		}
	}
	f.Mirror.finishLoad()
	f.changed.Notify()
}

// LoadProgress returns how far the initial load has come. Its total is 0 before the first listing.
func (f *Syncer) LoadProgress() progress.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	return progress.Status{Task: "loading the services of the Java nodes", Done: min(f.loaded, len(f.listed)), Total: len(f.listed)}
}

// AwaitLoad waits until the mirror is complete, and reports its progress.
func (f *Syncer) AwaitLoad(ctx context.Context) error {
	return f.changed.WaitUntil(ctx, func() bool {
		if f.Mirror.CheckComplete() == nil {
			return true
		}
		if s := f.LoadProgress(); s.Total > 0 {
			progress.Report(ctx, s.Task, s.Done, s.Total)
		}
		return false
	})
}

// loadDatums copies the ephemeral instances. Every Java node has a possibly stale replica of all
// services, so the owner's replica wins.
func (f *Syncer) loadDatums(ctx context.Context) error {
	nodes := f.Nodes(naming.Key{})
	if len(nodes) == 0 {
		return errNoJavaNodes
	}
	mark := f.Mirror.mark()
	members, err := f.Client.Node(nodes[0]).Nodes(ctx)
	if err != nil {
		return err
	}
	byNode := make(map[string]distro.Datums, len(nodes))
	all := distro.Datums{}
	for _, address := range nodes {
		d, err := f.Client.Node(address).Datums(ctx)
		if err != nil {
			return err
		}
		byNode[address] = d
		for k, list := range d {
			if len(all[k]) == 0 {
				all[k] = list
			}
		}
	}
	ring := distro.RingOf(members)
	for k := range all {
		if list, ok := byNode[ring.Owner(k)][k]; ok {
			all[k] = list
		}
	}
	return f.Mirror.loadEphemeral(mark, all)
}

// loadUnread reads the listed services that the mirror lacks. It first waits until all nodes have
// listed theirs, because the others' may be incomplete.
func (f *Syncer) loadUnread(ctx context.Context) error {
	var keys []naming.Key
	err := f.changed.WaitUntil(ctx, func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		keys = slices.Collect(maps.Keys(f.listed))
		return f.listedAll
	})
	if err != nil {
		return err
	}
	total := len(keys)
	keys = slices.DeleteFunc(keys, func(k naming.Key) bool { _, presence := f.Mirror.Lookup(k); return presence != Unread })
	advance := func(done int) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.loaded = total - len(keys) + done
		f.changed.Notify()
	}
	advance(0)
	load := func(_ context.Context, k naming.Key) error { return f.loadService(ctx, k) } // one failure wastes no other read
	err = progress.ForEach(progress.Watch(ctx, func(s progress.Status) { advance(s.Done) }), "loading", keys, scanConcurrency, load)
	if err == nil && len(keys) > 0 {
		return f.loadUnread(ctx) // more may have been listed meanwhile
	}
	return err
}

// loadService adds a listed service to the mirror with as few requests as possible: none if this
// cluster has a current copy, and one for the settings if it has only ephemeral instances.
func (f *Syncer) loadService(ctx context.Context, k naming.Key) error {
	l := f.lookup(k)
	if l == nil {
		return nil // deleted meanwhile
	}
	local := f.Local(k)
	if local != nil && len(l.list.Instances) == l.list.Count && matches(l.list, local) {
		persistent := slices.DeleteFunc(slices.Clone(local.Instances), func(in *naming.Instance) bool { return in.Ephemeral })
		return f.Mirror.applyPersistent(adoptedSeq, naming.Saved{Key: k, Meta: local.Meta, Instances: persistent}, true)
	}
	if !matches(l.list, f.Mirror.View(k)) { // it has more than ephemeral instances
		return f.fetchPersistent(ctx, l.node, k)
	}
	s, err := f.Client.Node(l.node).Settings(ctx, k)
	if err != nil {
		return err
	}
	if s == nil {
		return f.Fetch(ctx, k)
	}
	f.markChecked(k)
	s.Ephemeral = l.list.Count
	return f.Mirror.applyPersistent(adoptedSeq, savedOf(s), true)
}

func (f *Syncer) lookup(k naming.Key) *listed {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.listed[k]
}

func (f *Syncer) markChecked(k naming.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if l := f.listed[k]; l != nil {
		l.checkedAt = time.Now()
	}
}

// sweep checks the settings of this node's services, one at a time, until ctx is done.
func (f *Syncer) sweep(ctx context.Context) {
	prunedAt, mark := time.Now(), uint64(0)
	for wake.Sleep(ctx, time.Second) == nil {
		due := f.dueForCheck(true)
		for _, k := range due[:min(len(due), sweepBatch)] {
			start := time.Now()
			f.warn(ctx, "cannot check the settings of a service on the Java nodes; retrying", f.compareSettings(ctx, k))
			if wake.Sleep(ctx, min(sweepPace*time.Since(start), time.Second)) != nil {
				return
			}
		}
		if time.Since(prunedAt) > sweepInterval { // by now no response from before mark can arrive
			f.Mirror.prune(mark)
			prunedAt, mark = time.Now(), f.Mirror.mark()
		}
	}
}

// dueForCheck returns this node's services whose settings have not been read lately, oldest first.
// Unless all is set, it omits those for which a status checksum would have revealed a change.
func (f *Syncer) dueForCheck(all bool) []naming.Key {
	checkedAt := map[naming.Key]time.Time{}
	f.mu.Lock()
	for k, l := range f.listed {
		covered := l.status.sum != "" && l.list.Count > 0 && !l.checkedAt.IsZero()
		if time.Since(l.checkedAt) > sweepInterval && (all || !covered) {
			checkedAt[k] = l.checkedAt
		}
	}
	f.mu.Unlock()
	maps.DeleteFunc(checkedAt, func(k naming.Key, _ time.Time) bool { return !f.Owns(k) })
	return slices.SortedFunc(maps.Keys(checkedAt), func(a, b naming.Key) int { return checkedAt[a].Compare(checkedAt[b]) })
}

// CheckSettings looks for changed settings that no status checksum would reveal, among the services
// that this node owns. It queues those services to be fetched.
func (f *Syncer) CheckSettings(ctx context.Context) error {
	return progress.ForEach(ctx, "checking the settings of services", f.dueForCheck(false), scanConcurrency, f.compareSettings)
}

// compareSettings reads a service's settings from a Java node. If they differ from the mirror's, it
// queues the service to be fetched.
func (f *Syncer) compareSettings(ctx context.Context, k naming.Key) error {
	l := f.lookup(k)
	if l == nil {
		return nil
	}
	s, err := f.Client.Node(l.node).Settings(ctx, k)
	if err != nil {
		return err
	}
	have := cmp.Or(f.Mirror.View(k), &naming.View{}).Meta
	if s == nil || !sameSettings(&s.Meta, have) {
		f.Suspect(k)
	}
	f.markChecked(k)
	return nil
}

// sameSettings treats all spellings of the default settings as equal.
func sameSettings(a, b *naming.ServiceMeta) bool {
	return a.Same(b) || (isDefaultMeta(a) && isDefaultMeta(b))
}

// FetchAll fetches services now, ahead of the suspect ones, and reports its progress.
func (f *Syncer) FetchAll(ctx context.Context, keys []naming.Key) error {
	return progress.ForEach(ctx, "fetching changed services", keys, fetchConcurrency, f.Fetch)
}
