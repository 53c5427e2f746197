package distro

import (
	"net"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// Witness stands in for this node's address in the raft groups of the Java nodes. It votes and
// acknowledges entries, but stores nothing.
//
// A Java node that starts with the full cluster.conf counts the Nactor nodes as members of its
// groups. Without their votes it has no quorum: it cannot store persistent data, and with embedded
// storage it does not even start. A witness has no log to compare, so it supports one Java node at
// a time, which keeps two from leading.
type Witness struct {
	supports func(raftAddress string) bool
	server   *grpc.Server
	conns    chan net.Conn
	closed   chan struct{}

	mu        sync.Mutex
	supported string // raft address
	heardAt   time.Time
}

// witnessLease is how long a witness stays with a silent node. A leader without a quorum has
// stepped down by then: JRaft's election timeout is 5 s.
const witnessLease = 10 * time.Second

// maxRaftMessage is enough for a log entry with the largest config.
const maxRaftMessage = 32 << 20

// NewWitness returns a witness that serves the Java nodes for which supports returns true.
func NewWitness(supports func(raftAddress string) bool) *Witness {
	w := &Witness{supports: supports, conns: make(chan net.Conn), closed: make(chan struct{})}
	w.server = grpc.NewServer(grpc.UnknownServiceHandler(w.serve), grpc.MaxRecvMsgSize(maxRaftMessage), grpc.MaxConcurrentStreams(64))
	return w
}

// Run serves the connections of [Witness.Take] until done is closed.
func (w *Witness) Run(done <-chan struct{}) {
	var wg sync.WaitGroup
	wg.Go(func() { _ = w.server.Serve(witnessListener{w}) }) // it ends only by Stop
	<-done
	close(w.closed)
	w.server.Stop()
	wg.Wait()
}

// Take takes ownership of a Java node's connection to the raft port.
func (w *Witness) Take(conn net.Conn) {
	select {
	case w.conns <- conn:
	case <-w.closed:
		conn.Close()
	}
}

// Active reports whether a Java node relies on the witness.
func (w *Witness) Active() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.heardAt) < witnessLease
}

// admit reports whether to serve a node, and if so, renews its lease.
func (w *Witness) admit(raftAddress string) bool {
	if !w.supports(raftAddress) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.supported != raftAddress && time.Since(w.heardAt) < witnessLease {
		return false
	}
	w.supported, w.heardAt = raftAddress, time.Now()
	return true
}

// Field numbers in JRaft's requests.
const (
	fieldServer       = 2
	fieldTerm         = 4
	fieldPrevLogIndex = 6 // AppendEntries
	fieldEntry        = 7 // AppendEntries
	fieldPreVote      = 7 // RequestVote
)

func (w *Witness) serve(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	_, name, _ := strings.Cut(strings.TrimSuffix(method, "/_call"), "RpcRequests$")
	in, out := &emptypb.Empty{}, &emptypb.Empty{}
	if err := stream.RecvMsg(in); err != nil {
		return err
	}
	fields, err := parseFields(in.ProtoReflect().GetUnknown())
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	last, count := map[protowire.Number]field{}, map[protowire.Number]uint64{}
	for _, f := range fields {
		last[f.number] = f
		count[f.number]++
	}
	const success = 1
	term := last[fieldTerm].varint
	var response []uint64
	switch name {
	case "PingRequest":
		response = []uint64{0} // error code
	case "RequestVoteRequest":
		response = []uint64{term - last[fieldPreVote].varint, success} // a pre-vote names the next term
	case "AppendEntriesRequest":
		response = []uint64{term, success, last[fieldPrevLogIndex].varint + count[fieldEntry]}
	case "InstallSnapshotRequest":
		response = []uint64{term, success}
	default:
		return status.Error(codes.Unimplemented, "this is a Nactor node")
	}
	if name != "PingRequest" && !w.admit(string(last[fieldServer].bytes)) {
		return status.Error(codes.Unavailable, "this Nactor node supports another Java node")
	}
	var b []byte
	for i, value := range response {
		b = protowire.AppendVarint(protowire.AppendTag(b, protowire.Number(i+1), protowire.VarintType), value)
	}
	out.ProtoReflect().SetUnknown(b)
	return stream.SendMsg(out)
}

// witnessListener hands the connections of a witness to its gRPC server.
type witnessListener struct{ w *Witness }

func (l witnessListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.w.conns:
		return conn, nil
	case <-l.w.closed:
		return nil, net.ErrClosed
	}
}

func (witnessListener) Close() error   { return nil }
func (witnessListener) Addr() net.Addr { return &net.TCPAddr{} }
