package database

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/configs"
)

// How often the database is asked for what others have changed.
const (
	feedEvery    = time.Second
	listsEvery   = 5 * time.Second
	compareEvery = 10 * time.Minute
)

// feed is how far this node has followed the database. Open and Run use it, one after the other.
type feed struct {
	compared, listed time.Time // when all was compared, and the lists were read

	// Entries of the history get their numbers before they are committed: a lower one may appear later.
	from int64               // nobody writes entries up to this one any more
	seen map[int64]time.Time // entries after from, and when they were read

	releases releases
	settling []configs.Key // those of which releases had changed the last time
}

// lateEntry is for how long an entry of the history may appear after one with a higher number. Java nodes end a
// transaction after 5 s.
const lateEntry = 10 * time.Second

// Reread reads configurations again that somebody else has changed; without any, accounts and namespaces. It
// returns at once.
func (s *Store) Reread(keys ...configs.Key) {
	s.join(keys, len(keys) == 0)
	s.asked.Send()
}

// Run follows what others change in the database, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	tick := time.NewTicker(feedEvery)
	defer tick.Stop()
	for {
		var err error
		select {
		case <-s.asked:
			if err = s.refresh(ctx, nil, false); err == nil {
				continue
			}
		case <-s.syncAsked:
			r := s.takeSync()
			s.feed.listed = time.Time{}
			err = s.follow(ctx)
			r.err = err
			close(r.done)
		case <-tick.C:
			err = s.follow(ctx)
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return
		}
		s.report(err) // after an error all is compared as soon as the database answers
	}
}

// nextSync asks Run to read all changes now. Callers that arrive before it begins share the round.
func (s *Store) nextSync() *round {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.syncAsked.Send()
	return s.sync
}

func (s *Store) takeSync() *round {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.sync
	s.sync = newRound()
	return r
}

// follow reads what has changed since the last time.
func (s *Store) follow(ctx context.Context) error {
	m := s.master.Load()
	if m == nil || s.Health() != nil || time.Since(s.feed.compared) > compareEvery {
		return s.catchUp(ctx)
	}
	if err := m.writable(ctx, s.opt.QueryTimeout); err != nil {
		return err
	}
	var keys, released []configs.Key
	if err := s.query(ctx, s.opt.QueryTimeout, func(q session) (err error) { keys, released, err = s.feed.read(q); return err }); err != nil {
		return err
	}
	if err := s.adopt(ctx, s.feed.settling); err != nil { // not at once: Nacos 2.5 writes one table after the other
		return err
	}
	keys = slices.Concat(keys, released, s.feed.settling)
	s.feed.settling = released
	lists := time.Since(s.feed.listed) > listsEvery
	if lists {
		s.feed.listed = time.Now()
	}
	if len(keys) == 0 && !lists {
		return nil
	}
	return s.refresh(ctx, keys, lists)
}

// read returns the configurations that have changed since the last time, and those of which releases have.
func (f *feed) read(q session) (keys, released []configs.Key, err error) {
	now := time.Now()
	if err := q.each(func(rows *sql.Rows) error {
		var number int64
		var dataID string
		var group, tenant sql.NullString
		if err := rows.Scan(&number, &dataID, &group, &tenant); err != nil {
			return err
		}
		if _, read := f.seen[number]; !read {
			f.seen[number] = now
			key, _ := q.rowKey(dataID, group, tenant)
			keys = append(keys, key)
		}
		return nil
	}, "SELECT nid, data_id, group_id, tenant_id FROM his_config_info WHERE nid > ?", f.from); err != nil {
		return nil, nil, err
	}
	for number, at := range f.seen {
		if now.Sub(at) > lateEntry {
			f.from = max(f.from, number)
		}
	}
	maps.DeleteFunc(f.seen, func(number int64, _ time.Time) bool { return number <= f.from })

	was := f.releases
	if f.releases, err = q.releases(); err != nil {
		return nil, nil, err
	}
	return keys, was.changed(f.releases), nil
}

// catchUp finds the server to use, and compares all that it has with the copy.
func (s *Store) catchUp(ctx context.Context) error {
	m, err := s.connect(ctx)
	s.master.Store(m) // nil: everything is refused at once until it succeeds
	if err != nil {
		return err
	}
	if err := s.adopt(ctx, slices.Collect(maps.Keys(s.feed.releases))); err != nil {
		return err
	}
	if err := s.query(ctx, longTime, session.mendTimes); err != nil {
		return err
	}
	for _, t := range m.texts {
		if err := s.compare(ctx, t); err != nil {
			return err
		}
	}
	return s.refresh(ctx, nil, true)
}

// connect returns the server to use. The feed begins where it is now.
func (s *Store) connect(ctx context.Context) (*master, error) {
	candidate, err := s.choose(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, longTime) // tables may have to be made
	defer cancel()
	m := &master{server: candidate}
	q := session{ctx, m, m}
	if m.columns, err = q.openTables(); err == nil {
		s.mendColumns(q, m.columns)
		m.generation, err = q.generationOf(m.columns)
	}
	if err != nil {
		return nil, err
	}
	// Not the column: somebody may have changed the text by hand. MySQL 9.6 has no such function any more.
	m.sum = "MD5(content)"
	if _, missing := q.number("SELECT LENGTH(MD5(''))"); missing != nil {
		m.sum = "COALESCE(md5, '')"
	}
	newest, err := q.number("SELECT MAX(nid) FROM his_config_info")
	if err == nil && newest == 0 {
		err = s.refuseEmptied(q)
	}
	if err != nil {
		return nil, err
	}
	now := time.Now()
	// Entries that are being written at this moment may have lower numbers than the newest.
	s.feed = feed{compared: now, listed: now, from: max(0, newest-100), seen: map[int64]time.Time{}}
	if s.feed.releases, err = q.releases(); err != nil {
		return nil, err
	}
	return m, nil
}

// refuseEmptied refuses a database without any configuration and history when this node knows some: it is not
// the one that it was, and clients would lose everything.
func (s *Store) refuseEmptied(q session) error {
	has, err := q.number("SELECT MAX(id) FROM config_info")
	if err != nil || has > 0 {
		return err
	}
	known, err := s.copy.Load()
	if err == nil && len(known) > 0 {
		err = refusal{fmt.Errorf("%s is empty, but this node knows %d configurations from it: check db.url, restore it from a backup, or remove %s to start empty", q.name, len(known), s.opt.CopyDir)}
	}
	return err
}
