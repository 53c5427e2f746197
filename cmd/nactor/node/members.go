package node

import (
	"cmp"
	"net"
	"strconv"
	"strings"
	"time"

	"nactor/cluster"
	"nactor/http"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// members implements http.Members.
type members struct {
	*membership
	*readiness
	*raftPeers
}

// Self implements http.Members.
func (mb *membership) Self() http.Member {
	if m := mb.gossip(); m != nil {
		self := mb.withRaftInfo(m.Self())
		self.Problem = mb.problem(m.Members(), m.Self())
		return self
	}
	port, problem := mb.listeners.httpListener.Addr().(*net.TCPAddr).Port, ""
	if err := mb.storage.store.Writable(); err != nil {
		problem = err.Error()
	}
	return http.Member{
		IP: mb.cfg.IP, Port: port, State: "UP", Version: mb.cfg.AsVersion, RaftPort: port - 1000, LastRefresh: time.Now(),
		GRPC: !switchover.Is1X(mb.cfg.AsVersion), Problem: problem, Release: mb.release["version"],
	}
}

// problem describes what is wrong with a member: why it is incompatible, or why its store is
// degraded.
func (mb *membership) problem(ms *cluster.Members, m *cluster.Member) string {
	text := cmp.Or(ms.Incompatibility(m.ID), m.Problem())
	if err := mb.storage.store.Writable(); m.ID == mb.storage.id() && err != nil {
		text = cmp.Or(ms.Incompatibility(m.ID), m.Addr()+": "+err.Error())
	}
	return text
}

// Members implements http.Members. It returns the nodes seen in gossip that have not left, the
// configured members and the raft peers, except those that were removed permanently.
func (mb *membership) Members() []http.Member {
	ms := mb.gossip()
	if ms == nil {
		return []http.Member{mb.Self()}
	}
	var out []http.Member
	added := map[string]bool{}
	for _, up := range []bool{true, false} { // live nodes first: they hide a dead node with the same address
		for _, m := range ms.Members().All() {
			if m.Up() == up && !mb.storage.isRemoved(m.ID) && !added[m.Addr()] && (m.Status != cluster.Left || mb.inMemberList(m.Addr())) {
				entry := mb.withRaftInfo(m)
				entry.Problem = mb.problem(ms.Members(), m)
				out = append(out, entry)
				added[m.Addr()] = true
			}
		}
	}
	addUnseen := func(addr string) {
		host, port, err := net.SplitHostPort(addr)
		if p, portErr := strconv.Atoi(port); err == nil && portErr == nil && !added[addr] {
			out = append(out, http.Member{IP: host, Port: p, State: "DOWN"})
			added[addr] = true
		}
	}
	for _, p := range mb.memberList() {
		if s := mb.migration.java.peerAt(p.String()); s != nil && !added[s.Address] {
			out = append(out, mb.migration.java.member(s))
			added[s.Address] = true
		}
		addUnseen(p.String())
	}
	for _, v := range mb.storage.raft.Peers() {
		if ms.Members().Find(v.ID) == nil && !mb.storage.isRemoved(v.ID) {
			addUnseen(mb.httpAddr(v.Addr))
		}
	}
	return out
}

// Store implements http.Members.
func (mb *membership) Store() http.StoreState {
	if mb.storage.raft == nil {
		return http.StoreState{Role: "LEADER", Leader: mb.Self().Address()}
	}
	st := mb.storage.raft.Status()
	return http.StoreState{Role: strings.ToUpper(st.State), Leader: mb.addrOf(st.Leader.ID), Term: st.Term}
}

// raftGroups are the names of Nacos 2.0's naming raft groups. Nactor reports its single group under
// each of them.
var raftGroups = []string{"naming_instance_metadata", "naming_persistent_service", "naming_persistent_service_v2", "naming_service_metadata"}

// withRaftInfo converts a member and adds the raft state as this node knows it.
func (mb *membership) withRaftInfo(of *cluster.Member) http.Member {
	m := toHTTPMember(of)
	leader, ok := mb.storage.raft.Leader()
	if !ok || m.State == "DOWN" || of.Leaderless {
		return m
	}
	g := http.RaftGroup{Leader: leader.Addr, Term: int64(mb.storage.raft.Status().Term)}
	for _, p := range mb.storage.raft.Peers() {
		g.Members = append(g.Members, p.Addr)
	}
	for _, name := range raftGroups {
		g.Name = name
		m.RaftGroups = append(m.RaftGroups, g)
	}
	return m
}

// unreportedRelease is the version of all releases that do not gossip their version.
const unreportedRelease = "0.1.0-dev"

// toHTTPMember converts a gossip member to Nacos's representation.
func toHTTPMember(m *cluster.Member) http.Member {
	state := "DOWN"
	switch {
	case m.Status == cluster.Suspect:
		state = "SUSPICIOUS"
	case m.Status == cluster.Incompatible:
		state = "ISOLATION"
	case m.Status == cluster.Alive && m.State == cluster.Joining:
		state = "STARTING"
	case m.Status == cluster.Alive:
		state = "UP"
	}
	seen := m.LastSeen
	if m.Up() || m.Status == cluster.Incompatible {
		seen = time.Now() // gossip probes continuously and would have reported a failure
	}
	return http.Member{
		IP: m.Host, Port: m.HTTPPort, State: state, Version: m.Version, RaftPort: m.RaftPort, LastRefresh: seen, ReadyToUpgrade: m.ReadyToUpgrade,
		GRPC: !switchover.Is1X(m.Version), Release: cmp.Or(m.Release, unreportedRelease),
	}
}

// idOf returns the ID of the node at addr, or "".
func (mb *membership) idOf(addr string) string {
	if m := mb.gossip(); m != nil {
		if found := m.Members().At(addr); found != nil {
			return found.ID
		}
		return ""
	}
	if strings.Contains(mb.Self().Address(), addr) {
		return mb.storage.id()
	}
	return ""
}

// addrOf returns the address of the node with the given ID.
func (mb *membership) addrOf(id string) string {
	if m := mb.gossip(); m != nil {
		if found := m.Members().Find(id); found != nil {
			return found.Addr()
		}
		return id
	}
	return mb.Self().Address()
}

// owner returns the address of the node that owns a service, or "" if it is unknown.
func (mb *membership) owner(key naming.Key) string {
	ms := mb.gossip()
	if ms == nil {
		return mb.Self().Address()
	}
	if m := ms.Members().Find(mb.registry.services.Owner(key)); m != nil {
		return m.Addr()
	}
	return ""
}
