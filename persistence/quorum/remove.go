package quorum

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
)

// Remove removes a node from the cluster. It may be called on any member, and returns once that
// member sees the change. It fails if too few of the remaining members respond. Errors have kind
// [errdefs.KindInvalid] or [errdefs.KindUnavailable].
func (r *Store) Remove(ctx context.Context, id string) error {
	return r.requestChange(ctx, "membership change", encodeRequest(opRemove, id),
		func(ctx context.Context, _ []byte) error { return r.removeAsLeader(ctx, id) },
		func() bool { return !r.isMember(raft.ServerID(id)) })
}

// Leave removes this node like [Store.Remove], and refuses to be added again until it restarts.
// Otherwise a leader that has not yet heard that it is leaving would end up with a dead voter.
func (r *Store) Leave(ctx context.Context) error {
	r.leaving.Store(true)
	return r.Remove(ctx, r.id.Store)
}

func (r *Store) removeAsLeader(ctx context.Context, id string) error {
	if r.raft.State() != raft.Leader {
		return errNotLeader
	}
	if !r.isMember(raft.ServerID(id)) {
		return nil
	}
	if err := r.checkQuorumWithout(ctx, id); err != nil {
		return err
	}
	if id == r.id.Store {
		// Let the next leader remove this node. If it removed itself and then died, the other
		// member of a two-node cluster could be left with the old configuration and no quorum.
		r.TransferLeadership()
		return errNotLeader
	}
	return r.lockMembers(ctx, func() error {
		return r.awaitMembers(ctx, func() raft.Future { return r.raft.RemoveServer(raft.ServerID(id), 0, r.opt.Timeout) })
	})
}

// checkQuorumWithout returns an error if the cluster would have no quorum without the given member.
func (r *Store) checkQuorumWithout(ctx context.Context, id string) error {
	rest := slices.DeleteFunc(r.Peers(), func(s Server) bool { return s.ID == id })
	if len(rest) == 0 {
		return errdefs.Invalid("node %s is the last member of the cluster and cannot be removed", id)
	}
	if n := r.countReachable(ctx, rest); n <= len(rest)/2 {
		return errdefs.Unavailable("cannot remove node %s: of the %d nodes that would be left %d respond, "+
			"and %d are needed; if the quorum is lost permanently, see nactor recover --help", id, len(rest), n, len(rest)/2+1)
	}
	return nil
}

// CheckRemovable returns an error if a member should not be removed, because too few of the others
// respond, or because it responds and is not this node. It changes nothing. Errors have kind
// [errdefs.KindInvalid] or [errdefs.KindUnavailable].
func (r *Store) CheckRemovable(ctx context.Context, id string) error {
	for _, m := range r.Peers() {
		if m.ID == id && id != r.id.Store && r.ping(ctx, m) == nil {
			return errdefs.Invalid("cannot remove node %s: it responds at %s; stop it first", id, m.Addr)
		}
	}
	return r.checkQuorumWithout(ctx, id)
}

// ping checks that a node is alive. It fails if a different node is at its address.
func (r *Store) ping(ctx context.Context, s Server, flags ...string) error {
	return r.pingWithin(ctx, r.pingTimeout(), s, flags...)
}

func (r *Store) pingTimeout() time.Duration { return r.opt.Timeout / 3 }

func (r *Store) pingWithin(ctx context.Context, timeout time.Duration, s Server, flags ...string) error {
	if s.ID == r.id.Store {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	b, err := r.transport.Call(ctx, s.ID, s.Addr, encodeRequest(opPing, append([]string{s.ID, r.id.Store}, flags...)...))
	if err != nil {
		return err
	}
	return decodeResponse(b)
}

// countReachable returns how many of the servers respond to a ping.
func (r *Store) countReachable(ctx context.Context, servers []Server) int {
	var n atomic.Int64
	var all sync.WaitGroup
	for _, s := range servers {
		all.Go(func() {
			if r.ping(ctx, s) == nil {
				n.Add(1)
			}
		})
	}
	all.Wait()
	return int(n.Load())
}
