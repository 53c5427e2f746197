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

	"nactor/internal/sys/network"
)

// PersistentGroup is the raft group for persistent instances and service settings.
const PersistentGroup = "naming_persistent_service"

// ConfigGroup is the raft group for the configs and users in embedded storage.
const ConfigGroup = "nacos_config"

// RaftGroups lists all raft groups of Nacos 1.4 and 2.0. Nacos 1.4 has only the first two.
var RaftGroups = []string{
	PersistentGroup,
	ConfigGroup,
	"naming_persistent_service_v2",
	"naming_service_metadata",
	"naming_instance_metadata",
}

// The functions below take raft addresses ([Member.RaftAddress]). Requests about a group go to its
// leader. A group rejects a membership change while another is in progress; retry after a second.

// RaftLeader returns the leader of a raft group as seen by the node at address, or "" if the node
// knows none. started is false if the node has not started the group.
//
// The member list of a Java node also names the leaders, but loses them whenever it is reloaded.
func RaftLeader(ctx context.Context, address, group string) (leader string, started bool, err error) {
	const codeAgain, codeNoEntry = 1002, 1012 // JRaft's EAGAIN and ENOENT
	resp, err := callRaft(ctx, address, "GetLeaderRequest", group)
	if raftErr, ok := errors.AsType[*raftError](err); ok && (raftErr.code == codeAgain || raftErr.code == codeNoEntry) {
		return "", raftErr.code == codeAgain, nil
	}
	for _, f := range resp {
		if f.number == 1 {
			leader = string(f.bytes)
		}
	}
	return leader, err == nil, err
}

// RaftPeers returns the members of a raft group.
func RaftPeers(ctx context.Context, leader, group string) ([]string, error) {
	resp, err := callRaft(ctx, leader, "GetPeersRequest", group, leader)
	if err != nil {
		return nil, err
	}
	var peers []string
	for _, f := range resp {
		if f.number == 1 {
			peers = append(peers, string(f.bytes))
		}
	}
	return peers, nil
}

// AddRaftPeer adds peer to a raft group. Up to Nacos 1.4.3, a node tries only once to join each
// group, and hangs at startup if that attempt fails.
func AddRaftPeer(ctx context.Context, leader, group, peer string) error {
	_, err := callRaft(ctx, leader, "AddPeerRequest", group, leader, peer)
	return err
}

// RemoveRaftPeer removes peer from a raft group. Remove each node before it stops, and never the
// leader: a cluster without a quorum responds "ok" to persistent writes but stores nothing.
func RemoveRaftPeer(ctx context.Context, leader, group, peer string) error {
	_, err := callRaft(ctx, leader, "RemovePeerRequest", group, leader, peer)
	return err
}

// changeRaftPeers replaces the members of a raft group. New ones must be reachable.
func changeRaftPeers(ctx context.Context, leader, group string, peers []string) error {
	_, err := callRaftWith(ctx, leader, "ChangePeersRequest", group, appendBytes(encodeStrings([]string{group, leader}), 3, peers...))
	return err
}

// TransferRaftLeader makes another member the leader of a raft group.
func TransferRaftLeader(ctx context.Context, leader, group, to string) error {
	_, err := callRaft(ctx, leader, "TransferLeaderRequest", group, leader, to)
	return err
}

// callRaft sends one request of JRaft's CLI service, whose request fields are all strings. Never
// send a request that reads data: Nacos appends it to the group's log, where it halts the group on
// all followers.
func callRaft(ctx context.Context, address, request string, args ...string) ([]field, error) {
	return callRaftWith(ctx, address, request, args[0], encodeStrings(args))
}

func callRaftWith(ctx context.Context, address, request, group string, message []byte) (resp []field, err error) {
	b, err := invokeRaft(ctx, address, "CliRequests$"+request, message)
	if err == nil {
		resp, err = parseResponse(b)
	}
	if err != nil {
		err = fmt.Errorf("%s of raft group %s at %s: %w", request, group, address, err)
	}
	return resp, err
}

// invokeRaft sends a protobuf message of the given Java class, and returns the response.
func invokeRaft(ctx context.Context, address, class string, message []byte) ([]byte, error) {
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()), network.Of(ctx).GRPC())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// An Empty message preserves unknown fields, so no generated types are needed.
	in, out := &emptypb.Empty{}, &emptypb.Empty{}
	in.ProtoReflect().SetUnknown(message)
	err = conn.Invoke(ctx, "/com.alipay.sofa.jraft.rpc."+class+"/_call", in, out)
	return out.ProtoReflect().GetUnknown(), err
}

// encodeStrings encodes args as consecutive string fields of a protobuf message.
func encodeStrings(args []string) []byte {
	var b []byte
	for i, s := range args {
		b = appendBytes(b, protowire.Number(i+1), s)
	}
	return b
}

// appendBytes appends a field of a protobuf message, once for each value.
func appendBytes[T string | []byte](b []byte, number protowire.Number, values ...T) []byte {
	for _, value := range values {
		b = protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), []byte(value))
	}
	return b
}

func appendVarint(b []byte, number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), value)
}

// parseResponse returns the fields of a response, and the error that it carries, if any.
func parseResponse(b []byte) ([]field, error) {
	resp, err := parseFields(b)
	if err != nil {
		return nil, fmt.Errorf("parse response: %w", err)
	}
	return resp, responseError(resp)
}

// fieldError is the number of the field that embeds an ErrorResponse.
const fieldError = 99

// responseError extracts the error from a JRaft response. Some responses embed an ErrorResponse in
// a field; others are an ErrorResponse themselves, with code 0 for success.
func responseError(resp []field) error {
	if i := slices.IndexFunc(resp, func(f field) bool { return f.number == fieldError }); i >= 0 {
		var err error
		resp, err = parseFields(resp[i].bytes)
		if err != nil {
			return err
		}
	}
	code, msg := uint64(0), ""
	for _, f := range resp {
		switch f.number {
		case 1:
			code = f.varint // 0 (no error) if the field is a string
		case 2:
			msg = string(f.bytes)
		}
	}
	if code != 0 {
		return &raftError{code, msg}
	}
	return nil
}

// raftError is an error response of JRaft.
type raftError struct {
	code uint64
	msg  string
}

func (e *raftError) Error() string { return fmt.Sprintf("error %d: %s", e.code, e.msg) }

// field is one field of a protobuf message.
type field struct {
	number protowire.Number
	varint uint64
	bytes  []byte
}

// fieldOf returns the last field with a number, or the zero field.
func fieldOf(fields []field, number protowire.Number) field {
	for _, f := range slices.Backward(fields) {
		if f.number == number {
			return f
		}
	}
	return field{}
}

func parseFields(b []byte) ([]field, error) {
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
