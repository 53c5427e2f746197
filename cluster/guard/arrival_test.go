package guard

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// thinConn writes 10 kB/s while thin returns true.
type thinConn struct {
	net.Conn
	thin func() bool
}

func (c thinConn) Write(p []byte) (written int, err error) {
	const step = 100
	for ; len(p)-written > step && c.thin(); written += step {
		if _, err := c.Conn.Write(p[written : written+step]); err != nil {
			return written, err
		}
		time.Sleep(10 * time.Millisecond)
	}
	n, err := c.Conn.Write(p[written:])
	return written + n, err
}

func TestSlowBatchIsArriving(t *testing.T) {
	n, _ := resetNodes(t, Key{})
	var reported atomic.Bool
	thin := func() bool {
		if n.guard.Arriving(clientAddr) {
			reported.Store(true)
		}
		return !reported.Load()
	}
	conn, err := grpc.NewClient(n.addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) {
			c, err := net.Dial("tcp", addr)
			return thinConn{c, thin}, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	large := n.validBatch(1)
	large.Envelopes[0].MessageData = encode(wrapperspb.Bytes(make([]byte, 200<<10)))
	err = send(t, remote.NewRemotingClient(conn), connectRequest(clientAddr), batch(large))
	conn.Close()
	if err != nil || !reported.Load() {
		t.Errorf("the batch was reported as arriving: %t; its stream ended with %v", reported.Load(), err)
	}
}
