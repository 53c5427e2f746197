package sim

import (
	"bytes"
	"context"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const raftInbox = "raft"

// rpcTimeout is shorter than a server's: here a lost message is not retransmitted, as TCP would.
const rpcTimeout = time.Second

// parcels holds raft's messages while their numbers travel over the simulated network, which
// delays, holds up and loses them like any other message.
type parcels struct {
	mu      sync.Mutex
	last    uint64
	pending map[uint64]func(*raftPort)
}

func (p *parcels) put(deliver func(*raftPort)) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	p.pending[p.last] = deliver
	return p.last
}

func (p *parcels) take(id uint64) func(*raftPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer delete(p.pending, id)
	return p.pending[id]
}

// raftPort connects a node's store to the others. It implements [raft.Transport],
// [raft.WithPreVote] and transport.Forwarder. An address is the name of a host.
type raftPort struct {
	n     *node
	rpcs  chan raft.RPC
	serve func(context.Context, []byte) []byte
}

// listen starts to accept messages. serve handles forwarded writes.
func (p *raftPort) listen(serve func(context.Context, []byte) []byte) {
	p.serve = serve
	p.n.host.Open(raftInbox, func(_ string, m proto.Message) {
		go p.n.w.raft.take(m.(*wrapperspb.UInt64Value).Value)(p)
	})
}

func (p *raftPort) send(to string, deliver func(*raftPort)) {
	p.n.host.Send(to, raftInbox, wrapperspb.UInt64(p.n.w.raft.put(deliver)))
}

// roundTrip runs handle on another node. A request that was held up is handled even after its
// caller has given up.
func (p *raftPort) roundTrip(ctx context.Context, to string, handle func(*raftPort) raft.RPCResponse) (any, error) {
	response := make(chan raft.RPCResponse, 1)
	p.send(to, func(remote *raftPort) {
		r := handle(remote)
		remote.send(p.n.name, func(*raftPort) { response <- r })
	})
	select {
	case r := <-response:
		return r.Response, r.Error
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-p.n.host.Gone():
		return nil, raft.ErrTransportShutdown
	}
}

// Call implements transport.Forwarder.
func (p *raftPort) Call(ctx context.Context, _, to string, request []byte) ([]byte, error) {
	response, err := p.roundTrip(ctx, to, func(remote *raftPort) raft.RPCResponse {
		return raft.RPCResponse{Response: remote.serve(remote.n.life, request)}
	})
	if err != nil {
		return nil, err
	}
	return response.([]byte), nil
}

// rpc sends a message of raft. It takes the request by value because raft reuses its own.
func rpc[Q, R any](p *raftPort, to raft.ServerAddress, request Q, response *R, body io.Reader) error {
	ctx, cancel := context.WithTimeout(context.Background(), rpcTimeout)
	defer cancel()
	got, err := p.roundTrip(ctx, string(to), func(remote *raftPort) raft.RPCResponse {
		handled := make(chan raft.RPCResponse, 1)
		for queue := remote.rpcs; ; queue = nil {
			select {
			case queue <- raft.RPC{Command: &request, Reader: body, RespChan: handled}:
			case r := <-handled:
				return r
			case <-remote.n.host.Gone():
				return raft.RPCResponse{Error: raft.ErrTransportShutdown}
			}
		}
	})
	if err == nil {
		*response = *got.(*R)
	}
	return err
}

func (p *raftPort) AppendEntries(_ raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftPort) RequestVote(_ raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftPort) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, r *raft.RequestPreVoteResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftPort) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, q *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftPort) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, r *raft.InstallSnapshotResponse, data io.Reader) error {
	snapshot, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	return rpc(p, to, *q, r, bytes.NewReader(snapshot))
}

func (p *raftPort) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (p *raftPort) Consumer() <-chan raft.RPC          { return p.rpcs }
func (p *raftPort) LocalAddr() raft.ServerAddress      { return raft.ServerAddress(p.n.name) }
func (p *raftPort) SetHeartbeatHandler(func(raft.RPC)) {}

func (p *raftPort) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte { return []byte(a) }
func (p *raftPort) DecodePeer(b []byte) raft.ServerAddress                  { return raft.ServerAddress(b) }
