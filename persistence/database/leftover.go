package database

import (
	"maps"
	"slices"
	"time"

	"nactor/internal/configs"
)

// Nacos 3.3 deletes only a config's row under "public"; see public.go. So a row under "" without that
// twin is either left over, or a live config of an earlier version. Its marker and the history tell which.

// fate is what the history says about a row under "" that has no twin.
type fate int

const (
	unrecorded  fate = iota
	twinDeleted      // the last change has deleted the row under "public"
	published        // the last change has written this row
)

// historySkew is how far the times of a row and of its history entry may differ: they can be from two clocks.
const historySkew = time.Minute

// readFates sets the fate of the rows that lack a twin.
func (q session) readFates(byName map[configs.Name][]rowSummary) error {
	single := map[configs.Key]bool{}
	for n, rows := range byName {
		if q.nacos3 && n.Namespace == "" && !slices.ContainsFunc(rows, func(r rowSummary) bool { return r.public }) {
			single[n.Key] = true
		}
	}
	for chunk := range slices.Chunk(slices.Collect(maps.Keys(single)), historyBatchKeys) {
		changes, err := q.lastChanges(chunk)
		if err != nil {
			return err
		}
		for n, last := range changes {
			for i, r := range byName[n] {
				byName[n][i].fate = fateOf(r.modified, last)
			}
		}
	}
	return nil
}

// fateOf returns the fate of a row with a timestamp.
func fateOf(modified int64, last lastChange) fate {
	switch age := time.Duration(last.at-modified) * time.Millisecond; {
	case last.deletion && last.public && age >= -historySkew: // a later row was inserted by SQL
		return twinDeleted
	case !last.deletion && age <= historySkew: // a later publication went to the twin, which SQL has deleted since
		return published
	}
	return unrecorded
}

// isLeftBehind reports whether a row under "" without a twin belongs to a deleted config.
func (m *primary) isLeftBehind(r rowSummary) bool {
	duplicate := isMarker(r.marker)
	switch r.fate {
	case twinDeleted:
		return true
	case published: // if SQL has deleted the twin of a duplicate, Nacos 2 still serves it
		return duplicate && m.publicOnly
	}
	return duplicate || m.publicOnly && m.migrated
}

// isProvisional reports whether a chosen row could be judged otherwise once its history has expired, or
// the last row with Nacos's marker is gone.
func (m *primary) isProvisional(r rowSummary) bool {
	if r.doubt == hidden {
		return !isMarker(r.marker)
	}
	r.fate = unrecorded
	return r.doubt == unpaired && !r.nullTenant && m.isLeftBehind(r)
}

// preserveFates makes the rows themselves say what is known about them: a hidden one gets the marker, and
// one that is served gets its twin. It reads them again, because Nacos may have published them meanwhile.
func (q session) preserveFates() error {
	for _, t := range q.configTables {
		for keys := range slices.Chunk(q.provisional[t], historyBatchKeys) {
			current, err := q.readConfigs(t, keys, true)
			if err != nil {
				return err
			}
			where, args := whereKeys(keys)
			rows, err := q.summaries(t, "WHERE "+where, args...)
			if err == nil {
				rows, err = q.servedOf(t, rows)
			}
			for _, r := range rows {
				switch c := current[r.name]; {
				case err != nil, !q.isProvisional(r):
				case r.doubt == hidden:
					_, err = q.update(t.name, []field{{"src_user", q.marker()}}, "id = ?", r.id)
				case c != nil:
					err = q.publish(c, c)
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
