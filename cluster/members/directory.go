package members

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"

	"nactor/cluster"
	"nactor/internal/mixed"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
	"nactor/internal/sys/network"
	"nactor/persistence"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

// Directory answers questions about the members, from what gossip, raft and the member list say. It
// has no state of its own. Methods that say nothing of a standalone server need a node that has
// joined a cluster.
type Directory struct {
	Logger   *slog.Logger
	ID       string // of this node
	Addr     string // its HTTP address
	Network  network.Network
	List     *List
	Removals *Removals
	Cluster  *cluster.Cluster
	Java     *mixed.View
	Store    persistence.Store
	Raft     *quorum.Store // same as Store; nil if standalone
}

// Clustered reports whether this node runs in cluster mode.
func (d *Directory) Clustered() bool { return d.Raft != nil }

// Gossip returns the gossip membership, or nil if this node is standalone or has not joined yet.
func (d *Directory) Gossip() *cluster.Membership { return d.Cluster.Membership() }

// Members returns the current gossip view.
func (d *Directory) Members() *cluster.Members { return d.Gossip().Members() }

// others returns the IDs of the other nodes that match. A standalone server has none.
func (d *Directory) others(match func(*cluster.Member) bool) (ids []string) {
	if d.Gossip() == nil {
		return nil
	}
	for _, m := range d.Members().All() {
		if m.ID != d.ID && match(m) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// LivePeers returns the IDs of the other nodes that are up. A standalone server has none.
func (d *Directory) LivePeers() []string { return d.others((*cluster.Member).Up) }

// OtherOwners returns the IDs of the other nodes that own services, or would if they were not remote.
func (d *Directory) OtherOwners() []string {
	return d.others((*cluster.Member).Serving)
}

// AwaitedPeers returns the IDs of the other nodes that config writes wait for.
func (d *Directory) AwaitedPeers() []string {
	return d.others(func(m *cluster.Member) bool {
		return m.Serving() && !d.Members().Standby(m)
	})
}

// HasSuccessors reports whether another node that is not leaving could take over this node's
// services.
func (d *Directory) HasSuccessors() bool {
	return len(d.others(func(m *cluster.Member) bool {
		return m.State != cluster.Leaving && (m.Up() || m.Status == cluster.Suspect)
	})) > 0
}

// AnyOtherHasLeader reports whether another ready node is in contact with the raft leader.
func (d *Directory) AnyOtherHasLeader() bool {
	return len(d.others(func(m *cluster.Member) bool {
		return m.Present() && m.Status != cluster.Incompatible && m.State == cluster.Ready && m.Stall != nodestate.NoLeader
	})) > 0
}

// Advise appends the way to regain a quorum to a problem, if no node is known to have one.
func (d *Directory) Advise(problem string) string {
	if problem == "" || !d.Raft.LacksQuorum() || d.AnyOtherHasLeader() {
		return problem
	}
	return problem + ". " + nodestate.QuorumAdvice
}

// RingIsEmpty reports whether no node owns services.
func (d *Directory) RingIsEmpty() bool { return len(d.Members().Ring().Owners()) == 0 }

// AnyOtherInRing reports whether another node has a share of the services.
func (d *Directory) AnyOtherInRing() bool {
	return slices.ContainsFunc(d.Members().Ring().Owners(), func(id string) bool { return id != d.ID })
}

// Owners returns the sorted IDs of the nodes that own services. For a standalone server, that is its
// own. Do not modify.
func (d *Directory) Owners() []string {
	if !d.Clustered() {
		return []string{d.ID}
	}
	return d.Members().Ring().Owners()
}

// Seeds returns the nodes to join. They include the raft voters: nodes that have no member list
// find each other that way after a restart without the node that they once joined.
func (d *Directory) Seeds() (out []cluster.Seed) {
	peers := d.List.toJoin()
	for _, v := range d.Raft.Peers() {
		if p, ok := peerAt(v.Addr); ok && v.ID != d.ID && !d.Removals.Has(v.ID) {
			peers = append(peers, p)
		}
	}
	for _, p := range unique(peers) {
		if d.Java.PeerAt(p.String()) == nil {
			out = append(out, d.List.seed(p))
		}
	}
	return out
}

// Tunneled reports whether gossip streams to a process take its raft port.
func (d *Directory) Tunneled(process string) bool {
	return d.Gossip() != nil && slices.ContainsFunc(d.Members().All(), func(m *cluster.Member) bool {
		return m.Process == process && m.Tunneled
	})
}

// Missing returns the configured members at whose address neither a Nactor nor a Java node is up.
func (d *Directory) Missing() []string {
	ms := d.Members()
	return addresses(slices.DeleteFunc(d.List.toJoin(), func(p settings.Peer) bool {
		m := ms.At(p.String())
		byAnotherName := slices.Contains(d.List.cfg.Join, p) && ms.Reached(d.List.seed(p))
		return m != nil && m.Up() || byAnotherName || d.Java.PeerAt(p.String()) != nil
	}))
}

// Unoccupied returns the listed addresses of other nodes at which no Nactor node is up.
func (d *Directory) Unoccupied() []string {
	ms := d.Members()
	return slices.DeleteFunc(d.List.Addresses(), func(addr string) bool {
		m := ms.At(addr)
		return addr == d.Addr || m != nil && m.Up()
	})
}

// VoterIDs returns the IDs of the raft voters.
func (d *Directory) VoterIDs() (ids []string) {
	for _, v := range d.Raft.Peers() {
		ids = append(ids, v.ID)
	}
	return ids
}

// Lineage returns what tells the nodes of this node's store from others.
func (d *Directory) Lineage() *cluster.Lineage {
	return &cluster.Lineage{
		Store: d.Raft.StoreID(), Knows: d.Raft.Knows, Single: len(d.Raft.Peers()) == 1, IsSeed: d.isSeed,
	}
}

// isSeed reports whether this node was told to join an address that none of its voters has. Another
// store's node at a voter's address has merely inherited it, as pods do.
func (d *Directory) isSeed(addr string) bool {
	return d.List.isSeed(addr) && !slices.ContainsFunc(d.Raft.Peers(), func(v quorum.Server) bool {
		return d.List.HTTPAddr(v.Addr) == addr && d.Raft.Knows(v.ID)
	})
}

// ClusterID returns this node's [cluster.Member.Cluster].
func (d *Directory) ClusterID() string {
	if !d.Raft.EverHadLeader() {
		return ""
	}
	id, _, err := d.Raft.Document(voters.ClusterDocument)
	if err != nil {
		d.Logger.Error("cannot read the cluster id", "err", err)
		return ""
	}
	return cmp.Or(string(id), cluster.OriginalCluster)
}

// Problem describes what is wrong with a member: why it is incompatible, or why its store is
// degraded. It returns "" if nothing is.
func (d *Directory) Problem(ms *cluster.Members, m *cluster.Member) string {
	store := m.Problem()
	if m.ID == d.ID && (m.Stall == nodestate.Full || m.Stall == nodestate.FullAndBehind) { // otherwise the disk may hang
		if err := d.Store.Writable(); err != nil {
			store = m.Addr() + ": " + err.Error() // gossip has no room for the reason
		}
	}
	if m.State == cluster.Joining || ms.Strayed(m) {
		store = cmp.Or(store, d.OtherStorage(ms, m))
	}
	return cmp.Or(ms.Incompatibility(m.ID), store)
}

// IDOf returns the ID of the node at addr, or "". A standalone server accepts a part of its address.
func (d *Directory) IDOf(addr string) string {
	if d.Gossip() == nil {
		if strings.Contains(d.Addr, addr) {
			return d.ID
		}
		return ""
	}
	if m := d.Members().At(addr); m != nil {
		return m.ID
	}
	return ""
}

// AddrOf returns the HTTP address of the node with an ID, or the ID if the node is unknown. A
// standalone server returns its own.
func (d *Directory) AddrOf(id string) string {
	if d.Gossip() == nil {
		return d.Addr
	}
	if m := d.Members().Find(id); m != nil {
		return m.Addr()
	}
	return id
}
