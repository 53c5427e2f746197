package center

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Config is what a [Service] needs.
type Config struct {
	Store  configs.Store
	Logger *slog.Logger
	Events *events.Recorder // may be nil
	// SharedStore means that others than Nactor nodes may write to the store.
	SharedStore bool
	// PrunesHistory reports whether this node removes old history, which one node per cluster must
	// do. If it is nil, this node does.
	PrunesHistory func() bool
	// AwaitPeers implements [Service.AwaitPeers]. It is nil if there are no other nodes.
	AwaitPeers func(context.Context)
	// HistoryRetention is how long history is kept. The default is 30 days, as in Nacos.
	HistoryRetention time.Duration
	// Unlimited disables the operator's capacity limits. They can still be set and read.
	Unlimited bool
	// MaxContent limits the size of content in bytes. The default is [configs.MaxContent].
	MaxContent int
	// MaxListens limits the number of (listener, config) pairs on this node. The default is
	// 2,000,000, which takes about 200 MiB.
	MaxListens int
	// EncryptAES makes the service do the work of Nacos's AES plugin.
	EncryptAES bool
}

// Service is the configuration service of a node. Safe for concurrent use.
type Service struct {
	cfg Config
	// local has the history that tells of withdrawals. It is the store, or its copy; see [copyingStore].
	local  configs.Store
	isCopy bool

	// reloadMu is held from reading a key from the store until the result is visible, so that an
	// older read cannot overwrite a newer one.
	reloadMu sync.Mutex
	loaded   bool // the configs have been loaded once; guarded by reloadMu
	// applyMu is held from taking dirty keys until they are reloaded.
	applyMu sync.Mutex

	mu      sync.RWMutex // guards the fields below
	entries map[configs.Key]*configs.Entry
	byID    map[int64]configs.Key
	counts  map[string]int // number of configs by namespace
	index   index
	// grayOnly has the keys of the entries without a main config.
	grayOnly map[configs.Key]struct{}
	topics   map[configs.Key]*topic
	// listenersAt has the listeners that have a config, by canonical IP address.
	listenersAt map[string]map[*Listener]struct{}
	// withdrawn has the missing configs whose listeners are notified; see deletions.go.
	withdrawn map[configs.Key]withdrawal
	// listens is the number of (listener, topic) pairs.
	listens    int
	exits      exitLog
	onPresence func(configs.Key)

	dirty dirtySet
	cache contentCache

	plainMD5s sync.Map // configs.Name to plainMD5

	reads, writes atomic.Int64

	addMu       sync.Mutex // serializes additions to a scope that is nearly full
	knownLimits sync.Map   // configs.Scope to configs.Capacity, for the scopes that have limits; may be stale
}

// New loads all summaries from the store. [Service.Run] must run for as long as the service is
// used.
func New(cfg Config) (*Service, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.PrunesHistory == nil {
		cfg.PrunesHistory = func() bool { return true }
	}
	if cfg.HistoryRetention == 0 {
		cfg.HistoryRetention = 30 * 24 * time.Hour
	}
	cfg.MaxContent = cmp.Or(cfg.MaxContent, configs.MaxContent)
	if cfg.MaxListens == 0 {
		cfg.MaxListens = 2_000_000
	}
	s := &Service{
		cfg: cfg, entries: map[configs.Key]*configs.Entry{}, byID: map[int64]configs.Key{}, counts: map[string]int{},
		topics: map[configs.Key]*topic{}, withdrawn: map[configs.Key]withdrawal{},
		index: newIndex(), grayOnly: map[configs.Key]struct{}{}, listenersAt: map[string]map[*Listener]struct{}{},
		dirty: dirtySet{wake: wake.New(), keys: map[configs.Key]bool{}, writing: map[configs.Key]int{}},
	}
	s.local = cfg.Store
	if store, ok := cfg.Store.(copyingStore); ok {
		s.local, s.isCopy = store.LocalCopy(), true
	}
	s.exits.id = rand.Uint64()
	cfg.Store.OnChange(s.dirty.mark)
	return s, s.reloadAll()
}

// pruneInterval is how often old history is removed.
const pruneInterval = 10 * time.Minute

// Run applies changes made on other nodes and prunes old history until ctx ends.
func (s *Service) Run(ctx context.Context) {
	pruneTicker := time.NewTicker(pruneInterval)
	defer pruneTicker.Stop()
	var pruning sync.WaitGroup
	defer pruning.Wait()
	failed := dirtySet{keys: map[configs.Key]bool{}} // keys that failed to reload and wait for a retry
	var retry <-chan time.Time
	for {
		select {
		case <-s.dirty.wake:
			s.reloadDirty(&failed)
			if retry == nil && (failed.all || len(failed.keys) > 0) {
				retry = time.After(retryDelay)
			}
		case <-retry:
			retry = nil
			keys, all := failed.take()
			if all {
				s.dirty.mark(nil)
			} else {
				s.dirty.mark(slices.Collect(maps.Keys(keys)))
			}
		case <-pruneTicker.C:
			s.forgetWithdrawals()
			pruning.Wait()
			pruning.Go(func() { s.pruneHistory(ctx) }) // may wait for a quorum
		case <-ctx.Done():
			return
		}
	}
}

// retryDelay is how long to wait before retrying a failed reload.
const retryDelay = 5 * time.Second

// Sync waits until every change that any node acknowledged before the call is visible on this node.
// It is for writers that base a decision on this node's state.
func (s *Service) Sync(ctx context.Context) error {
	if err := s.cfg.Store.Sync(ctx); err != nil {
		return err
	}
	return s.Flush()
}

// Flush makes the changes visible that the store has reported so far, without waiting for [Service.Run].
func (s *Service) Flush() error {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.reloadMu.Lock() // a key that is being reloaded is no longer marked
	keys, all := s.dirty.peek()
	s.reloadMu.Unlock()
	if all {
		return s.reloadAll()
	}
	for _, k := range keys {
		if err := s.reload(k); err != nil {
			s.dirty.mark([]configs.Key{k})
			return err
		}
	}
	return nil
}

// AwaitPeers waits briefly until the other nodes serve what this one has written. An [Editor] and the
// conditional writes do that themselves; the other writes leave it to callers, who may have many.
func (s *Service) AwaitPeers(ctx context.Context) {
	if s.cfg.AwaitPeers != nil {
		s.cfg.AwaitPeers(ctx)
	}
}

// acknowledge returns the result of a write, after [Service.AwaitPeers] if it has succeeded.
func (s *Service) acknowledge(ctx context.Context, err error) error {
	if err == nil {
		s.AwaitPeers(ctx)
	}
	return err
}

// reloadDirty reloads the dirty keys and marks those that fail in failed.
func (s *Service) reloadDirty(failed *dirtySet) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	keys, all := s.dirty.take()
	if all {
		err := s.reloadAll()
		if err == nil {
			return
		}
		s.cfg.Logger.Error("failed to reload changed configs", "err", err)
		failed.mark(nil)
	}
	for k := range keys {
		if err := s.reload(k); err != nil {
			s.cfg.Logger.Error("failed to reload a changed config", "err", err)
			failed.mark([]configs.Key{k})
		}
	}
}

// reloadAll reloads all entries and notifies the listeners of those that changed.
func (s *Service) reloadAll() error {
	s.reloadMu.Lock()
	defer s.reloadMu.Unlock()
	all, err := s.cfg.Store.Load()
	if err != nil {
		return err
	}
	withdrawn, err := s.readWithdrawals(all)
	if err != nil { // a damaged history must not keep the configs from being served
		s.cfg.Logger.Warn("failed to read the deletions in the config history", "err", err)
	}
	s.mu.Lock()
	var u update
	for k := range withdrawn {
		if all[k] == nil && s.entries[k] == nil {
			s.put(k, nil, withdrawn[k], &u)
		}
	}
	for k := range s.entries {
		if all[k] == nil {
			s.put(k, nil, withdrawn[k], &u)
		}
	}
	for k, e := range all {
		s.put(k, e, withdrawn[k], &u)
	}
	s.mu.Unlock()
	s.loaded = true
	notify(u.notifications)
	s.recordFound(u.changes)
	return nil
}

// reload reloads one entry and notifies its listeners if it changed. After an error, the caller must
// mark the key again.
func (s *Service) reload(k configs.Key) error {
	s.reloadMu.Lock()
	defer s.reloadMu.Unlock()
	s.dirty.unmark(k)
	e, err := s.cfg.Store.Entry(k)
	if err != nil {
		return err
	}
	withdrawn, err := s.readWithdrawal(k, e)
	if err != nil { // as in reloadAll
		s.cfg.Logger.Warn("failed to read the deletions in the config history", "err", err)
	}
	var u update
	s.mu.Lock()
	s.put(k, e, withdrawn, &u)
	s.mu.Unlock()
	notify(u.notifications)
	s.recordFound(u.changes)
	return nil
}

// update is what is left to do after entries were replaced, once s.mu is released.
type update struct {
	notifications []notification
	changes       []change
}

// put replaces an entry, and adds to u. withdrawn is from [Service.readWithdrawal].
func (s *Service) put(k configs.Key, e *configs.Entry, withdrawn withdrawal, u *update) {
	old := s.entries[k]
	s.forgetPlainMD5s(k, old)
	existed, exists := old != nil && old.Main != nil, e != nil && e.Main != nil
	if existed != exists && s.onPresence != nil {
		s.onPresence(k)
	}
	if existed {
		if s.byID[old.Main.ID] == k { // a restored database may have given the ID to another config
			delete(s.byID, old.Main.ID)
		}
		s.counts[k.Namespace]--
		if s.counts[k.Namespace] == 0 {
			delete(s.counts, k.Namespace)
		}
	}
	if e == nil {
		delete(s.entries, k)
	} else {
		s.entries[k] = e
		if e.Main != nil {
			s.byID[e.Main.ID] = k
			s.counts[k.Namespace]++
		}
	}
	s.index.put(k, old, e)
	if e != nil && !exists {
		s.grayOnly[k] = struct{}{}
	} else {
		delete(s.grayOnly, k)
	}
	if !s.loaded {
		s.trackWithdrawal(k, e, nil, withdrawn)
		return
	}
	changes := changesOf(k, old, e)
	s.trackWithdrawal(k, e, changes, withdrawn)
	outdated := s.notifications(k, e)
	if len(changes) > 0 {
		s.expectDelivery(changes[0], outdated)
	}
	u.notifications, u.changes = append(u.notifications, outdated...), append(u.changes, changes...)
}

// OnPresence sets a callback for a config that is created or removed. Gray releases do not count. f
// must not block or call the service.
func (s *Service) OnPresence(f func(configs.Key)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onPresence = f
}

// Keys returns the keys that match, in no particular order. match must not call the service.
func (s *Service) Keys(match func(configs.Key) bool) []configs.Key {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var out []configs.Key
	for k, e := range s.entries {
		if e.Main != nil && match(k) {
			out = append(out, k)
		}
	}
	return out
}

// Entry returns the entry for a key, or nil if there is none.
func (s *Service) Entry(k configs.Key) *configs.Entry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.entries[k]
}

// Names returns the names of all published variants, in no particular order.
func (s *Service) Names() []configs.Name {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := make([]configs.Name, 0, len(s.entries))
	for k, e := range s.entries {
		for name := range e.Published(k) {
			out = append(out, name)
		}
	}
	return out
}

// Count returns the number of configs in a namespace.
func (s *Service) Count(namespace string) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.counts[configs.Namespace(namespace)]
}

// Namespaces returns the namespaces that have configs, in no particular order.
func (s *Service) Namespaces() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Collect(maps.Keys(s.counts))
}

// Total returns the number of configs in all namespaces.
func (s *Service) Total() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	total := 0
	for _, n := range s.counts {
		total += n
	}
	return total
}

// RequestCounts returns the number of read and publish requests that this node has received.
func (s *Service) RequestCounts() (reads, writes int64) {
	return s.reads.Load(), s.writes.Load()
}

// Get returns the variant that a caller gets, or nil if there is none.
func (s *Service) Get(k configs.Key, c configs.Caller) (*configs.Config, error) {
	s.reads.Add(1)
	entry := s.Entry(k)
	variant, summary := entry.Choose(c)
	if summary == nil {
		return nil, nil
	}
	found, err := s.readCached(configs.Name{Key: k, Variant: variant}, summary)
	justEnded := found == nil && err == nil && variant != configs.Main && c.Tag == ""
	if justEnded { // a client that gets "not found" discards its copy
		return s.cfg.Store.Get(configs.Name{Key: k})
	}
	// A database has no column for the type of a gray release.
	untypedGray := found != nil && variant != configs.Main && found.Type == configs.DefaultType
	if untypedGray && entry.Main != nil {
		typed := *found
		typed.Type = entry.Main.Type
		found = &typed
	}
	return found, err
}

func (s *Service) readCached(n configs.Name, summary *configs.Summary) (*configs.Config, error) {
	if cached := s.cache.get(n, summary); cached != nil {
		return cached, nil
	}
	found, err := s.cfg.Store.Get(n)
	if found != nil {
		s.cache.put(n, summary, found)
	}
	return found, err
}

// Read returns a variant by name, or nil if it does not exist.
func (s *Service) Read(n configs.Name) (*configs.Config, error) { return s.cfg.Store.Get(n) }

// Publish publishes a config. It fails with [errdefs.KindInvalid] or [errdefs.KindRejected] if the
// request is invalid or over a limit, and with [errdefs.KindUnavailable] if writes are unavailable
// or ctx ends first.
func (s *Service) Publish(ctx context.Context, p *configs.Publish) error {
	s.writes.Add(1)
	if err := s.check(p); err != nil {
		return err
	}
	names := []configs.Name{p.Name}
	if p.Variant != configs.Main && p.Type == nil {
		names = append(names, configs.Name{Key: p.Key})
	}
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	return s.admit(ctx, []*configs.Publish{p}, func(limits map[configs.Scope]configs.Capacity) error {
		return s.change(ctx, names, func(current []*configs.Config, at int64) (configs.Changes, error) {
			typed := *p
			// A gray release without a type inherits that of the main config.
			if len(current) > 1 && current[1] != nil && (current[0] == nil || current[0].Type == configs.DefaultType) {
				typed.Type = &current[1].Type
			}
			c, err := typed.Apply(current[0], at)
			c.Limits = limits
			return c, err
		})
	})
}

func (s *Service) check(p *configs.Publish) error {
	if len(p.Content) > s.cfg.MaxContent {
		return errdefs.Rejected("invalid content, over %d bytes", s.cfg.MaxContent)
	}
	return p.Check()
}

// Remove removes a variant; [configs.Main] removes all variants of the key. It is idempotent.
func (s *Service) Remove(ctx context.Context, n configs.Name, by configs.Author) error {
	return s.RemoveIf(ctx, n, "", by)
}

// RemoveIf is like [Service.Remove], but fails with [configs.ErrStale] if md5 is set and the content
// has another one.
func (s *Service) RemoveIf(ctx context.Context, n configs.Name, md5 string, by configs.Author) error {
	if err := n.Check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	ctx = events.WithOrigin(ctx, withAuthor(events.OriginOf(ctx), by))
	names := []configs.Name{n}
	if n.Variant == configs.Main {
		names = append(names, s.Entry(n.Key).GrayReleases(n.Key)...)
	}
	return s.change(ctx, names, func(current []*configs.Config, at int64) (configs.Changes, error) {
		if md5 != "" && current[0] != nil && !current[0].HasMD5(md5) {
			return configs.Changes{}, errdefs.Rejected("the config was not deleted: %w", configs.ErrStale)
		}
		return configs.Remove(n, current[0], at, by, current[1:]...), nil
	})
}

// Import publishes configs atomically. One invalid config fails the whole import.
func (s *Service) Import(ctx context.Context, list []*configs.Publish, policy configs.Policy) (configs.ImportResult, error) {
	return s.importWhile(ctx, list, policy, nil)
}

// importWhile is like [Service.Import], but fails with [configs.ErrStale] unless the condition, which
// may be nil, holds for each config.
func (s *Service) importWhile(ctx context.Context, list []*configs.Publish, policy configs.Policy, holds ImportCondition) (configs.ImportResult, error) {
	var result configs.ImportResult
	names := make([]configs.Name, len(list))
	for i, p := range list {
		if err := s.check(p); err != nil {
			return result, err
		}
		names[i] = p.Name
	}
	read := slices.Clone(names)
	if holds != nil {
		for _, n := range names {
			read = append(read, configs.Name{Key: n.Key, Variant: configs.Beta})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	var replaced []*configs.Config
	var written configs.Changes
	at := time.Now()
	err := s.admit(ctx, list, func(limits map[configs.Scope]configs.Capacity) error {
		return s.cfg.Store.Change(ctx, read, func(current []*configs.Config) (c configs.Changes, err error) {
			for i, beta := range current[len(list):] {
				if !holds(i, current[i], summaryOrNil(beta)) {
					return c, errdefs.Rejected("nothing was written, because %s is not as previewed: %w", list[i].Key, configs.ErrStale)
				}
			}
			c, result, err = configs.PlanImport(list, current, policy, time.Now().UnixMilli())
			c.Limits = limits
			replaced, written = current, c
			return c, err
		})
	})
	if !committed(err) {
		return configs.ImportResult{}, err
	}
	defer s.recordWrite(ctx, at, replaced, written)
	for _, n := range names {
		if err := s.reload(n.Key); err != nil {
			s.dirty.mark([]configs.Key{n.Key})
			return result, fmt.Errorf("reload the imported configs: %w", err)
		}
	}
	return result, err
}

// committed reports whether a change is stored. A store may fail the request all the same, to have it repeated.
func committed(err error) bool {
	return err == nil || errors.As(err, new(interface{ Committed() }))
}

// ByID returns the key of the config with an ID.
func (s *Service) ByID(id int64) (configs.Key, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	k, ok := s.byID[id]
	return k, ok
}

// computeFunc returns the changes to the current variants at a time (Unix ms).
type computeFunc func(current []*configs.Config, at int64) (configs.Changes, error)

// change changes configs in one transaction, and makes the result visible before it returns.
func (s *Service) change(ctx context.Context, names []configs.Name, compute computeFunc) error {
	for _, n := range names {
		s.dirty.begin(n.Key)
		defer s.dirty.end(n.Key)
	}
	var replaced []*configs.Config
	var written configs.Changes
	var at time.Time
	err := s.cfg.Store.Change(ctx, names, func(current []*configs.Config) (_ configs.Changes, err error) {
		replaced, at = current, time.Now()
		written, err = compute(current, at.UnixMilli())
		return written, err
	})
	if !committed(err) {
		return err
	}
	defer s.recordWrite(ctx, at, replaced, written)
	for i, n := range names {
		if i > 0 && n.Key == names[i-1].Key {
			continue
		}
		if failed := s.reload(n.Key); failed != nil {
			s.dirty.mark([]configs.Key{n.Key})
			err = fmt.Errorf("reload the written config: %w", failed)
		}
	}
	return err
}
