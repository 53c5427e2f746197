package admin

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// NacosNodes reads the clients of all nodes of a Nacos 2.x.
type NacosNodes struct {
	Version string

	nodes []*Client
	// members has each node's connection to port 9849, or nil if that is closed. The HTTP API is the second
	// choice, because it exists only since Nacos 2.2, and does not show batches at first.
	members []*nacosclient.Conn
}

// DialNacosNodes connects to at least one node. Call [NacosNodes.Close], which leaves the given clients open.
func DialNacosNodes(ctx context.Context, nodes []*Client) (*NacosNodes, error) {
	state, err := nodes[0].State(ctx)
	if err != nil {
		return nil, err
	}
	n := &NacosNodes{Version: state.Version, nodes: nodes, members: make([]*nacosclient.Conn, len(nodes))}
	var dials sync.WaitGroup
	for i, node := range nodes {
		dials.Go(func() { n.members[i], _ = node.DialMember(ctx) })
	}
	dials.Wait()
	return n, nil
}

// Close ends the connections to port 9849.
func (n *NacosNodes) Close() {
	for _, member := range n.members {
		if member != nil {
			member.Close()
		}
	}
}

// Registered returns what applications have registered, without a bridge's copies. A copy may be the only
// entry on a node that has yet to replicate a registration, so a registration counts once all nodes have it.
func (n *NacosNodes) Registered(ctx context.Context) (nacosclient.Registered, error) {
	applications := map[string]bool{}
	for _, node := range n.nodes {
		agents, _ := node.ConnectionAgents(ctx) // its clients count in a later round
		for id, agent := range agents {
			applications[id] = !strings.HasPrefix(agent, "Nactor")
		}
	}
	selected := func(id string) bool { return applications[id] || nacosclient.SendsHeartbeats(id) }
	byNode, errs := make([]nacosclient.Registered, len(n.nodes)), make([]error, len(n.nodes))
	var reads sync.WaitGroup
	for i, node := range n.nodes {
		reads.Go(func() {
			if n.members[i] != nil {
				byNode[i], errs[i] = n.members[i].Registered(selected)
			}
			if n.members[i] == nil || errs[i] != nil {
				byNode[i], errs[i] = node.SyncAPI(n.Version).Registered(ctx, selected)
			}
		})
	}
	reads.Wait()
	if !slices.Contains(errs, nil) {
		return nil, errs[0]
	}
	byNode = slices.DeleteFunc(byNode, func(r nacosclient.Registered) bool { return r == nil })
	if len(byNode) < len(n.nodes) {
		_ = wake.Sleep(ctx, time.Second) // the others are down, or get Nacos's usual time to replicate
	}
	return onAll(byNode), nil
}

// onAll returns the registrations at the addresses that all nodes have.
func onAll(byNode []nacosclient.Registered) nacosclient.Registered {
	for key, addresses := range byNode[0] {
		maps.DeleteFunc(addresses, func(addr naming.Addr, _ []string) bool {
			return slices.ContainsFunc(byNode[1:], func(other nacosclient.Registered) bool { return len(other[key][addr]) == 0 })
		})
	}
	return byNode[0]
}
