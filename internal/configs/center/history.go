package center

import (
	"context"
	"iter"
	"time"

	"nactor/internal/configs"
	"nactor/internal/timeouts"
)

// History returns a page of the changes to a config, without its gray releases; see [configs.Store].
func (s *Service) History(k configs.Key, skip, limit int) ([]*configs.HistoryEntry, int, error) {
	return s.cfg.Store.History(k, configs.MainHistory, skip, limit)
}

// FullHistory is like [Service.History], with the changes to gray releases.
func (s *Service) FullHistory(k configs.Key, skip, limit int) ([]*configs.HistoryEntry, int, error) {
	return s.cfg.Store.History(k, configs.FullHistory, skip, limit)
}

// HistoryBatch is how many entries a request should read at once: the attributes of each may take 200 KB.
const HistoryBatch = 25

// RecentHistory yields about the n latest entries of [Service.FullHistory]. A concurrent change
// repeats one. It stops after an error.
func (s *Service) RecentHistory(k configs.Key, n int) iter.Seq2[*configs.HistoryEntry, error] {
	return func(yield func(*configs.HistoryEntry, error) bool) {
		for skip := 0; skip < n; skip += HistoryBatch {
			batch, _, err := s.FullHistory(k, skip, HistoryBatch)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, e := range batch {
				if !yield(e, nil) {
					return
				}
			}
			if len(batch) < HistoryBatch {
				return
			}
		}
	}
}

// HistoryKeys returns the configs that have a history, deleted ones too.
func (s *Service) HistoryKeys(scope configs.HistoryScope) ([]configs.Key, error) {
	return s.cfg.Store.HistoryKeys(scope)
}

// AddHistory adds entries from a backup to the history of a config, the oldest first.
func (s *Service) AddHistory(ctx context.Context, k configs.Key, entries []*configs.HistoryEntry) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	return s.change(ctx, []configs.Name{{Key: k}}, func([]*configs.Config, int64) (configs.Changes, error) {
		return configs.Changes{History: entries}, nil
	})
}

// HistoryEntry returns a history entry of a config in any namespace, or nil if there is none.
func (s *Service) HistoryEntry(k configs.Key, id int64) (*configs.HistoryEntry, error) {
	return s.cfg.Store.HistoryEntry(k, id)
}

// Previous returns a config as it was before its last change, or nil if there is no such entry.
func (s *Service) Previous(k configs.Key, configID int64) (*configs.HistoryEntry, error) {
	return s.cfg.Store.Previous(k, configID)
}

// recentEntries is how many history entries are searched for an earlier version.
const recentEntries = 200

// repeatsEarlierVersion reports whether p [configs.Publish.Repeats] the config or a recent history
// entry. What cannot be read does not count.
func (s *Service) repeatsEarlierVersion(p *configs.Publish) bool {
	if p.Key.Check() != nil {
		return false
	}
	current, _ := s.Read(p.Name)
	if current != nil && p.Repeats(current.ExtInfo()) {
		return true
	}
	for e, err := range s.RecentHistory(p.Key, recentEntries) {
		if err != nil {
			break
		}
		if info, ok := configs.ParseExtInfo(e.ExtInfo); ok && p.Repeats(info) {
			return true
		}
	}
	return false
}

func (s *Service) pruneHistory(ctx context.Context) {
	if s.isCopy { // each node has its own
		s.prune(ctx, s.local)
	}
	if s.cfg.PrunesHistory() {
		s.prune(ctx, s.cfg.Store)
	}
}

func (s *Service) prune(ctx context.Context, store configs.Store) {
	err := store.PruneHistory(ctx, time.Now().Add(-s.cfg.HistoryRetention).UnixMilli())
	if err != nil && ctx.Err() == nil {
		s.cfg.Logger.Warn("failed to prune the config history; will retry", "err", err)
	}
}
