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

const onlyTransferLeader = `not supported: raft membership follows the node list, and snapshots are automatic; ` +
	`the only command is {"command":"transferLeader","value":"ip:port"}`

// raftCommand executes Nacos's transferLeader. It ignores groupId, because there is one raft group.
func (r *request) raftCommand() error {
	var body struct{ Command, Value string }
	inCoreFormat := r.api.version < 3 // a failure has HTTP status 200 and code 500
	if err := json.Unmarshal(r.Request.Body(), &body); err != nil || body.Command != "transferLeader" {
		if inCoreFormat {
			return r.respondCode(fasthttp.StatusInternalServerError, onlyTransferLeader, nil)
		}
		r.notImplemented(onlyTransferLeader)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	err := r.s.cfg.Members.TransferLeader(ctx, body.Value)
	switch {
	case err == nil:
		r.note(audit.New("leader.transfer").With("member", errdefs.Excerpt(body.Value)))
		return r.result(nil)
	case inCoreFormat:
		return r.respondCode(fasthttp.StatusInternalServerError, err.Error(), nil)
	}
	return err
}
