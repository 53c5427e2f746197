package distrotest

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
)

// Raft is the raft group of the persistent services, in memory.
type Raft struct {
	mu       sync.Mutex
	peers    []string // by their HTTP addresses; the first that lives leads
	alive    map[string]bool
	untold   map[string]bool // who does not tell of the group, as it has read its list of members again since it had a leader
	creation int             // of the last service
	services map[naming.Key]*Service
	switches map[string]any
	configs  map[string]string // texts by their names, in the public namespace
	changed  int               // how often configurations were published
	busy     time.Time         // until then it refuses changes
}

// Service is what the group holds of one.
type Service struct {
	ProtectThreshold float64
	Metadata         map[string]string
	Clusters         map[string]map[string]string // their metadata
	Instances        []distro.Instance
	Removed          bool

	created int // or written down again
}

// NewRaft returns an empty group. Its first members are given, as in cluster.conf, or else come when they start.
func NewRaft(peers ...string) *Raft {
	return &Raft{peers: slices.Clone(peers), alive: map[string]bool{}, untold: map[string]bool{}, services: map[naming.Key]*Service{}, switches: map[string]any{
		"distroEnabled": true, "defaultInstanceEphemeral": true, "healthCheckEnabled": true,
	}}
}

func (g *Raft) allSwitches() map[string]any {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.switches)
}

// join has a node take part that has started. One without data waits until somebody makes it a member, unless it is
// the first.
func (g *Raft) join(peer string, empty bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.alive[peer] = true
	delete(g.untold, peer)
	if !slices.Contains(g.peers, peer) && (!empty || len(g.peers) == 0) {
		g.peers = append(g.peers, peer)
	}
}

func (g *Raft) leave(peer string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.alive, peer)
}

// told reports whether a node tells of the group in the list of members.
func (g *Raft) told(address string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.alive[address] && !g.untold[address]
}

// forget has a node tell nothing of the group until that has another leader.
func (g *Raft) forget(address string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.untold[address] = true
}

// age returns which services are older than a node that comes now: it does not list them.
func (g *Raft) age() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.creation
}

// Peers returns the members of the group, by the addresses of their HTTP fronts.
func (g *Raft) Peers() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.peers)
}

// leader returns the leading peer; "": there is no majority.
func (g *Raft) leader() string {
	living, leader := 0, ""
	for _, p := range g.peers {
		if g.alive[p] {
			if leader == "" {
				leader = p
			}
			living++
		}
	}
	if living*2 <= len(g.peers) {
		return ""
	}
	return leader
}

func (g *Raft) led() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.leader() != ""
}

func (g *Raft) state() *distro.RaftState {
	g.mu.Lock()
	defer g.mu.Unlock()
	group := distro.RaftGroup{Term: 1}
	if leader := g.leader(); leader != "" {
		group.Leader = distro.MemberAt(leader).RaftAddress()
	}
	for _, p := range g.peers {
		group.Members = append(group.Members, distro.MemberAt(p).RaftAddress())
	}
	return &distro.RaftState{Groups: map[string]distro.RaftGroup{distro.PersistentGroup: group}}
}

// write changes a service, or nothing when there is no majority.
func (g *Raft) write(k naming.Key, change func(*Service)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader() == "" {
		return
	}
	s := g.services[k]
	if s == nil {
		s = &Service{}
		g.services[k] = s
	}
	if change(s); s.Removed {
		delete(g.services, k)
	}
	if s.created == 0 {
		g.creation++
		s.created = g.creation
	}
}

// keys returns the services that were created later.
func (g *Raft) keys(than int) []naming.Key {
	g.mu.Lock()
	defer g.mu.Unlock()
	var keys []naming.Key
	for k, s := range g.services {
		if s.created > than {
			keys = append(keys, k)
		}
	}
	return keys
}

// instances returns those of a service, if it was created later.
func (g *Raft) instances(k naming.Key, than int) []distro.Instance {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.services[k]; s != nil && s.created > than {
		return slices.Clone(s.Instances)
	}
	return nil
}

func (g *Raft) meta(k naming.Key) Service {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.services[k]; s != nil {
		return Service{ProtectThreshold: s.ProtectThreshold, Metadata: s.Metadata}
	}
	return Service{}
}

// Files returns what each node writes down of services, by names below data/naming/data.
func (g *Raft) Files() map[string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	files := map[string]string{}
	for k, s := range g.services {
		clusters := map[string]any{}
		for name, metadata := range s.Clusters {
			clusters[name] = map[string]any{"name": name, "metadata": metadata}
		}
		key := "com.alibaba.nacos.naming.domains.meta." + k.Namespace + "##" + k.Grouped()
		text, _ := json.Marshal(map[string]any{"key": key, "value": map[string]any{"name": k.Grouped(), "clusterMap": clusters}, "timestamp": 1})
		files[k.Namespace+"/"+key] = string(text)
	}
	return files
}

// busyTime is how long a group refuses changes after it got another leader.
const busyTime = 100 * time.Millisecond

// serveRaft answers the requests of JRaft's command line that observers make.
func (n *Node) serveRaft(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	in, out := &emptypb.Empty{}, &emptypb.Empty{}
	if err := stream.RecvMsg(in); err != nil {
		return err
	}
	var arguments []string
	for b := []byte(in.ProtoReflect().GetUnknown()); len(b) > 0; {
		_, _, tag := protowire.ConsumeTag(b)
		s, size := protowire.ConsumeString(b[tag:])
		if size < 0 {
			return protowire.ParseError(size)
		}
		arguments, b = append(arguments, s), b[tag+size:]
	}
	_, request, _ := strings.Cut(method, "$")
	request, _ = strings.CutSuffix(request, "Request/_call")
	refused := ""
	if request == "GetLeader" {
		return stream.SendMsg(n.leaderAnswer(arguments))
	}
	if request != "GetPeers" {
		if len(arguments) != 3 {
			return status.Errorf(codes.Unimplemented, "Method not found: %s", method)
		}
		refused = n.Raft.command(request, arguments[2])
	}
	var answer []byte
	switch {
	case request == "TransferLeader":
		answer = failed(refused)
	case refused != "":
		answer = protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), failed(refused))
	default:
		for _, p := range n.Raft.Peers() {
			answer = protowire.AppendString(protowire.AppendTag(answer, 1, protowire.BytesType), distro.MemberAt(p).RaftAddress())
		}
	}
	out.ProtoReflect().SetUnknown(answer)
	return stream.SendMsg(out)
}

// leaderAnswer answers who leads a group.
func (n *Node) leaderAnswer(arguments []string) *emptypb.Empty {
	out := &emptypb.Empty{}
	refusal := func(code uint64, why string) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), failure(code, why))
	}
	answer := refusal(1012, "No nodes in group")
	if len(arguments) == 1 && arguments[0] == distro.PersistentGroup {
		answer = refusal(1002, "Unknown leader")
		if leader := n.Raft.state().Groups[distro.PersistentGroup].Leader; leader != "" {
			answer = protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), leader)
		}
	}
	out.ProtoReflect().SetUnknown(answer)
	return out
}

// failed returns an error as JRaft writes it: a code, 0 when all is well, and a text.
func failed(why string) []byte {
	if why == "" {
		return []byte{1 << 3, 0}
	}
	return failure(1002, why)
}

func failure(code uint64, why string) []byte {
	b := protowire.AppendVarint([]byte{1 << 3}, code)
	return protowire.AppendString(protowire.AppendTag(b, 2, protowire.BytesType), why)
}

// command changes who is in the group, or who leads it. It returns why not.
func (g *Raft) command(request, peer string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Now().Before(g.busy) {
		return "Doing another configuration change."
	}
	at := func(p string) bool { return distro.MemberAt(p).RaftAddress() == peer }
	i := slices.IndexFunc(g.peers, at)
	switch {
	case request == "AddPeer" && i < 0:
		for p := range g.alive {
			if at(p) {
				g.peers = append(g.peers, p)
				return ""
			}
		}
		return "Peer " + peer + " failed to catch up" // JRaft adds only a peer that it can reach
	case request == "RemovePeer" && i >= 0:
		g.peers = slices.Delete(g.peers, i, i+1)
	case request == "TransferLeader" && i < 0:
		return "Peer " + peer + " not in current configuration"
	case request == "TransferLeader":
		address := g.peers[i]
		g.peers = slices.Insert(slices.Delete(g.peers, i, i+1), 0, address)
		g.busy = time.Now().Add(busyTime)
		clear(g.untold)
	}
	return ""
}
