package backend

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/cluster"
	"nactor/cluster/members"
	"nactor/cluster/raftpeers"
	"nactor/http"
	"nactor/internal/errdefs"
	"nactor/internal/mixed"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
	"nactor/internal/sys/ipaddr"
)

// Members implements [http.Members].
type Members struct {
	Directory *members.Directory
	State     *nodestate.Tracker
	Peers     *raftpeers.Manager // nil if standalone
	Version   string             // the Nacos version that this node reports
	Release   string             // its Nactor version
	RoundTrip func(id string) time.Duration
}

// Status implements [http.Members].
func (b *Members) Status() nodestate.Status { return b.State.Status() }

// Self implements [http.Members].
func (b *Members) Self() http.Member {
	if gossip := b.Directory.Gossip(); gossip != nil {
		return b.describe(gossip.Members(), gossip.Self())
	}
	self := memberAt(b.Directory.Addr, nodestate.Up)
	self.Version, self.Release = b.Version, b.Release
	self.RaftPort = self.Port - raftPortOffset
	self.LastRefresh = time.Now()
	self.GRPC = !switchover.Is1X(b.Version)
	if err := b.Directory.Store.Writable(); err != nil {
		self.Problem = err.Error()
	}
	return self
}

// Members implements [http.Members]. It returns the nodes seen in gossip that have not left, the
// configured members and the raft voters, except those that were removed permanently.
func (b *Members) Members() []http.Member {
	dir := b.Directory
	if dir.Gossip() == nil {
		return []http.Member{b.Self()}
	}
	var out []http.Member
	added := map[string]bool{}
	add := func(m http.Member) {
		if m.IP != "" && !added[m.Address()] {
			out = append(out, m)
			added[m.Address()] = true
		}
	}
	for _, addr := range dir.List.Addresses() {
		if version := dir.Java.LaterNacosAt(addr); version != "" {
			add(laterNacosMember(addr, version))
		}
	}
	ms, voters := dir.Members(), dir.VoterIDs()
	// Live nodes first: they hide a dead node with the same address.
	for _, status := range []cluster.Status{cluster.Alive, cluster.Incompatible, cluster.Suspect, cluster.Failed, cluster.Left} {
		for _, m := range ms.All() {
			expected := dir.List.Has(m.Addr()) || slices.Contains(voters, m.ID)
			gone := dir.Removals.Has(m.ID) || m.Status == cluster.Left && !expected
			if m.Status == status && !gone {
				add(b.describe(ms, m))
			}
		}
	}
	// A removed node stays listed until another has taken its place: in a rollback, Java is about to start there.
	replaced := len(out) >= len(dir.List.Addresses())
	for _, addr := range dir.List.Addresses() {
		if peer := dir.Java.PeerAt(addr); peer != nil {
			add(javaMember(peer))
		}
		m := memberAt(addr, nodestate.Down)
		removed := dir.Removals.All().HasAddress(addr) && !dir.Java.Reused(addr)
		m.Removed = removed && !b.hasVoterAt(addr) // a successor may be down too
		if !replaced || !removed {
			add(m)
		}
	}
	for _, v := range dir.Raft.Peers() {
		if ms.Find(v.ID) == nil && !dir.Removals.Has(v.ID) {
			add(memberAt(dir.List.HTTPAddr(v.Addr), nodestate.Down))
		}
	}
	return out
}

func (b *Members) hasVoterAt(addr string) bool {
	dir := b.Directory
	for _, v := range dir.Raft.Peers() {
		if !dir.Removals.Has(v.ID) && dir.List.HTTPAddr(v.Addr) == addr {
			return true
		}
	}
	return false
}

// Store implements [http.Members].
func (b *Members) Store() http.StoreState {
	if !b.Directory.Clustered() {
		return http.StoreState{Role: "LEADER", Leader: b.Directory.Addr}
	}
	st := b.Directory.Raft.Status()
	return http.StoreState{Role: strings.ToUpper(st.State), Leader: b.Directory.AddrOf(st.Leader.ID), Term: st.Term}
}

// RemoveMembers implements [http.Members].
func (b *Members) RemoveMembers(ctx context.Context, names []string) error {
	if !b.Directory.Clustered() {
		return errdefs.Invalid("a standalone server has no other members to remove")
	}
	return b.Peers.Remove(ctx, names)
}

// TransferLeader implements [http.Members].
func (b *Members) TransferLeader(ctx context.Context, name string) error {
	if b.Directory.Clustered() {
		return b.Peers.TransferLeader(ctx, name)
	}
	self := b.Self()
	if ipaddr.SameHostPort(name, self.Address()) || ipaddr.SameHostPort(name, ipaddr.JoinHostPort(self.IP, self.RaftPort)) {
		return nil
	}
	return errdefs.Invalid("a standalone server has no other node to transfer leadership to")
}

// Address returns the address of the node with an ID, or "" if it is unknown.
func (b *Members) Address(id string) string {
	if addr := b.Directory.AddrOf(id); addr != id {
		return addr
	}
	return ""
}

// raftPortOffset is how far Nacos's raft port is below its HTTP port.
const raftPortOffset = 1000

// raftGroups are the names of Nacos 2.0's naming raft groups. Nactor reports its single group under
// each of them.
var raftGroups = []string{
	"naming_instance_metadata", "naming_persistent_service", "naming_persistent_service_v2", "naming_service_metadata",
}

// describe converts a member, and adds its problem and the raft state as this node knows them.
func (b *Members) describe(ms *cluster.Members, of *cluster.Member) http.Member {
	m, raft := nactorMember(of), b.Directory.Raft
	m.Problem = b.Directory.Problem(ms, of)
	m.RoundTrip = b.RoundTrip(of.ID)
	m.Stale = ms.ServesStale(of)
	switch {
	case of.Status == cluster.Left:
		m.Problem = b.Peers.Stays(of)
	case of.ID == b.Directory.ID && !raft.EverHadLeader() && m.Problem == "":
		m.Problem = of.Addr() + ": " + b.Peers.NotReadyReason()
	case of.ID == b.Directory.ID:
		m.Problem = b.Directory.Advise(m.Problem)
	}
	leader, ok := raft.Leader()
	if !ok || m.State == nodestate.Down || of.Stall == nodestate.NoLeader {
		return m
	}
	g := http.RaftGroup{Leader: leader.Addr, Term: int64(raft.Status().Term)}
	for _, p := range raft.Peers() {
		g.Members = append(g.Members, p.Addr)
	}
	for _, name := range raftGroups {
		g.Name = name
		m.RaftGroups = append(m.RaftGroups, g)
	}
	return m
}

// memberAt returns a member of which only the address is known. Its IP is empty if addr is invalid.
func memberAt(addr string, state nodestate.State) http.Member {
	host, text, _ := net.SplitHostPort(addr)
	port, err := strconv.Atoi(text)
	if err != nil {
		return http.Member{}
	}
	return http.Member{IP: host, Port: port, State: state}
}

// nactorMember converts a gossip member to Nacos's representation.
func nactorMember(m *cluster.Member) http.Member {
	state := nodestate.Down
	switch {
	case m.Status == cluster.Suspect:
		state = nodestate.Suspicious
	case m.Status == cluster.Incompatible:
		state = nodestate.Incompatible
	case m.Status == cluster.Alive && m.State == cluster.Joining:
		state = nodestate.Starting
	case m.Status == cluster.Alive:
		state = nodestate.Up
	}
	seen := m.LastSeen
	if m.Up() || m.Status == cluster.Incompatible {
		seen = time.Now() // gossip probes continuously and would have reported a failure
	}
	ready := m.ReadyToUpgrade
	if ready != nil && !m.Up() { // gossip keeps the last tags of a dead node
		ready = new(false)
	}
	return http.Member{
		IP:             m.Host,
		Port:           m.HTTPPort,
		State:          state,
		Version:        m.Version,
		Release:        m.Release,
		RaftPort:       m.RaftPort,
		LastRefresh:    seen,
		ReadyToUpgrade: ready,
		Remote:         m.Remote,
		GRPC:           !switchover.Is1X(m.Version),
	}
}

// javaMember converts a Java node.
func javaMember(peer *mixed.Peer) http.Member {
	m := memberAt(peer.Address, nodestate.Down)
	m.Version, m.RaftPort, m.LastRefresh = peer.Version, m.Port-raftPortOffset, peer.LastSeen
	switch peer.Kind {
	case mixed.Java:
		m.State = nodestate.Up
	case mixed.Unresponsive:
		m.State = nodestate.Suspicious
	}
	for name, g := range peer.RaftGroups {
		m.RaftGroups = append(m.RaftGroups, http.RaftGroup{Name: name, Leader: g.Leader, Members: g.Members, Term: g.Term})
	}
	return m
}

// laterNacosMember returns a member that is down, because a later Nacos has its address.
func laterNacosMember(addr, version string) http.Member {
	m := memberAt(addr, nodestate.Down)
	m.Version = version
	m.Problem = mixed.DescribeLaterNacos(addr, version) + ": nactor doctor says what to do"
	return m
}
