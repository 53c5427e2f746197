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
	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/alone"
)

// openCopy opens this node's copy of the database. One that is damaged is made anew: the database has all.
func (s *Store) openCopy(ctx context.Context) error {
	o := alone.Options{Dir: filepath.Join(s.opt.CopyDir, "configurations"), Logger: s.opt.Logger, Fatal: s.opt.Fatal}
	bolt, err := alone.Open(o)
	if err == nil {
		if err = s.readLists(); err != nil {
			err = errors.Join(err, bolt.Close())
		}
	}
	if errors.Is(err, persistence.ErrNewer) {
		if _, away := s.choose(ctx); away != nil { // it is all that a newer release could start with
			return fmt.Errorf("the database cannot be used, and this node's copy of it is left as it is: %w; %w", err, away)
		}
	}
	if err != nil && !errors.Is(err, persistence.ErrLocked) {
		s.opt.Logger.Warn("this node's copy of the database cannot be used and is made anew", "dir", s.opt.CopyDir, "err", err)
		if err := errors.Join(os.RemoveAll(s.listsFile()), os.RemoveAll(o.Dir)); err != nil {
			return err
		}
		bolt, err = alone.Open(o)
	}
	if err != nil {
		return fmt.Errorf("open this node's copy of the database: %w", err)
	}
	s.bolt, s.copy = bolt, bolt.Configurations()
	return nil
}

// round is one reading of rows into the copy, for which several may wait.
type round struct {
	keys  map[configs.Key]bool
	lists bool
	done  chan struct{}
	err   error // once done is closed
}

func newRound() *round { return &round{keys: map[configs.Key]bool{}, done: make(chan struct{})} }

// join has the next round read something, and returns it.
func (s *Store) join(keys []configs.Key, lists bool) *round {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range keys {
		s.next.keys[k] = true
	}
	s.next.lists = s.next.lists || lists
	return s.next
}

// refresh reads configurations, or the lists, from the database into the copy. Rounds go one after the other and
// read what is committed: so the copy never goes back, whoever has written.
func (s *Store) refresh(ctx context.Context, keys []configs.Key, lists bool) error {
	r := s.join(keys, lists)
	select {
	case s.turn <- struct{}{}:
		s.mu.Lock()
		waiting := s.next == r
		if waiting {
			s.next = newRound()
		}
		s.mu.Unlock()
		if waiting {
			r.err = s.copyRound(r)
			close(r.done)
		}
		<-s.turn
	case <-r.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	return r.err
}

// written reads into the copy what a transaction has written.
func (s *Store) written(ctx context.Context, keys []configs.Key, lists bool) error {
	if err := s.refresh(ctx, keys, lists); err != nil {
		return naming.Unavailable("the change is in the database, but this node cannot show it yet: %w", explain(err))
	}
	return nil
}

// roundKeys is how many configurations are read at once when nobody knows how large they are.
const roundKeys = 20

func (s *Store) copyRound(r *round) error {
	if r.lists {
		if err := s.copyLists(); err != nil {
			return err
		}
	}
	keys := make([]configs.Key, 0, len(r.keys))
	for k := range r.keys {
		keys = append(keys, k)
	}
	for some := range slices.Chunk(keys, roundKeys) {
		if err := s.copyTexts(some, nil, s.opt.QueryTimeout); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) copyLists() error {
	var l *lists
	if err := s.query(context.Background(), s.opt.QueryTimeout, func(q session) (err error) { l, err = q.lists(); return err }); err != nil {
		return err
	}
	return s.show(l)
}

// copyTexts reads what a table has of some configurations; nil: what all have. The caller has the turn.
func (s *Store) copyTexts(keys []configs.Key, only *textTable, timeout time.Duration) error {
	found, tables := map[configs.Name]*configs.Config{}, []*textTable{only}
	if err := s.query(context.Background(), timeout, func(q session) error {
		if only == nil {
			tables = q.generation.texts
		}
		for _, t := range tables {
			texts, err := q.texts(t, keys, false)
			if err != nil {
				return err
			}
			maps.Copy(found, texts)
		}
		return nil
	}); err != nil {
		return err
	}
	todo, err := s.difference(keys, tables, found)
	if err != nil || todo.Empty() {
		return err
	}
	return s.copy.Change(context.Background(), nil, func([]*configs.Config) (configs.Changes, error) { return todo, nil })
}

// difference returns what makes the copy equal to what was found in some tables.
func (s *Store) difference(keys []configs.Key, tables []*textTable, found map[configs.Name]*configs.Config) (todo configs.Changes, err error) {
	gone := map[configs.Key]bool{} // and their releases with them
	for _, k := range keys {
		e, err := s.copy.Entry(k)
		if err != nil {
			return todo, err
		}
		for n := range e.Published(k) {
			if found[n] == nil && !gone[k] && slices.ContainsFunc(tables, func(t *textTable) bool { return t.has(n.Variant) }) {
				todo.Remove = append(todo.Remove, n)
				gone[k] = n.Variant == configs.Main
			}
		}
	}
	for n, c := range found {
		if n.Variant != configs.Main {
			if c.Type, err = s.typeOf(n.Key, found); err != nil {
				return todo, err
			}
		}
		old, err := s.copy.Get(n)
		if err != nil {
			return todo, err
		}
		if gone[n.Key] || !reflect.DeepEqual(old, c) {
			todo.Write = append(todo.Write, c)
		}
	}
	return todo, nil
}

// typeOf returns the type of a configuration, which is that of its releases too: their tables have no column for it.
func (s *Store) typeOf(k configs.Key, found map[configs.Name]*configs.Config) (kind string, err error) {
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
