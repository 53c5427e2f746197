package database

import (
	"context"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Shared is a database that other nodes use too. It reports this node's writes, so that they can be
// notified at once. They find missed ones later by polling.
type Shared struct {
	Store           *Store
	ConfigsChanged  func([]configs.Name)
	AccountsChanged func() // also for namespaces
	AllChanged      func()
}

// Reload is like [Store.Reload], and makes the other nodes reload too.
func (s Shared) Reload(ctx context.Context) error {
	s.AllChanged()
	return s.Store.Reload(ctx)
}

// Configurations returns the configs.
func (s Shared) Configurations() configs.Store { return sharedConfigs{s.Store.Configurations(), s} }

// Accounts returns the accounts.
func (s Shared) Accounts() auth.Store { return sharedAccounts{s.Store.Accounts(), s} }

// Settings combines the switches of local with the database's namespaces.
func (s Shared) Settings(local naming.Settings) naming.Settings {
	return sharedSettings{local, s.Store.Namespaces(), s}
}

// report reports a write to accounts or namespaces if it succeeded, and returns its error.
func (s Shared) report(err error) error {
	if err == nil {
		s.AccountsChanged()
	}
	return err
}

type sharedConfigs struct {
	configs.Store
	shared Shared
}

// LocalCopy returns the local copy, whose history says which configs were deleted; see deletions.go.
func (s sharedConfigs) LocalCopy() configs.Store { return s.shared.Store.copy }

// HasVanished reports whether a config is still served although its row is gone.
func (s sharedConfigs) HasVanished(k configs.Key) bool { return s.shared.Store.index.hasVanished(k) }

// SaveVanishedAccounts writes the accounts back that are still served although their rows are gone.
func (s sharedConfigs) SaveVanishedAccounts(ctx context.Context) error {
	saved, err := s.shared.Store.saveKeptAccounts(ctx)
	if saved {
		s.shared.AccountsChanged()
	}
	return err
}

// Change implements [configs.Store].
func (s sharedConfigs) Change(
	ctx context.Context, names []configs.Name, change func([]*configs.Config) (configs.Changes, error),
) error {
	grayReleases := map[configs.Name][]configs.Name{} // removed together with their config
	for _, name := range names {
		e, err := s.Entry(name.Key)
		if err != nil {
			return err
		}
		var all []configs.Name
		for n := range e.Published(name.Key) {
			if n.Variant != configs.Main {
				all = append(all, n)
			}
		}
		grayReleases[configs.Name{Key: name.Key}] = all
	}
	var applied configs.Changes
	err := s.Store.Change(ctx, names, func(current []*configs.Config) (_ configs.Changes, err error) {
		applied, err = change(current)
		return applied, err
	})
	mayBeApplied := err == nil || errdefs.KindOf(err) == errdefs.KindUnavailable
	if !mayBeApplied {
		return err
	}
	var changed []configs.Name
	for _, c := range applied.Write {
		changed = append(changed, c.Name)
	}
	for _, p := range applied.Repeated { // the row may have been changed by SQL
		changed = append(changed, p.Name())
	}
	for _, name := range applied.Remove {
		changed = append(append(changed, name), grayReleases[name]...)
	}
	s.shared.ConfigsChanged(changed)
	return err
}

type sharedAccounts struct {
	auth.Store
	shared Shared
}

// Change implements [auth.Store].
func (s sharedAccounts) Change(ctx context.Context, c auth.Change) error {
	return s.shared.report(s.Store.Change(ctx, c))
}

type sharedSettings struct {
	naming.Settings
	namespaces naming.Namespaces
	shared     Shared
}

func (s sharedSettings) Namespaces() []naming.Namespace { return s.namespaces.Namespaces() }

func (s sharedSettings) CreateNamespace(ctx context.Context, ns naming.Namespace) (bool, error) {
	created, err := s.namespaces.CreateNamespace(ctx, ns)
	return created, s.shared.report(err)
}

func (s sharedSettings) UpdateNamespace(ctx context.Context, ns naming.Namespace) error {
	return s.shared.report(s.namespaces.UpdateNamespace(ctx, ns))
}

func (s sharedSettings) RemoveNamespace(ctx context.Context, id string) error {
	return s.shared.report(s.namespaces.RemoveNamespace(ctx, id))
}
