package replace

import (
	"context"

	"nactor/internal/migrate/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/settings"
)

// checkVersion returns an error if the home belongs to a cluster of a later Nacos. It precedes the
// other checks, whose advice would be wrong for one, and so needs no valid keys.
func (n *localNode) checkVersion(ctx context.Context) error {
	plainStop := n.javaProc != nil && n.javaProc.Command.Standalone() && !n.standalone
	if plainStop || javahome.InRollback(n.home) { // a returning 2.0 can switch while it starts alone
		return nil
	}
	o := n.options()
	o.Set = append(o.Set, "nacos.core.auth.enabled=false")
	cfg, err := settings.Load(o)
	if err != nil {
		return nil // the next check reports it
	}
	client := *n.client
	client.ContextPath = cfg.ContextPath
	if client.IdentityKey == "" { // Nacos 3 may hide its version
		client.IdentityKey = cfg.Access.Identity.Header
		client.IdentityValue = cfg.Access.Identity.Value
	}
	nodes := cfg.Peers
	if n.javaProc != nil {
		nodes = []settings.Peer{cfg.Self()}
	}
	for _, node := range nodes {
		if err := handover.CheckVersion(ctx, &client, node.String()); err != nil {
			return &versionError{err}
		}
	}
	return nil
}

// versionError is the error of [localNode.checkVersion].
type versionError struct{ error }
