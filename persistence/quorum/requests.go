package quorum

import (
	"context"
	"errors"
	"fmt"

	"nactor/internal/naming"
	"nactor/persistence/entries"
	"nactor/persistence/transport"
)

// What members ask each other beside raft's own messages: version 1, one byte; operation or status,
// one byte; what belongs to it.
//
// In requests: a command; length, id, length, address; length, id; length, id.
// In answers: nothing, or a text for people.
const (
	opApply    = 1 // a command
	opAddVoter = 2 // id, address
	opRemove   = 3 // id
	opPing     = 4 // id

	statusOK          = 0
	statusNotLeader   = 1
	statusUnavailable = 2
	statusInvalid     = 3

	forwardVersion = 1
	maxAddress     = 512
)

// errNotLeader: somebody else has to be asked.
var errNotLeader = errors.New("the node that was asked is not the leader")

func request(op byte, fields ...string) []byte {
	b := []byte{forwardVersion, op}
	for _, f := range fields {
		b = entries.AppendBytes(b, []byte(f))
	}
	return b
}

func answer(err error) []byte {
	status, text := byte(statusOK), ""
	switch {
	case err == nil:
	case errors.Is(err, errNotLeader):
		status = statusNotLeader
	case naming.KindOf(err) == naming.KindInvalid:
		status, text = statusInvalid, err.Error()
	default:
		status, text = statusUnavailable, err.Error()
	}
	return append([]byte{forwardVersion, status}, text[:min(len(text), transport.MaxAnswer-2)]...)
}

// readAnswer is the inverse of answer. Errors: errNotLeader; of kind
// [naming.KindInvalid] and [naming.KindUnavailable], the other node's.
func readAnswer(b []byte) error {
	if len(b) < 2 || b[0] != forwardVersion {
		return fmt.Errorf("the answer of another member cannot be read: it has %d bytes", len(b))
	}
	switch text := string(b[2:]); b[1] {
	case statusOK:
		return nil
	case statusNotLeader:
		return errNotLeader
	case statusInvalid:
		return naming.Invalid("%s", text)
	default:
		return naming.Unavailable("%s", text)
	}
}

// Serve answers a request that another member's [transport.Forwarder] was given. It takes as long as
// ctx and this node live at most.
func (r *Store) Serve(ctx context.Context, body []byte) []byte {
	if len(body) < 2 || body[0] != forwardVersion {
		return answer(naming.Invalid("a request of another version: upgrade the older node"))
	}
	rest := entries.Reader{Rest: body[2:]}
	switch body[1] {
	case opApply:
		return answer(r.applyHere(ctx, body[2:]))
	case opAddVoter:
		id, address := string(rest.Bytes(entries.MaxNodeID)), string(rest.Bytes(maxAddress))
		if rest.Err != nil {
			return answer(naming.Invalid("a request that cannot be read: %w", rest.Err))
		}
		return answer(r.addVoterHere(ctx, id, address))
	case opRemove:
		id := string(rest.Bytes(entries.MaxNodeID))
		if rest.Err != nil {
			return answer(naming.Invalid("a request that cannot be read: %w", rest.Err))
		}
		return answer(r.removeHere(ctx, id))
	case opPing:
		if id := string(rest.Bytes(entries.MaxNodeID)); rest.Err != nil || id != r.id.Store {
			return answer(naming.Unavailable("another node, %s, is at that address", r.id.Store))
		}
		return answer(nil)
	}
	return answer(naming.Invalid("an operation %d that this version does not know", body[1]))
}
