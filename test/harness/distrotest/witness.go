package distrotest

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"nactor/internal/migrate/rolling/distro"
)

// ackLease is how long an acknowledgment counts toward the quorum, like JRaft's election timeout.
const ackLease = 5 * time.Second

// sendHeartbeats sends an empty AppendEntries to the members of the raft group that are no simulated
// nodes. Those that acknowledge it count toward the quorum.
func (n *Node) sendHeartbeats() {
	for _, peer := range n.Raft.absent() {
		if n.appendEntries(distro.MemberAt(peer).RaftAddress(), nil) == nil {
			n.Raft.acknowledge(peer)
		}
	}
}

// appendEntries sends an AppendEntries with more fields to a peer: a raft address, or one with an index.
func (n *Node) appendEntries(to string, more []byte) error {
	conn, err := grpc.NewClient("passthrough:///"+strings.TrimSuffix(to, ":1"), grpc.WithTransportCredentials(insecure.NewCredentials()), n.network.GRPC())
	if err != nil {
		return err
	}
	defer conn.Close()
	var request []byte
	for i, s := range []string{distro.PersistentGroup, distro.MemberAt(n.Address).RaftAddress(), to} {
		request = protowire.AppendString(protowire.AppendTag(request, protowire.Number(i+1), protowire.BytesType), s)
	}
	in := &emptypb.Empty{}
	in.ProtoReflect().SetUnknown(append(request, more...))
	ctx, cancel := context.WithTimeout(n.ctx, time.Second)
	defer cancel()
	return conn.Invoke(ctx, "/com.alipay.sofa.jraft.rpc.RpcRequests$AppendEntriesRequest/_call", in, &emptypb.Empty{})
}

// absent returns the members at whose address no simulated node runs.
func (g *Raft) absent() (peers []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.peers {
		if !g.alive[p] {
			peers = append(peers, p)
		}
	}
	return peers
}

func (g *Raft) acknowledge(peer string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.acknowledged[peer] = time.Now()
}
