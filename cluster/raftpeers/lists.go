package raftpeers

import (
	"context"
	"maps"
	"slices"

	"nactor/cluster"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

// queryLists adds the member lists of the live nodes to state.
func (rp *Manager) queryLists(ctx context.Context, state *voters.Cluster) {
	var live, down []quorum.Server
	for _, m := range rp.dir.Members().All() {
		if m.Up() {
			live = append(live, quorum.Server{ID: m.ID, Addr: m.RaftAddr()})
		}
	}
	state.Lists = rp.raft.MemberLists(ctx, live)
	// Gossip may be wrong about a voter. One that responds stays.
	for _, v := range state.Unlisted() {
		if _, asked := state.Lists[v.ID]; !asked {
			down = append(down, quorum.Server(v))
		}
	}
	maps.Copy(state.Lists, rp.raft.MemberLists(ctx, down))
}

// missesUnlisted reports whether a voter is down, and missing from this node's list. Only then do
// the lists of the others matter to the leader.
func (rp *Manager) missesUnlisted(state *voters.Cluster) bool {
	ms, hasList := rp.dir.Members(), len(rp.dir.List.Peers()) > 0
	return slices.ContainsFunc(state.Voters, func(v voters.Voter) bool {
		m := ms.Find(v.ID)
		left := m != nil && m.Status == cluster.Left
		down := m == nil || !m.Present()
		return (left || down && hasList) && !state.Listed(state.AddressOf(v))
	})
}

// leaveIfUnlisted removes this stopping node from the voters if the member lists have dropped it,
// and first the others that they have dropped. The nodes that stay may have no quorum to do so.
func (rp *Manager) leaveIfUnlisted(ctx context.Context) {
	if len(rp.dir.List.Peers()) == 0 {
		return
	}
	state := rp.clusterState()
	for i, n := range state.Nodes {
		state.Nodes[i].Leaving = n.Leaving || n.ID == rp.dir.ID // the snapshot may be older than that
	}
	rp.queryLists(ctx, state)
	unlisted := state.Unlisted()
	self := slices.IndexFunc(unlisted, func(v voters.Voter) bool { return v.ID == rp.dir.ID })
	if self < 0 {
		return
	}
	for _, v := range slices.Concat(unlisted[:self], unlisted[self+1:]) {
		rp.removeVoter(ctx, v, voters.NotListed)
	}
	rp.cfg.Logs.Main.Info("removing this node from the raft voters", "reason", voters.NotListed)
	rp.leave(ctx)
}
