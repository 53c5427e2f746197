package javanodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/sys/wake"
)

// raftRetryInterval is the delay between changes to a raft group, which rejects a change while
// another is in progress.
const raftRetryInterval = 500 * time.Millisecond

// ErrNoLeader means that a raft group has no quorum. Writes to it are lost.
var ErrNoLeader = errors.New("no quorum in raft group")

// raftGroup is a raft group as its members see it.
type raftGroup struct {
	leader string   // raft address
	nodes  []string // nodes that have started the group
}

func raftAddr(address string) string { return distro.MemberAt(address).RaftAddress() }

// raftGroups queries nodes for their raft groups and each group's leader. It fails if a node does
// not respond or a group has no leader.
func raftGroups(ctx context.Context, nodes []string) (map[string]*raftGroup, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout) // connections to a powered-off host hang
	defer cancel()
	groups := map[string]*raftGroup{}
	var mu sync.Mutex
	err := parallel(nodes, func(_ int, node string) error {
		for _, name := range distro.RaftGroups {
			leader, started, err := distro.RaftLeader(ctx, raftAddr(node), name)
			if err != nil {
				return err
			}
			if !started {
				continue
			}
			mu.Lock()
			if groups[name] == nil {
				groups[name] = &raftGroup{}
			}
			g := groups[name]
			g.nodes = append(g.nodes, node)
			if g.leader == "" || leader == raftAddr(node) { // trust a node that claims to lead: others may be stale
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
		return nil, fmt.Errorf("none of %s is a member of raft group %s", strings.Join(nodes, ", "), distro.PersistentGroup)
	}
	for name, g := range groups {
		if g.leader == "" {
			return nil, fmt.Errorf("%w %s", ErrNoLeader, name)
		}
	}
	return groups, nil
}

// CheckLeader returns an error unless a node knows a leader for each of its raft groups.
func CheckLeader(ctx context.Context, address string) error {
	_, err := raftGroups(ctx, []string{address})
	return err
}

// WithLeader calls try with the raft address of the leader of the persistent services, until it
// succeeds or ctx is done. Any of the nodes may be down.
func (c *Cluster) WithLeader(ctx context.Context, action string, try func(leader string) error) error {
	return retry(ctx, action, func() error {
		err := fmt.Errorf("%w %s", ErrNoLeader, distro.PersistentGroup)
		for _, node := range c.Nodes {
			ask, cancel := context.WithTimeout(ctx, 2*time.Second)
			leader, _, askErr := distro.RaftLeader(ask, raftAddr(node), distro.PersistentGroup)
			cancel()
			if leader != "" {
				return try(leader)
			}
			err = errors.Join(err, askErr)
		}
		return err
	})
}

// retry calls try until it succeeds or ctx is done. The error is prefixed with action.
func retry(ctx context.Context, action string, try func() error) error {
	if err := wake.Retry(ctx, raftRetryInterval, try); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	return nil
}

// JoinRaft adds a running node to each of the other nodes' raft groups that it has failed to join
// by itself. It returns once the node is in all of them.
func (c *Cluster) JoinRaft(ctx context.Context, address string) error {
	others := c.without(address)
	if len(others) == 0 {
		return nil // it forms its own groups
	}
	return retry(ctx, "add "+address+" to the raft groups", func() error {
		groups, err := raftGroups(ctx, others)
		if err != nil {
			return err
		}
		for name, group := range groups {
			if _, err := group.ensurePeer(ctx, name, address); err != nil {
				return err
			}
		}
		return nil
	})
}

// ensurePeer adds a node to the group unless it is a member, and returns the members.
func (g *raftGroup) ensurePeer(ctx context.Context, name, address string) ([]string, error) {
	peers, err := distro.RaftPeers(ctx, g.leader, name)
	if err != nil || slices.Contains(peers, raftAddr(address)) {
		return peers, err
	}
	return append(peers, raftAddr(address)), distro.AddRaftPeer(ctx, g.leader, name, raftAddr(address))
}

// CheckJoined returns an error unless a node is a full member of the cluster: it lists all Java
// nodes, serves clients, and belongs to its raft groups, all of which have leaders.
func (c *Cluster) CheckJoined(ctx context.Context, address string) error {
	node := c.Client.Node(address)
	listed, err := node.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, other := range c.Nodes {
		if _, err := findMember(listed, other); err != nil {
			return fmt.Errorf("it does not list %s", other)
		}
	}
	if err := node.CheckServing(ctx); err != nil {
		return fmt.Errorf("it does not serve clients: %w", err)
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
		if !slices.Contains(peers, raftAddr(address)) {
			return fmt.Errorf("it is not a member of raft group %s", name)
		}
	}
	return nil
}

// CheckQuorumWithout returns an error if a raft group has no leader, or needs the vote of the Nactor
// node at address because too few of its other peers are among the running nodes.
func (c *Cluster) CheckQuorumWithout(ctx context.Context, address string, running []string) error {
	var groups map[string]*raftGroup
	if err := retry(ctx, "the Java nodes cannot store data: start the members that are down", func() (err error) {
		groups, err = raftGroups(ctx, c.Nodes)
		return err
	}); err != nil {
		return err
	}
	for name, group := range groups {
		peers, err := distro.RaftPeers(ctx, group.leader, name)
		if err != nil {
			return err
		}
		down := slices.DeleteFunc(slices.Clone(peers), func(p string) bool {
			return p == raftAddr(address) || slices.ContainsFunc(running, func(node string) bool { return raftAddr(node) == p })
		})
		// With no other peer down, waiting would not help.
		if len(down) > 0 && slices.Contains(peers, raftAddr(address)) && 2*(len(down)+1) >= len(peers) {
			return fmt.Errorf("raft group %s of the Java nodes needs its vote, because the node at %s (raft port) does not serve: "+
				"start that one, and wait until nactor upgrade status shows it as alive", name, strings.Join(down, ", "))
		}
	}
	return nil
}

// LeaveRaft removes the node at address, and any dead nodes, from all raft groups, so that one of
// the remaining nodes leads each. It takes a few seconds.
func (c *Cluster) LeaveRaft(ctx context.Context, address string) error {
	return c.shrinkRaft(ctx, address, false)
}

// PrepareLeave does the slow part of [Cluster.LeaveRaft]: it removes dead nodes. The node itself stays
// a member, and the leader if it is: a former leader fails persistent writes for several seconds.
func (c *Cluster) PrepareLeave(ctx context.Context, address string) error {
	return c.shrinkRaft(ctx, address, true)
}

func (c *Cluster) shrinkRaft(ctx context.Context, address string, keep bool) error {
	remaining := c.without(address)
	if len(remaining) == 0 {
		return nil // the last node remains its own leader
	}
	return retry(ctx, "hand the raft groups over to "+strings.Join(remaining, ", "), func() error {
		err := errChanged
		for errors.Is(err, errChanged) && ctx.Err() == nil {
			err = leaveRaft(ctx, remaining, raftAddr(address), keep)
		}
		return err
	})
}

// transferTime is how long a new leader usually takes to be elected.
const transferTime = 150 * time.Millisecond

// errChanged means that a member was removed or the leader changed, and the next change can follow at once.
var errChanged = errors.New("a raft group is still changing")

// leaveRaft makes one membership or leader change. It returns an error as long as more are needed.
// The member last is removed after all others, unless keepLast is set.
func leaveRaft(ctx context.Context, remaining []string, last string, keepLast bool) error {
	groups, err := raftGroups(ctx, remaining)
	if err != nil {
		return err
	}
	for name, group := range groups {
		var leaving, staying, notStarted []string // notStarted: remaining nodes that lack this group
		for _, node := range remaining {
			if !slices.Contains(group.nodes, node) {
				notStarted = append(notStarted, raftAddr(node))
				continue
			}
			staying = append(staying, raftAddr(node))
			leaving, err = group.ensurePeer(ctx, name, node)
			if err != nil { // it may be needed for the quorum
				return err
			}
		}
		leaving = slices.DeleteFunc(leaving, func(p string) bool { return slices.Contains(staying, p) })
		if len(leaving) == 0 {
			continue
		}
		peer := leaving[0]
		if i := slices.IndexFunc(leaving, func(p string) bool { return slices.Contains(notStarted, p) }); i >= 0 {
			peer = leaving[i] // remove it first: it does not contribute to the quorum
		} else if i := slices.IndexFunc(leaving, func(p string) bool { return p != last }); i >= 0 {
			peer = leaving[i] // likewise a dead node
		}
		if peer == last && keepLast {
			continue
		}
		if peer == group.leader {
			if err := distro.TransferRaftLeader(ctx, group.leader, name, staying[0]); err != nil {
				return err
			}
			return cmp.Or(wake.Sleep(ctx, transferTime), errChanged)
		}
		if err := distro.RemoveRaftPeer(ctx, group.leader, name, peer); err != nil {
			return err
		}
		return errChanged
	}
	return nil
}
