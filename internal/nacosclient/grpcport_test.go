package nacosclient

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
)

func TestGRPCPortIsNamed(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	defer server.Wait()
	defer l.Close()
	server.Go(func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			conn.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0, 0})
			io.Copy(io.Discard, conn)
		}
	})
	_, err = New(l.Addr().String(), Options{}).Get(t.Context(), "/", nil)
	if want := l.Addr().String() + ": that is a gRPC port"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
