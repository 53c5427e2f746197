//go:build ci || full

package system

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"nactor/test/harness/proctest"
)

// Memory limits count a request as it is sent, so no port may inflate one. One import of grpc-go's
// gzip package, by any dependency, would make them all do so.
func TestCompressedRequestsAreRejected(t *testing.T) {
	t.Parallel()
	cluster := startJavaCluster(t, 2) // the raft port speaks gRPC only beside Java nodes
	cluster.stopJava(0)
	node := netip.MustParseAddrPort(cluster.start(0).Addr)
	ctx, cancel := context.WithTimeout(t.Context(), proctest.Timeout)
	defer cancel()
	for method, port := range map[string]uint16{
		"/Request/request":                 node.Port() + 1000,
		"/BiRequestStream/requestBiStream": node.Port() + 1000,
		"/remote.Remoting/Receive":         node.Port() + 1001,
		"/com.alipay.sofa.jraft.rpc.RpcRequests$AppendEntriesRequest/_call": node.Port() - 1000,
	} {
		//lint:ignore SA1019 the alternative registers gzip for all tests of this package
		gzip := grpc.WithCompressor(grpc.NewGZIPCompressor())
		target := "passthrough:///" + netip.AddrPortFrom(node.Addr(), port).String()
		conn, err := grpc.NewClient(target, gzip, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		err = conn.Invoke(ctx, method, wrapperspb.String("request"), &wrapperspb.StringValue{})
		conn.Close()
		if status.Code(err) != codes.Unimplemented || !strings.Contains(err.Error(), "Decompressor is not installed") {
			t.Errorf("%s on port %d: got %v, want a rejection for lack of a decompressor", method, port, err)
		}
	}
}
