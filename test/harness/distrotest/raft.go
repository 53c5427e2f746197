package distrotest

import (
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

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

// Raft is an in-memory fake of the raft group for persistent services.
type Raft struct {
	mu           sync.Mutex
	peers        []string // HTTP addresses; the first one that is alive leads
	alive        map[string]bool
	unreported   map[string]bool // nodes that reloaded their member list since the last election
	written      []time.Time     // when each entry was written; sequence numbers start at 1
	snapshotSeq  int             // the last entry in the snapshot
	droppedSeq   int             // the last entry that is no longer in the log
	following    map[*Node]bool  // the running members
	services     map[naming.Key]logged
	acknowledged map[string]time.Time // by members that are no simulated nodes
	switches     map[string]any
	busyUntil    time.Time // membership changes are rejected until then

	derby derby
}

// NewRaft returns an empty group. peers are its initial members, as in cluster.conf. Others join
// when they start.
func NewRaft(peers ...string) *Raft {
	return &Raft{peers: slices.Clone(peers), alive: map[string]bool{}, unreported: map[string]bool{}, following: map[*Node]bool{},
		services: map[naming.Key]logged{}, acknowledged: map[string]time.Time{}, switches: map[string]any{
			"distroEnabled": true, "defaultInstanceEphemeral": true, "healthCheckEnabled": true,
		}}
}

func (g *Raft) allSwitches() map[string]any {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.switches)
}

// join marks a node as alive and adds it to the group. A node without data is added only if the
// group is empty; otherwise it waits for an AddPeer request.
func (g *Raft) join(peer string, empty bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.alive[peer] = true
	delete(g.unreported, peer)
	if !slices.Contains(g.peers, peer) && (!empty || len(g.peers) == 0) {
		g.peers = append(g.peers, peer)
	}
}

func (g *Raft) leave(n *Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.alive, n.Address)
	delete(g.following, n)
}

// reportsGroup reports whether a node's entry in the member list includes the raft metadata.
func (g *Raft) reportsGroup(address string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.alive[address] && !g.unreported[address]
}

// dropMetadata makes a node omit the raft metadata until the group has a new leader.
func (g *Raft) dropMetadata(address string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unreported[address] = true
}

// currentSeq returns the sequence number of the last service written. A node that begins to use
// the group now does not list the services with this or a lower number.
func (g *Raft) currentSeq() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.written)
}

// Peers returns the HTTP addresses of the group's members.
func (g *Raft) Peers() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.peers)
}

// leader returns the leader, or "" if there is no quorum.
func (g *Raft) leader() string {
	running, leader := 0, ""
	for _, p := range g.peers {
		if g.alive[p] {
			if leader == "" {
				leader = p
			}
			running++
		} else if time.Since(g.acknowledged[p]) < ackLease {
			running++
		}
	}
	if running*2 <= len(g.peers) {
		return ""
	}
	return leader
}

func (g *Raft) hasLeader() bool {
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

// busyTime is how long a group rejects changes after a leader transfer.
const busyTime = 100 * time.Millisecond

// serveRaft handles the JRaft CLI requests that Nactor sends.
func (n *Node) serveRaft(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	in, out := &emptypb.Empty{}, &emptypb.Empty{}
	if err := stream.RecvMsg(in); err != nil {
		return err
	}
	var args []string
	for b := []byte(in.ProtoReflect().GetUnknown()); len(b) > 0; {
		_, _, tag := protowire.ConsumeTag(b)
		s, size := protowire.ConsumeString(b[tag:])
		if size < 0 {
			return protowire.ParseError(size)
		}
		args, b = append(args, s), b[tag+size:]
	}
	_, request, _ := strings.Cut(method, "$")
	request, _ = strings.CutSuffix(request, "Request/_call")
	reason := ""
	if request == "GetLeader" {
		return stream.SendMsg(n.leaderResponse(args))
	}
	if request == "Snapshot" {
		n.Raft.Snapshot()
		out.ProtoReflect().SetUnknown(result(""))
		return stream.SendMsg(out)
	}
	if request == "AddLearners" {
		n.wg.Go(func() { n.replicateTo(args[2]) })
	} else if request == "ChangePeers" {
		reason = n.changePeers(args[2:])
	} else if request != "GetPeers" {
		if len(args) != 3 {
			return status.Errorf(codes.Unimplemented, "Method not found: %s", method)
		}
		reason = n.Raft.command(request, args[2])
	}
	var resp []byte
	switch {
	case request == "TransferLeader":
		resp = result(reason)
	case reason != "":
		resp = protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), result(reason))
	default:
		for _, p := range n.Raft.Peers() {
			resp = protowire.AppendString(protowire.AppendTag(resp, 1, protowire.BytesType), distro.MemberAt(p).RaftAddress())
		}
	}
	out.ProtoReflect().SetUnknown(resp)
	return stream.SendMsg(out)
}

// leaderResponse returns the response to a GetLeader request.
func (n *Node) leaderResponse(args []string) *emptypb.Empty {
	out := &emptypb.Empty{}
	errorField := func(code uint64, msg string) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), errorResponse(code, msg))
	}
	resp := errorField(1012, "No nodes in group")
	if len(args) == 1 && args[0] == distro.PersistentGroup {
		resp = errorField(1002, "Unknown leader")
		if leader := n.Raft.state().Groups[distro.PersistentGroup].Leader; leader != "" {
			resp = protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), leader)
		}
	}
	out.ProtoReflect().SetUnknown(resp)
	return out
}

// result encodes a JRaft ErrorResponse: code 0 if msg is empty, and otherwise an error.
func result(msg string) []byte {
	if msg == "" {
		return []byte{1 << 3, 0}
	}
	return errorResponse(1002, msg)
}

func errorResponse(code uint64, msg string) []byte {
	b := protowire.AppendVarint([]byte{1 << 3}, code)
	return protowire.AppendString(protowire.AppendTag(b, 2, protowire.BytesType), msg)
}

// command changes the group's membership or leader. It returns JRaft's error message, or "" on
// success.
func (g *Raft) command(request, peer string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Now().Before(g.busyUntil) {
		return "Doing another configuration change."
	}
	isPeer := func(p string) bool { return distro.MemberAt(p).RaftAddress() == peer }
	i := slices.IndexFunc(g.peers, isPeer)
	switch {
	case request == "AddPeer" && i < 0:
		for p := range g.alive {
			if isPeer(p) {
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
		g.busyUntil = time.Now().Add(busyTime)
		clear(g.unreported)
	}
	return ""
}
