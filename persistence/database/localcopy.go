package database

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/persistence"
	"nactor/persistence/standalone"
)

// openCopy opens the local copy of the database. A damaged copy is rebuilt, since the database has
// all the data.
func (s *Store) openCopy(ctx context.Context) error {
	o := standalone.Options{Dir: filepath.Join(s.opt.CopyDir, "configurations"), Logger: s.opt.Logger, Fatal: s.opt.Fatal}
	bolt, err := standalone.Open(o)
	if err == nil {
		err = s.readLists()
		if err != nil {
			err = errors.Join(err, bolt.Close())
		}
	}
	if errors.Is(err, persistence.ErrNewer) {
		if _, dbErr := s.chooseServer(ctx); dbErr != nil { // keep the copy: a newer release could still start from it
			return fmt.Errorf("the database is unavailable, and the local copy was left unchanged: %w; %w", err, dbErr)
		}
	}
	if err != nil && !errors.Is(err, persistence.ErrLocked) {
		s.opt.Logger.Warn("the local copy of the database is unusable and will be rebuilt", "dir", s.opt.CopyDir, "err", err)
		if err := errors.Join(os.RemoveAll(s.listsFile()), os.RemoveAll(o.Dir)); err != nil {
			return err
		}
		bolt, err = standalone.Open(o)
	}
	if err != nil {
		return fmt.Errorf("open the local copy of the database: %w", err)
	}
	s.bolt, s.copy = bolt, bolt.Configurations()
	return nil
}

// refreshRound is one reload of rows into the local copy. Several callers may wait for the same
// round.
type refreshRound struct {
	// keys are true for the configs that are known to be deleted if their row is missing. Unless the
	// history confirms that, others are left to a full comparison, because a restore may be in progress.
	keys  map[configs.Key]bool
	lists bool
	all   bool // see [Store.Reload]
	done  chan struct{}
	err   error // valid once done is closed
}

func newRefreshRound() *refreshRound {
	return &refreshRound{keys: map[configs.Key]bool{}, done: make(chan struct{})}
}

func keySet(keys []configs.Key, value bool) map[configs.Key]bool {
	set := make(map[configs.Key]bool, len(keys))
	for _, k := range keys {
		set[k] = value
	}
	return set
}

// enqueue adds keys, and optionally the small tables (see [lists]), to the next round, and returns
// that round.
func (s *Store) enqueue(keys map[configs.Key]bool, lists bool) *refreshRound {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, removable := range keys {
		s.next.keys[k] = s.next.keys[k] || removable
	}
	s.next.lists = s.next.lists || lists
	return s.next
}

// refresh reloads configs, and optionally the lists, from the database into the local copy. Rounds
// run one at a time and read only committed data, so the copy never reverts to an older state,
// whichever node made the change.
func (s *Store) refresh(ctx context.Context, keys map[configs.Key]bool, lists bool) error {
	return s.complete(ctx, s.enqueue(keys, lists))
}

// complete runs a round, or waits for the caller that does.
func (s *Store) complete(ctx context.Context, r *refreshRound) error {
	select {
	case s.refreshing <- struct{}{}:
		s.mu.Lock()
		unstarted := s.next == r
		if unstarted {
			s.next = newRefreshRound()
		}
		s.mu.Unlock()
		if unstarted {
			r.err = s.runRound(r)
			close(r.done)
		}
		<-s.refreshing
	case <-r.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	return r.err
}

// refreshAfterWrite reloads what a transaction wrote, so that this node reads its own writes.
func (s *Store) refreshAfterWrite(ctx context.Context, keys map[configs.Key]bool, lists bool) error {
	if err := s.refresh(ctx, keys, lists); err != nil {
		return errdefs.Unavailable("the change was committed to the database, but is not visible on this node yet: %w", classify(err))
	}
	return nil
}

// Refresh reloads a config that somebody is about to edit, who would otherwise undo a change by SQL.
// If that fails, the local copy remains.
func (s *Store) Refresh(ctx context.Context, k configs.Key) {
	if s.Health() != nil || s.Status().Restoring {
		return
	}
	var row *configs.Config
	name, keys := configs.Name{Key: k}, []configs.Key{k}
	err := s.query(ctx, s.opt.QueryTimeout, func(q session) error {
		found, err := q.readConfigs(mainTable, keys, false)
		row = found[name]
		return err
	})
	if cached, _ := s.copy.Get(name); err == nil && row != nil && !reflect.DeepEqual(cached, row) {
		s.index.markUnannounced(k)
		_ = s.refresh(ctx, keySet(keys, false), false) // Run reports an outage
	}
}

// refreshBatchKeys is how many configs one query reads when their sizes are unknown.
const refreshBatchKeys = 20

func (s *Store) runRound(r *refreshRound) error {
	if r.lists {
		if err := s.reloadLists(); err != nil {
			return err
		}
	}
	keys := make([]configs.Key, 0, len(r.keys))
	for k := range r.keys {
		keys = append(keys, k)
	}
	removable := maps.Clone(r.keys)
	for chunk := range slices.Chunk(keys, refreshBatchKeys) {
		if err := s.reloadConfigs(chunk, removable, nil, nil, s.opt.QueryTimeout); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) reloadLists() error {
	var l *lists
	err := s.query(context.Background(), s.opt.QueryTimeout, func(q session) (err error) {
		if l, err = q.lists(s.lists.Load()); err != nil {
			return err
		}
		return q.checkTablesIf(s.lostAdmin(l.Accounts))
	})
	if err != nil {
		return err
	}
	return s.updateLists(l)
}

// reloadConfigs reloads configs from the table only, or from all tables if that is nil. It removes
// only the removable ones, which count as deleted unless they are lost. The caller must hold the
// refreshing semaphore.
func (s *Store) reloadConfigs(keys []configs.Key, removable, lost map[configs.Key]bool, only *configTable, timeout time.Duration) error {
	found, tables := map[configs.Name]*configs.Config{}, []*configTable{only}
	if err := s.query(context.Background(), timeout, func(q session) error {
		if only == nil {
			tables = q.layout.configTables
		}
		for _, t := range tables {
			rows, err := q.readConfigs(t, keys, false)
			if err != nil {
				return err
			}
			maps.Copy(found, rows)
		}
		if only != nil { // a full comparison has read the history
			return nil
		}
		return q.confirmDeletions(keys, found, removable)
	}); err != nil {
		return err
	}
	changes, err := s.diff(keys, removable, tables, found)
	if err == nil {
		changes.History, err = s.withdrawals(changes, lost)
	}
	if err == nil {
		err = s.changeCopy(context.Background(), changes)
	}
	if err == nil {
		s.index.update(found, changes.Remove)
	}
	return err
}

func (s *Store) changeCopy(ctx context.Context, changes configs.Changes) error {
	if changes.Empty() {
		return nil
	}
	return s.copy.Change(ctx, nil, func([]*configs.Config) (configs.Changes, error) { return changes, nil })
}

// diff returns the changes that make the local copy match the rows found in the given tables.
func (s *Store) diff(
	keys []configs.Key, removable map[configs.Key]bool, tables []*configTable, found map[configs.Name]*configs.Config,
) (changes configs.Changes, err error) {
	removed := map[configs.Key]bool{} // their gray releases are removed with them
	for _, k := range keys {
		e, err := s.copy.Entry(k)
		if err != nil {
			return changes, err
		}
		if e != nil && e.Main != nil && tables[0] == mainTable && found[configs.Name{Key: k}] == nil && !removable[k] {
			continue
		}
		for n := range e.Published(k) {
			if found[n] == nil && !removed[k] && slices.ContainsFunc(tables, func(t *configTable) bool { return t.stores(n.Variant) }) {
				changes.Remove = append(changes.Remove, n)
				removed[k] = n.Variant == configs.Main
			}
		}
	}
	for n, c := range found {
		if n.Variant != configs.Main {
			c.Type, err = s.typeOf(n.Key, found)
			if err != nil {
				return changes, err
			}
		}
		old, err := s.copy.Get(n)
		if err != nil {
			return changes, err
		}
		if removed[n.Key] || !reflect.DeepEqual(old, c) {
			changes.Write = append(changes.Write, c)
		}
	}
	return changes, nil
}

// typeOf returns the type of a config. Its gray releases inherit it, because their tables have no
// type column.
func (s *Store) typeOf(k configs.Key, found map[configs.Name]*configs.Config) (configType string, err error) {
	name := configs.Name{Key: k}
	c := found[name]
	if c == nil {
		c, err = s.copy.Get(name)
	}
	if c == nil || err != nil {
		return configs.DefaultType, err
	}
	return c.Type, nil
}
