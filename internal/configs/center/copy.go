package center

import (
	"context"

	"nactor/internal/configs"
)

// copyingStore is a store that serves a local copy of a database. A config can also leave that copy
// because the database was replaced, so only the copy's history says what was withdrawn.
type copyingStore interface {
	// LocalCopy returns the copy. Its history is on this node, and has only how configs came to be missing.
	LocalCopy() configs.Store
	HasVanished(configs.Key) bool
	SaveVanishedAccounts(context.Context) error
}

// HasVanished reports whether a config is still served although the database has lost it.
func (s *Service) HasVanished(n configs.Name) bool {
	store, ok := s.cfg.Store.(copyingStore)
	return ok && n.Variant == configs.Main && store.HasVanished(n.Key)
}

// SaveVanishedAccounts writes the accounts back to the database, if they are still served although it
// has lost them all.
func (s *Service) SaveVanishedAccounts(ctx context.Context) error {
	if store, ok := s.cfg.Store.(copyingStore); ok {
		return store.SaveVanishedAccounts(ctx)
	}
	return nil
}
