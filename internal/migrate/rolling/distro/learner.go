package distro

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"nactor/internal/progress"
	"nactor/internal/sys/network"
)

// learnerSuffix turns a raft address into the ID of a second peer at that address. A learner under
// the plain address would keep the Java node there from joining.
const learnerSuffix = ":1"

// CopyLog returns a snapshot of [PersistentGroup]. It adds a learner at the witness's raft address
// self, and applies what the leader replicates to it. Unlike a snapshot on the leader, that holds up
// no writes. base may be nil; it supplies the datums that the Java nodes have in no log. Limit the
// wait with [progress.WithTimeout].
func (w *Witness) CopyLog(ctx context.Context, leader, self string, base Store) (*Snapshot, error) {
	peers, err := RaftPeers(ctx, leader, PersistentGroup)
	if err != nil {
		return nil, err
	}
	l := &learner{leader: leader, state: Snapshot{Store: Store{}, Peers: peers}, done: make(chan struct{})}
	l.report = func(task string, done, total int) { progress.Report(ctx, task, done, total) }
	maps.Copy(l.state.Store, base)
	w.learner.Store(l)
	defer w.learner.Store(nil)
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		// A learner that is left over only fills the leader's log file, until the next copy.
		_, _ = callRaft(ctx, leader, "RemoveLearnersRequest", PersistentGroup, leader, self+learnerSuffix)
	}()
	if _, err := callRaft(ctx, leader, "AddLearnersRequest", PersistentGroup, leader, self+learnerSuffix); err != nil {
		return nil, err
	}
	select {
	case <-l.done:
	case <-ctx.Done():
		return nil, fmt.Errorf("%s has not sent its raft log to %s: %w", leader, self, context.Cause(ctx))
	}
	if l.err != nil {
		return nil, fmt.Errorf("read the raft log of %s: %w", leader, l.err)
	}
	// Java logs no settings for a service that had ephemeral instances first. Without them, a starting
	// node would not list its persistent ones.
	for name, settings := range base {
		id, isService := strings.CutPrefix(path.Base(name), metaPrefix)
		if isService && l.state.Store[name] == nil && l.state.Store[storePath(persistentPrefix+id)] != nil {
			l.state.Store[name] = settings
		}
	}
	return &l.state, nil
}

// CopyLog is like [Witness.CopyLog], while no server runs at the raft address self. It listens on the
// host bind, or on all addresses if that is empty, and accepts only the leader's machine.
func CopyLog(ctx context.Context, leader, self, bind string) (*Snapshot, error) {
	sources, err := net.DefaultResolver.LookupIP(ctx, "ip", strings.Trim(MemberAt(leader).IP, "[]"))
	if err != nil {
		return nil, err
	}
	listener, err := network.Of(ctx).Listen(net.JoinHostPort(bind, strconv.Itoa(MemberAt(self).Port)))
	if err != nil {
		return nil, err
	}
	w := NewWitness(func(string) bool { return false }, func() bool { return true })
	var serving sync.WaitGroup
	filter := &sourceListener{Listener: listener, sources: sources}
	serving.Go(func() { _ = w.server.Serve(filter) }) // it ends only by Stop
	defer serving.Wait()
	defer w.server.Stop()
	snapshot, err := w.CopyLog(ctx, leader, self, nil)
	if from := filter.rejected.Load(); err != nil && from != nil {
		err = fmt.Errorf("%w; a connection from %s was rejected: if that is the machine of the leader %s, "+
			"give its route to this machine the listed source address (ip route replace ROUTE src ADDRESS)", err, from, leader)
	}
	return snapshot, err
}

// sourceListener accepts only connections from sources. All loopback addresses count as one.
type sourceListener struct {
	net.Listener
	sources  []net.IP
	rejected atomic.Pointer[net.IP] // the last one
}

func (l *sourceListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := conn.RemoteAddr().(*net.TCPAddr).IP
		if slices.ContainsFunc(l.sources, func(ip net.IP) bool { return ip.Equal(from) || ip.IsLoopback() && from.IsLoopback() }) {
			return conn, nil
		}
		l.rejected.Store(&from)
		conn.Close()
	}
}

// learner applies the entries that a leader had committed when it first made contact.
type learner struct {
	leader string        // raft address
	done   chan struct{} // closed when state is complete or err is set; neither changes after that
	report func(task string, done, total int)

	mu     sync.Mutex
	target uint64 // the last entry to apply
	state  Snapshot
	err    error
}

// Field numbers in JRaft's and Nacos's messages.
const (
	fieldCommitted, fieldData         = 8, 9 // AppendEntriesRequest
	fieldEntryTerm, fieldEntrySize    = 1, 4 // EntryMeta
	fieldSnapshot, fieldSnapshotURI   = 5, 6 // InstallSnapshotRequest
	fieldLastIndex, fieldLastTerm     = 1, 2 // SnapshotMeta
	fieldWriteData, fieldWriteCommand = 3, 5 // WriteRequest
)

// receive returns the fields of the response to a request of the leader. l may be nil.
func (l *learner) receive(ctx context.Context, request string, fields []field) ([]uint64, error) {
	if l == nil || string(fieldOf(fields, fieldServer).bytes) != l.leader || string(fieldOf(fields, fieldGroup).bytes) != PersistentGroup {
		return nil, status.Error(codes.Unavailable, "this Nactor node is not copying that log")
	}
	var installed *Snapshot
	var err error
	if request == "InstallSnapshotRequest" {
		installed, err = l.download(ctx, fields)
	}
	term := fieldOf(fields, fieldTerm).varint
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.complete():
		return nil, status.Error(codes.Unavailable, "this Nactor node has copied the log")
	case err != nil:
	case installed != nil:
		l.state.Store, l.state.Index, l.state.Term = installed.Store, installed.Index, installed.Term
	case fieldOf(fields, fieldLogIndex).varint > l.state.Index:
		return []uint64{term, 0, l.state.Index}, nil // the leader goes back to that entry
	default:
		err = l.appendEntries(fields)
	}
	l.err = err
	if l.complete() {
		close(l.done)
	}
	return []uint64{term, 1}, err
}

func (l *learner) complete() bool { return l.err != nil || l.target > 0 && l.state.Index >= l.target }

func (l *learner) appendEntries(request []field) error {
	l.target = cmp.Or(l.target, fieldOf(request, fieldCommitted).varint)
	index, data := fieldOf(request, fieldLogIndex).varint, fieldOf(request, fieldData).bytes
	for _, f := range request {
		if f.number != fieldEntry {
			continue
		}
		entry, err := parseFields(f.bytes)
		size := fieldOf(entry, fieldEntrySize).varint
		if index++; err != nil || size > uint64(len(data)) {
			return fmt.Errorf("entry %d is malformed", index)
		}
		if index > l.state.Index && index <= l.target {
			if err := l.state.Store.apply(data[:size]); err != nil {
				return fmt.Errorf("entry %d: %w", index, err)
			}
			l.state.Index, l.state.Term = index, fieldOf(entry, fieldEntryTerm).varint
		}
		data = data[size:]
	}
	if l.target > 0 {
		l.report("copying the raft log", int(l.state.Index), int(l.target))
	}
	return nil
}

// apply executes an entry of the log. It ignores reads and membership changes.
func (s Store) apply(entry []byte) error {
	request, err := parseFields(entry)
	command := string(fieldOf(request, fieldWriteCommand).bytes)
	if err != nil || command != "Write" && command != "Delete" {
		return err
	}
	var batch struct{ Keys, Values [][]byte }
	if err := json.Unmarshal(fieldOf(request, fieldWriteData).bytes, &batch); err != nil {
		return err
	}
	for i, key := range batch.Keys {
		switch name := storePath(string(key)); {
		case command == "Delete":
			delete(s, name)
		case i >= len(batch.Values):
			return errors.New("a key has no value")
		case filepath.IsLocal(name) && len(path.Base(name)) <= maxFileName: // Java cannot store others either
			s[name] = batch.Values[i]
		}
	}
	return nil
}

// download fetches the snapshot that the leader offers in an InstallSnapshotRequest.
func (l *learner) download(ctx context.Context, request []field) (*Snapshot, error) {
	const chunk = 1 << 20
	meta, metaErr := parseFields(fieldOf(request, fieldSnapshot).bytes)
	reader, uriErr := strconv.ParseUint(path.Base(string(fieldOf(request, fieldSnapshotURI).bytes)), 10, 64)
	if err := cmp.Or(metaErr, uriErr); err != nil {
		return nil, fmt.Errorf("parse the offer of a snapshot: %w", err)
	}
	var archive []byte
	for eof := false; !eof; {
		get := appendVarint(appendVarint(appendBytes(appendVarint(nil, 1, reader), 2, snapshotArchive), 3, chunk), 4, uint64(len(archive)))
		b, err := invokeRaft(ctx, l.leader, "RpcRequests$GetFileRequest", get)
		resp, parseErr := parseFields(b)
		// Field 1 is the end of the file here, and not an error code.
		if err := cmp.Or(err, parseErr, responseError([]field{fieldOf(resp, fieldError)})); err != nil {
			return nil, fmt.Errorf("download the snapshot: %w", err)
		}
		data := fieldOf(resp, 2).bytes
		archive, eof = append(archive, data...), fieldOf(resp, 1).varint != 0 || len(data) == 0
		l.report("copying the raft snapshot (bytes)", len(archive), 0)
	}
	store, err := unzipStore(archive)
	if err != nil {
		return nil, fmt.Errorf("unpack the snapshot: %w", err)
	}
	return &Snapshot{Store: store, Index: fieldOf(meta, fieldLastIndex).varint, Term: fieldOf(meta, fieldLastTerm).varint}, nil
}
