package raftpeers

import (
	"cmp"
	"context"
	"slices"
	"time"

	"nactor/cluster"
	"nactor/internal/errdefs"
	"nactor/internal/nodestate"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/wake"
)

const (
	leadershipInterval = 500 * time.Millisecond
	// transferBackoff follows a failed attempt, because raft rejects writes during a transfer.
	transferBackoff = 10 * time.Second
)

// AvoidLeadership runs on a remote node until ctx is done. Whenever that node leads, it transfers
// leadership to one that is not remote. It must still campaign: no other may have all entries.
func (rp *Manager) AvoidLeadership(ctx context.Context) {
	attempts := 0
	wake.Every(ctx, leadershipInterval, func() {
		if !rp.raft.IsLeader() {
			return
		}
		near := rp.dir.Members().NearLeaders(rp.dir.VoterIDs())
		if len(near) == 0 {
			return
		}
		to := near[attempts%len(near)]
		attempts++
		if err := rp.raft.MakeLeader(ctx, to.ID); err != nil && ctx.Err() == nil {
			rp.dir.Logger.Warn("this node is remote, but cannot transfer leadership", "to", to.Addr(), "err", err)
			_ = wake.Sleep(ctx, transferBackoff) // Every checks ctx
		}
	})
}

// TransferLeader makes the node with an HTTP address, a raft address or an ID the leader.
func (rp *Manager) TransferLeader(ctx context.Context, name string) error {
	ms := rp.dir.Members()
	to := findTarget(ms, name)
	if to == nil {
		return errdefs.Invalid("cannot transfer leadership to %q: this node has seen no Nactor node with that ip:port or ID; see nactor members",
			errdefs.Excerpt(name))
	}
	if reason := whyUnfit(ms, to, rp.dir.VoterIDs()); reason != "" {
		return errdefs.Invalid("cannot transfer leadership to %s: %s; choose another node", to.Addr(), reason)
	}
	return rp.raft.MakeLeader(ctx, to.ID)
}

// findTarget returns the node that a name stands for, or nil. Of several that have had an address, it
// prefers one that is up.
func findTarget(ms *cluster.Members, name string) (found *cluster.Member) {
	for _, m := range ms.All() {
		addresses := []string{m.Addr(), m.RaftAddr(), m.Endpoint(m.HTTPPort), m.Endpoint(m.RaftPort)}
		named := slices.ContainsFunc(addresses, func(addr string) bool { return ipaddr.SameHostPort(addr, name) })
		if named && (found == nil || m.Up()) {
			found = m
		}
	}
	return cmp.Or(found, ms.Find(name))
}

// whyUnfit returns why a node cannot lead, or "".
func whyUnfit(ms *cluster.Members, m *cluster.Member, voters []string) string {
	switch {
	case !m.Up():
		return "it is not up"
	case m.Stall != nodestate.NoStall:
		return m.Problem()
	case !m.Serving():
		return "it is not ready"
	case !slices.Contains(voters, m.ID):
		return "it is not a voter"
	case m.Remote && len(ms.NearLeaders(voters)) > 0:
		return "it is remote (nactor.cluster.remote), and would pass leadership on"
	}
	return ""
}
