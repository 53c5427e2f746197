package quorum

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
)

// TransferLeadership makes another member the leader, if this node is the leader and there are
// others. Raft would choose by the length of their logs alone, so in an idle cluster a dead one too.
func (r *Store) TransferLeadership() {
	for _, id := range r.nearFirst(r.transport.Followers()) {
		if r.raft.State() != raft.Leader || r.transport.Disconnected() {
			return
		}
		if !r.isMember(id) || !r.recentlySeen(string(id)) {
			continue
		}
		err := r.transferAsLeader(context.Background(), string(id))
		if err == nil {
			return
		}
		r.opt.Logger.Warn("leadership transfer failed", "to", id, "err", err)
	}
}

// MakeLeader transfers leadership to a member. It may be called on any member, and returns once that
// one follows the new leader. Errors have kind [errdefs.KindInvalid] or [errdefs.KindUnavailable].
func (r *Store) MakeLeader(ctx context.Context, id string) error {
	leads := func() bool {
		leader, _ := r.Leader()
		return leader.ID == id
	}
	err := r.requestChange(ctx, "leadership transfer", encodeRequest(opTransfer, id),
		func(ctx context.Context, _ []byte) error { return r.transferAsLeader(ctx, id) }, leads)
	if err == nil && !leads() {
		return errdefs.Unavailable("node %s has not won the election yet; try again", id)
	}
	return err
}

func (r *Store) transferAsLeader(ctx context.Context, id string) error {
	if r.raft.State() != raft.Leader {
		return errNotLeader
	}
	if id == r.id.Store {
		return r.VerifyLeader()
	}
	peers := r.Peers()
	i := slices.IndexFunc(peers, func(s Server) bool { return s.ID == id })
	if i < 0 {
		return errdefs.Invalid("node %.64q cannot lead: it is not a voter", id)
	}
	to := peers[i]
	// After a transfer to a dead node, raft would reject the next one for seconds.
	ctx, cancel := context.WithTimeout(ctx, 2*r.opt.Heartbeat)
	defer cancel()
	err := r.ping(ctx, to)
	if err == nil {
		err = r.await(func() raft.Future {
			return r.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(to.Addr))
		})
	}
	if err != nil {
		return errdefs.Unavailable("transfer leadership to %s: %w; check that node, and try again", to.Addr, err)
	}
	return nil
}

// nearFirst returns the members in their order, but the remote ones last.
func (r *Store) nearFirst(ids []raft.ServerID) []raft.ServerID {
	var near, remote []raft.ServerID
	for _, id := range ids {
		if r.opt.IsRemote(string(id)) {
			remote = append(remote, id)
		} else {
			near = append(near, id)
		}
	}
	return append(near, remote...)
}
