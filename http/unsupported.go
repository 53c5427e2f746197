package http

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// Nacos's server-to-server requests, and operations on components that Nactor lacks, are rejected
// with a reason, so that the error is not mistaken for a typo in the URL.

const (
	noLookup   = "not supported: nodes discover each other by gossip, seeded from conf/cluster.conf or --join, so there is no lookup mode to switch"
	noCommands = "not supported: raft membership follows the node list, and the leader is elected automatically"
)

// unsupportedRoutes returns the routes that are rejected.
func unsupportedRoutes() []route {
	const get, post, put, deleteAny = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut, fasthttp.MethodDelete
	var list []route
	add := func(handle func(*request) error, path string, methods ...string) {
		for _, m := range methods {
			list = append(list, route{m, path, unsupported, handle})
		}
	}
	const raft = "/v1/ns/raft"
	add((*request).oldRaft, raft+"/vote", post)
	add((*request).oldRaft, raft+"/beat", post)
	add((*request).oldRaft, raft+"/peer", get)
	add((*request).oldRaft, raft+"/datum", get, post, deleteAny)
	add((*request).oldRaft, raft+"/datum/reload", put)
	add((*request).oldRaft, raft+"/datum/commit", post, deleteAny)
	add((*request).oldRaft, raft+"/state", get)
	add((*request).oldRaft, raft+"/leader", get)
	add((*request).oldRaft, raft+"/listeners", get)

	add((*request).rejectPeer, "/v1/ns/service/checksum", put)
	add(unsupportedOp(noLookup), "/v1/core/cluster/switch/lookup", post)
	add(unsupportedOp(noCommands), "/v1/core/ops/raft", post)
	return append(list, peerRoutes()...)
}

// oldRaft responds like a Nacos cluster whose members are all 1.4 or later.
func (r *request) oldRaft() error { return naming.Rejected("old raft protocol already stop") }

// isPeerPath reports whether a path belongs to Nacos's server-to-server API, for any method.
func isPeerPath(path string) bool {
	path, _ = strings.CutPrefix(trimSlash(path), contextPath+"/v1/ns/")
	return strings.HasPrefix(path, "distro/") || slices.Contains([]string{"service/status", "service/checksum", "operator/server/status", "ops/server/status"}, path)
}

// rejectPeer rejects a request from a Nacos server that is not in this cluster.
func (r *request) rejectPeer() error {
	r.springError(fasthttp.StatusNotImplemented, peerRejectedMessage)
	return nil
}

const peerRejectedMessage = "this is a Nacos server-to-server request, and this server is not in your cluster: use nactor upgrade replace to replace a Java node"

// unknownMember responds as Nacos does to a member report that is invalid or comes from a
// non-member.
func (r *request) unknownMember() error {
	var m struct {
		IP   string
		Port int
	}
	if err := json.Unmarshal(r.Request.Body(), &m); err != nil || strings.TrimSpace(m.IP) == "" || m.Port <= 0 {
		r.json(append(r.begin(), `{"code":400,"message":"Node information is illegal","data":null}`...))
		return nil
	}
	return r.result("false")
}

// unsupportedOp returns a handler that rejects a core API operation in that API's format: HTTP
// status 200 with code 500.
func unsupportedOp(why string) func(*request) error {
	return func(r *request) error {
		b := wire.AppendString(append(r.begin(), `{"code":500,"message":`...), why)
		r.json(append(b, `,"data":null}`...))
		return nil
	}
}
