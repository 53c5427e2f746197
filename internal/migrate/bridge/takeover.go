package bridge

import (
	"context"

	"nactor/internal/naming"
)

// With [Settings.TakeOver], package services keeps the mirrored instances complete, and package copies
// turns their values into overrides.

// TakingOver returns the ID of the bridge if it takes a service over, and otherwise "". It does not block.
func (b *Bridge) TakingOver(key naming.Key) string {
	if settings, _ := b.claims.settings.Load(); settings != nil && settings.TakeOver && settings.selects(key) {
		return settings.ID
	}
	return ""
}

// Claimed reports whether an application has registered a persistent instance here during this bridge.
func (b *Bridge) Claimed(key naming.Key, in *naming.Instance) bool {
	b.claims.mu.RLock()
	defer b.claims.mu.RUnlock()
	shard := b.claims.shards[claimsDocumentName(key)]
	return shard.Bridge == b.TakingOver(key) && shard.Counts[key.String()][instancePart(in)] > 0
}

// keepDrains stores the offline states of the mirrored instances, for applications that arrive after the takeover.
func (b *Bridge) keepDrains(ctx context.Context) {
	sem := make(chan struct{}, maxInFlight)
	for key := range b.cfg.Views.Services("") {
		view := b.cfg.Views.View(key)
		if view == nil || b.TakingOver(key) == "" {
			continue
		}
		var commands []naming.Command
		for _, in := range view.Registered() {
			if in.Client.IsMirror() && !in.Enabled {
				b.cfg.Logger.Info("an offline instance has yet to register here, and gets an override; nactor instance reset ends that",
					"service", key.String(), "instance", instancePart(in))
				commands = append(commands, naming.Patch{Addr: in.Addr(), Enabled: new(false)})
			}
		}
		if err := executeAll(ctx, b.cfg.Registry, sem, key, commands); err != nil {
			b.cfg.Logger.Warn("cannot keep an instance offline that has yet to register here", "service", key.String(), "err", err)
		}
	}
}
