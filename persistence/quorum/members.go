package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
	"nactor/internal/sys/wake"
	"nactor/persistence/entries"
	"nactor/persistence/file"
)

// Server is a cluster member: its permanent id and its raft address ("host:port").
type Server struct{ ID, Addr string }

// leadership tracks the leader and the members.
type leadership struct {
	ready    atomic.Pointer[raft.Raft] // nil until raft has been created
	lastSeen sync.Map                  // id → *atomic.Int64, Unix nanoseconds

	leader  wake.Broadcast // fires when the leader or raft's state changes
	members wake.Broadcast // fires when a membership change is applied locally

	changingMembers chan struct{} // semaphore; see lockMembers
}

// recordContact records a request or response from a member.
func (l *leadership) recordContact(id raft.ServerID) {
	at, ok := l.lastSeen.Load(id)
	if !ok {
		at, _ = l.lastSeen.LoadOrStore(id, new(atomic.Int64))
	}
	at.(*atomic.Int64).Store(time.Now().UnixNano())
}

// recentlySeen reports whether a member does not count as lost.
func (r *Store) recentlySeen(id string) bool { return r.seenWithin(id, r.contactLimit()) }

func (r *Store) seenWithin(id string, d time.Duration) bool {
	at, ok := r.lastSeen.Load(raft.ServerID(id))
	return ok && time.Since(time.Unix(0, at.(*atomic.Int64).Load())) < d
}

// observe watches raft for leader changes until Close.
func (r *Store) observe() {
	// Raft drops observations when the channel is full. That is fine: they only signal that
	// something changed.
	seen := make(chan raft.Observation, 16)
	o := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	})
	r.raft.RegisterObserver(o)
	defer r.raft.DeregisterObserver(o)
	last := ""
	for {
		leader, _ := r.Leader()
		if leader.ID != last {
			last = leader.ID
			r.opt.Logger.Info("the leader has changed", "leader", last, "address", leader.Addr, "term", r.raft.CurrentTerm())
			r.opt.OnLeader(last)
		}
		select {
		case <-seen:
			r.leader.Notify()
		case <-r.ctx.Done():
			return
		}
	}
}

// Leader returns the leader as this node knows it, which may be stale, or false if it knows none.
// The address is empty if it is unknown.
func (r *Store) Leader() (Server, bool) {
	_, id := r.raft.LeaderWithID()
	if newer, ok := r.transport.NewerLeader(); ok {
		id = newer
	}
	if id == "" {
		return Server{}, false
	}
	s := Server{ID: string(id)}
	if a, ok := r.opt.AddressOf(s.ID); ok {
		s.Addr = a
		return s, true
	}
	for _, m := range r.configuration().Servers {
		if m.ID == id {
			s.Addr = string(m.Address)
		}
	}
	return s, true
}

// IsLeader reports whether this node believes that it is the leader. See also [Store.VerifyLeader].
func (r *Store) IsLeader() bool { return r.state() == raft.Leader }

// state returns raft's state, or the one that it will have once a stalled disk lets it take note of
// a newer leader.
func (r *Store) state() raft.RaftState {
	state := r.raft.State()
	if _, deposed := r.transport.NewerLeader(); deposed && state == raft.Leader {
		return raft.Follower
	}
	return state
}

// VerifyLeader returns nil if this node was the leader at some moment during the call. Errors have
// kind [errdefs.KindUnavailable].
func (r *Store) VerifyLeader() error {
	if r.ctx.Err() != nil {
		return file.ErrClosed()
	}
	if err := r.await(r.raft.VerifyLeader); err != nil {
		return errdefs.Unavailable("this node is not the leader of the cluster: %w", err)
	}
	return nil
}

// configuration returns the latest raft configuration, which may not be committed yet.
func (r *Store) configuration() raft.Configuration {
	node := r.ready.Load()
	if node == nil {
		return raft.Configuration{}
	}
	f := node.GetConfiguration()
	if f.Error() != nil { // never fails in practice
		return raft.Configuration{}
	}
	return f.Configuration()
}

// Peers returns all members, including this node, ordered by id. It uses their current addresses
// where those are known.
func (r *Store) Peers() []Server {
	var out []Server
	for _, m := range r.configuration().Servers {
		s := Server{string(m.ID), string(m.Address)}
		if current, ok := r.opt.AddressOf(s.ID); ok {
			s.Addr = current
		}
		out = append(out, s)
	}
	slices.SortFunc(out, compareServers)
	return out
}

func compareServers(a, b Server) int {
	return cmp.Or(strings.Compare(a.ID, b.ID), strings.Compare(a.Addr, b.Addr))
}

func (r *Store) isMember(id raft.ServerID) bool {
	return slices.ContainsFunc(r.configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// acceptsMessagesFrom reports whether a node's messages may reach raft. A lagging node's log lacks
// new members, so it also accepts nodes that AddressOf knows.
func (r *Store) acceptsMessagesFrom(id raft.ServerID) bool {
	if len(r.configuration().Servers) == 0 || r.isMember(id) {
		return true
	}
	_, known := r.opt.AddressOf(string(id))
	return known
}

func (r *Store) term() uint64 {
	if node := r.ready.Load(); node != nil {
		return node.CurrentTerm()
	}
	return 0
}

// HasState reports whether this node is, or was, a member of a cluster.
func (r *Store) HasState() bool { return len(r.configuration().Servers) > 0 || r.raft.LastIndex() > 0 }

// EverHadLeader reports whether this node's cluster has ever had a leader, that is, whether its log
// has more than the bootstrap entry. Until then other nodes may still bootstrap the same cluster.
func (r *Store) EverHadLeader() bool { return r.raft.LastIndex() > 1 }

// Bootstrap creates a new cluster of the given servers, which must include this node. Call it on
// one of them, or on several with the same servers. It fails if the node already has state, or with
// kind [errdefs.KindInvalid].
func (r *Store) Bootstrap(servers []Server) error {
	servers = slices.SortedFunc(slices.Values(servers), compareServers)
	var c raft.Configuration
	for i, s := range servers {
		invalidID := s.ID == "" || len(s.ID) > entries.MaxNodeID
		duplicate := i > 0 && servers[i-1].ID == s.ID
		if invalidID || s.Addr == "" || duplicate {
			return errdefs.Invalid("cannot bootstrap a cluster of %v: each node needs a unique id and an address", servers)
		}
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(s.ID), Address: raft.ServerAddress(s.Addr)})
	}
	if !slices.ContainsFunc(servers, func(s Server) bool { return s.ID == r.id.Store }) {
		return errdefs.Invalid("cannot bootstrap a cluster of %v on node %s, which is not one of them", servers, r.id.Store)
	}
	r.binding.Lock()
	defer r.binding.Unlock()
	if r.HasState() || r.StoreID() != "" {
		return fmt.Errorf("bootstrap a cluster in %s: %w", r.opt.Dir, raft.ErrCantBootstrap)
	}
	if err := r.raft.BootstrapCluster(c).Error(); err != nil {
		return fmt.Errorf("bootstrap a cluster in %s: %w", r.opt.Dir, err)
	}
	r.opt.Logger.Info("bootstrapped the raft cluster", "servers", servers)
	return nil
}

// AddVoter adds a node to the cluster, or updates a member's address unless AddressOf knows a
// different one. It may be called on any member, and returns once that member sees the change. A
// new node must accept a ping first, and no other member may have its address. Errors have kind
// [errdefs.KindInvalid] or [errdefs.KindUnavailable].
func (r *Store) AddVoter(ctx context.Context, id, addr string) error {
	return r.requestChange(ctx, "membership change", encodeRequest(opAddVoter, id, addr),
		func(ctx context.Context, _ []byte) error { return r.addVoterAsLeader(ctx, id, addr) },
		func() bool { return r.hasVoter(id, addr) })
}

// requestChange sends a request to the leader, and retries until it is done or times out.
func (r *Store) requestChange(
	ctx context.Context, what string, body []byte, local func(context.Context, []byte) error, done func() bool,
) error {
	ctx, cancel := context.WithTimeout(ctx, r.opt.Timeout)
	defer cancel()
	stop := context.AfterFunc(r.ctx, cancel)
	defer stop()
	var last error
	for applied := false; ; {
		changed, members := r.leader.Next(), r.members.Next()
		err := r.callLeader(ctx, body, local)
		if err == nil && done() {
			return nil
		}
		if err != nil {
			last = err
		}
		if _, ok := errors.AsType[*errdefs.Error](err); ok {
			return err
		}
		retry := time.NewTimer(retryInterval)
		select {
		case <-retry.C:
		case <-changed:
		case <-members:
		case <-ctx.Done():
			retry.Stop()
			if err == nil { // the leader applied it, and this node will too
				return nil
			}
			return errdefs.Unavailable("the %s did not complete: %w; it may still take effect", what, last)
		}
		retry.Stop()
		applied = applied || err == nil
		if applied && done() { // a new leader may not know the request
			return nil
		}
	}
}

// hasVoter reports whether a node is a member with the given address. An address that AddressOf
// returns counts too; [Store.UpdateAddresses] records it.
func (r *Store) hasVoter(id, addr string) bool {
	return slices.Contains(r.Peers(), Server{id, addr})
}

// mayVoteFor reports whether this node takes part in a candidate's election. A node that has never been
// a member votes only for a sole voter that has invited it. If that one loses its lease before this node
// has the new configuration, no other vote can elect it, and it has every acknowledged write.
func (r *Store) mayVoteFor(candidate raft.ServerID) bool {
	if r.isMember(raft.ServerID(r.id.Store)) {
		return true
	}
	inviter := r.inviter.Load()
	return inviter != nil && *inviter == string(candidate) && !r.Knows(r.id.Store)
}

func (r *Store) addVoterAsLeader(ctx context.Context, id, addr string) error {
	if id == "" || len(id) > entries.MaxNodeID || addr == "" || len(addr) > maxAddress {
		return errdefs.Invalid("cannot add node %.64q at %.64q: it needs an id and an address", id, addr)
	}
	if r.raft.State() != raft.Leader {
		return errNotLeader
	}
	for _, m := range r.Peers() {
		if m.Addr == addr && m.ID != id {
			return errdefs.Invalid("cannot add node %s: member %s already has the address %s; remove that member first", id, m.ID, addr)
		}
	}
	if r.hasVoter(id, addr) {
		return nil
	}
	if !r.isMember(raft.ServerID(id)) {
		alone := len(r.Peers()) == 1
		flag := pingAdds
		if alone {
			flag = pingInvites
		}
		if err := r.ping(ctx, Server{id, addr}, flag); err != nil {
			return errdefs.Unavailable("cannot add node %s: the ping to %s failed: %w", id, addr, err)
		}
		// An offline recovery cannot know the address of its only member, which the new node needs.
		if alone {
			if err := r.UpdateAddresses(ctx); err != nil {
				return err
			}
		}
	}
	return r.lockMembers(ctx, func() error { return r.setAddress(ctx, Server{id, addr}) })
}

// awaitMembers waits until a membership change is applied locally.
func (r *Store) awaitMembers(ctx context.Context, change func() raft.Future) error {
	result := r.futures.watch(change)
	timeout := time.NewTimer(r.opt.Timeout)
	defer timeout.Stop()
	select {
	case err := <-result:
		if err = asNotLeader(err); err == nil || errors.Is(err, errNotLeader) {
			return err
		}
		return errdefs.Unavailable("raft rejected the membership change: %w", err)
	case <-timeout.C:
		return errdefs.Unavailable("no quorum committed the membership change within %v", r.opt.Timeout)
	case <-r.failed:
		return *r.failure.Load()
	case <-ctx.Done():
		return errdefs.Unavailable("the membership change was canceled: %w", ctx.Err())
	}
}

// stepDownWhenDiskFull transfers leadership whenever a write finds this node's disk full. It runs
// until Close.
func (r *Store) stepDownWhenDiskFull() {
	for {
		select {
		case <-r.diskFull:
			r.opt.Logger.Warn("this node's disk is full: transferring leadership", "dir", r.opt.Dir)
			r.TransferLeadership()
		case <-r.ctx.Done():
			return
		}
	}
}
