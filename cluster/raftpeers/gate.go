package raftpeers

import (
	"cmp"
	"errors"
	"slices"

	"nactor/cluster"
	"nactor/cluster/members"
)

// Gate tells the store where the other nodes are, and with which it may exchange messages. The store
// asks as soon as it opens, so Gate does not depend on it.
type Gate struct {
	Cluster  *cluster.Cluster
	Removals *members.Removals
	Replace  *Replacement // nil without --replace-node
}

// AddressOf returns a node's current raft address; addresses can change, but IDs cannot. A removed
// node is reported as unknown so that the store rejects its messages: it may be the leader of a
// pre-recovery cluster.
func (g Gate) AddressOf(id string) (string, bool) {
	if m := g.find(id); m != nil {
		return m.RaftAddr(), true
	}
	return "", false
}

// EndpointOf is like AddressOf, but returns the address to dial; see [cluster.Member.Endpoint].
func (g Gate) EndpointOf(id string) (string, bool) {
	if m := g.find(id); m != nil {
		return m.Endpoint(m.RaftPort), true
	}
	return "", false
}

func (g Gate) find(id string) *cluster.Member {
	gossip := g.Cluster.Membership()
	if gossip == nil || g.Removals.Has(id) {
		return nil
	}
	if m := gossip.Members().Find(id); m != nil && m.Status != cluster.Left {
		return m
	}
	return nil
}

// RelaysTo returns the endpoints of the nodes that may relay to the one at an endpoint, if that is alive.
func (g Gate) RelaysTo(endpoint string) (relays []string) {
	if !g.IsAlive(endpoint) {
		return nil
	}
	for _, m := range g.others() {
		if via := m.Endpoint(m.RaftPort); via != endpoint {
			relays = append(relays, via)
		}
	}
	return relays
}

// IsAlive reports whether another live node of this cluster has a raft endpoint.
func (g Gate) IsAlive(endpoint string) bool {
	return slices.ContainsFunc(g.others(), func(m *cluster.Member) bool { return m.Endpoint(m.RaftPort) == endpoint })
}

// others returns the other nodes of this cluster that gossip believes to be alive.
func (g Gate) others() []*cluster.Member {
	gossip := g.Cluster.Membership()
	if gossip == nil {
		return nil
	}
	self := gossip.Self().ID
	return slices.DeleteFunc(slices.Clone(gossip.Members().All()), func(m *cluster.Member) bool {
		return m.ID == self || !m.Present() || m.Status == cluster.Incompatible || g.Removals.Has(m.ID)
	})
}

// IsRemote reports whether a node is the last choice as a leader.
func (g Gate) IsRemote(id string) bool {
	m := g.find(id)
	return m != nil && m.Remote
}

// MayCampaign reports whether this node may ask for votes. Raft knows nodes by their ids, so a node
// that runs on a copy of the leader's home would be elected in its place.
func (g Gate) MayCampaign() bool {
	gossip := g.Cluster.Membership()
	return gossip != nil && !gossip.MayBeCopy()
}

// StoreOf returns the id of a node's store, if gossip says that it has this node's data, or else "".
func (g Gate) StoreOf(id string) string {
	if m := g.find(id); m != nil && m.Status != cluster.Incompatible {
		return m.Store
	}
	return ""
}

// CheckPeer returns an error if a node is incompatible and must not exchange raft messages with
// this one. Of the nodes that gossip has not reported, the store accepts only its members.
func (g Gate) CheckPeer(id string) error {
	if g.Replace.abandons(id) {
		return errors.New("it is a member of the cluster that this node has left")
	}
	gossip := g.Cluster.Membership()
	if gossip == nil {
		return nil
	}
	ms := gossip.Members()
	if other := ms.Find(id); other == nil || other.Status != cluster.Incompatible {
		return nil
	}
	return errors.New(cmp.Or(ms.Incompatibility(id), ms.Incompatibility(gossip.Self().ID)))
}
