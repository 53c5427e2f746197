package javanodes

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// When a Java node stops or starts, most services get a new owner. It has seen none of their
// heartbeats, and would delete live instances. The guard prevents that: it resends the instance
// lists, which resets their timeouts. Pausing the nodes would not work here, because Java needs its
// raft leader to change a switch, and that may be the node that has stopped.

const (
	// refreshInterval is how often lists are resent while a node disagrees about the members. It is
	// well below the heartbeat timeout.
	refreshInterval = 4 * time.Second
	// startupLease is how long a starting Java node keeps the instances that it has loaded. It
	// expires them even before it listens, when no heartbeat and no refresh can reach it.
	startupLease = 3 * time.Minute
	// abandonedPause is how long a node may stay paused in a complete, settled cluster. The upgrade
	// commands need at most a minute then, so whoever paused it has been killed.
	abandonedPause = 90 * time.Second
	// pauseCheckInterval is how often nodes are checked for an abandoned pause.
	pauseCheckInterval = 5 * time.Second
)

// Guard protects the Java nodes from membership changes that no command has prepared.
type Guard struct {
	*mixed.State

	Logger       *slog.Logger
	Client       *distro.Client
	Mirror       func() Mirror   // returns nil unless the Java nodes lead and the mirror is complete
	Probed       <-chan struct{} // receives after each round of probes
	Disconnected wake.Signal     // sent when a Java node may have exited
}

// Mirror is this node's copy of the Java nodes' ephemeral instances.
type Mirror interface{ Datums() distro.Datums }

// guardedNode is what the guard knows about a Java node.
type guardedNode struct {
	ring        distro.Ring // by which it last received heartbeats; nil if it has just started
	refreshedAt time.Time
	checkedAt   time.Time   // for a pause
	pausedSince time.Time   // zero unless it is paused in a settled cluster
	usesRaft    bool        // see [distro.Node.UsesRaftGroup]
	watched     atomic.Bool // watchExit is running
}

// Run protects the Java nodes after each round of probes, until ctx is done. Every Nactor node
// runs it, so that it needs no quorum.
func (g *Guard) Run(ctx context.Context) {
	nodes := map[string]*guardedNode{}
	var watchers sync.WaitGroup
	defer watchers.Wait()
	for {
		select {
		case <-g.Probed:
		case <-ctx.Done():
			return
		}
		peers := g.Peers()
		live := distro.NewRing(g.JavaNodes()...)
		settled := !slices.ContainsFunc(peers, func(p mixed.Peer) bool {
			return p.Kind != mixed.Nactor && (p.Kind != mixed.Java || !slices.Equal(p.Ring, live))
		})
		var wg sync.WaitGroup
		for _, peer := range peers {
			n := nodes[peer.Address]
			switch {
			case peer.Kind == mixed.Down:
				nodes[peer.Address] = &guardedNode{}
			case peer.Kind != mixed.Java || len(peer.Members) == 0:
			case n == nil: // it ran before this node did
				nodes[peer.Address] = &guardedNode{ring: peer.Ring}
			default:
				if !n.watched.Swap(true) {
					watchers.Go(func() { g.watchExit(ctx, peer.Address); n.watched.Store(false) })
				}
				wg.Go(func() {
					g.introduce(ctx, peer, n)
					g.refresh(ctx, peer, n, live)
					g.resumeIfAbandoned(ctx, peer, n, settled)
				})
			}
		}
		wg.Wait()
	}
}

// watchExit holds an idle connection to a Java node, and triggers a probe when it closes. So the
// guard usually learns of a crash before the other Java nodes do.
func (g *Guard) watchExit(ctx context.Context, address string) {
	conn, err := network.Of(ctx).Dial(ctx, address, mixed.ProbeTimeout)
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	connected := time.Now()
	_, _ = conn.Read(make([]byte, 1))
	if time.Since(connected) > mixed.ProbeInterval { // do not spin if it closes at once
		g.Disconnected.Send()
	}
}

// introduce reports the version of each member that a starting Java node does not know yet. Nactor
// nodes send no reports, and the node stores no persistent data until it knows all versions.
func (g *Guard) introduce(ctx context.Context, peer mixed.Peer, n *guardedNode) {
	if n.usesRaft || len(peer.UnknownVersions) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, mixed.ProbeTimeout)
	defer cancel()
	if g.Lead().Nactor() {
		// It would acknowledge persistent writes before the failback pauses it, and the failback would erase them.
		if s, err := g.Client.Node(peer.Address).Switches(ctx); err != nil || !distro.Paused(s) {
			return
		}
	}
	uses, err := g.Client.Node(peer.Address).UsesRaftGroup(ctx)
	n.usesRaft = uses
	if err != nil || uses || CheckLeader(ctx, peer.Address) != nil { // without a leader it would reject all clients
		return
	}
	if err := (&Cluster{Client: g.Client}).Introduce(ctx, peer.Address, peer.UnknownVersions); err != nil {
		g.Logger.Warn("cannot report the members to a Java node; retrying", "node", peer.Address, "err", err)
	}
}

// refresh resets the timeouts of the instances that a node may come to own, if its ring has changed
// or is about to.
func (g *Guard) refresh(ctx context.Context, peer mixed.Peer, n *guardedNode, live distro.Ring) {
	view := distro.Ring(peer.Ring)
	m := g.Mirror()
	switch {
	case !g.Lead().Java: // the failback sends all lists
		n.ring = view
		return
	case slices.Equal(view, live) && slices.Equal(view, n.ring), m == nil:
		return
	}
	interval := refreshInterval
	if slices.Equal(view, live) { // the change is complete, so a recent refresh has covered it
		interval *= 2
	}
	if time.Since(n.refreshedAt) >= interval {
		ctx, cancel := context.WithTimeout(ctx, refreshInterval)
		defer cancel()
		node := g.Client.Node(peer.Address)
		switches, err := node.Switches(ctx)
		if err == nil && !distro.Paused(switches) { // otherwise an upgrade command is in charge
			if time.Since(n.refreshedAt) > time.Minute {
				g.Logger.Info("the Java nodes have changed: resetting heartbeat timeouts", "node", peer.Address)
			}
			err = resend(ctx, node, notOwned(m, n.ring, peer.Address), view)
		}
		if err != nil {
			g.Logger.Warn("cannot reset heartbeat timeouts on a Java node; retrying", "node", peer.Address, "err", err)
			return
		}
		n.refreshedAt = time.Now()
	}
	n.ring = view
}

// resend sends lists to a node. For the services that it already owns in its ring, it sends the
// node's own lists instead, which may be newer.
func resend(ctx context.Context, node *distro.Node, lists distro.Datums, ring distro.Ring) error {
	owned := slices.DeleteFunc(slices.Collect(maps.Keys(lists)), func(k naming.Key) bool { return ring.Owner(k) != node.Address })
	if len(owned) > 0 {
		own, err := node.Datum(ctx, owned...)
		if err != nil {
			return err
		}
		maps.Copy(lists, own)
	}
	return node.Send(ctx, lists)
}

// notOwned returns the lists of the services that a node does not own. The others must not be
// overwritten, because the node's own are newer.
func notOwned(m Mirror, ring distro.Ring, address string) distro.Datums {
	lists := m.Datums()
	maps.DeleteFunc(lists, func(k naming.Key, _ []distro.Instance) bool { return ring.Owner(k) == address })
	return lists
}

// Leased dates the heartbeats in lists ahead. The next heartbeat or refresh ends the lease.
func Leased(lists distro.Datums) distro.Datums {
	return lists.WithLastBeat(time.Now().Add(startupLease).UnixMilli())
}

// PrepareForJava prepares the Java nodes for one that may start in place of this stopping node. That one loads
// their lists, and no Nactor node may be left to guard them. nactor upgrade return protects offline instances itself.
func (g *Guard) PrepareForJava(ctx context.Context, byCommand bool) error {
	m := g.Mirror()
	if m == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, refreshInterval)
	defer cancel()
	var errs []error
	for _, peer := range g.Peers() {
		if peer.Kind == mixed.Java && len(peer.Members) > 0 {
			lists := notOwned(m, peer.Ring, peer.Address)
			maps.DeleteFunc(lists, func(_ naming.Key, list []distro.Instance) bool { return byCommand && isOffline(list) })
			errs = append(errs, g.Client.Node(peer.Address).Put(ctx, Leased(lists)))
		}
	}
	return errors.Join(errs...)
}

// resumeIfAbandoned resumes a node that a killed upgrade command or Nactor node has left paused.
func (g *Guard) resumeIfAbandoned(ctx context.Context, peer mixed.Peer, n *guardedNode, settled bool) {
	if !settled || !g.Lead().Java {
		n.pausedSince = time.Time{}
	}
	if !g.Lead().Java || time.Since(n.checkedAt) < pauseCheckInterval {
		return
	}
	n.checkedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, mixed.ProbeTimeout)
	defer cancel()
	node := g.Client.Node(peer.Address)
	switches, err := node.Switches(ctx)
	switch {
	case err != nil:
	case g.Client.AwaitsLead(switches):
		resumeAwaiting(ctx, g.Client, g.JavaNodes(), g.Logger)
	case !settled || !distro.Paused(switches) || node.CheckServing(ctx) != nil: // a node that rejects clients still lacks data
		n.pausedSince = time.Time{}
	case n.pausedSince.IsZero():
		n.pausedSince = time.Now()
	case time.Since(n.pausedSince) > abandonedPause:
		_, err := node.Resume(ctx)
		g.Logger.Warn("resuming a Java node that an interrupted upgrade command left paused", "node", peer.Address, "err", err)
	}
}
