package bridge

import (
	"context"
	"maps"
	"reflect"
	"time"

	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// pruneInterval is also how long a new claim is kept without a reason. A claim is written before
// its instance, and an import writes its baseline only when it ends.
const pruneInterval = time.Hour

// maintainClaims loads the cache, and then prunes the claims while this node is the leader: at
// first, when the settings change, and periodically. It returns when ctx is done.
func (b *Bridge) maintainClaims(ctx context.Context) {
	for b.claims.load(b.cfg.Documents) != nil {
		if wake.Sleep(ctx, retryInterval) != nil {
			return
		}
	}
	earlier := b.claims.snapshot()
	var due time.Time
	var prunedFor uint64 // version of the settings
	for wake.Sleep(ctx, retryInterval) == nil {
		_, version := b.claims.settings.Load()
		if version == prunedFor && time.Now().Before(due) || b.cfg.Role() != RoleLeader {
			continue
		}
		if err := b.pruneClaims(ctx, earlier); err != nil {
			b.cfg.Logger.Debug("cannot prune the bridge's claims; retrying", "err", err)
			due, prunedFor = time.Now().Add(maxRetryDelay), version
			continue
		}
		earlier, due, prunedFor = b.claims.snapshot(), time.Now().Add(pruneInterval), version
	}
}

// pruneClaims removes the claims of bridges that have stopped. Of those that are unchanged since
// the earlier snapshot, it also removes:
//   - counts of instances that are gone from the registry and from the baseline;
//   - import marks that the baseline does not know. Release 0.2.0 set those in every restore.
func (b *Bridge) pruneClaims(ctx context.Context, earlier map[string]cachedClaims) error {
	shards := b.claims.snapshot()
	if len(shards) == 0 {
		return nil
	}
	settings, err := b.Settings() // after the claims, so that these are not of a later bridge
	if err != nil {
		return err
	}
	known, err := baselineInstances(b.cfg.Documents)
	if err != nil {
		return err
	}
	var errs []error
	for name, shard := range shards {
		kept := claimsDocument{Bridge: shard.Bridge, Imported: maps.Clone(shard.Imported)}
		maps.DeleteFunc(kept.Imported, func(instance string, _ bool) bool { return earlier[name].Imported[instance] && !known[instance] })
		if settings.On() && shard.Bridge == settings.ID {
			kept.Counts, kept.Removed = b.liveCounts(shard.Counts, earlier[name].Counts, known), shard.Removed
		}
		data, err := kept.encode()
		unchanged := len(data) > 0 && len(kept.Imported) == len(shard.Imported) && len(kept.Removed) == len(shard.Removed) &&
			(len(shard.Counts) == 0 || reflect.DeepEqual(kept.Counts, shard.Counts))
		if err == nil && !unchanged {
			_, err = b.cfg.Documents.PutDocument(ctx, name, shard.version, data)
		}
		errs = append(errs, err)
	}
	return firstError(errs)
}

// liveCounts returns the counts that are new since earlier, or whose instance exists or is known.
func (b *Bridge) liveCounts(counts, earlier map[string]map[string]int, known map[string]bool) map[string]map[string]int {
	out := map[string]map[string]int{}
	for service, byPart := range counts {
		key, _ := naming.ParseIdentity(service)
		local := persistentByPart(services.Applications(b.cfg.Views.View(key)))
		live := maps.Clone(byPart)
		maps.DeleteFunc(live, func(part string, n int) bool {
			return n == earlier[service][part] && local[part] == nil && !known[importedName(key, part)]
		})
		if len(live) > 0 {
			out[service] = live
		}
	}
	return out
}
