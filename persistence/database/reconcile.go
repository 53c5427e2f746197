package database

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/configs"
)

// Limits on how much one query reads.
const (
	batchKeys  = 500
	batchBytes = 8 << 20 // of content
)

var errUnsettled = &dbError{restoring, errors.New("the database is being restored, or changed wholesale: waiting until it has settled")}

var errBusy = errors.New("the database has other tables, and may be being restored")

// catchUp selects a server and reconciles the whole local copy with it, unless it is being restored.
func (s *Store) catchUp(ctx context.Context, why trigger) error {
	w := &s.watch
	err := s.reconcile(ctx, why)
	for retries := 2; retries > 0 && errors.Is(err, errReplaced); retries-- { // perhaps just an ALTER TABLE
		err = s.reconcile(ctx, why)
	}
	if err == nil || errors.Is(err, errUnsettled) {
		return err
	}
	w.due, w.hold.quietSince = time.Time{}, time.Time{}
	if classify(err).kind == restoring && !errors.Is(err, errBusy) {
		s.primary.Store(nil)
		w.hold.blocked = true
	}
	if !w.hold.blocked && !w.hold.changing {
		w.hold = hold{}
	}
	return err
}

func (s *Store) reconcile(ctx context.Context, why trigger) error {
	w, began := &s.watch, time.Now()
	if w.hold.since.IsZero() {
		w.hold.since = began
	}
	server, err := s.chooseServer(ctx)
	if err != nil {
		s.primary.Store(nil) // all operations fail fast until the next success
		return s.rejectUnknownDatabase(err)
	}
	var d *difference
	var id string
	m, err := s.inspect(ctx, server, why)
	if err == nil {
		id, err = m.readID(ctx)
	}
	if err == nil {
		d, err = s.compare(ctx, m, why)
	}
	if err != nil {
		s.primary.Store(nil)
		err = s.rejectUnknownDatabase(err)
		if classify(err).kind == unavailable && (w.hold.blocked || s.replaced(m)) {
			return &dbError{restoring, fmt.Errorf("%w: %w", errBusy, classify(err))} // a restore locks the table that it loads
		}
		return err
	}
	if err := s.rejectIfEmpty(m, d); err != nil {
		s.primary.Store(nil)
		return err
	}

	now := time.Now()
	restored := w.hold.blocked || d.blocks() || s.otherDatabase()
	v := w.hold.decide(d.findings, why, now, &s.opt)
	took := now.Sub(began)
	w.sample, w.notBefore = sample{}, now.Add(min(3*took, s.opt.SettleTime))
	w.due = now.Add(reconcileInterval)
	if !w.hold.since.IsZero() {
		w.compareBy(now.Add(max(took, s.opt.SettleTime/5)))
	}
	if follows := v != rejectWrites && v != awaitSettling; follows || s.identity.current() == "" {
		s.identity.set(id)
	}
	if v == rejectWrites {
		s.primary.Store(nil)
		return errUnsettled
	}
	if v == applyAll {
		if err := s.claim(ctx, m, d); err != nil {
			return err
		}
	}
	if restored {
		w.deletionsRead = 0
	}
	cause := w.schema.Loss.after(d, why, restored)
	if resumed := !w.adopted && cause != noLoss && !restored; resumed { // the previous run has kept what is gone
		v = keepVanished
	}
	kept := s.keep(d, v, why, cause)
	if err := s.adopt(m, cause); err != nil {
		return err
	}
	if v != awaitSettling {
		if err := s.applyDifference(ctx, m, d, kept, cause.lostKeys(d, restored)); err != nil {
			return err
		}
		if err := errors.Join(s.readDeletions(ctx), s.endLoss(m)); err != nil {
			return err
		}
		w.doubts = d.doubts
		if notes, unread := m.notes(ctx, d.doubts); unread == nil || !s.ManagesMCP() { // a failed query must not allow MCP writes
			s.updateNotes(notes)
		}
	}
	w.lastLists = time.Now()
	return s.refresh(ctx, nil, true)
}

// keep decides which missing configs and users are still served, and returns those configs. The others
// count as vanished until they have been removed.
func (s *Store) keep(d *difference, v verdict, why trigger, cause loss) map[configs.Key]bool {
	kept, now := d.vanishedKeys, time.Now()
	if cause == wiped || s.watch.schema.Loss == wiped { // the time limit begins once the database has been restored
		s.watch.keepUntil = now.Add(s.opt.KeepVanished)
	}
	if why == requested || v != awaitSettling && !now.Before(s.watch.keepUntil) {
		kept = nil
		s.keepUsers.Store(false)
	}
	usersGone := d.usersGone && why != requested && !d.supersedes
	if usersGone {
		s.keepUsers.Store(true)
	}
	if usersGone || v == keepVanished {
		s.watch.keepUntil = now.Add(s.opt.KeepVanished)
	}
	if (len(kept) > 0 || s.keepUsers.Load() || v == keepVanished) && now.Before(s.watch.keepUntil) {
		s.watch.compareBy(s.watch.keepUntil)
	}
	vanished := d.vanishedKeys
	if v == keepVanished {
		vanished = slices.Concat(vanished, d.goneKeys)
	}
	s.index.setVanished(vanished)
	if v == keepVanished || v == deferRemovals {
		kept = slices.Concat(kept, d.goneKeys)
	}
	s.watch.lost = nil
	if len(vanished) > 0 || v == deferRemovals && d.manyGone() {
		s.watch.lost = d.missing
	}
	return keySet(kept, true)
}

// applyDifference reloads the configs that differ, except for the missing ones that are kept.
func (s *Store) applyDifference(ctx context.Context, m *primary, d *difference, kept, lost map[configs.Key]bool) error {
	grayKeys := slices.Collect(maps.Keys(s.watch.feed.grays))
	if err := s.migrateGray(ctx, grayKeys); err != nil {
		return err
	}
	if err := m.run(ctx, longTimeout, func(q session) error { return s.repairTimestamps(q, d.future) }); err != nil {
		return err
	}
	hadCopy := s.copyComplete()
	for _, t := range m.configTables {
		s.reportUnreadable(t, d.unreadable[t])
		b := batch{store: s, table: t, keys: map[configs.Key]bool{}, lost: lost}
		for _, r := range d.stale[t] {
			if hadCopy {
				s.index.markUnannounced(r.name.Key)
			}
			b.add(r.name.Key, r.size, false)
		}
		for n := range d.missing {
			if t.stores(n.Variant) && !kept[n.Key] {
				b.add(n.Key, 0, true)
			}
		}
		for _, r := range d.equal[t] {
			b.add(r.name.Key, r.size, false)
		}
		b.flush()
		if b.err != nil {
			return b.err
		}
	}
	if len(m.legacyTables) == 0 {
		return nil
	}
	return s.refresh(ctx, keySet(grayKeys, false), false) // migrateGray may have changed them
}

// maxReportedRows limits the warnings about one table.
const maxReportedRows = 100

func (s *Store) reportUnreadable(t *configTable, rows []rowSummary) {
	for _, r := range rows[:min(len(rows), maxReportedRows)] {
		reason := "its content is NULL: publish or delete the config"
		if r.skipped {
			reason = "its data ID or group is missing or invalid, or its kind of gray release is not supported"
		}
		s.opt.Logger.Warn("a row in the database cannot be served", "table", t.name, "id", r.id,
			"configuration", r.name.Key.String(), "reason", reason)
	}
	if len(rows) > maxReportedRows {
		s.opt.Logger.Warn("more rows in the database cannot be served", "table", t.name, "rows", len(rows)-maxReportedRows)
	}
}

// batch collects configs to reload in one query. After an error, it does nothing.
type batch struct {
	store *Store
	table *configTable
	keys  map[configs.Key]bool // as in refreshRound
	lost  map[configs.Key]bool
	size  int
	err   error
}

func (b *batch) add(k configs.Key, size int, removable bool) {
	b.keys[k], b.size = b.keys[k] || removable, b.size+size
	if len(b.keys) >= batchKeys || b.size >= batchBytes {
		b.flush()
	}
}

// flush reloads the collected configs into the local copy.
func (b *batch) flush() {
	if len(b.keys) > 0 && b.err == nil {
		b.store.refreshing <- struct{}{}
		// Megabytes; a timeout would restart the whole comparison.
		b.err = b.store.reloadConfigs(slices.Collect(maps.Keys(b.keys)), b.keys, b.lost, b.table, longTimeout)
		<-b.store.refreshing
	}
	clear(b.keys)
	b.size = 0
}
