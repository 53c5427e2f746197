package database

import (
	"context"
	"database/sql"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// pageRows limits how many rows one query of a full comparison reads.
const pageRows = 1000

// rowSummary holds the values of a row that are compared with the local copy.
type rowSummary struct {
	id       int64
	name     configs.Name
	skipped  bool   // no client could request it
	md5      string // of the content
	modified int64
	size     int // of the content, in bytes

	public, nullTenant bool   // its tenant_id is "public", or NULL
	marker             string // its src_user, at least if that is a marker
	fate               fate   // set by [session.readFates]
	doubt              doubt  // set by [session.servedOf]
}

// difference is the result of comparing the database with the local copy.
type difference struct {
	findings
	// The stale rows differ from the copy. The equal ones are reloaded for what a summary lacks.
	stale, equal map[*configTable][]rowSummary
	missing      map[configs.Name]*configs.Summary // in the copy, but not in the database
	// Of the missing configs, goneKeys have newly vanished without a history entry, and vanishedKeys
	// were known to have.
	goneKeys, vanishedKeys []configs.Key
	deleted                map[configs.Key]bool // the missing configs whose history ends with their deletion
	older                  []configs.Key        // some of those that differ without being newer
	future                 bool                 // a config's timestamp is in the future
	usersGone              bool                 // a restore has emptied the table of users
	unreadable             map[*configTable][]rowSummary
	doubts                 map[configs.Name]rowSummary

	// Of the configs in the database, how many the copy has with the same content, and how many not.
	shared, foreign int

	reverted     bool                 // a config has returned to older content
	newer        map[configs.Key]bool // created, changed or deleted after the copy was made
	bypassed     bool                 // the history shows that a config was not deleted through the API
	lastModified int64                // the newest timestamp in the copy
	lastID       int64                // the highest of config_info in the copy
}

var digestSeed = maphash.MakeSeed()

// note adds a value to the digest. The order does not matter.
func (d *difference) note(value any) { d.digest += maphash.Comparable(digestSeed, value) }

// compare compares all rows with the local copy, and changes neither.
func (s *Store) compare(ctx context.Context, m *primary, why trigger) (*difference, error) {
	all, err := s.copy.Load()
	if err != nil {
		return nil, err
	}
	d := &difference{
		stale: map[*configTable][]rowSummary{}, equal: map[*configTable][]rowSummary{}, unreadable: map[*configTable][]rowSummary{},
		deleted: map[configs.Key]bool{}, newer: map[configs.Key]bool{}, missing: map[configs.Name]*configs.Summary{}, doubts: map[configs.Name]rowSummary{},
	}
	last := s.watch.feed.last()
	d.configs, d.emptied, d.empty = len(all), true, last == feedEntry{}
	if s.predatesHold(last.modified) {
		s.watch.hold.lastRestored = last
	}
	d.note(s.watch.hold.lastRestored)
	for _, t := range m.configTables {
		known := map[configs.Name]*configs.Summary{}
		for k, e := range all {
			for n, summary := range e.Published(k) {
				if t.stores(n.Variant) {
					known[n] = summary
				}
			}
			if e.Main != nil {
				d.lastID, d.lastModified = max(d.lastID, e.Main.ID), max(d.lastModified, e.Main.Modified)
			}
		}
		if err := s.compareTable(ctx, m, t, known, d, why); err != nil {
			return nil, err
		}
	}
	s.watch.hold.historyReplaced = s.watch.hold.historyReplaced || s.tableReplaced(m, historyTable)
	if err := s.findGone(ctx, m, d); err != nil {
		return nil, err
	}
	return d, m.query(ctx, longTimeout, func(q session) error {
		if len(d.older) >= manyConfigs {
			n, err := s.countDiffering(q, d.older, manyConfigs)
			if err != nil {
				return err
			}
			d.rewound = n >= manyConfigs
		}
		if err := s.findDamage(q, d, why); err != nil {
			return err
		}
		return q.checkTablesIf(why != routine)
	})
}

// predatesHold reports whether a row with this timestamp can come from a dump. Later ones are
// writes, which must not keep the database from settling.
func (s *Store) predatesHold(modified int64) bool {
	return modified < s.watch.hold.since.Truncate(time.Second).UnixMilli()
}

func (s *Store) compareTable(
	ctx context.Context, m *primary, t *configTable, known map[configs.Name]*configs.Summary, d *difference, why trigger,
) error {
	unmatched := maps.Clone(known)
	future := time.Now().Add(maxClockLead / 2).UnixMilli()
	for page, err := range m.servedRows(ctx, t) {
		if err != nil {
			return err
		}
		page = slices.DeleteFunc(page, func(r rowSummary) bool {
			if r.doubt != certain {
				d.doubts[r.name] = r
			}
			if !r.skipped {
				d.empty, d.emptied = false, d.emptied && t != mainTable
			}
			if r.skipped || r.md5 == configs.UnreadableMD5 {
				d.unreadable[t] = append(d.unreadable[t], r)
			}
			return r.skipped || r.doubt == hidden
		})
		if t == mainTable {
			s.index.addSizes(page)
		}
		for _, r := range page {
			if lost := s.watch.lost[r.name]; lost != nil && (r.modified == lost.Modified || r.id == lost.ID && r.modified < lost.Modified) {
				d.damaged = true
			}
			cached := known[r.name]
			sameRow := cached != nil && cached.ID == r.id
			delete(unmatched, r.name)
			if cached != nil && cached.MD5 == r.md5 {
				d.shared++
			} else {
				d.foreign++
			}
			if cached == nil && (t != mainTable || r.id > d.lastID) || cached != nil && r.modified > cached.Modified {
				d.newer[r.name.Key] = true
			}
			d.future = d.future || r.modified > future
			switch {
			case cached == nil, cached.MD5 != r.md5, sameRow && cached.Modified != r.modified:
				d.addStale(t, r, cached, s.predatesHold(r.modified))
			case !sameRow, why == requested, r.modified > future && s.opt.Repair:
				d.equal[t] = append(d.equal[t], r)
			}
		}
	}
	maps.Copy(d.missing, unmatched)
	return nil
}

func (d *difference) addStale(t *configTable, r rowSummary, cached *configs.Summary, restored bool) {
	d.stale[t] = append(d.stale[t], r)
	older := cached != nil && r.modified <= cached.Modified
	if restored || older && r.modified < cached.Modified {
		d.note(r)
	}
	d.reverted = d.reverted || older && r.modified < cached.Modified && r.md5 != cached.MD5
	if older && t == mainTable && len(d.older) < 10*manyConfigs {
		d.older = append(d.older, r.name.Key)
	}
}

// servedRows yields the rows of a table in pages, and for the public namespace only the chosen ones.
// Reading config_info sets m's tenancy, which the other tables need.
func (m *primary) servedRows(ctx context.Context, t *configTable) iter.Seq2[[]rowSummary, error] {
	return func(yield func([]rowSummary, error) bool) {
		var public, served []rowSummary
		var after []any // none at first: ids can be negative
		for where, more := "", true; more; where = "WHERE id > ? " {
			var page []rowSummary
			err := m.query(ctx, longTimeout, func(q session) (err error) {
				page, err = q.summaries(t, fmt.Sprint(where, "ORDER BY id LIMIT ", pageRows), after...)
				return err
			})
			more = err == nil && len(page) == pageRows
			if more {
				after = []any{page[pageRows-1].id}
			}
			page = slices.DeleteFunc(page, func(r rowSummary) bool {
				isPublic := r.name.Namespace == "" && !r.skipped
				if isPublic {
					public = append(public, r)
				}
				return isPublic
			})
			if !yield(page, err) {
				return
			}
		}
		if t == mainTable {
			m.detectTenancy(public)
		}
		if err := m.query(ctx, longTimeout, func(q session) (err error) {
			served, err = q.servedOf(t, public)
			return err
		}); err != nil {
			yield(nil, err)
			return
		}
		for _, r := range served {
			if m.isProvisional(r) {
				m.provisional[t] = append(m.provisional[t], r.name.Key)
			}
		}
		yield(served, nil)
	}
}

// summaries returns the rows of a table that the SQL clauses select.
func (q session) summaries(t *configTable, clauses string, args ...any) (page []rowSummary, err error) {
	query := fmt.Sprintf("SELECT id, data_id, group_id, tenant_id, %s, %s, OCTET_LENGTH(content), %s, "+
		"CASE WHEN src_user IN ('%s', '%s') THEN src_user END FROM %s %s",
		t.grayColumn, q.md5Expr, q.configTimeExpr("gmt_modified"), nacosMarker, nactorMarker, t.name, clauses)
	err = q.each(func(rows cursor) error {
		var r rowSummary
		var dataID, group, grayName string
		var tenant sql.NullString
		var size sql.NullInt64
		var modified time.Time
		err := rows.Scan(&r.id, &dataID, &group, &tenant, &grayName, &r.md5, &size, &modified, &r.marker)
		key := q.rowKey(dataID, group, tenant.String)
		variant, known := t.variantOf(grayName)
		r.name, r.modified = configs.Name{Key: key, Variant: variant}, q.decodeConfigTime(modified)
		r.skipped, r.size = !isAddressable(key) || !known, int(size.Int64)
		r.public, r.nullTenant = tenant.String == naming.DefaultNamespace, !tenant.Valid
		if !size.Valid {
			r.md5 = configs.UnreadableMD5
		}
		page = append(page, r)
		return err
	}, query, args...)
	return page, err
}

// findGone finds the missing configs for which the history does not account.
func (s *Store) findGone(ctx context.Context, m *primary, d *difference) error {
	var keys []configs.Key
	for n, cached := range d.missing {
		switch r := d.doubts[n]; {
		case n.Variant != configs.Main:
		case r.doubt == hidden && r.id == cached.ID: // its row is no longer served, but has not gone
		case s.index.hasVanished(n.Key):
			d.vanishedKeys = append(d.vanishedKeys, n.Key)
		default:
			keys = append(keys, n.Key)
		}
	}
	slices.SortFunc(keys, configs.Key.Compare) // so that each comparison looks up the same ones
	var undone []configs.Key
	for chunk := range slices.Chunk(keys, historyBatchKeys) {
		if len(d.goneKeys) >= historyBatchKeys { // a restore; spare the database the other queries
			d.goneKeys = append(d.goneKeys, chunk...)
			continue
		}
		var changes map[configs.Name]lastChange
		var oldest []feedEntry
		if err := m.query(ctx, longTimeout, func(q session) (err error) {
			changes, err = q.lastChanges(chunk)
			if err == nil {
				oldest, err = q.feedEntries("ORDER BY nid LIMIT 1")
			}
			return err
		}); err != nil {
			return err
		}
		for _, k := range chunk {
			switch last, hasHistory := changes[configs.Name{Key: k}]; {
			case last.deletion:
				d.newer[k], d.deleted[k] = true, true
			case !hasHistory && len(oldest) > 0 && s.createdSince(k, oldest[0].modified):
				undone = append(undone, k) // its entry is gone while an older one is left: rewound, not pruned
			default:
				d.goneKeys = append(d.goneKeys, k)
				d.bypassed = d.bypassed || hasHistory || len(oldest) > 0 && oldest[0].modified <= d.lastModified
			}
		}
	}
	d.gone = len(d.goneKeys)
	if d.manyGone() { // the history may be incomplete too
		d.goneKeys = append(d.goneKeys, undone...)
	}
	for _, k := range slices.Concat(d.goneKeys, d.vanishedKeys) {
		d.note(k)
	}
	return nil
}

// createdSince reports whether a history entry has recorded the creation of a config at or after a time.
func (s *Store) createdSince(k configs.Key, at int64) bool {
	if created, witnessed := s.watch.feed.created[k]; witnessed {
		return created >= at
	}
	// A config from a backup or a script may look the same without ever having had an entry. But a dump
	// that has reached the history is past the configs.
	if !s.watch.hold.historyReplaced {
		return false
	}
	c, _ := s.copy.Get(configs.Name{Key: k}) // in doubt, it is kept
	return c != nil && c.IP != "" && c.Created >= at
}

// findDamage looks for evidence of a restore in progress.
func (s *Store) findDamage(q session, d *difference, why trigger) error {
	d.note(q.tableVersions.String())
	replaced := s.replaced(q.primary)
	if !replaced && !d.manyGone() {
		return nil
	}
	old := s.lists.Load()
	l, err := q.lists(old)
	if err != nil {
		return err
	}
	d.usersGone = len(l.Accounts.Users) == 0 && len(old.Accounts.Users) > 0
	d.damaged = d.damaged || d.usersGone
	if replaced {
		for table := range s.watch.schema.Tables {
			if _, exists := q.tableVersions[table]; !exists {
				d.damaged = true
				d.keyless = d.keyless || isPrimaryKey(table) && s.tableReplaced(q.primary, mainTable.name)
			}
		}
		d.note(l.lengths())
		for i, n := range l.lengths() {
			d.damaged = d.damaged || n < old.lengths()[i] && (n == 0 || why != startup) // it may have missed a deletion
		}
	}
	reloading := d.manyGone() && (d.reverted || q.truncated(d.lastID))
	for n := range d.missing {
		reloading = reloading || (n.Variant != configs.Main || d.gone > 0) && s.tableReplaced(q.primary, q.tables(n.Variant)[0].name)
	}
	d.supersedes = why == startup && s.supersedesCopy(q.primary, d, reloading)
	d.damaged = d.damaged || reloading
	return nil
}

// supersedesCopy reports whether the database is complete, and either another one or ahead of the copy.
func (s *Store) supersedesCopy(m *primary, d *difference, reloading bool) bool {
	if d.emptied || d.keyless {
		return false
	}
	if s.otherDatabase() {
		lacksTable := slices.ContainsFunc(missingTables(m.columns), func(table string) bool { return table != bindingsTable })
		halfCopied := d.shared > d.foreign && (d.gone > 0 || d.damaged)
		return !lacksTable && !halfCopied
	}
	newer := false
	for e := range s.watch.feed.seen {
		newer = newer || d.newer[e.key]
	}
	cutOff := 2*d.gone >= d.configs // as by a restore that has died, or has yet to load the highest ids
	for n, cached := range d.missing {
		cutOff = cutOff || n.Variant == configs.Main && cached.ID == d.lastID
	}
	if !newer || d.damaged || cutOff && d.bypassed {
		return false
	}
	return !reloading || s.watch.hold.historyReplaced // a dump loads the history after the configs
}

// truncated reports whether config_info would assign an id again. MySQL's TRUNCATE leaves no other trace.
func (q session) truncated(usedID int64) bool {
	var table, definition string
	if q.platform == MySQL {
		_ = q.each(func(rows cursor) error { return rows.Scan(&table, &definition) }, "SHOW CREATE TABLE config_info") // a proxy may reject it
	}
	_, option, _ := strings.Cut(definition, " AUTO_INCREMENT=")
	var next int64
	_, err := fmt.Sscan(option, &next)
	return err == nil && next <= usedID
}
