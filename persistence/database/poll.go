package database

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// How often the database is polled for changes by others.
const (
	pollInterval      = time.Second
	listsInterval     = 5 * time.Second
	reconcileInterval = 10 * time.Minute
)

// watch is what this node knows about the database. It is used by Open and then by Run, never
// concurrently.
type watch struct {
	feed     feed
	sample   sample
	hold     hold
	schema   schemaRecord
	versions []string // of the tables with which the copy has been reconciled
	adopted  bool     // a server has been in use
	reported Status

	deletionsRead int64 // the id of the last history entry that readDeletions has covered
	claimed       bool  // this process has tried to give the database an ID

	lastLists time.Time // when the lists were last read
	due       time.Time // of the next full comparison
	notBefore time.Time // the earliest full comparison that a sample can cause
	keepUntil time.Time // when vanished configs and users are no longer served

	doubts map[configs.Name]rowSummary       // a change of one of these configs outdates the notes
	lost   map[configs.Name]*configs.Summary // the rows that are gone, if they are many; only a restore brings them back

	lastRows    *lastRows  // as the latest poll has read them
	checking    sync.Mutex // held by the goroutine of watchTables, which owns lastColumns
	lastColumns time.Time  // when they were last read
}

// Reread schedules a reload of configs that another node has changed or, without keys, of accounts
// and namespaces. It does not block.
func (s *Store) Reread(keys ...configs.Key) {
	s.rereadMu.Lock()
	defer s.rereadMu.Unlock()
	s.lastReread = s.enqueue(keySet(keys, false), len(keys) == 0)
	s.refreshRequested.Send()
}

// AwaitRereads returns once the local copy has what earlier calls of [Store.Reread] have scheduled.
func (s *Store) AwaitRereads(ctx context.Context) error {
	s.rereadMu.Lock()
	r := s.lastReread
	s.rereadMu.Unlock()
	if r == nil {
		return s.Health()
	}
	err := s.complete(ctx, r)
	s.rereadMu.Lock()
	defer s.rereadMu.Unlock()
	switch {
	case ctx.Err() != nil:
	case err != nil && s.Health() == nil: // Run may not have seen the failure
		s.lastReread = s.enqueue(r.keys, r.lists)
		s.refreshRequested.Send()
	case s.lastReread == r: // an outage ends with a full comparison
		s.lastReread = nil
	}
	return errors.Join(err, s.Health()) // an earlier round may have failed
}

// RereadAll schedules a [Store.Reload]. It does not block.
func (s *Store) RereadAll() { s.nextSync(true) }

// Reload makes the local copy equal to the database, even if many configs have vanished from it. If
// ctx ends first, the reload continues, which is no error unless the database is unavailable.
func (s *Store) Reload(ctx context.Context) error {
	r := s.nextSync(true)
	var err error
	select {
	case <-r.done:
		err = r.err
	case <-ctx.Done():
		err = s.Health()
	}
	if err != nil {
		return errdefs.Unavailable("cannot read the database: %w; try again later", classify(err))
	}
	return nil
}

// Run applies others' changes in the database to the local copy until ctx is done.
func (s *Store) Run(ctx context.Context) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		var err error
		var waiting *refreshRound
		select {
		case <-s.refreshRequested:
			err = s.refresh(ctx, nil, false)
			if err == nil {
				continue
			}
		case <-s.syncRequested:
			waiting = s.takeSync()
			if waiting.all {
				err = s.catchUp(ctx, requested)
			} else {
				s.watch.lastLists = time.Time{}
				err = s.poll(ctx)
			}
		case <-tick.C:
			err = s.poll(ctx)
		case <-ctx.Done():
		}
		if errors.Is(err, errReplaced) && s.primary.Load() != nil {
			err = s.catchUp(ctx, routine)
		}
		if ctx.Err() == nil {
			s.recordHealth(err) // after an error, the next poll does a full comparison
		}
		if waiting != nil {
			waiting.err = err
			close(waiting.done)
		}
		if ctx.Err() != nil {
			s.watch.checking.Lock() // wait for watchTables
			defer s.watch.checking.Unlock()
			return
		}
	}
}

// nextSync asks Run to read all changes now, or with all everything. Callers that arrive before it
// begins share the round.
func (s *Store) nextSync(all bool) *refreshRound {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.syncRequested.Send()
	s.sync.all = s.sync.all || all
	return s.sync
}

func (s *Store) takeSync() *refreshRound {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.sync
	s.sync = newRefreshRound()
	return r
}

// poll reads what has changed since the previous poll. Its cost does not depend on the number of
// configs or history entries, unless it finds a reason for a full comparison.
func (s *Store) poll(ctx context.Context) error {
	w, m := &s.watch, s.primary.Load()
	due := !time.Now().Before(w.due)
	if w.hold.blocked && !due && s.Health() != nil {
		return s.Health()
	}
	if m == nil || s.Health() != nil {
		return s.catchUp(ctx, routine)
	}
	if err := s.checkWritable(ctx, m.server); err != nil {
		return err
	}
	s.watchTables(ctx, m)
	if due || m.unknownTables.Load() != nil {
		return s.catchUp(ctx, routine)
	}
	var changed map[configs.Key]bool
	var grayChanged []configs.Key
	var intact bool
	if err := s.query(ctx, s.opt.QueryTimeout, func(q session) (err error) {
		if err := s.checkEmptied(q); err != nil {
			return err
		}
		if err := w.advanceLastRows(q); err != nil {
			return err
		}
		grayChanged, err = w.feed.readGray(q) // in the order of a dump, which a deadlock could abort
		if err == nil {
			changed, intact, err = w.feed.read(q)
		}
		return err
	}); err != nil {
		return err
	}
	if !intact {
		return s.catchUp(ctx, routine)
	}
	s.index.announced(maps.Keys(changed))
	if err := s.migrateGray(ctx, w.feed.pendingGray); err != nil { // one poll late, because Nacos 2.5 writes the tables one after another
		return err
	}
	keys := keySet(slices.Concat(grayChanged, w.feed.pendingGray), false)
	maps.Copy(keys, changed)
	w.feed.pendingGray = grayChanged
	for n := range w.doubts {
		if _, ok := changed[n.Key]; ok && n.Variant == configs.Main || slices.Contains(grayChanged, n.Key) {
			w.compareBy(w.notBefore)
		}
	}
	lists := time.Since(w.lastLists) > listsInterval
	if lists {
		w.lastLists = time.Now()
	}
	if len(keys) > 0 || lists {
		if err := s.refresh(ctx, keys, lists); err != nil {
			return err
		}
	}
	if err := errors.Join(s.readDeletions(ctx), s.endLoss(m)); err != nil {
		return err
	}
	if !w.hold.since.IsZero() { // a comparison is scheduled
		return nil
	}
	if lists {
		if err := s.refreshID(ctx, m); err != nil {
			return err
		}
	}
	return s.query(ctx, s.opt.QueryTimeout, func(q session) error {
		differs, err := s.checkSample(q, changed)
		if differs {
			w.compareBy(w.notBefore)
		}
		return err
	})
}

// compareBy schedules a full comparison, unless an earlier one is scheduled.
func (w *watch) compareBy(t time.Time) {
	if t.Before(w.due) {
		w.due = t
	}
}
