package center

import (
	"maps"
	"math"
	"slices"
	"time"

	"nactor/internal/configs"
)

// An application that is notified of a missing config discards its copy. But a config is also missing
// from a store that is new, or waits for its restore. So listeners are notified only of a config that
// is known to have been withdrawn: deleted, or left by its gray release. This node has either seen that
// happen, or reads it in the history.

// md5Length tells the MD5 of a copy from a placeholder, such as "null", whose client has no copy to lose.
const md5Length = 32

// Outdates reports whether a caller whose copy has the given MD5 should fetch a config.
func (s *Service) Outdates(k configs.Key, c configs.Caller, md5 string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.outdates(k, s.entries[k], c, md5)
}

// outdates is [Service.Outdates] for the key's entry. s.mu must be held.
func (s *Service) outdates(k configs.Key, e *configs.Entry, c configs.Caller, md5 string) bool {
	if !e.Outdates(c, md5) {
		return false
	}
	losesCopy := e.MD5(c) == "" && len(md5) == md5Length
	return !losesCopy || s.announcesAbsence(k)
}

// AnnouncesAbsence reports whether clients may be told that a missing config was deleted.
func (s *Service) AnnouncesAbsence(k configs.Key) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.announcesAbsence(k)
}

// announcesAbsence is [Service.AnnouncesAbsence] with s.mu held.
func (s *Service) announcesAbsence(k configs.Key) bool {
	_, withdrawn := s.withdrawn[k]
	return withdrawn
}

// withdrawal says how a config came to be missing. The zero value means that this is unknown.
type withdrawal struct {
	at      int64 // Unix ms
	deleted bool  // the history of the main config ends with its deletion
}

// readWithdrawal returns what the history says about a config's withdrawal. e is its entry in the store.
func (s *Service) readWithdrawal(k configs.Key, e *configs.Entry) (withdrawal, error) {
	if e != nil && e.Main != nil {
		return withdrawal{}, nil
	}
	list, _, err := s.local.History(k, configs.MainHistory, 0, 1)
	withdraws := func(h *configs.HistoryEntry) bool { return h.Op == configs.Deleted }
	if err == nil && len(list) == 0 { // it has had only gray releases, and an update may drop addresses
		list, _, err = s.local.History(k, configs.FullHistory, 0, math.MaxInt32)
		withdraws = func(h *configs.HistoryEntry) bool { return h.Op != configs.Inserted }
	}
	if i := slices.IndexFunc(list, withdraws); i >= 0 {
		return withdrawal{list[i].Modified, list[i].Variant == configs.Main}, err
	}
	return withdrawal{}, err
}

// readWithdrawals is [Service.readWithdrawal] for all configs. It omits those that were not withdrawn.
func (s *Service) readWithdrawals(all map[configs.Key]*configs.Entry) (map[configs.Key]withdrawal, error) {
	keys, err := s.local.HistoryKeys(configs.FullHistory)
	if err != nil {
		return nil, err
	}
	found := map[configs.Key]withdrawal{}
	for _, k := range keys {
		w, err := s.readWithdrawal(k, all[k])
		if err != nil {
			return nil, err
		}
		if w.at != 0 {
			found[k] = w
		}
	}
	return found, nil
}

// trackWithdrawal updates s.withdrawn for a config's new entry. recorded is from [Service.readWithdrawal].
// The changes of an embedded store count too, because the history of a large config is written after them.
// s.mu must be held.
func (s *Service) trackWithdrawal(k configs.Key, e *configs.Entry, changes []change, recorded withdrawal) {
	switch {
	case e != nil && e.Main != nil:
		delete(s.withdrawn, k)
	case !s.isCopy && slices.ContainsFunc(changes, func(c change) bool { return c.before != nil }):
		s.withdrawn[k] = withdrawal{time.Now().UnixMilli(), recorded.deleted}
	case recorded.at != 0:
		s.withdrawn[k] = recorded
	}
}

// forgetWithdrawals drops the withdrawals that are older than the history.
func (s *Service) forgetWithdrawals() {
	oldest := time.Now().Add(-s.cfg.HistoryRetention).UnixMilli()
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.withdrawn, func(_ configs.Key, w withdrawal) bool { return w.at < oldest })
}

// Deleted returns the deleted configs of a namespace that still have a history, in no particular order.
func (s *Service) Deleted(namespace string) (keys []configs.Key, err error) {
	if s.cfg.SharedStore { // others write its history, so only the store knows
		keys, err = s.HistoryKeys(configs.MainHistory)
		return slices.DeleteFunc(keys, func(k configs.Key) bool {
			e := s.Entry(k)
			exists := e != nil && e.Main != nil
			return exists || k.Namespace != namespace
		}), err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for k, w := range s.withdrawn {
		if w.deleted && k.Namespace == namespace {
			keys = append(keys, k)
		}
	}
	return keys, nil
}
