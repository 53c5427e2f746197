package raftpeers

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"nactor/cluster"
	"nactor/internal/errdefs"
	"nactor/internal/sys/wake"
	"nactor/persistence/quorum"
)

// A machine with several addresses can lose its home, and return under another of them. Its
// predecessor would stay a dead voter beside it, and the next failure would cost the quorum. Only the
// raft configuration shows that, so the node checks it once it has caught up, before it first serves.

// MoveError means that the node must start again at the address of its predecessor.
type MoveError struct{ To netip.Addr }

func (e *MoveError) Error() string {
	return "the cluster knows this machine as " + e.To.String() + ", so this node takes over that address"
}

// ErrAmbiguousAddress means that the node has several predecessors.
var ErrAmbiguousAddress = errors.New("this machine has the addresses of several members that are down")

// predecessor is a voter that does not respond, and whose raft port this node has opened.
type predecessor struct {
	id string
	ip netip.Addr
}

const (
	removeTimeout = 5 * time.Second
	giveUpTimeout = 20 * time.Second
)

// ReplacePredecessor removes this node's predecessor from the voters, and returns what that waits for.
// Unless the settings name the node's address, it then fails with a [MoveError].
func (rp *Manager) ReplacePredecessor(ctx context.Context) (waitsFor string, err error) {
	if rp.NotReadyReason() != "" { // it starts without a quorum, and its voters may be outdated
		return "", nil
	}
	found := rp.predecessors(ctx)
	choices := rp.cfg.Settings.IPChoices
	switch {
	case len(found) == 1:
		ctx, cancel := context.WithTimeout(ctx, removeTimeout)
		defer cancel()
		old := found[0]
		rp.cfg.Logs.Main.Info("removing the voter that this machine was before", "id", old.id, "ip", old.ip)
		if err := rp.raft.Remove(ctx, old.id); err != nil {
			return fmt.Sprintf("replacing the former node at %s: %v", old.ip, err), nil
		}
		if slices.Contains(choices, old.ip) {
			return "", &MoveError{old.ip}
		}
	case len(found) > 1 && len(choices) > 0:
		if err := rp.giveUpVote(ctx); err != nil {
			rp.cfg.Logs.Main.Warn("this node may count toward the quorum until it runs again", "err", err)
		}
		return "", fmt.Errorf("%w, %s and %s: set nacos.inetutils.ip-address to the one that this node replaces",
			ErrAmbiguousAddress, found[0].ip, found[1].ip)
	}
	return "", nil
}

// giveUpVote removes this node from the voters with retries: two of them are down already, so one
// more dead voter can cost the quorum.
func (rp *Manager) giveUpVote(ctx context.Context) error {
	rp.dir.Gossip().Announce(func(self *cluster.Member) { self.State = cluster.Leaving })
	ctx, cancel := context.WithTimeout(ctx, giveUpTimeout)
	defer cancel()
	for {
		if err := rp.raft.Leave(ctx); err == nil || wake.Sleep(ctx, reconcileInterval) != nil {
			return err
		}
	}
}

func (rp *Manager) predecessors(ctx context.Context) (found []predecessor) {
	cfg := rp.cfg.Settings
	var voters []quorum.Server
	switch {
	case rp.startedEmpty: // the leader drops a voter that has left as soon as it has added another
		voters = rp.raft.PeersAtJoin()
	case len(cfg.IPChoices) > 0: // its first start may have ended before it had chosen
		voters = rp.raft.Peers()
	}
	for _, v := range voters {
		if m := rp.dir.Members().Find(v.ID); m != nil {
			v.Addr = m.RaftAddr() // it may have moved
		}
		addr, err := netip.ParseAddrPort(v.Addr)
		if err != nil || v.ID == rp.dir.ID || addr.Addr().String() == cfg.IP { // the leader handles an equal address
			continue
		}
		if int(addr.Port()) != cfg.RaftPort() || !cfg.ListensAt(addr.Addr()) {
			continue
		}
		// A virtual IP can be local, and still lead to another machine.
		err = rp.raft.CheckRemovable(ctx, v.ID)
		if responds := err != nil && errdefs.KindOf(err) == errdefs.KindInvalid; !responds {
			found = append(found, predecessor{v.ID, addr.Addr()})
		}
	}
	return found
}
