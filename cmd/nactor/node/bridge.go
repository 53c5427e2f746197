package node

import (
	"context"

	"nactor/cluster/protocol"
	"nactor/http"
	"nactor/internal/backup/server"
	"nactor/internal/migrate/bridge"
	"nactor/internal/naming"
)

var _ http.Bridge = (*Node)(nil)

// openBridge makes this node's part of a bridge to another registry.
func (n *Node) openBridge() {
	n.bridge = bridge.New(bridge.Config{
		Logger: n.logs.Main, Clock: n.clock, Registry: n.services.Router, Views: n.views, Documents: n.store, Contents: &server.Server{Settings: n.platform.Settings(n.settings), Configs: n.configs}, Process: n.services.Table.Process, Turn: n.bridgeTurn, Alone: !configured(n.cfg),
	})
	n.views.Watch(n.bridge.Changed)
}

// bridgeNodes returns the ids of the nodes that a bridge runs on, the leader first: two that serve and know bridges.
func (n *Node) bridgeNodes() (ids []string) {
	members := n.membership().Members()
	for _, id := range members.Ring().Owners() {
		if m := members.Find(id); m != nil && m.Speaks.Has(protocol.Bridges) && len(ids) < 2 {
			ids = append(ids, id)
		}
	}
	return ids
}

// bridgeTurn returns what is this node's to do.
func (n *Node) bridgeTurn() bridge.Turn {
	if n.Status().State != "UP" || n.java.Lead() {
		return bridge.Rests
	}
	if !configured(n.cfg) {
		return bridge.Leads
	}
	for i, id := range n.bridgeNodes() {
		if id == n.store.NodeID() {
			return []bridge.Turn{bridge.Leads, bridge.Helps}[i]
		}
	}
	return bridge.Rests
}

// BridgeID implements http.Bridge.
func (n *Node) BridgeID() string {
	is, _ := n.bridge.Settings() // it is asked for again
	return is.ID
}

// BridgeStatus implements http.Bridge.
func (n *Node) BridgeStatus() (any, error) {
	leader := ""
	if configured(n.cfg) {
		if ids := n.bridgeNodes(); len(ids) > 0 && ids[0] != n.store.NodeID() {
			if m := n.membership().Members().Find(ids[0]); m != nil {
				leader = m.Addr()
			}
		}
	}
	return n.bridge.Status(leader)
}

// SetBridge implements http.Bridge.
func (n *Node) SetBridge(ctx context.Context, settings []byte) error {
	if n.java.Lead() {
		return naming.Invalid("Java nodes lead this cluster: replace them first")
	}
	return n.bridge.Set(ctx, settings)
}

// PreviewBridge implements http.Bridge.
func (n *Node) PreviewBridge(ctx context.Context, settings []byte) (any, error) {
	return n.bridge.Preview(ctx, settings)
}

// StopBridge implements http.Bridge.
func (n *Node) StopBridge(ctx context.Context) error { return n.bridge.Stop(ctx) }
