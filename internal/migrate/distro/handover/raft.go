package handover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/migrate/distro"
)

// raftPause lies between two changes of a raft group: it refuses one while it is busy with another.
const raftPause = 500 * time.Millisecond

// ErrNoLeader says that too few members of a raft group live. What is written to it then is lost.
var ErrNoLeader = errors.New("too few members live of the raft group")

// raftGroup is a raft group as the nodes in it see it.
type raftGroup struct {
	leader string   // its raft address
	nodes  []string // who has started it
}

func raftOf(address string) string { return distro.MemberAt(address).RaftAddress() }

// raftGroups asks nodes which raft groups they have, and who leads these. It is an error when one of them does not
// answer, or a group has no leader.
func raftGroups(ctx context.Context, nodes []string) (map[string]*raftGroup, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*askTime) // a machine that is off refuses nothing
	defer cancel()
	groups := map[string]*raftGroup{}
	var mu sync.Mutex
	err := atOnce(nodes, func(_ int, node string) error {
		for _, name := range distro.RaftGroups {
			leader, knows, err := distro.RaftLeader(ctx, raftOf(node), name)
			if err != nil {
				return err
			}
			if !knows {
				continue
			}
			mu.Lock()
			if groups[name] == nil {
				groups[name] = &raftGroup{}
			}
			g := groups[name]
			g.nodes = append(g.nodes, node)
			if g.leader == "" || leader == raftOf(node) { // others may not have heard of a new one
				g.leader = leader
			}
			mu.Unlock()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if groups[distro.PersistentGroup] == nil {
		return nil, fmt.Errorf("none of %s takes part in the raft group %s", strings.Join(nodes, ", "), distro.PersistentGroup)
	}
	for name, g := range groups {
		if g.leader == "" {
			return nil, fmt.Errorf("%w %s", ErrNoLeader, name)
		}
	}
	return groups, nil
}

// again tries something until it succeeds. what says what was attempted.
func again(ctx context.Context, what string, try func() error) error {
	var reason error
	for {
		err := try()
		if err == nil {
			return nil
		}
		if reason == nil || ctx.Err() == nil { // else it says only that the time is up
			reason = err
		}
		select {
		case <-time.After(raftPause):
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, reason)
		}
	}
}

// JoinRaft makes a node that has started a member of the raft groups of the others, where it has not
// managed so by itself. It returns when it is in all of them.
func (c *Cluster) JoinRaft(ctx context.Context, address string) error {
	others := c.without(address)
	if len(others) == 0 {
		return nil // it is a group of its own
	}
	return again(ctx, "bring "+address+" into the raft groups", func() error {
		groups, err := raftGroups(ctx, others)
		if err != nil {
			return err
		}
		for name, group := range groups {
			if _, err := group.with(ctx, name, address); err != nil {
				return err
			}
		}
		return nil
	})
}

// with returns the members of a group after it has made a node one of them.
func (g *raftGroup) with(ctx context.Context, name, address string) ([]string, error) {
	peers, err := distro.RaftPeers(ctx, g.leader, name)
	if err != nil || slices.Contains(peers, raftOf(address)) {
		return peers, err
	}
	return append(peers, raftOf(address)), distro.AddRaftPeer(ctx, g.leader, name, raftOf(address))
}

// Complete is an error unless a node has its full part among the Java nodes: it lists all of them, answers clients, and is a
// member of its raft groups, which have leaders.
func (c *Cluster) Complete(ctx context.Context, address string) error {
	node := c.Client.Node(address)
	listed, err := node.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, other := range c.Nodes {
		if _, err := find(listed, other); err != nil {
			return fmt.Errorf("it does not know of %s", other)
		}
	}
	if err := node.Serves(ctx); err != nil {
		return fmt.Errorf("it does not answer clients: %w", err)
	}
	groups, err := raftGroups(ctx, []string{address})
	if err != nil {
		return err
	}
	for name, group := range groups {
		peers, err := distro.RaftPeers(ctx, group.leader, name)
		if err != nil {
			return err
		}
		if !slices.Contains(peers, raftOf(address)) {
			return fmt.Errorf("it is no member of the raft group %s", name)
		}
	}
	return nil
}

// LeaveRaft leaves the raft groups to the other living nodes: one of them leads each, and neither the
// node at address nor a dead one is a member any more. It takes some seconds.
func (c *Cluster) LeaveRaft(ctx context.Context, address string) error {
	stay := c.without(address)
	if len(stay) == 0 {
		return nil // the last one stays the leader of itself
	}
	return again(ctx, "leave the raft groups to "+strings.Join(stay, ", "), func() error { return leaveRaft(ctx, stay, raftOf(address)) })
}

// leaveRaft makes one attempt. It is an error while there is more to do.
func leaveRaft(ctx context.Context, stay []string, last string) error {
	groups, err := raftGroups(ctx, stay)
	if err != nil {
		return err
	}
	for name, group := range groups {
		var leaving, staying, gone []string // gone: who stays, but not in this group
		for _, node := range stay {
			if !slices.Contains(group.nodes, node) {
				gone = append(gone, raftOf(node))
				continue
			}
			staying = append(staying, raftOf(node))
			if leaving, err = group.with(ctx, name, node); err != nil { // without it, too few might be left
				return err
			}
		}
		leaving = slices.DeleteFunc(leaving, func(p string) bool { return slices.Contains(staying, p) })
		if len(leaving) == 0 {
			continue
		}
		peer := leaving[0]
		if i := slices.IndexFunc(leaving, func(p string) bool { return slices.Contains(gone, p) }); i >= 0 {
			peer = leaving[i] // first: it does not help to make up a majority
		} else if i := slices.IndexFunc(leaving, func(p string) bool { return p != last }); i >= 0 {
			peer = leaving[i] // nor does a dead one
		}
		if peer == group.leader {
			if err := distro.TransferRaftLeader(ctx, group.leader, name, staying[0]); err != nil {
				return err
			}
			return fmt.Errorf("%s is taking over the lead of group %s", staying[0], name)
		}
		if err := distro.RemoveRaftPeer(ctx, group.leader, name, peer); err != nil {
			return err
		}
		return fmt.Errorf("%s is leaving group %s", peer, name)
	}
	return nil
}
