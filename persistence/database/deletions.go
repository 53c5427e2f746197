package database

import (
	"context"
	"fmt"
	"slices"
	"time"

	"nactor/internal/configs"
)

// A listener discards a config that it is told was deleted. So the history of the local copy records how
// each missing config came to be missing, and outlasts a restart and an outage. A deletion is known if the
// database's history has it, or if the row has vanished from a database that is otherwise the same.

// opLost records a config that has left the copy without being deleted. Any other operation would do.
const opLost = configs.Updated

// loss is why configs are missing that nobody has deleted.
type loss string

const (
	noLoss   loss = ""
	replaced loss = "replaced" // the database was restored, or is another one
	wiped    loss = "wiped"    // all configs were gone at once; the copy keeps them without a time limit
)

// after returns the cause of the missing configs after a full comparison. restored says that its hold has
// found evidence of a restore, or another database.
func (l loss) after(d *difference, why trigger, restored bool) loss {
	switch {
	case why == requested, len(d.missing) == 0:
		return noLoss
	case d.emptied && d.manyGone(), d.emptied && l == wiped:
		return wiped
	case restored:
		return replaced
	}
	return l
}

// lostKeys returns the configs that are missing without having been deleted.
func (l loss) lostKeys(d *difference, restored bool) map[configs.Key]bool {
	if l == noLoss {
		return nil
	}
	lost := keySet(d.vanishedKeys, true)
	for n := range d.missing {
		lost[n.Key] = lost[n.Key] || (restored && !d.deleted[n.Key])
	}
	return lost
}

// endLoss forgets the loss once the copy keeps nothing of it.
func (s *Store) endLoss(m *primary) error {
	if w := &s.watch; w.schema.Loss == noLoss || !w.hold.since.IsZero() || s.index.countVanished() > 0 {
		return nil
	}
	return s.adopt(m, noLoss)
}

// confirmDeletions makes those of the configs removable that have no row, and whose history ends with their
// deletion. A notification alone proves nothing, because its sender may use another database.
func (q session) confirmDeletions(keys []configs.Key, found map[configs.Name]*configs.Config, removable map[configs.Key]bool) error {
	doubtful := slices.DeleteFunc(slices.Clone(keys), func(k configs.Key) bool { return removable[k] || found[configs.Name{Key: k}] != nil })
	if len(doubtful) == 0 {
		return nil
	}
	changes, err := q.lastChanges(doubtful)
	for _, k := range doubtful {
		removable[k] = changes[configs.Name{Key: k}].deletion
	}
	return err
}

// deleteVanished adds the history entries for removed configs that only the local copies have, so that
// the other nodes remove them too. Another node may just have added the entry.
func (s *Store) deleteVanished(q session, removed []configs.Name, current map[configs.Name]*configs.Config) error {
	for _, n := range removed {
		if n.Variant != configs.Main || current[n] != nil {
			continue
		}
		cached, err := s.copy.Get(n)
		if err != nil {
			return err
		}
		if cached == nil {
			continue
		}
		last, err := q.lastChanges([]configs.Key{n.Key})
		if err != nil {
			return err
		}
		if last[n].deletion {
			continue
		}
		for _, p := range configs.Remove(n, cached, time.Now().UnixMilli(), configs.Author{}).History {
			if err := q.insertHistory(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// withdrawals returns the history of the copy for its changes.
func (s *Store) withdrawals(changes configs.Changes, lost map[configs.Key]bool) (history []*configs.HistoryEntry, _ error) {
	record := func(n configs.Name, op configs.Op) {
		history = append(history, &configs.HistoryEntry{Key: n.Key, Variant: n.Variant, Op: op, Modified: time.Now().UnixMilli()})
	}
	for _, n := range changes.Remove {
		if !lost[n.Key] {
			record(n, configs.Deleted)
		} else if n.Variant == configs.Main { // which outdates an earlier deletion
			record(n, opLost)
		}
	}
	for _, c := range changes.Write {
		if c.Variant != configs.Beta {
			continue
		}
		e, err := s.copy.Entry(c.Key)
		if err != nil {
			return nil, err
		}
		if e != nil && e.Main == nil && e.Beta != nil { // it may have dropped addresses, which are left with nothing
			record(c.Name, configs.Updated)
		}
	}
	return history, nil
}

// readDeletions copies the deletions from one more page of the database's history, for the configs that
// this node has never had. One page for each poll keeps a large history from delaying anything.
func (s *Store) readDeletions(ctx context.Context) error {
	w := &s.watch
	end := w.feed.last().nid
	if end <= w.deletionsRead {
		w.deletionsRead = end // the history may have been rewound
		return nil
	}
	var found []*configs.HistoryEntry
	if err := s.query(ctx, longTimeout, func(q session) (err error) {
		if end-w.deletionsRead > historyPageRows { // ids may have gaps
			const pageEnd = "SELECT MAX(nid) FROM (SELECT nid FROM his_config_info WHERE nid > ? AND nid <= ? ORDER BY nid LIMIT %d) AS page"
			if end, err = q.queryInt(fmt.Sprintf(pageEnd, historyPageRows), w.deletionsRead, end); err != nil {
				return err
			}
		}
		withdraws := "(op_type = 'D' OR op_type = 'U' AND NOT (" + q.formalFilter + "))"
		found, err = q.queryHistory("''", "nid > ? AND nid <= ? AND "+withdraws+" ORDER BY nid", w.deletionsRead, end)
		return err
	}); err != nil {
		return err
	}
	if err := s.recordDeletions(ctx, found); err != nil {
		return err
	}
	w.deletionsRead = end
	return nil
}

// recordDeletions adds entries to the history of the copy, unless the config exists or a later entry does.
// It reads the vanished configs among them again, for which no comparison consults the history.
func (s *Store) recordDeletions(ctx context.Context, entries []*configs.HistoryEntry) error {
	var missed []*configs.HistoryEntry
	var vanished []configs.Key
	newest := map[configs.Name]*configs.HistoryEntry{}
	for _, p := range entries {
		newest[p.Name()] = p
	}
	for n, p := range newest {
		e, err := s.copy.Entry(n.Key)
		if err != nil {
			return err
		}
		if s.index.hasVanished(n.Key) {
			vanished = append(vanished, n.Key)
		}
		if (e != nil && e.Main != nil) || !isAddressable(n.Key) {
			continue
		}
		scope := configs.FullHistory
		if n.Variant == configs.Main {
			scope = configs.MainHistory
		}
		known, _, err := s.copy.History(n.Key, scope, 0, 1)
		if err != nil {
			return err
		}
		if len(known) == 0 || known[0].Modified < p.Modified {
			missed = append(missed, &configs.HistoryEntry{Key: n.Key, Variant: n.Variant, Op: p.Op, Modified: p.Modified})
		}
	}
	for chunk := range slices.Chunk(missed, batchKeys) {
		if err := s.changeCopy(ctx, configs.Changes{History: chunk}); err != nil {
			return err
		}
	}
	if len(vanished) == 0 {
		return nil
	}
	return s.refresh(ctx, keySet(vanished, false), false)
}
