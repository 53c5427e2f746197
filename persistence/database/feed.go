package database

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
)

// feed is this node's position in the database's change history.
type feed struct {
	// History ids are assigned before commit, so a lower id can appear after a higher one.
	from int64                   // all entries up to this id are final
	seen map[feedEntry]time.Time // the entries from that id on, with when they were first read
	// latest has the newest entries by time. They are not those with the highest ids if a row was
	// inserted ahead of its sequence.
	latest map[feedEntry]time.Time
	recent []configs.Key // the configs that changed last
	// created has the time of each entry that created a config, as far as this node has read them.
	created map[configs.Key]int64

	grays       grayStates
	pendingGray []configs.Key // configs whose gray releases changed in the previous poll
}

// feedEntry identifies a history entry. Its id alone does not: a restore or a TRUNCATE reuses ids.
type feedEntry struct {
	nid      int64
	key      configs.Key
	op       configs.Op // empty for a gray release
	modified int64
	md5      string
}

const (
	// maxCommitDelay is how long after an entry with a higher id a history entry may still become
	// visible. Transactions of Java nodes time out after 5 s.
	maxCommitDelay = 10 * time.Second

	maxFeedEntries = 20_000 // with more, a full comparison is cheaper
	tailEntries    = 100    // the newest ones, which a comparison takes as evidence
	latestEntries  = 20
	recentConfigs  = 5
)

// restart returns a feed at the end of the history.
func (f *feed) restart(q session) (feed, error) {
	newest, err := q.queryInt("SELECT MAX(nid) FROM his_config_info")
	next := feed{from: max(0, newest-tailEntries), created: f.created} // uncommitted entries may have lower ids than the newest
	if err == nil {
		_, _, err = next.read(q)
	}
	if err == nil {
		next.grays, err = q.grayStates()
	}
	return next, err
}

// read returns the configs that have changed since the previous call, each with whether it was
// deleted. Unless intact is set, the history was rewound or reloaded, and anything may have changed.
func (f *feed) read(q session) (changed map[configs.Key]bool, intact bool, err error) {
	byID, err := q.feedEntries(fmt.Sprint("WHERE nid >= ? ORDER BY nid LIMIT ", maxFeedEntries), f.from)
	if err != nil {
		return nil, false, err
	}
	var byTime []feedEntry
	if q.historyTimeIndexed {
		// Times are whole seconds, and PostgreSQL returns equal ones in any order.
		byTime, err = q.feedEntries(fmt.Sprint("WHERE gmt_modified IS NOT NULL ORDER BY gmt_modified DESC, nid DESC LIMIT ", latestEntries))
		if err != nil {
			return nil, false, err
		}
		slices.Reverse(byTime)
	}
	now, changed := time.Now(), map[configs.Key]bool{}
	take := func(entries []feedEntry) map[feedEntry]time.Time {
		next := map[feedEntry]time.Time{}
		for _, e := range entries {
			at, known := f.seen[e]
			if !known {
				at, known = f.latest[e]
			}
			if !known {
				at, changed[e.key] = now, changed[e.key] || e.op == configs.Deleted
				f.remember(e)
			}
			next[e] = at
		}
		return next
	}
	latest, seen := take(byTime), take(byID)
	intact = len(byID) < maxFeedEntries
	if len(byTime) == latestEntries { // more may be new, which only their time reveals
		oldest := byTime[0]
		intact = intact && (!f.latest[oldest].IsZero() || !seen[oldest].IsZero() || len(changed) < latestEntries/2)
	}
	for e := range f.seen {
		intact = intact && !seen[e].IsZero()
	}
	f.advance(byID, seen, now)
	maps.DeleteFunc(seen, func(e feedEntry, _ time.Time) bool { return e.nid < f.from })
	f.seen, f.latest = seen, latest
	return changed, intact, nil
}

// advance moves past the entries that are final. A late entry can only fill a gap in the ids, so polls
// need not read a whole burst of writes again and again.
func (f *feed) advance(byID []feedEntry, firstRead map[feedEntry]time.Time, now time.Time) {
	for i, e := range byID {
		gapless := e.nid == f.from+1 && i < len(byID)-tailEntries
		if gapless || now.Sub(firstRead[e]) > maxCommitDelay {
			f.from = e.nid
		}
	}
}

func (f *feed) remember(e feedEntry) {
	if !slices.Contains(f.recent, e.key) {
		f.recent = appendLimited(f.recent, e.key, recentConfigs)
	}
	switch e.op {
	case configs.Inserted:
		f.created[e.key] = e.modified
	case configs.Deleted:
		delete(f.created, e.key)
	}
}

// last returns the entry with the highest id, which is zero without a history.
func (f *feed) last() (last feedEntry) {
	for e := range f.seen {
		if e.nid >= last.nid {
			last = e
		}
	}
	return last
}

// readGray returns the configs whose gray releases have changed since the previous call.
func (f *feed) readGray(q session) ([]configs.Key, error) {
	next, err := q.grayStates()
	if err != nil {
		return nil, err
	}
	changed := f.grays.changed(next)
	f.grays = next
	return changed, nil
}

func (q session) feedEntries(clauses string, args ...any) (list []feedEntry, err error) {
	err = q.each(func(rows cursor) error {
		var e feedEntry
		var dataID, group, tenant, op string
		var modified time.Time
		err := rows.Scan(&e.nid, &dataID, &group, &tenant, &modified, &e.md5, &op)
		e.key, e.op, e.modified = q.rowKey(dataID, group, tenant), configs.Op(strings.TrimSpace(op)), q.decodeTime(modified)
		list = append(list, e)
		return err
	}, "SELECT nid, data_id, group_id, tenant_id, gmt_modified, md5, CASE WHEN "+q.formalFilter+" THEN op_type END "+
		"FROM his_config_info "+clauses, args...)
	return list, err
}
