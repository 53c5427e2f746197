package observer

import (
	"context"
	"slices"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming/switchover"
)

// Lag returns why this node may lack data of the leading Java nodes, or "".
func (n *Node) Lag() string {
	if !n.Lead() {
		return ""
	}
	if missing := n.Missing(); missing != "" {
		return missing
	}
	if syncer := n.ActiveSyncer(); syncer == nil || !syncer.Listing() {
		return "its comparison with the Java nodes is overdue"
	}
	return n.storeLag()
}

// storeLag is like Lag, for the data that the raft leader copies for the whole cluster.
func (n *Node) storeLag() string {
	lead := n.Observed.Lead().Version
	switch {
	case !n.IsLeader():
	case n.StoreConfigs() && n.configsCopied.Load() != lead:
		return "it has not copied the configs of the Java nodes yet; if this lasts, see its log"
	case n.StoreAccounts() && n.accountsCopied.Load() != lead:
		return "it has not copied the users of the Java nodes yet; if this lasts, see its log"
	}
	return ""
}

// StandingOf returns the standing of the Java node at an address.
func (n *Node) StandingOf(address string) switchover.Standing {
	peer := n.PeerAt(address)
	if peer == nil || peer.Kind != mixed.Java {
		return switchover.Standing{}
	}
	if !n.Lead() || !peer.Filled {
		return switchover.Standing{Registry: switchover.RegistrySyncing}
	}
	s := switchover.Standing{Registry: switchover.RegistrySource}
	paused, known := n.paused.Load(address)
	switch {
	case len(peer.Members) > 0 && !slices.Equal(peer.Ring, distro.NewRing(n.JavaNodes()...)):
		s.Pending = "it has not noticed the last change of the Java nodes yet"
	case !known:
		s.Pending = "its switches have not been read yet"
	case paused.(bool):
		s.Pending = "an upgrade command has paused it, and has not finished yet"
	}
	return s
}

// checkPauses records which Java nodes are paused. A replacement pauses them until they have had a
// heartbeat from every instance, which is well after the new node is ready.
func (n *Node) checkPauses(ctx context.Context) {
	if !n.Lead() {
		n.paused.Clear()
		return
	}
	for _, address := range n.JavaNodes() {
		read, cancel := context.WithTimeout(ctx, mixed.ProbeTimeout)
		switches, err := n.Client.Node(address).Switches(read)
		cancel()
		if err != nil {
			n.paused.Delete(address)
			continue
		}
		n.paused.Store(address, distro.Paused(switches))
	}
}
