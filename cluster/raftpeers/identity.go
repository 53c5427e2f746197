package raftpeers

import (
	"context"
	"fmt"
	"slices"

	"nactor/persistence/quorum"
)

// identify gives the store its id, once this node can write to it. Until then it checks that the
// nodes with an id, whose members it may be, know it too.
func (rp *Manager) identify(ctx context.Context) {
	_, hasLeader := rp.raft.Leader()
	switch {
	case hasLeader && slices.Contains(rp.dir.VoterIDs(), rp.dir.ID):
		if err := rp.raft.Identify(ctx); err != nil {
			rp.cfg.Logs.Raft.Debug("cannot store the id of the cluster yet", "err", err)
		}
	case !hasLeader && rp.raft.StoreID() == "" && rp.raft.EverHadLeader():
		var identified []quorum.Server
		for _, m := range rp.dir.Members().All() {
			if m.Present() && m.Store != "" {
				identified = append(identified, quorum.Server{ID: m.ID, Addr: m.RaftAddr()})
			}
		}
		rp.raft.CheckMembership(ctx, identified)
		rp.dir.Gossip().Refresh()
	}
}

// refreshMembership has gossip classify the members again if the lineage has changed.
func (rp *Manager) refreshMembership() {
	lineage := fmt.Sprint(rp.raft.StoreID(), rp.raft.CaughtUp(), rp.raft.Peers(), rp.dir.List.Addresses())
	if lineage != rp.lineage {
		rp.lineage = lineage
		rp.dir.Gossip().Refresh()
	}
}
