package distro

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
)

// logEntry returns an entry of Nacos's log. In later releases it starts with the type of the request.
func logEntry(command, key, value string) []byte {
	batch, _ := json.Marshal(map[string][][]byte{"keys": {[]byte(key)}, "values": {[]byte(value)}})
	return appendBytes(appendBytes(appendBytes(appendVarint(nil, 7, 2), 1, PersistentGroup), fieldWriteData, batch), fieldWriteCommand, command)
}

// appendRequest returns the AppendEntriesRequest for the entries after prev, all of term 3.
func appendRequest(prev, committed uint64, entries ...[]byte) []byte {
	b := appendVarint(appendVarint(nil, fieldLogIndex, prev), fieldCommitted, committed)
	for _, e := range entries {
		b = appendBytes(b, fieldEntry, appendVarint(appendVarint(nil, fieldEntryTerm, 3), fieldEntrySize, uint64(len(e))))
	}
	return appendBytes(b, fieldData, slices.Concat(entries...))
}

// serveFile runs a leader that has one file to download, and returns its raft address.
func serveFile(t *testing.T, content []byte) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		in, out := &emptypb.Empty{}, &emptypb.Empty{}
		if err := stream.RecvMsg(in); err != nil {
			return err
		}
		request, _ := parseFields(in.ProtoReflect().GetUnknown())
		rest, count := content[fieldOf(request, 4).varint:], int(fieldOf(request, 3).varint)
		resp := appendBytes(appendVarint(nil, 1, 1), 2, rest)
		if fieldOf(request, 1).varint != 42 {
			resp = appendBytes(nil, fieldError, appendBytes(appendVarint(nil, 1, 1012), 2, "no such reader"))
		} else if len(rest) > count {
			resp = appendBytes(appendVarint(nil, 1, 0), 2, rest[:count])
		}
		out.ProtoReflect().SetUnknown(resp)
		return stream.SendMsg(out)
	}))
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return l.Addr().String()
}

func TestLearner(t *testing.T) {
	const meta, list = metaPrefix + "dev##G@@", persistentPrefix + "dev##G@@"
	large := make([]byte, 3<<20/2) // two chunks
	rand.NewChaCha8([32]byte{}).Read(large)
	archive, err := Store{"dev/" + meta + "large": large, "dev/" + meta + "x": []byte("first")}.zip()
	if err != nil {
		t.Fatal(err)
	}
	leader := serveFile(t, archive)
	install := func(reader int) []byte {
		position := appendVarint(appendVarint(nil, fieldLastIndex, 10), fieldLastTerm, 2)
		return appendBytes(appendBytes(nil, fieldSnapshot, position), fieldSnapshotURI, fmt.Sprintf("remote://%s/%d", leader, reader))
	}
	var l *learner
	group, reports := PersistentGroup, map[string]int{}
	restart := func() {
		l = &learner{leader: leader, state: Snapshot{Store: Store{"base": nil}}, done: make(chan struct{})}
		l.report = func(task string, done, _ int) { reports[task] = done }
	}
	send := func(from, request string, message []byte) string {
		fields, _ := parseFields(appendVarint(appendBytes(appendBytes(message, fieldGroup, group), fieldServer, from), fieldTerm, 3))
		resp, err := l.receive(t.Context(), request+"Request", fields)
		return fmt.Sprint(resp, " ", err)
	}

	restart()
	deleteX, createX := logEntry("Delete", meta+"x", ""), logEntry("Write", meta+"x", "again")
	for i, step := range []struct {
		from, request string
		message       []byte
		want          string
	}{
		{"other", "AppendEntries", appendRequest(0, 1, deleteX), "not copying"},
		{leader, "AppendEntries", appendRequest(16, 16), "[3 0 0]"},
		{leader, "AppendEntries", appendRequest(0, 16), "[3 1]"},
		{leader, "InstallSnapshot", install(42), "[3 1] <nil>"},
		{leader, "AppendEntries", appendRequest(12, 17, nil), "[3 0 10]"}, // it has overtaken the next one
		{leader, "AppendEntries", appendRequest(10, 17, deleteX, createX), "[3 1]"},
		{leader, "AppendEntries", appendRequest(10, 17, deleteX), "[3 1]"}, // a repetition
		{leader, "AppendEntries", appendRequest(12, 17, logEntry("Write", list+"x", "instances"), nil, logEntry("Write", SwitchesKey, "on"),
			logEntry("Write", metaPrefix+"..##G@@x", "escapes"), logEntry("Write", list+"x", "too late")), "[3 1] <nil>"},
		{leader, "AppendEntries", appendRequest(16, 18, deleteX), "has copied"},
	} {
		if got := send(step.from, step.request, step.message); !strings.Contains(got, step.want) {
			t.Fatalf("step %d: got %s, want %s", i, got, step.want)
		}
	}
	want := Store{"dev/" + meta + "large": large, "dev/" + meta + "x": []byte("again"), "dev/" + list + "x": []byte("instances"), SwitchesKey: []byte("on")}
	if s := l.state; s.Index != 16 || s.Term != 3 || !maps.EqualFunc(s.Store, want, slices.Equal) {
		t.Errorf("after entry %d of term %d: %q", s.Index, s.Term, slices.Sorted(maps.Keys(s.Store)))
	}
	if reports["copying the raft log"] != 16 || reports["copying the raft snapshot (bytes)"] != len(archive) {
		t.Errorf("progress: %v", reports)
	}

	for request, message := range map[string][]byte{"InstallSnapshot": install(7), "AppendEntries": appendRequest(0, 1, createX[:20])} {
		restart()
		if got := send(leader, request, message); l.err == nil {
			t.Errorf("a bad %s: %s", request, got)
		}
	}

	restart()
	group = ConfigGroup
	if got := send(leader, "AppendEntries", appendRequest(0, 1, createX)); !strings.Contains(got, "not copying") {
		t.Errorf("another group: %s", got)
	}
}

// Behind NAT, the member address is no address of this machine.
func TestCopyLogBindsListenAddress(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := CopyLog(ctx, serveFile(t, nil), "192.0.2.1:0", "127.0.0.1")
	if err == nil || !strings.Contains(err.Error(), "GetPeersRequest") { // this leader has no group
		t.Errorf("it has not asked the leader: %v", err)
	}
}
