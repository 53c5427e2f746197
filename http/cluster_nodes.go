package http

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"nactor/internal/audit"
	"nactor/internal/errdefs"
	"nactor/internal/naming/wire"
	"nactor/internal/nodestate"
)

var (
	opClusterNodes = op(coreArea, authenticated, (*request).clusterNodes).with(critical | servedIsolated)
	opClusterSelf  = op(coreArea, authenticated, (*request).clusterSelf)
	opIDInfo       = op(coreArea, authenticated, (*request).idInfo)
)

func nodeRows() []row {
	return []row{
		{get, "/v1/core/cluster/nodes", opClusterNodes},
		{get, "/v1/core/cluster/simple/nodes", op(coreArea, authenticated, (*request).clusterSimpleNodes)},
		{get, "/v1/core/cluster/self", opClusterSelf},
		{get, "/v1/core/cluster/store", op(coreArea, public, (*request).storeState)},
		{post, "/v1/core/cluster/server/leave", op(coreArea, admin, (*request).removeMembers)},
		{get, "/v1/core/ops/idInfo", opIDInfo},
		{post, "/v1/core/ops/raft", opRaftCommand},
	}
}

// members returns all nodes, in Nacos's order.
func (s *Server) members() []Member {
	list := slices.Clone(s.cfg.Members.Members())
	slices.SortFunc(list, func(a, b Member) int { return strings.Compare(a.Address(), b.Address()) })
	return list
}

func (r *request) clusterSelf() error {
	return r.result(r.s.cfg.Members.Self().response(r.api))
}

func (r *request) clusterNodes() error {
	keyword, state, checks := r.stringOr("keyword", ""), r.stringOr("state", ""), r.springBool("checks", false)
	if r.err != nil {
		return r.err
	}
	var list []Member
	for _, m := range r.s.members() {
		if strings.HasPrefix(m.Address(), keyword) && (state == "" || strings.EqualFold(string(m.State), state)) {
			if checks && r.s.cfg.BrokenLinks != nil && m.Address() == r.s.cfg.Members.Self().Address() {
				m.BrokenLinks = r.s.cfg.BrokenLinks()
			}
			list = append(list, m)
		}
	}
	return r.result(r.memberResponses(list))
}

func (r *request) clusterSimpleNodes() error {
	list := []string{}
	for _, m := range r.s.members() {
		if m.State == nodestate.Up {
			list = append(list, m.Address())
		}
	}
	return r.result(list)
}

// removeTimeout limits the wait for a removal. The CLI waits slightly longer.
const removeTimeout = 4 * time.Second

// removeMembers permanently removes dead members. The body is a JSON array of ip:port, as in Nacos,
// or of IDs. Nacos removes live members too.
func (r *request) removeMembers() error {
	var names []string
	if err := json.Unmarshal(r.Request.Body(), &names); err != nil || len(names) == 0 {
		return errdefs.Invalid(`the body must list the dead members to remove permanently, as in ["10.0.0.3:8848"]`)
	}
	ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
	defer cancel()
	r.note(audit.New("member.remove").WithList("members", names))
	if err := r.s.cfg.Members.RemoveMembers(ctx, names); err != nil {
		return err
	}
	return r.result("ok")
}

// idInfo lists the ID generators; there are none.
func (r *request) idInfo() error { return r.result(struct{}{}) }

// storeState reports this node's progress in creating the store to other Nactor nodes.
func (r *request) storeState() error {
	state := "made"
	if java := r.s.cfg.JavaNodes; java != nil {
		state = java.Store()
	}
	r.json(append(wire.AppendString(append(r.begin(), `{"code":200,"message":null,"data":{"store":`...), state), "}}"...))
	return nil
}
