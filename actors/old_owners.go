package actors

import (
	"context"
	"slices"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

const refreshEvery = 500 * time.Millisecond

// refreshForOldOwners keeps the inherited values of overrides current in the services that nodes of
// 0.6.0 own. Those nodes serve the stored values, and would disagree with the others.
func (s *Services) refreshForOldOwners(ctx context.Context) {
	tick := wake.NewTicker(refreshEvery)
	defer tick.Stop()
	var refreshed [naming.Partitions]uint64
	for {
		select {
		case <-tick.C:
			if old := s.cfg.OldOwners(); len(old) > 0 && s.hasMajority() {
				s.refreshOverrides(ctx, old, &refreshed)
			}
		case <-ctx.Done():
			return
		}
	}
}

// refreshOverrides skips the partitions that have not changed since they were refreshed.
func (s *Services) refreshOverrides(ctx context.Context, owners []string, refreshed *[naming.Partitions]uint64) {
	for p := 0; p < naming.Partitions && ctx.Err() == nil; p++ {
		changes := s.cfg.Views.Changes(p)
		if changes == refreshed[p] || !slices.Contains(owners, s.Table.Owner(p)) {
			continue
		}
		refreshed[p] = changes
		for _, v := range s.cfg.Views.Partition(p) {
			if len(v.Overrides) == 0 {
				continue
			}
			if err := s.Host.RefreshOverrides(ctx, v.Key); err != nil {
				refreshed[p] = 0
				s.cfg.Logger.Debug("cannot refresh overrides for an older node yet", "service", v.Key.String(), "err", err)
			}
		}
	}
}
