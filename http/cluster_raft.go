package http

import (
	"context"
	"encoding/json"

	"github.com/valyala/fasthttp"

	"nactor/internal/audit"
	"nactor/internal/errdefs"
	"nactor/internal/timeouts"
)

var opRaftCommand = op(coreArea, admin, (*request).raftCommand)

const (
	transferLeaderExample = `{"command":"transferLeader","value":"ip:port"}`
	onlyTransferLeader    = "not supported: raft membership follows the node list, and snapshots are automatic; " +
		"the only command is " + transferLeaderExample
)

// raftCommand executes Nacos's transferLeader. It ignores groupId, because there is one raft group.
func (r *request) raftCommand() error {
	var body struct{ Command, Value string }
	err := json.Unmarshal(r.Request.Body(), &body)
	supported := err == nil && body.Command == "transferLeader"
	inCoreFormat := !r.isV3() // a failure has HTTP status 200 and code 500
	switch {
	case inCoreFormat:
		if !supported {
			return r.respondCode(fasthttp.StatusInternalServerError, onlyTransferLeader, nil)
		}
	case err != nil:
		return r.unreadableBody("give a command, as in " + transferLeaderExample)
	case body.Command == "":
		return errMissing("Raft command is required.")
	case body.Value == "":
		return errMissing("Raft command value is required.")
	case !supported:
		r.notImplemented(onlyTransferLeader)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	err = r.s.cfg.Members.TransferLeader(ctx, body.Value)
	switch {
	case err == nil:
		r.note(audit.New("leader.transfer").With("member", errdefs.Excerpt(body.Value)))
		return r.result(nil)
	case inCoreFormat:
		return r.respondCode(fasthttp.StatusInternalServerError, err.Error(), nil)
	}
	return err
}
