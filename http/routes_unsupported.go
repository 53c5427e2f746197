package http

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/errdefs"
	"nactor/internal/naming/wire"
)

// Nacos's server-to-server requests, and operations on components that Nactor lacks, are rejected
// with a reason, so that the error is not mistaken for a typo in the URL.

const (
	noLookup        = "not supported: nodes discover each other by gossip, seeded from conf/cluster.conf or --join, so there is no lookup mode to switch"
	noMemberUpdates = "not supported: nodes exchange their member information by gossip"
	noPlugins       = "not supported: Java plugins cannot be loaded; see docs/migration.md for what replaces them"
	noFetching      = "not supported: this server fetches no URL that a user supplies; send the tools in toolSpecification"
	noMCPOverHTTP   = "not supported: Nactor serves MCP clients only over gRPC; use the gRPC transport (in Java, nacosAiTransportMode=grpc)"
)

// unsupportedRows returns the routes that are rejected.
func unsupportedRows() []row {
	var list []row
	add := func(o operation, path string, methods ...string) {
		for _, m := range methods {
			list = append(list, row{m, path, o})
		}
	}
	const raft = "/v1/ns/raft"
	oldRaft := op(namingArea, unsupported, (*request).oldRaft)
	add(oldRaft, raft+"/vote", post)
	add(oldRaft, raft+"/beat", post)
	add(oldRaft, raft+"/peer", get)
	add(oldRaft, raft+"/datum", get, post, deleteAny)
	add(oldRaft, raft+"/datum/reload", put)
	add(oldRaft, raft+"/datum/commit", post, deleteAny)
	add(oldRaft, raft+"/state", get)
	add(oldRaft, raft+"/leader", get)
	add(oldRaft, raft+"/listeners", get)

	add(op(namingArea, unsupported, (*request).rejectPeer).with(peerBody), "/v1/ns/service/checksum", put)
	add(unsupportedOp(noLookup), "/v1/core/cluster/switch/lookup", post)
	return append(list, peerRows()...)
}

// oldRaft responds like a Nacos cluster whose members are all 1.4 or later.
func (r *request) oldRaft() error { return errdefs.Rejected("old raft protocol already stop") }

// isPeerPath reports whether a path belongs to Nacos's server-to-server API, for any method.
func isPeerPath(path string) bool {
	path, _ = strings.CutPrefix(trimSlash(path), contextPath+"/v1/ns/")
	return strings.HasPrefix(path, "distro/") || slices.Contains([]string{"service/status", "service/checksum", "operator/server/status", "ops/server/status"}, path)
}

// unsupportedArea returns the refusal for a path in a part of the v3 API that is not served, or "".
func unsupportedArea(path string) string {
	for _, area := range []struct{ prefix, why string }{
		{"console/ai/mcp/importToolsFromMcp", noFetching}, {"console/ai/mcp/import", noFetching},
		{"client/ai/mcp", noMCPOverHTTP},
		{"client/ai", errdefs.NoAIRegistry}, {"admin/ai", errdefs.NoAIRegistry}, {"console/ai", errdefs.NoAIRegistry},
		{"ai", errdefs.NoAIRegistry}, {"auth/visibility", errdefs.NoAIRegistry}, {"console/copilot", errdefs.NoAIRegistry},
		{"console/plugin", noPlugins},
	} {
		if strings.HasPrefix(path+"/", contextPath+"/v3/"+area.prefix+"/") {
			return area.why
		}
	}
	return ""
}

// notImplemented responds with 501. Some clients show the message, others the data.
func (r *request) notImplemented(why string) {
	r.SetStatusCode(fasthttp.StatusNotImplemented)
	_ = r.respondCode(codeServerError, why, why) // a string is always encoded
}

// logRefusal names a client that asks for something which is refused on purpose, once.
func (r *request) logRefusal(why string) {
	if from := r.remoteIP().String(); r.s.refused.First(from + why) {
		r.s.cfg.Logger.Warn("refused a client", "from", from, "client", errdefs.Excerpt(string(r.UserAgent())),
			"path", errdefs.Excerpt(string(r.Path())), "reason", why)
	}
}

// rejectPeer rejects a request from a Nacos server that is not in this cluster.
func (r *request) rejectPeer() error {
	r.springError(fasthttp.StatusNotImplemented, peerRejectedMessage)
	return nil
}

// rejectUnlisted is like rejectPeer, on a node of a cluster. It also logs the address, because Java
// shows the response to nobody.
func (r *request) rejectUnlisted() error {
	why := "this is a Nacos server-to-server request, and " + r.remoteIP().String() + " is not the address of a Java node in the member list (conf/cluster.conf or nacos.member.list). " +
		"If it is another address of one, and double write is still on, " +
		"make that machine send from its listed address: ip route replace ROUTE src ADDRESS, and no NAT"
	r.logRefusal(why)
	r.springError(fasthttp.StatusNotImplemented, why)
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

// unsupportedOp returns an operation that is rejected in the core API's format: HTTP
// status 200 with code 500.
func unsupportedOp(why string) operation {
	return op(coreArea, unsupported, func(r *request) error {
		b := wire.AppendString(append(r.begin(), `{"code":500,"message":`...), why)
		r.json(append(b, `,"data":null}`...))
		return nil
	})
}
