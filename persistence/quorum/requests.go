package quorum

import (
	"context"
	"errors"
	"fmt"

	"nactor/internal/errdefs"
	"nactor/persistence/entries"
	"nactor/persistence/transport"
)

// Besides raft's own messages, members exchange requests and responses. Each starts with the
// version (one byte) and the operation or status (one byte).
//
// A request continues with a command, or with the length-prefixed fields listed below. A response
// continues with an error message, if any.
const (
	opApply    = 1 // a command
	opAddVoter = 2 // id, address
	opRemove   = 3 // id
	opPing     = 4 // id; id of the sender; optionally pingAdds or pingInvites
	opList     = 5 // id; a response continues with addresses, separated by spaces
	opTransfer = 6 // id

	statusOK          = 0
	statusNotLeader   = 1
	statusUnavailable = 2
	statusInvalid     = 3

	// pingAdds says that the sender is about to add the node.
	pingAdds = "adds"
	// pingInvites is pingAdds from the only voter.
	pingInvites = "invites"

	forwardVersion = 1
	maxAddress     = 512
)

// errNotLeader means that the request must be sent to another node.
var errNotLeader = errors.New("the node that received the request is not the leader")

func encodeRequest(op byte, fields ...string) []byte {
	b := []byte{forwardVersion, op}
	for _, f := range fields {
		b = entries.AppendBytes(b, []byte(f))
	}
	return b
}

func encodeResponse(err error) []byte {
	status, msg := byte(statusOK), ""
	switch {
	case err == nil:
	case errors.Is(err, errNotLeader):
		status = statusNotLeader
	case errdefs.KindOf(err) == errdefs.KindInvalid:
		status, msg = statusInvalid, err.Error()
	default:
		status, msg = statusUnavailable, err.Error()
	}
	return append([]byte{forwardVersion, status}, msg[:min(len(msg), transport.MaxResponse-2)]...)
}

// decodeResponse is the inverse of encodeResponse. It returns errNotLeader, or the remote node's
// error with kind [errdefs.KindInvalid] or [errdefs.KindUnavailable].
func decodeResponse(b []byte) error {
	if len(b) < 2 || b[0] != forwardVersion {
		return fmt.Errorf("malformed response of %d bytes from another member", len(b))
	}
	switch msg := string(b[2:]); b[1] {
	case statusOK:
		return nil
	case statusNotLeader:
		return errNotLeader
	case statusInvalid:
		return errdefs.Invalid("%s", msg)
	default:
		return errdefs.Unavailable("%s", msg)
	}
}

// Serve handles a request from another member's [transport.Forwarder]. It returns at the latest
// when ctx ends or this node stops.
func (r *Store) Serve(ctx context.Context, body []byte) []byte {
	if len(body) < 2 || body[0] != forwardVersion {
		return encodeResponse(errdefs.Invalid("unsupported request version: upgrade the older node"))
	}
	rest := entries.Reader{Rest: body[2:]}
	switch body[1] {
	case opApply:
		return encodeResponse(r.applyAsLeader(ctx, body[2:]))
	case opAddVoter:
		id, address := string(rest.Bytes(entries.MaxNodeID)), string(rest.Bytes(maxAddress))
		if rest.Err != nil {
			return encodeResponse(errdefs.Invalid("malformed request: %w", rest.Err))
		}
		return encodeResponse(r.addVoterAsLeader(ctx, id, address))
	case opRemove:
		id := string(rest.Bytes(entries.MaxNodeID))
		if rest.Err != nil {
			return encodeResponse(errdefs.Invalid("malformed request: %w", rest.Err))
		}
		return encodeResponse(r.removeAsLeader(ctx, id))
	case opTransfer:
		return encodeResponse(r.transferAsLeader(ctx, string(rest.Bytes(entries.MaxNodeID))))
	case opList:
		return r.serveList(string(rest.Bytes(entries.MaxNodeID)))
	case opPing:
		if id := string(rest.Bytes(entries.MaxNodeID)); rest.Err != nil || id != r.id.Store {
			return encodeResponse(errdefs.Unavailable("another node, %s, is at that address", r.id.Store))
		}
		from := string(rest.Bytes(entries.MaxNodeID))
		flag := string(rest.Bytes(entries.MaxNodeID))
		if adds := flag == pingAdds || flag == pingInvites; adds && r.leaving.Load() {
			return encodeResponse(errdefs.Unavailable("it is leaving the cluster"))
		}
		err := r.servePing(from)
		if err == nil && flag == pingInvites {
			r.inviter.Store(&from)
		}
		return encodeResponse(err)
	}
	return encodeResponse(errdefs.Invalid("unknown operation %d", body[1]))
}
