package transport

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// fastPath exposes the handler that a network transport calls for heartbeats.
type fastPath struct {
	*raft.InmemTransport
	handle func(raft.RPC)
}

func (f *fastPath) SetHeartbeatHandler(handle func(raft.RPC)) { f.handle = handle }

// Only raft's main loop may change the term, and the leader keeps its lease even while that loop is
// busy.
func TestHeartbeatsGoThroughTheMainLoop(t *testing.T) {
	const current = 7
	for term, acknowledged := range map[uint64]bool{current - 1: false, current: true, current + 1: false} {
		synctest.Test(t, func(t *testing.T) {
			_, inmem := raft.NewInmemTransport("")
			inner := &fastPath{InmemTransport: inmem}
			tr, err := Wrap(inner, nil, Node{
				Member: func(raft.ServerID) bool { return true }, CheckPeer: func(raft.ServerID) error { return nil },
				Term: func() uint64 { return current }, OnContact: func(raft.ServerID) {},
			})
			if err != nil {
				t.Fatal(err)
			}
			defer tr.Close()
			tr.SetHeartbeatHandler(func(raft.RPC) { t.Error("raft's handler ran concurrently with its main loop") })
			tr.Start()

			m := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ID: []byte("leader")}, Term: term}
			response := make(chan raft.RPCResponse, 1)
			go inner.handle(raft.RPC{Command: m, RespChan: response})
			synctest.Wait()
			if got := len(response) == 1; got != acknowledged {
				t.Errorf("term %d: acknowledged while the main loop is busy: %v", term, got)
			}
			if rpc := <-tr.Consumer(); rpc.Command != m {
				t.Errorf("term %d: the main loop gets %+v", term, rpc.Command)
			}
		})
	}
}
