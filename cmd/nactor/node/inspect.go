package node

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/actors/connections"
	"nactor/actors/service"
	"nactor/cluster"
	"nactor/cluster/guard"
	"nactor/http"
	"nactor/internal/grpc"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

var (
	_ http.Members   = (*Node)(nil)
	_ http.Inspector = (*Node)(nil)
)

// Status implements http.Members. A node serves only once it is up.
func (n *Node) Status() http.Status {
	if err := n.Err(); err != nil {
		return http.Status{State: "DOWN", Reason: err.Error()}
	}
	if s := n.status.Load(); s != nil {
		return http.Status{State: s.State, Reason: s.Reason, Isolated: s.State != "UP" && n.isolated.Load()}
	}
	return http.Status{State: "STARTING"}
}

func (n *Node) setStatus(state, reason string) {
	n.status.Store(&http.Status{State: state, Reason: reason})
}

// Self implements http.Members.
func (n *Node) Self() http.Member {
	if m := n.membership(); m != nil {
		self := n.withStore(m.Self())
		self.Problem = n.problem(m.Members(), m.Self())
		return self
	}
	port, problem := n.listener.Addr().(*net.TCPAddr).Port, ""
	if err := n.store.Writable(); err != nil {
		problem = err.Error()
	}
	return http.Member{
		IP: n.cfg.IP, Port: port, State: "UP", Version: n.cfg.AsVersion, RaftPort: port - 1000, LastRefresh: time.Now(),
		GRPC: !switchover.Old(n.cfg.AsVersion), Problem: problem, Release: n.release["version"],
	}
}

// problem returns what is wrong with a member: why it cannot take part, or what its store cannot do.
func (n *Node) problem(ms *cluster.Members, m *cluster.Member) string {
	text := cmp.Or(ms.Apart(m.ID), m.Problem())
	if err := n.store.Writable(); m.ID == n.store.NodeID() && err != nil {
		text = cmp.Or(ms.Apart(m.ID), m.Addr()+": "+err.Error())
	}
	return text
}

// Members implements http.Members: all that were seen and have not left, those that are
// listed, and the members of the store; without those that were removed for good.
func (n *Node) Members() []http.Member {
	ms := n.membership()
	if ms == nil {
		return []http.Member{n.Self()}
	}
	var out []http.Member
	shown := map[string]bool{}
	for _, up := range []bool{true, false} { // of a dead one whose address another has taken nothing is shown
		for _, m := range ms.Members().All() {
			if m.Up() == up && !n.isRemoved(m.ID) && !shown[m.Addr()] && (m.Status != cluster.Left || n.listed(m.Addr())) {
				shows := n.withStore(m)
				shows.Problem = n.problem(ms.Members(), m)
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
	for _, p := range n.cfg.Peers {
		if s := n.java.at(p.String()); s != nil && !shown[s.Address] {
			out = append(out, n.java.member(s))
			shown[s.Address] = true
		}
		unseen(p.String())
	}
	for _, v := range n.raft.Peers() {
		if ms.Members().Find(v.ID) == nil && !n.isRemoved(v.ID) {
			unseen(n.httpAddr(v.Addr))
		}
	}
	return out
}

func (n *Node) listed(addr string) bool {
	return slices.ContainsFunc(n.cfg.Peers, func(p settings.Peer) bool { return p.String() == addr })
}

// Store implements http.Members.
func (n *Node) Store() http.StoreState {
	if n.raft == nil {
		return http.StoreState{Role: "LEADER", Leader: n.Self().Address()}
	}
	st := n.raft.Status()
	return http.StoreState{Role: strings.ToUpper(st.State), Leader: n.addrOf(st.Leader.ID), Term: st.Term}
}

// raftGroups are the names under which Nacos 2.0 shows its raft groups of naming. Here they
// are one.
var raftGroups = []string{"naming_instance_metadata", "naming_persistent_service", "naming_persistent_service_v2", "naming_service_metadata"}

// withStore adds what this node knows of the store that the member takes part in.
func (n *Node) withStore(of *cluster.Member) http.Member {
	m := member(of)
	leader, ok := n.raft.Leader()
	if !ok || m.State == "DOWN" || of.Leaderless {
		return m
	}
	g := http.RaftGroup{Leader: leader.Addr, Term: int64(n.raft.Status().Term)}
	for _, p := range n.raft.Peers() {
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

// pushes tells the front what to report of pushes, by UDP and to clients of 2.x.
func (n *Node) pushes() http.PushStats {
	udp := n.push.Stats()
	out := http.PushStats{Sent: udp.Sent, Failed: udp.Failed, Acked: udp.Acked, AvgCost: udp.AvgCost, MaxCost: udp.MaxCost}
	if f := n.clientFront.Load(); f != nil {
		s := f.Pushes()
		out.Sent, out.Failed, out.MaxCost = out.Sent+s.Sent, out.Failed+s.Failed, max(out.MaxCost, s.MaxCost)
		if out.Acked += s.Acked; out.Acked > 0 {
			out.AvgCost = (udp.AvgCost*time.Duration(udp.Acked) + s.Costs) / time.Duration(out.Acked)
		}
	}
	return out
}

// checks returns what was checked.
func (n *Node) checks() http.CheckStats {
	s := n.prober.Stats()
	return http.CheckStats{TCP: s.TCP, HTTP: s.HTTP, MySQL: s.MySQL}
}

// Actors implements http.Inspector.
func (n *Node) Actors(ctx context.Context, q http.ActorQuery) ([]http.Actor, int, error) {
	node := ""
	if q.Node != "" {
		if node = n.idOf(q.Node); node == "" {
			return nil, 0, nil
		}
	}
	limit := q.Page * q.Size
	count, list := 0, []http.Actor(nil)
	for kind, active := range map[string]func(ctx context.Context, part, node string, limit int) (int, []service.Activation){
		service.Kind: n.services.Asker.Active, connections.ClientKind: n.clients.Active,
	} {
		if q.Kind != "" && q.Kind != kind {
			continue
		}
		total, some := active(ctx, q.Name, node, limit)
		count += total
		for _, a := range some {
			list = append(list, http.Actor{Identity: a.Identity, Kind: kind, Node: n.addrOf(a.Node), PID: a.PID})
		}
	}
	slices.SortFunc(list, func(a, b http.Actor) int { return strings.Compare(a.Identity, b.Identity) })
	return list[min((q.Page-1)*q.Size, len(list)):min(limit, len(list))], count, nil
}

// idOf returns the id of the node at an address, or "".
func (n *Node) idOf(addr string) string {
	if m := n.membership(); m != nil {
		if found := m.Members().At(addr); found != nil {
			return found.ID
		}
		return ""
	}
	if strings.Contains(n.Self().Address(), addr) {
		return n.store.NodeID()
	}
	return ""
}

// addrOf returns the address of the node with an id.
func (n *Node) addrOf(id string) string {
	if m := n.membership(); m != nil {
		if found := m.Members().Find(id); found != nil {
			return found.Addr()
		}
		return id
	}
	return n.Self().Address()
}

// Actor implements http.Inspector.
func (n *Node) Actor(ctx context.Context, identity string) (http.ActorDetail, error) {
	info, err := n.services.Asker.Inspect(ctx, identity)
	if err != nil {
		return http.ActorDetail{}, err
	}
	pending := 0
	if info.Pending {
		pending = 1
	}
	return http.ActorDetail{
		Actor: http.Actor{Identity: info.Identity, Kind: service.Kind, Node: n.addrOf(info.Node), PID: info.PID},
		Mode:  info.Serves.String(), Revision: info.Revision, V1Instances: info.V1, V2Instances: info.V2, PendingDoubleWrite: pending,
		Mailbox: info.Mailbox, Handled: info.Handled, LastBeat: info.LastBeat,
	}, nil
}

// measure registers what the rooms count.
func (n *Node) measure(r *prometheus.Registry) {
	counter := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, value))
	}
	gauge := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "nactor_info", Help: "Always 1; the labels tell which release this is.",
		ConstLabels: n.release,
	}, func() float64 { return 1 }))
	n.clientRequests = prometheus.NewSummaryVec(prometheus.SummaryOpts{
		Name: "grpc_server_requests_seconds", Help: "Requests of clients of 2.x and the time that they took, named as in Nacos.",
	}, []string{"requestClass"})
	r.MustRegister(n.clientRequests)
	if n.memory != nil {
		gauge("nactor_request_memory_bytes", "Memory that large requests have reserved.", func() float64 { return float64(n.memory.Used()) })
		counter("nactor_request_memory_refused_total", "Large requests that were refused because they did not fit into memory.", func() float64 { return float64(n.memory.Refused()) })
	}
	gauge("nactor_grains", "Active service grains.", func() float64 { return float64(n.services.Stats().Active) })
	counter("nactor_grain_restarts_total", "Grains that failed and were restarted.", func() float64 { return float64(n.services.Stats().Restarts) })
	if n.database != nil {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "nacos_exception_total", Help: "How often something failed, named as in Nacos.", ConstLabels: prometheus.Labels{"name": "db"},
		}, func() float64 { return float64(n.database.Failures()) }))
		gauge("nactor_database_up", "1: the database of configurations, users and namespaces answers. 0: they cannot be changed.", func() float64 {
			if n.database.Health() != nil {
				return 0
			}
			return 1
		})
	}
	gauge("nactor_store_writable", "1: this node takes persistent changes. 0: its disk is full, its data were deleted, or it has no contact with the raft leader.", func() float64 {
		if n.store.Writable() != nil || n.raft != nil && n.raft.Leaderless() > 0 {
			return 0
		}
		return 1
	})
	if n.raft != nil {
		gauge("nactor_store_behind_seconds", "For how long this node has lacked a persistent change that other nodes have, or has had no contact with the raft leader.", func() float64 {
			return max(n.raft.Behind(), n.raft.Leaderless()).Seconds()
		})
		gauge("nactor_store_has_leader", "1: this node is in contact with the raft leader. 0: it has not been for longer than an election takes.", func() float64 {
			if n.raft.Leaderless() > 0 {
				return 0
			}
			return 1
		})
	}
	if n.remote != nil {
		counter("nactor_unknown_messages_total", "Messages of nodes of a later release that this one does not know.", func() float64 { return float64(n.remote.Rejected()[guard.ReasonUnknown]) })
	}
	counter("nactor_replication_alone_total", "Changes acknowledged with fewer replicas than nactor.replication.min-acks.", func() float64 { return float64(n.services.Stats().Alone) })
	counter("nactor_beats_dropped_total", "Heartbeats for other nodes dropped at full queues.", func() float64 { return float64(n.services.Stats().BeatsDropped) })
	pushes := func() (s grpc.PushStats) {
		if f := n.clientFront.Load(); f != nil {
			s = f.Pushes()
		}
		return s
	}
	counter("nactor_connection_pushes_total", "Pushes to clients of 2.x.", func() float64 { return float64(pushes().Sent) })
	counter("nactor_connection_pushes_acked_total", "Of them, those acknowledged.", func() float64 { return float64(pushes().Acked) })
	counter("nactor_connection_pushes_failed_total", "Of them, those not acknowledged in time.", func() float64 { return float64(pushes().Failed) })
	gauge("nactor_connections", "Clients of 2.x that are connected.", func() float64 { return float64(n.clients.Len()) })
	counter("nactor_push_acked_total", "Pushes acknowledged.", func() float64 { return float64(n.push.Stats().Acked) })
	counter("nactor_push_dropped_total", "Datagrams dropped at full queues.", func() float64 { return float64(n.push.Stats().Dropped) })
	counter("nactor_push_oversized_total", "States too large for a datagram.", func() float64 { return float64(n.push.Stats().Oversized) })
}

// owner returns the address of the node that a service lives on; "" when it is not known.
func (n *Node) owner(key naming.Key) string {
	ms := n.membership()
	if ms == nil {
		return n.Self().Address()
	}
	if m := ms.Members().Find(n.services.Owner(key)); m != nil {
		return m.Addr()
	}
	return ""
}
