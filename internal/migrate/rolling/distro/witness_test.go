package distro

import (
	"net"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// dialWitness runs a witness that supports all nodes but "unwanted", and returns a connection to it.
func dialWitness(t *testing.T) *grpc.ClientConn {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := NewWitness(func(address string) bool { return address != "unwanted" }, func() bool { return true })
	var wg sync.WaitGroup
	wg.Go(func() { w.Run(t.Context().Done()) })
	wg.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			w.Take(conn)
		}
	})
	conn, err := grpc.NewClient("passthrough:///"+l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		l.Close()
		wg.Wait()
	})
	return conn
}

func TestWitness(t *testing.T) {
	conn := dialWitness(t)
	number := func(field protowire.Number, value uint64) []byte {
		return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), value)
	}
	entry := protowire.AppendBytes(protowire.AppendTag(nil, fieldEntry, protowire.BytesType), nil)
	probe := appendBytes(nil, fieldData, "")
	for _, tt := range []struct {
		request, from string
		more          []byte
		want          []uint64 // the response's fields; nil for an error
	}{
		{"PingRequest", "", nil, []uint64{0}},
		{"RequestVoteRequest", "unwanted", nil, nil},
		{"RequestVoteRequest", "a", number(fieldPreVote, 1), []uint64{2, 1}}, // a higher term would make it step down
		{"RequestVoteRequest", "a", number(fieldPreVote, 0), []uint64{3, 1}},
		{"RequestVoteRequest", "b", nil, nil}, // no second leader
		{"AppendEntriesRequest", "a", slices.Concat(number(fieldLogIndex, 10), probe), []uint64{3, 1, 10}},
		{"AppendEntriesRequest", "a", number(fieldLogIndex, 10), []uint64{3, 0, 10}}, // the first heartbeat
		{"AppendEntriesRequest", "a", slices.Concat(number(fieldLogIndex, 10), probe), []uint64{3, 1, 10}},
		{"AppendEntriesRequest", "a", number(fieldLogIndex, 10), []uint64{3, 1, 10}},
		{"AppendEntriesRequest", "a", slices.Concat(number(fieldLogIndex, 10), entry, entry), []uint64{3, 1, 12}},
		{"AppendEntriesRequest", "b", nil, nil},
		{"RequestVoteRequest", "a", number(fieldLogIndex, 12), []uint64{3, 0}}, // that term is taken
		{"RequestVoteRequest", "a", slices.Concat(number(fieldTerm, 4), number(fieldLogIndex, 11)), []uint64{4, 0}},
		{"RequestVoteRequest", "a", slices.Concat(number(fieldTerm, 4), number(fieldLogIndex, 12)), []uint64{4, 1}},
		{"AppendEntriesRequest", "a", []byte{0xff}, nil},
		{"ReadIndexRequest", "a", nil, nil},
	} {
		in, out := &emptypb.Empty{}, &emptypb.Empty{}
		in.ProtoReflect().SetUnknown(slices.Concat(encodeStrings([]string{PersistentGroup, tt.from}), number(fieldTerm, 3), tt.more))
		err := conn.Invoke(t.Context(), "/com.alipay.sofa.jraft.rpc.RpcRequests$"+tt.request+"/_call", in, out)
		fields, _ := parseFields(out.ProtoReflect().GetUnknown())
		var got []uint64
		for _, f := range fields {
			got = append(got, f.varint)
		}
		if !slices.Equal(got, tt.want) || (err != nil) != (tt.want == nil) {
			t.Errorf("%s from %q: %v, %v; want %v", tt.request, tt.from, got, err, tt.want)
		}
	}
}
