package distro

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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
// storage it does not even start. A witness supports one Java node at a time, which keeps two from
// leading, and remembers how far each group has come, so that it elects no node that lags behind.
type Witness struct {
	supports  func(raftAddress string) bool
	javaLeads func() bool
	server    *grpc.Server
	conns     chan net.Conn
	closed    chan struct{}
	leaving   atomic.Bool             // see [Witness.Leave]
	learner   atomic.Pointer[learner] // set during [Witness.CopyLog]

	mu        sync.Mutex
	supported string // raft address
	heardAt   time.Time
	groups    map[string]logPosition
	contacts  map[string]contact // by group
}

// logPosition is what a witness has acknowledged in a group.
type logPosition struct{ term, logTerm, logIndex uint64 }

// contact is what a witness has received in a group.
type contact struct {
	at    time.Time
	fresh bool // there was no entry and no heartbeat since the last silence
}

// witnessLease is how long a witness stays with a silent node. A leader without a quorum has
// stepped down by then: JRaft's election timeout is 5 s.
const witnessLease = 10 * time.Second

// maxRaftMessage is enough for a log entry with the largest config.
const maxRaftMessage = 32 << 20

// NewWitness returns a witness that serves the Java nodes for which supports returns true. Unless
// javaLeads, their data will be overwritten, so any log is good enough for a vote.
func NewWitness(supports func(raftAddress string) bool, javaLeads func() bool) *Witness {
	w := &Witness{
		supports:  supports,
		javaLeads: javaLeads,
		groups:    map[string]logPosition{},
		contacts:  map[string]contact{},
		conns:     make(chan net.Conn),
		closed:    make(chan struct{}),
	}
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
	if !w.leaving.Load() && !w.supports(raftAddress) { // whichever node leads must be able to add it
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

// vote returns the term to respond with, and whether a candidate gets the vote.
func (w *Witness) vote(group string, candidate logPosition, preVote bool) (term uint64, granted bool) {
	strict := w.javaLeads()
	w.mu.Lock()
	defer w.mu.Unlock()
	known := w.groups[group]
	if candidate.term <= known.term { // another node may have led in that term
		return known.term, false
	}
	if preVote { // it names the next term, and a higher one would make the candidate step down
		candidate.term--
	}
	behind := cmp.Or(cmp.Compare(candidate.logTerm, known.logTerm), cmp.Compare(candidate.logIndex, known.logIndex)) < 0
	return candidate.term, !strict || !behind
}

func (w *Witness) acknowledge(group string, p logPosition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.groups[group] = p
}

// wantsProbe reports whether to reject a heartbeat, which makes the leader probe again. A leader that
// is adding a peer misses a prompt response to its first probe, and would wait until the next write.
func (w *Witness) wantsProbe(group string, heartbeat, hasEntries bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.contacts[group]
	fresh := c.fresh || time.Since(c.at) >= witnessLease
	w.contacts[group] = contact{time.Now(), fresh && !heartbeat && !hasEntries}
	return c.fresh && heartbeat
}

// Field numbers in JRaft's requests.
const (
	fieldGroup    = 1
	fieldServer   = 2
	fieldPeer     = 3
	fieldTerm     = 4
	fieldLogTerm  = 5 // of the last entry, or of the one before those to append
	fieldLogIndex = 6
	fieldEntry    = 7 // AppendEntries
	fieldPreVote  = 7 // RequestVote
)

func (w *Witness) serve(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	_, name, _ := strings.Cut(strings.TrimSuffix(method, "/_call"), "Requests$")
	in, out := &emptypb.Empty{}, &emptypb.Empty{}
	if err := stream.RecvMsg(in); err != nil {
		return err
	}
	fields, err := parseFields(in.ProtoReflect().GetUnknown())
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	response, err := w.respond(stream.Context(), name, fields)
	if err != nil {
		return err
	}
	var b []byte
	for i, value := range response {
		b = appendVarint(b, protowire.Number(i+1), value)
	}
	out.ProtoReflect().SetUnknown(b)
	return stream.SendMsg(out)
}

// respond returns the fields of the response to a request.
func (w *Witness) respond(ctx context.Context, request string, fields []field) ([]uint64, error) {
	last, count := map[protowire.Number]field{}, map[protowire.Number]uint64{}
	for _, f := range fields {
		last[f.number] = f
		count[f.number]++
	}
	group := string(last[fieldGroup].bytes)
	sender := logPosition{last[fieldTerm].varint, last[fieldLogTerm].varint, last[fieldLogIndex].varint}
	const success = 1
	switch {
	case request == "PingRequest":
		return []uint64{0}, nil // the error code
	case request == "GetLeaderRequest" && w.leaving.Load(): // see probePeers
		return nil, status.Error(codes.Unavailable, "this Nactor node is stopping")
	case !slices.Contains([]string{"RequestVoteRequest", "AppendEntriesRequest", "InstallSnapshotRequest"}, request):
		return nil, status.Error(codes.Unimplemented, recruitMessage)
	case strings.HasSuffix(string(last[fieldPeer].bytes), learnerSuffix):
		return w.learner.Load().receive(ctx, request, fields)
	case !slices.Contains(RaftGroups, group) || !w.admit(string(last[fieldServer].bytes)):
		return nil, status.Error(codes.Unavailable, "this Nactor node supports another Java node")
	case request == "RequestVoteRequest":
		term, granted := w.vote(group, sender, last[fieldPreVote].varint != 0)
		return []uint64{term, protowire.EncodeBool(granted)}, nil
	case request == "AppendEntriesRequest":
		if hasEntries := count[fieldEntry] > 0; w.wantsProbe(group, !hasEntries && count[fieldData] == 0, hasEntries) {
			return []uint64{sender.term, 0, sender.logIndex}, nil
		}
		sender.logIndex += count[fieldEntry]
		w.acknowledge(group, sender)
		return []uint64{sender.term, success, sender.logIndex}, nil
	}
	return []uint64{sender.term, success}, nil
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
