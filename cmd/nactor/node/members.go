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
		self := mb.withStore(m.Self())
		self.Problem = mb.problem(m.Members(), m.Self())
		return self
	}
	port, problem := mb.listeners.listener.Addr().(*net.TCPAddr).Port, ""
	if err := mb.storage.store.Writable(); err != nil {
		problem = err.Error()
	}
	return http.Member{
		IP: mb.cfg.IP, Port: port, State: "UP", Version: mb.cfg.AsVersion, RaftPort: port - 1000, LastRefresh: time.Now(),
		GRPC: !switchover.Old(mb.cfg.AsVersion), Problem: problem, Release: mb.release["version"],
	}
}

// problem returns what is wrong with a member: why it cannot take part, or what its store cannot do.
func (mb *membership) problem(ms *cluster.Members, m *cluster.Member) string {
	text := cmp.Or(ms.Apart(m.ID), m.Problem())
	if err := mb.storage.store.Writable(); m.ID == mb.storage.id() && err != nil {
		text = cmp.Or(ms.Apart(m.ID), m.Addr()+": "+err.Error())
	}
	return text
}

// Members implements http.Members: all that were seen and have not left, those that are
// listed, and the members of the store; without those that were removed for good.
func (mb *membership) Members() []http.Member {
	ms := mb.gossip()
	if ms == nil {
		return []http.Member{mb.Self()}
	}
	var out []http.Member
	shown := map[string]bool{}
	for _, up := range []bool{true, false} { // of a dead one whose address another has taken nothing is shown
		for _, m := range ms.Members().All() {
			if m.Up() == up && !mb.storage.isRemoved(m.ID) && !shown[m.Addr()] && (m.Status != cluster.Left || mb.listed(m.Addr())) {
				shows := mb.withStore(m)
				shows.Problem = mb.problem(ms.Members(), m)
				out = append(out, shows)
				shown[m.Addr()] = true
			}
		}
	}
	unseen := func(addr string) {
		host, port, err := net.SplitHostPort(addr)
		if p, bad := strconv.Atoi(port); err == nil && bad == nil && !shown[addr] {
			out = append(out, http.Member{IP: host, Port: p, State: "DOWN"})
			shown[addr] = true
		}
	}
	for _, p := range mb.cfg.Peers {
		if s := mb.migration.java.at(p.String()); s != nil && !shown[s.Address] {
			out = append(out, mb.migration.java.member(s))
			shown[s.Address] = true
		}
		unseen(p.String())
	}
	for _, v := range mb.storage.raft.Peers() {
		if ms.Members().Find(v.ID) == nil && !mb.storage.isRemoved(v.ID) {
			unseen(mb.httpAddr(v.Addr))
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

// raftGroups are the names under which Nacos 2.0 shows its raft groups of naming. Here they
// are one.
var raftGroups = []string{"naming_instance_metadata", "naming_persistent_service", "naming_persistent_service_v2", "naming_service_metadata"}

// withStore adds what this node knows of the store that the member takes part in.
func (mb *membership) withStore(of *cluster.Member) http.Member {
	m := member(of)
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

// unreportedRelease is the version of every release whose nodes do not gossip theirs.
const unreportedRelease = "0.1.0-dev"

// member shows a member in Nacos's words.
func member(m *cluster.Member) http.Member {
	state := "DOWN"
	switch {
	case m.Status == cluster.Suspect:
		state = "SUSPICIOUS"
	case m.Status == cluster.Apart:
		state = "ISOLATION"
	case m.Status == cluster.Alive && m.State == cluster.Joining:
		state = "STARTING"
	case m.Status == cluster.Alive:
		state = "UP"
	}
	seen := m.Seen
	if m.Up() || m.Status == cluster.Apart {
		seen = time.Now() // gossip probes all members all the time, and would have told
	}
	return http.Member{
		IP: m.Host, Port: m.HTTPPort, State: state, Version: m.Version, RaftPort: m.RaftPort, LastRefresh: seen, ReadyToUpgrade: m.Ready,
		GRPC: !switchover.Old(m.Version), Release: cmp.Or(m.Release, unreportedRelease),
	}
}

// idOf returns the id of the node at an address, or "".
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

// addrOf returns the address of the node with an id.
func (mb *membership) addrOf(id string) string {
	if m := mb.gossip(); m != nil {
		if found := m.Members().Find(id); found != nil {
			return found.Addr()
		}
		return id
	}
	return mb.Self().Address()
}

// owner returns the address of the node that a service lives on; "" when it is not known.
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
