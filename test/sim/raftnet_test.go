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

// rpcTimeout is shorter than in production, because the simulated network does not retransmit lost
// messages as TCP would.
const rpcTimeout = time.Second

// messageTable holds raft messages while their IDs travel over the simulated network, which delays,
// buffers and drops them like any other message.
type messageTable struct {
	mu      sync.Mutex
	last    uint64
	pending map[uint64]func(*raftTransport)
}

func (p *messageTable) put(deliver func(*raftTransport)) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	p.pending[p.last] = deliver
	return p.last
}

func (p *messageTable) take(id uint64) func(*raftTransport) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer delete(p.pending, id)
	return p.pending[id]
}

// raftTransport connects a node's store to the others. It implements [raft.Transport],
// [raft.WithPreVote] and transport.Forwarder. Addresses are host names.
type raftTransport struct {
	n     *node
	rpcs  chan raft.RPC
	serve func(context.Context, []byte) []byte
}

// listen starts accepting messages. serve handles forwarded writes.
func (p *raftTransport) listen(serve func(context.Context, []byte) []byte) {
	p.serve = serve
	p.n.host.Open(raftInbox, func(_ string, m proto.Message) {
		go p.n.w.raft.take(m.(*wrapperspb.UInt64Value).Value)(p)
	})
}

func (p *raftTransport) send(to string, deliver func(*raftTransport)) {
	p.n.host.Send(to, raftInbox, wrapperspb.UInt64(p.n.w.raft.put(deliver)))
}

// roundTrip runs handle on another node. A delayed request is handled even after its caller has
// timed out.
func (p *raftTransport) roundTrip(ctx context.Context, to string, handle func(*raftTransport) raft.RPCResponse) (any, error) {
	response := make(chan raft.RPCResponse, 1)
	p.send(to, func(remote *raftTransport) {
		r := handle(remote)
		remote.send(p.n.name, func(*raftTransport) { response <- r })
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
func (p *raftTransport) Call(ctx context.Context, _, to string, request []byte) ([]byte, error) {
	response, err := p.roundTrip(ctx, to, func(remote *raftTransport) raft.RPCResponse {
		return raft.RPCResponse{Response: remote.serve(remote.n.ctx, request)}
	})
	if err != nil {
		return nil, err
	}
	return response.([]byte), nil
}

// rpc sends a raft RPC. It takes the request by value because raft reuses the original.
func rpc[Q, R any](p *raftTransport, to raft.ServerAddress, request Q, response *R, body io.Reader) error {
	ctx, cancel := context.WithTimeout(context.Background(), rpcTimeout)
	defer cancel()
	got, err := p.roundTrip(ctx, string(to), func(remote *raftTransport) raft.RPCResponse {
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

func (p *raftTransport) AppendEntries(_ raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftTransport) RequestVote(_ raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftTransport) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, r *raft.RequestPreVoteResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftTransport) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, q *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	return rpc(p, to, *q, r, nil)
}

func (p *raftTransport) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, r *raft.InstallSnapshotResponse, data io.Reader) error {
	snapshot, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	return rpc(p, to, *q, r, bytes.NewReader(snapshot))
}

func (p *raftTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (p *raftTransport) Consumer() <-chan raft.RPC          { return p.rpcs }
func (p *raftTransport) LocalAddr() raft.ServerAddress      { return raft.ServerAddress(p.n.name) }
func (p *raftTransport) SetHeartbeatHandler(func(raft.RPC)) {}

func (p *raftTransport) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte { return []byte(a) }
func (p *raftTransport) DecodePeer(b []byte) raft.ServerAddress                  { return raft.ServerAddress(b) }
