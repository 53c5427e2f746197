package node

import (
	"context"
	"path/filepath"
	"time"

	"nactor/cluster"
	"nactor/http/backend"
	"nactor/internal/admission"
	"nactor/internal/outage"
	"nactor/internal/tlsport"
)

// buildOutages connects the tracker to the replica, before that has any service.
func (n *Node) buildOutages() {
	n.outages = outage.New(outage.Config{
		Logger:      n.logs.Naming,
		File:        filepath.Join(n.cfg.DataDir(), "outages.json"),
		MaxLosses:   admission.Scaled(outage.MaxLosses, 128<<10), // with the reports of three nodes, about 4% of the memory
		Ready:       func() bool { return n.state.Up() && !n.views.Stale() },
		View:        n.views.View,
		Subscribers: n.views.Subscribers,
		Conditions:  n.conditions,
		Peers:       func() []outage.Peer { return backend.OutagePeers(n.services.Querier, n.directory) },
	})
	n.views.OnUnavailable(n.outages.Unavailable)
}

func (n *Node) trackOutages(context.Context) error {
	n.events.OnConfigChange(n.outages.ConfigChanged)
	n.cleanup(n.events.Subscribe(n.outages.Observe))
	n.background(n.outages.Run)
	return nil
}

// conditions returns the states of this node that the overview of every node shows.
func (n *Node) conditions() (list []outage.Condition) {
	for _, e := range n.admission.Status().Episodes {
		list = append(list, outage.Condition{Node: n.directory.Addr, Kind: e.Resource.String(), Since: e.Since})
	}
	if at := n.ports.expiry(); !at.IsZero() && time.Until(at) < tlsport.ExpiryWarning {
		list = append(list, outage.Condition{Node: n.directory.Addr, Kind: "certificate", Expires: at})
	}
	switch n.databaseProgress() {
	case cluster.DatabaseRestoring:
		list = append(list, outage.Condition{Node: n.directory.Addr, Kind: "database-restoring"})
	case cluster.DatabaseVanished:
		list = append(list, outage.Condition{Node: n.directory.Addr, Kind: "database-vanished"})
	}
	return list
}
