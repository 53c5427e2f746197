package replace

import (
	"context"
	"fmt"
	"slices"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/settings"
)

// ArchiveStaleStore moves a member's store aside if Java has run in the home since, as after a manual
// downgrade. Its cluster has gone on without it, or is gone. The store is kept unless another member
// serves, because it may be the last copy.
func ArchiveStaleStore(ctx context.Context, cfg *settings.Config, env *Env, notify func(msg string)) error {
	written, isMember := env.StoreWritten(cfg.DataDir())
	if !isMember || !distro.LastRan(cfg.Home).After(written) {
		return nil
	}
	identity := cfg.Access.Identity
	client := &distro.Client{ContextPath: cfg.ContextPath, IdentityKey: identity.Header, IdentityValue: identity.Value}
	self := settings.Peer{Host: cfg.IP, Port: cfg.Port}.String()
	if !slices.ContainsFunc(cfg.Peers, func(p settings.Peer) bool { return p.String() != self && handover.Serves(ctx, client, p.String()) }) {
		notify("Java has run in this home, but no other member serves: this node starts with the data that it had before")
		return nil
	}
	dir, err := env.ArchiveData(cfg.DataDir())
	if err != nil {
		return fmt.Errorf("archive the data from before the downgrade: %w", err)
	}
	notify("Java has run in this home: Nactor's earlier data was moved to " + dir + ", and this node joins as a new one")
	return nil
}

// archiveStore moves the store of an earlier Nactor node aside, while Java runs in the home.
func (n *localNode) archiveStore() (result string, err error) {
	if !n.isMember() {
		return "", nil
	}
	dir, err := n.env.ArchiveData(n.cfg.DataDir())
	return "; Nactor's earlier data is in " + dir, err
}

// isMember reports whether the home has the store of a cluster member.
func (n *localNode) isMember() bool {
	_, exists := n.env.StoreWritten(n.cfg.DataDir())
	return exists
}
