package distro

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// PersistentGroup is the raft group of the persistent instances and of what operators set.
const PersistentGroup = "naming_persistent_service"

// ConfigGroup is the raft group of the configurations and users that Java nodes keep in themselves.
const ConfigGroup = "nacos_config"

// RaftGroups are all raft groups that Java nodes of 1.4 and 2.0 may have. Those of 1.4 know the first two.
var RaftGroups = []string{PersistentGroup, ConfigGroup, "naming_persistent_service_v2", "naming_service_metadata", "naming_instance_metadata"}

// Requests about a raft group go to its leader. All addresses are those of [Member.RaftAddress]. While a
// group is busy with an earlier change it refuses the next one: try again after a second.

// RaftLeader returns who leads a raft group, as the node at an address sees it; "" while it knows none. The node has not
// started the group if knows is false.
//
// Java nodes also tell their leaders in the list of members, but forget them there whenever that list is read again.
func RaftLeader(ctx context.Context, address, group string) (leader string, knows bool, err error) {
	const again, noEntry = 1002, 1012 // EAGAIN and ENOENT of JRaft
	answer, err := callRaft(ctx, address, "GetLeaderRequest", group)
	if refusal, ok := errors.AsType[*raftError](err); ok && (refusal.code == again || refusal.code == noEntry) {
		return "", refusal.code == again, nil
	}
	for _, f := range answer {
		if f.number == 1 {
			leader = string(f.bytes)
		}
	}
	return leader, err == nil, err
}

// RaftPeers returns the members of a raft group.
func RaftPeers(ctx context.Context, leader, group string) ([]string, error) {
	answer, err := callRaft(ctx, leader, "GetPeersRequest", group, leader)
	if err != nil {
		return nil, err
	}
	var peers []string
	for _, f := range answer {
		if f.number == 1 {
			peers = append(peers, string(f.bytes))
		}
	}
	return peers, nil
}

// AddRaftPeer makes peer a member of a raft group. Java nodes up to 1.4.3 join each of their groups
// only if that succeeds at the first attempt; a node that misses one waits forever when it starts.
func AddRaftPeer(ctx context.Context, leader, group, peer string) error {
	_, err := callRaft(ctx, leader, "AddPeerRequest", group, leader, peer)
	return err
}

// RemoveRaftPeer takes a member out of a raft group. A cluster that loses its majority answers "ok" to
// persistent writes and stores nothing: so remove each node before it stops, and no leader.
func RemoveRaftPeer(ctx context.Context, leader, group, peer string) error {
	_, err := callRaft(ctx, leader, "RemovePeerRequest", group, leader, peer)
	return err
}

// TransferRaftLeader makes another member the leader of a raft group.
func TransferRaftLeader(ctx context.Context, leader, group, to string) error {
	_, err := callRaft(ctx, leader, "TransferLeaderRequest", group, leader, to)
	return err
}

// callRaft makes one call of JRaft's command line to a node. Its requests have strings only. No
// request that reads data is ever to be sent: Nacos writes it to the log of the group, where it
// stops the group on all followers.
func callRaft(ctx context.Context, address, request string, arguments ...string) (answer []field, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s of raft group %s at %s: %w", request, arguments[0], address, err)
		}
	}()
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// The fields are unknown to the empty message, which keeps them.
	in, out := &emptypb.Empty{}, &emptypb.Empty{}
	in.ProtoReflect().SetUnknown(message(arguments))
	method := "/com.alipay.sofa.jraft.rpc.CliRequests$" + request + "/_call"
	if err := conn.Invoke(ctx, method, in, out); err != nil {
		return nil, err
	}
	return parseAnswer(out.ProtoReflect().GetUnknown())
}

// message returns a message of strings.
func message(arguments []string) []byte {
	var b []byte
	for i, s := range arguments {
		b = protowire.AppendTag(b, protowire.Number(i+1), protowire.BytesType)
		b = protowire.AppendString(b, s)
	}
	return b
}

// parseAnswer returns the fields of an answer, or the error that it has in it.
func parseAnswer(b []byte) ([]field, error) {
	answer, err := fields(b)
	if err != nil {
		return nil, fmt.Errorf("read the answer: %w", err)
	}
	return answer, failure(answer)
}

// failure returns the error that an answer of JRaft has in it. Some answers have a field for it, others
// are nothing but an error, which may say that all is well.
func failure(answer []field) error {
	const errorResponse = 99
	if i := slices.IndexFunc(answer, func(f field) bool { return f.number == errorResponse }); i >= 0 {
		var err error
		if answer, err = fields(answer[i].bytes); err != nil {
			return err
		}
	}
	code, text := uint64(0), ""
	for _, f := range answer {
		switch f.number {
		case 1:
			code = f.varint // 0 where the answer has text there, and so no error
		case 2:
			text = string(f.bytes)
		}
	}
	if code != 0 {
		return &raftError{code, text}
	}
	return nil
}

// raftError is what JRaft answers to a request that it does not carry out.
type raftError struct {
	code uint64
	text string
}

func (e *raftError) Error() string { return fmt.Sprintf("error %d: %s", e.code, e.text) }

// field is one field of a message of protobuf.
type field struct {
	number protowire.Number
	varint uint64
	bytes  []byte
}

func fields(b []byte) ([]field, error) {
	var list []field
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		b = b[n:]
		f := field{number: number}
		switch kind {
		case protowire.VarintType:
			f.varint, n = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			f.bytes, n = protowire.ConsumeBytes(b)
		default:
			n = protowire.ConsumeFieldValue(number, kind, b)
		}
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		list, b = append(list, f), b[n:]
	}
	return list, nil
}
