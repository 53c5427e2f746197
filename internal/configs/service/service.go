package service

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Config is what a [Service] needs.
type Config struct {
	Store  configs.Store
	Logger *slog.Logger
	// Cleans reports whether this node removes old history, which one node of a cluster has to do.
	// nil: it does.
	Cleans func() bool
	// KeepHistory is for how long the history is kept; 0: 30 days, as in Nacos.
	KeepHistory time.Duration
	// Unlimited: what operators let a scope hold is shown, and does not count.
	Unlimited bool
	// MaxListened bounds how many configurations all listeners of this node listen to, each
	// counted for each listener; 0: 2,000,000, which take some 200 MiB.
	MaxListened int
}

// Service is the configuration service of a node. Safe for concurrent use.
type Service struct {
	cfg Config

	// showing is held while a key is read from the store and shown, so that what was read first
	// is not shown last.
	showing sync.Mutex
	// following is held from taking changed keys until they are shown.
	following sync.Mutex

	mu      sync.RWMutex // guards what follows
	entries map[configs.Key]*configs.Entry
	byID    map[int64]configs.Key
	counts  map[string]int // configurations by namespace
	topics  map[configs.Key]*topic
	// listened is the number of pairs of listener and topic.
	listened int

	changes changes
	texts   texts

	reads, publications atomic.Int64

	adding sync.Mutex // held while configurations are added to a scope that is nearly full
}

// New reads what is published. [Service.Run] has to run for as long as it is used.
func New(cfg Config) (*Service, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Cleans == nil {
		cfg.Cleans = func() bool { return true }
	}
	if cfg.KeepHistory == 0 {
		cfg.KeepHistory = 30 * 24 * time.Hour
	}
	if cfg.MaxListened == 0 {
		cfg.MaxListened = 2_000_000
	}
	s := &Service{
		cfg: cfg, entries: map[configs.Key]*configs.Entry{}, byID: map[int64]configs.Key{}, counts: map[string]int{}, topics: map[configs.Key]*topic{},
		changes: changes{wake: wake.New(), keys: map[configs.Key]bool{}, mine: map[configs.Key]int{}},
	}
	cfg.Store.OnChange(s.changes.note)
	return s, s.showAll()
}

// changes are the keys that have to be read again.
type changes struct {
	wake wake.Signal

	mu   sync.Mutex
	keys map[configs.Key]bool
	all  bool
	mine map[configs.Key]int // changes of this node under way: whoever makes one reads what came of it
}

// note takes down changed keys; none: it may be all.
func (c *changes) note(keys []configs.Key) {
	c.mu.Lock()
	for _, k := range keys {
		c.keys[k] = true
	}
	c.all = c.all || len(keys) == 0
	c.mu.Unlock()
	c.wake.Send()
}

// begin tells that this node is about to change a key.
func (c *changes) begin(k configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mine[k]++
}

// drop forgets a key that is about to be read: what was noted of it before, the store shows already.
func (c *changes) drop(k configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.keys, k)
}

// end is to be called after each begin. What was noted since the key was read has to be read, too.
func (c *changes) end(k configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mine[k]--; c.mine[k] == 0 {
		delete(c.mine, k)
	}
	if c.keys[k] {
		c.wake.Send()
	}
}

// peek returns the keys that may not be shown yet.
func (c *changes) peek() (keys []configs.Key, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.AppendSeq(slices.Collect(maps.Keys(c.keys)), maps.Keys(c.mine)), c.all
}

// take returns what was noted, but for the keys that this node is changing.
func (c *changes) take() (keys map[configs.Key]bool, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys, all = map[configs.Key]bool{}, c.all
	for k := range c.keys {
		if c.mine[k] == 0 {
			keys[k] = true
			delete(c.keys, k)
		}
	}
	c.all = false
	return keys, all
}

// cleanEvery is how often old history is removed.
const cleanEvery = 10 * time.Minute

// Run shows what other nodes change, and removes old history, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	clean := time.NewTicker(cleanEvery)
	defer clean.Stop()
	var cleaning sync.WaitGroup
	defer cleaning.Wait()
	unread := changes{keys: map[configs.Key]bool{}} // what could not be read, until it is tried again
	var again <-chan time.Time
	for {
		select {
		case <-s.changes.wake:
			s.follow(&unread)
			if again == nil && (unread.all || len(unread.keys) > 0) {
				again = time.After(readAgain)
			}
		case <-again:
			again = nil
			if keys, all := unread.take(); all {
				s.changes.note(nil)
			} else {
				s.changes.note(slices.Collect(maps.Keys(keys)))
			}
		case <-clean.C:
			cleaning.Wait()
			cleaning.Go(func() { s.clean(ctx) }) // it may wait for a majority
		case <-ctx.Done():
			return
		}
	}
}

// readAgain is after how long what could not be read is tried again.
const readAgain = 5 * time.Second

// Sync returns when this node shows every change that was acknowledged, on any node, before the
// call. It is for writers that decide by what this node shows.
func (s *Service) Sync(ctx context.Context) error {
	if err := s.cfg.Store.Sync(ctx); err != nil {
		return err
	}
	s.following.Lock()
	defer s.following.Unlock()
	keys, all := s.changes.peek()
	if all {
		return s.showAll()
	}
	for _, k := range keys {
		if err := s.show(k); err != nil {
			return err
		}
	}
	return nil
}

// follow shows what has changed, and notes what cannot be read.
func (s *Service) follow(unread *changes) {
	s.following.Lock()
	defer s.following.Unlock()
	keys, all := s.changes.take()
	if all {
		err := s.showAll()
		if err == nil {
			return
		}
		s.cfg.Logger.Error("configurations that have changed cannot be read", "err", err)
		unread.note(nil)
	}
	for k := range keys {
		if err := s.show(k); err != nil {
			s.cfg.Logger.Error("a configuration that has changed cannot be read", "err", err)
			unread.note([]configs.Key{k})
		}
	}
}

func (s *Service) clean(ctx context.Context) {
	if !s.cfg.Cleans() {
		return
	}
	if err := s.cfg.Store.Forget(ctx, time.Now().Add(-s.cfg.KeepHistory).UnixMilli()); err != nil && ctx.Err() == nil {
		s.cfg.Logger.Warn("old history of configurations stays for now", "err", err)
	}
}

// showAll reads everything, and tells listeners of what has changed.
func (s *Service) showAll() error {
	s.showing.Lock()
	defer s.showing.Unlock()
	all, err := s.cfg.Store.Load()
	if err != nil {
		return err
	}
	s.mu.Lock()
	var tell []news
	for k := range s.entries {
		if all[k] == nil {
			tell = append(tell, s.put(k, nil)...)
		}
	}
	for k, e := range all {
		tell = append(tell, s.put(k, e)...)
	}
	s.mu.Unlock()
	send(tell)
	return nil
}

// show reads what is published under a key, and tells its listeners if that has changed.
func (s *Service) show(k configs.Key) error {
	s.showing.Lock()
	defer s.showing.Unlock()
	e, err := s.cfg.Store.Entry(k)
	if err != nil {
		return err
	}
	s.mu.Lock()
	tell := s.put(k, e)
	s.mu.Unlock()
	send(tell)
	return nil
}

// put replaces an entry, and returns who has to be told.
func (s *Service) put(k configs.Key, e *configs.Entry) []news {
	if old := s.entries[k]; old != nil && old.Main != nil {
		delete(s.byID, old.Main.ID)
		if s.counts[k.Namespace]--; s.counts[k.Namespace] == 0 {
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
	return s.topics[k].changed(k, e)
}

// Entry returns what is published under a key; nil: nothing.
func (s *Service) Entry(k configs.Key) *configs.Entry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.entries[k]
}

// Names returns the names of all texts that are published, in no particular order.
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

// Count returns how many configurations a namespace has.
func (s *Service) Count(namespace string) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.counts[configs.Namespace(namespace)]
}

// Total returns how many configurations there are.
func (s *Service) Total() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.byID)
}

// Served returns how often this node was asked for a text and given one to publish.
func (s *Service) Served() (reads, publications int64) { return s.reads.Load(), s.publications.Load() }

// Get returns the text that a caller is given; nil: there is none.
func (s *Service) Get(k configs.Key, c configs.Caller) (*configs.Config, error) {
	s.reads.Add(1)
	variant, summary := s.Entry(k).Choose(c)
	if summary == nil {
		return nil, nil
	}
	n := configs.Name{Key: k, Variant: variant}
	if kept := s.texts.get(n, summary); kept != nil {
		return kept, nil
	}
	found, err := s.cfg.Store.Get(n)
	if found != nil {
		s.texts.keep(n, summary, found)
	}
	return found, err
}

// Read returns one text; nil: there is none.
func (s *Service) Read(n configs.Name) (*configs.Config, error) { return s.cfg.Store.Get(n) }

// Publish publishes a text. Errors: kind [naming.KindInvalid] or [naming.KindRejected] when the
// rules refuse it; [naming.KindUnavailable] when it cannot be written now, or ctx ends first.
func (s *Service) Publish(ctx context.Context, p *configs.Publish) error {
	s.publications.Add(1)
	if err := p.Check(); err != nil {
		return err
	}
	names := []configs.Name{p.Name}
	if p.Variant != configs.Main && p.Type == nil {
		names = append(names, configs.Name{Key: p.Key})
	}
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	return s.admit(ctx, []*configs.Publish{p}, func(limits map[configs.Scope]configs.Capacity) error {
		return s.change(ctx, names, func(now []*configs.Config, at int64) (configs.Changes, error) {
			typed := *p
			// A gray release without a type has that of its configuration.
			if len(now) > 1 && now[1] != nil && (now[0] == nil || now[0].Type == configs.DefaultType) {
				typed.Type = &now[1].Type
			}
			c, err := typed.Apply(now[0], at)
			c.Limits = limits
			return c, err
		})
	})
}

// Remove removes a text; with [configs.Main] all that is published under the key. What is not
// there is no error.
func (s *Service) Remove(ctx context.Context, n configs.Name, by configs.Author) error {
	if err := n.Check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	return s.change(ctx, []configs.Name{n}, func(now []*configs.Config, at int64) (configs.Changes, error) {
		return configs.Remove(n, now[0], at, by), nil
	})
}

// Import publishes configurations, all or none. What is wrong with one of them is an error.
func (s *Service) Import(ctx context.Context, list []*configs.Publish, policy configs.Policy) (configs.Merged, error) {
	var m configs.Merged
	names := make([]configs.Name, len(list))
	for i, p := range list {
		if err := p.Check(); err != nil {
			return m, err
		}
		names[i] = p.Name
	}
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	err := s.admit(ctx, list, func(limits map[configs.Scope]configs.Capacity) error {
		return s.cfg.Store.Change(ctx, names, func(now []*configs.Config) (c configs.Changes, err error) {
			c, m, err = configs.Merge(list, now, policy, time.Now().UnixMilli())
			c.Limits = limits
			return c, err
		})
	})
	if err != nil {
		return configs.Merged{}, err
	}
	for _, n := range names {
		if err := s.show(n.Key); err != nil {
			s.changes.note([]configs.Key{n.Key})
			return m, fmt.Errorf("show what was imported: %w", err)
		}
	}
	return m, nil
}

// Found is a configuration that a search has found.
type Found struct {
	configs.Key
	*configs.Summary
}

// Search returns the configurations that are meant, by name.
func (s *Service) Search(q configs.Search) []Found {
	var out []Found
	s.mu.RLock()
	for k, e := range s.entries {
		if e.Main != nil && q.Matches(k, e.Main) {
			out = append(out, Found{k, e.Main})
		}
	}
	s.mu.RUnlock()
	slices.SortFunc(out, func(a, b Found) int { return a.Key.Compare(b.Key) })
	return out
}

// ByID returns the configuration with an id.
func (s *Service) ByID(id int64) (configs.Key, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	k, ok := s.byID[id]
	return k, ok
}

// History returns the history of a configuration, see [configs.Store].
func (s *Service) History(k configs.Key, skip, limit int) ([]*configs.Past, int, error) {
	return s.cfg.Store.History(k, skip, limit)
}

// HistoryKeys returns the configs that have a history, deleted ones too.
func (s *Service) HistoryKeys() ([]configs.Key, error) { return s.cfg.Store.HistoryKeys() }

// AddHistory adds entries from a backup to the history of a config, the oldest first.
func (s *Service) AddHistory(ctx context.Context, k configs.Key, entries []*configs.Past) error {
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	return s.change(ctx, []configs.Name{{Key: k}}, func([]*configs.Config, int64) (configs.Changes, error) {
		return configs.Changes{Past: entries}, nil
	})
}

// Past returns an entry of the history of a configuration in any namespace; nil: there is none.
func (s *Service) Past(group, dataID string, id int64) (*configs.Past, error) {
	return s.cfg.Store.Past(group, dataID, id)
}

// Previous returns what a configuration was before its last change; nil: there is nothing.
func (s *Service) Previous(group, dataID string, configID int64) (*configs.Past, error) {
	return s.cfg.Store.Previous(group, dataID, configID)
}

// change changes variants of one configuration, and shows the result before it returns.
func (s *Service) change(ctx context.Context, names []configs.Name, compute func(now []*configs.Config, at int64) (configs.Changes, error)) error {
	n := names[0]
	s.changes.begin(n.Key)
	defer s.changes.end(n.Key)
	err := s.cfg.Store.Change(ctx, names, func(now []*configs.Config) (configs.Changes, error) {
		return compute(now, time.Now().UnixMilli())
	})
	if err != nil {
		return err
	}
	s.changes.drop(n.Key)
	if err := s.show(n.Key); err != nil {
		s.changes.note([]configs.Key{n.Key})
		return fmt.Errorf("show what was written: %w", err)
	}
	return nil
}
