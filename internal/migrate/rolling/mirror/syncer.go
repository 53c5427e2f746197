package mirror

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"nactor/internal/logging"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// SyncerConfig holds the dependencies of a [Syncer].
type SyncerConfig struct {
	Client   *distro.Client
	Listings *Listings
	Logger   *slog.Logger

	// Nodes returns the addresses (ip:port) of the Java nodes to read a service from, the most trusted
	// one first. For the zero key it returns them all. No other node is queried or trusted.
	Nodes func(naming.Key) []string
	// Settled returns the node whose catalog stands in for that of a node, which may have just joined, or "".
	Settled func(address string) string
	// Local returns this cluster's copy of a service, or nil. If it matches the listing, the initial
	// load takes it instead of reading the service.
	Local func(naming.Key) *naming.View
	// Owns reports whether this node is the one that checks a service's settings.
	Owns func(naming.Key) bool
	// Unpushed reports whether the mirror's list of a service is newer than that of the Java nodes.
	Unpushed func(naming.Key) bool
	// Expected reports whether a service must exist, because of a write that this node has just forwarded.
	Expected func(naming.Key) bool
	// Fetched is called when a suspect service has been fetched. If it returns false, the service is
	// fetched again later.
	Fetched func(context.Context, naming.Key) bool
}

// Syncer keeps a [Mirror] up to date. Java nodes push only ephemeral instances. Every other sign of a
// change makes a service suspect, and it stays so until it has been fetched.
type Syncer struct {
	SyncerConfig
	Mirror *Mirror

	polling     *semaphore.Weighted // semaphore of capacity 1: an older listing must not replace a newer one
	fetching    *semaphore.Weighted // semaphore for suspect services
	suspected   wake.Signal
	listsQueued wake.Signal
	changed     wake.Broadcast // there is a new listing, or the initial load has advanced

	mu         sync.Mutex
	suspects   map[naming.Key]wake.Signal // signaled if the service is suspected again
	unstarted  []naming.Key               // suspects that have no goroutine yet
	staleLists map[naming.Key]bool        // services whose Distro checksum differs
	listed     map[naming.Key]*listed     // the latest listing
	listedAll  bool                       // some listing has included all nodes
	freshUntil time.Time                  // when the next listing is overdue
	loaded     int                        // listed services that the initial load has read
	logLimit   logging.Limiter
}

// fetchConcurrency is the number of services fetched in parallel.
const fetchConcurrency = 8

// NewSyncer returns a syncer with an empty mirror.
func NewSyncer(cfg SyncerConfig) *Syncer {
	return &Syncer{
		SyncerConfig: cfg, Mirror: &Mirror{},
		polling: semaphore.NewWeighted(1), fetching: semaphore.NewWeighted(fetchConcurrency), suspected: wake.New(), listsQueued: wake.New(),
		suspects: map[naming.Key]wake.Signal{}, staleLists: map[naming.Key]bool{},
	}
}

// ErrUnknownNode means that a request did not come from one of the mirrored Java nodes.
var ErrUnknownNode = errors.New("the sender is not a node of this cluster")

var errNoJavaNodes = errors.New("no Java node to sync from")

// HandleDatums handles PUT /v1/ns/distro/datum, which carries changed instance lists. Java responds
// with "ok".
func (f *Syncer) HandleDatums(body []byte) error {
	d, err := distro.ParseDatums(body)
	if err != nil {
		return err
	}
	doubted := f.Mirror.keepHealthy(d)
	err = f.Mirror.Put(d)
	f.Suspect(doubted...)
	return err
}

// HandleChecksums handles PUT /v1/ns/distro/checksum?source=node, Distro's anti-entropy: the
// checksums of all lists that source owns. Lists that differ locally are queued for fetching. Java
// responds with "ok".
func (f *Syncer) HandleChecksums(source string, body []byte) error {
	if !f.isSource(source) {
		return ErrUnknownNode
	}
	sums, err := distro.ParseChecksums(body)
	if err != nil {
		return err
	}
	stale := f.Mirror.differing(sums)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range stale {
		f.staleLists[k] = true
		f.listsQueued.Send()
	}
	return nil
}

// HandleStatus handles POST /v1/ns/service/status, which carries a checksum for each service that
// the sender owns and that has instances. Unlike a listing, it covers the protect threshold and the
// health checkers. Java responds with "ok".
func (f *Syncer) HandleStatus(body []byte) error {
	source, sums, err := distro.ParseStatus(body)
	if err != nil {
		return err
	}
	if !f.isSource(source) {
		return ErrUnknownNode
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for k, sum := range sums {
		l, status := f.listed[k], lastStatus{sum, f.Mirror.edits(k)}
		switch {
		case l == nil, l.status == status:
			continue
		case l.status.sum == "": // nothing to compare it with
			l.checkedAt = time.Time{}
		default:
			f.suspect(k)
		}
		l.status = status
	}
	return nil
}

func (f *Syncer) isSource(address string) bool {
	return slices.Contains(f.Nodes(naming.Key{}), address)
}

// Suspect marks services as possibly changed, and queues them to be fetched.
func (f *Syncer) Suspect(keys ...naming.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range keys {
		f.suspect(k)
	}
}

func (f *Syncer) suspect(k naming.Key) {
	if f.suspects[k] == nil {
		f.suspects[k] = wake.New()
		f.unstarted = append(f.unstarted, k)
		f.suspected.Send()
	}
	f.suspects[k].Send()
}

// Suspects returns the services that wait to be fetched.
func (f *Syncer) Suspects() []naming.Key {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.suspects))
}

// Stale reports whether the mirror is known to be stale for a service, or for any if k is zero.
func (f *Syncer) Stale(k naming.Key) bool {
	if k == (naming.Key{}) && f.Mirror.CheckComplete() != nil || !f.Listing() {
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.suspects[k] != nil || f.staleLists[k] || k == naming.Key{} && len(f.suspects) > 0
}

// Run loads the mirror and keeps it up to date until ctx is done.
func (f *Syncer) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { f.pollLoop(ctx) })
	wg.Go(func() { f.fetchStaleLists(ctx) })
	wg.Go(func() {
		f.load(ctx)
		f.sweep(ctx)
	})
	for {
		select {
		case <-f.suspected:
		case <-ctx.Done():
			return
		}
		f.mu.Lock()
		for _, k := range f.unstarted {
			again := f.suspects[k]
			wg.Go(func() { f.settle(ctx, k, again) })
		}
		f.unstarted = nil
		f.mu.Unlock()
	}
}

// The delay between two fetches of a service doubles within these bounds.
const (
	minFetchDelay = 50 * time.Millisecond
	maxFetchDelay = 3 * time.Second
)

// settle fetches a service until it is no longer suspect.
func (f *Syncer) settle(ctx context.Context, k naming.Key, again wake.Signal) {
	for delay := minFetchDelay; ; delay = min(2*delay, maxFetchDelay) {
		if f.fetching.Acquire(ctx, 1) != nil {
			return
		}
		select {
		case <-again:
			delay = minFetchDelay
		default:
		}
		err := f.Fetch(ctx, k)
		f.fetching.Release(1)
		f.warn(ctx, "cannot fetch a service from the Java nodes; retrying", err)
		done := err == nil && f.Fetched(ctx, k)
		f.mu.Lock()
		done = done && len(again) == 0
		if done {
			delete(f.suspects, k)
		}
		f.mu.Unlock()
		if done {
			return
		}
		select {
		case <-time.After(delay):
		case <-again:
			delay = minFetchDelay
		case <-ctx.Done():
			return
		}
	}
}

// warnInterval limits the rate of warnings: when a Java node or the store fails, it fails for many services.
const warnInterval = 10 * time.Second

// warn logs err, unless it is nil or expected.
func (f *Syncer) warn(ctx context.Context, message string, err error) {
	if err == nil || ctx.Err() != nil || errors.Is(err, errNoJavaNodes) {
		return
	}
	f.mu.Lock()
	pending := len(f.suspects)
	f.mu.Unlock()
	if f.logLimit.Allow(time.Now(), warnInterval) {
		f.Logger.Warn(message, "pending", pending, "err", err)
	}
}

// fetchStaleLists fetches what [Syncer.HandleChecksums] has queued, until ctx is done.
func (f *Syncer) fetchStaleLists(ctx context.Context) {
	for {
		select {
		case <-f.listsQueued:
		case <-ctx.Done():
			return
		}
		f.mu.Lock()
		keys := slices.Collect(maps.Keys(f.staleLists))
		f.mu.Unlock()
		if f.fetchLists(ctx, keys) != nil {
			f.Suspect(keys...)
		}
		f.mu.Lock()
		for _, k := range keys {
			delete(f.staleLists, k)
		}
		f.mu.Unlock()
	}
}

// fetchLists copies the ephemeral instances of services from their owners, in batches.
func (f *Syncer) fetchLists(ctx context.Context, keys []naming.Key) error {
	byOwner := map[string][]naming.Key{}
	for _, k := range keys {
		nodes := f.Nodes(k)
		if len(nodes) == 0 {
			return errNoJavaNodes
		}
		byOwner[nodes[0]] = append(byOwner[nodes[0]], k)
	}
	for owner, keys := range byOwner {
		for batch := range slices.Chunk(keys, distro.MaxBatch) {
			if err := f.fetchListsFrom(ctx, owner, batch); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *Syncer) fetchListsFrom(ctx context.Context, node string, keys []naming.Key) error {
	mark := f.Mirror.mark()
	keys = slices.DeleteFunc(keys, f.Unpushed)
	if len(keys) == 0 {
		return nil
	}
	d, err := f.Client.Node(node).Datum(ctx, keys...)
	if err != nil {
		return err
	}
	return f.Mirror.applyFetched(mark, keys, d)
}

// Fetch copies one service now, from the first node that responds.
func (f *Syncer) Fetch(ctx context.Context, k naming.Key) error {
	err := errNoJavaNodes
	for _, node := range f.Nodes(k) {
		err = f.fetchListsFrom(ctx, node, []naming.Key{k})
		if err != nil {
			continue
		}
		err = f.fetchPersistent(ctx, node, k)
		if err == nil {
			break
		}
	}
	return err
}

// fetchPersistent copies the settings and persistent instances of a service. If node lacks it, the
// others that have listed it are asked, because a Java node can lose services that others still have.
// If it is expected, all are asked: a service that a joining node creates may never reach the others.
func (f *Syncer) fetchPersistent(ctx context.Context, node string, k naming.Key) error {
	mark, first := f.Mirror.mark(), f.Settled(node)
	if first == "" {
		return errNoJavaNodes
	}
	listed := f.Listings.has(first, k)
	mayHave := func(address string) bool { return f.Listings.has(address, k) || f.Expected(k) }
	others := slices.DeleteFunc(f.Nodes(k), func(other string) bool { return other == first || !mayHave(other) })
	for _, address := range append([]string{first}, others...) {
		s, err := f.Client.Node(address).Service(ctx, k)
		if err != nil {
			return err
		}
		if s != nil {
			f.Listings.add(address, k)
			f.markChecked(k)
			return f.Mirror.applyPersistent(mark, savedOf(s), true)
		}
	}
	if listed { // the next listing may be seconds away
		f.Mirror.MarkDeleted(k)
	}
	return f.Mirror.applyPersistent(mark, naming.Saved{Key: k}, false)
}

// savedOf returns the persistent part of a service.
func savedOf(s *nacosclient.Service) naming.Saved {
	out := naming.Saved{Key: s.Key, Instances: s.Instances}
	if len(s.Instances)+s.Ephemeral == 0 || !isDefaultMeta(&s.Meta) {
		out.Meta = &s.Meta
	}
	return out
}

// isDefaultMeta reports whether m is nil or has only the default settings of a service.
func isDefaultMeta(m *naming.ServiceMeta) bool {
	return m == nil || m.Same(&naming.ServiceMeta{Selector: naming.Selector{Type: "none"}}) || m.Same(&naming.ServiceMeta{})
}
