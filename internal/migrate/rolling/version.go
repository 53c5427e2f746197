package rolling

import (
	"context"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/settings"
)

// RunsLaterNacos reports whether the Java process of a machine runs the 2.x logic, and so cannot be
// replaced node by node.
func RunsLaterNacos(ctx context.Context, m *machine.Machine) bool {
	if m.JavaProc == nil {
		return false
	}
	n := localNode{Machine: *m}
	return m.JavaCommand().CheckCanLead() != nil || n.checkVersion(ctx) != nil
}

// checkVersion returns an error if the home belongs to a cluster of a later Nacos. It precedes the
// other checks, whose advice would be wrong for one, and so needs no valid keys.
func (n *localNode) checkVersion(ctx context.Context) error {
	plainStop := n.JavaProc != nil && n.JavaProc.Command.Standalone() && !n.Standalone
	if plainStop || javahome.InRollback(n.Home) { // a returning 2.0 can switch while it starts alone
		return nil
	}
	o := n.ServerOptions()
	o.Set = append(o.Set, "nacos.core.auth.enabled=false")
	cfg, err := settings.Load(o)
	if err != nil {
		return nil // the next check reports it
	}
	client := *n.Client
	client.ContextPath = cfg.ContextPath
	if client.IdentityKey == "" { // Nacos 3 may hide its version
		client.IdentityKey = cfg.Access.Identity.Header
		client.IdentityValue = cfg.Access.Identity.Value
	}
	nodes := cfg.Peers
	if n.JavaProc != nil {
		nodes = []settings.Peer{cfg.Self()}
	}
	for _, node := range nodes {
		if err := javanodes.CheckVersion(ctx, &client, node.String()); err != nil {
			return &versionError{err}
		}
	}
	return nil
}

// versionError is the error of [localNode.checkVersion].
type versionError struct{ error }
