package nacostest

import (
	"fmt"
	"net"
	"net/http"
	"testing"

	"google.golang.org/grpc"

	"nactor/internal/grpc/grpcpb"
	"nactor/test/harness/proctest"
)

// StartMember starts a node of Nacos 2.2.1 or later that has only its port for other nodes. It returns its
// HTTP address, where every path is unknown, and the bodies of the config change notifications that it gets.
func StartMember(t testing.TB) (address string, notifications <-chan string) {
	t.Helper()
	port, received := proctest.FreePort(t), make(chan string, 100)
	listen := func(port int) net.Listener {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	web := &http.Server{Handler: http.NotFoundHandler()}
	rpc := newGRPC(func(_ string, m *grpcpb.Payload) *grpcpb.Payload {
		if m.GetMetadata().GetType() == "ConfigChangeClusterSyncRequest" {
			received <- string(m.GetBody().GetValue())
		}
		return payload("Response", object{"resultCode": 200})
	}, func(_ any, stream grpc.ServerStream) error {
		<-stream.Context().Done()
		return nil
	})
	go web.Serve(listen(port))
	go rpc.Serve(listen(port + 1001))
	t.Cleanup(func() { web.Close(); rpc.Stop() })
	return fmt.Sprint("127.0.0.1:", port), received
}
