package http

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/mcp"
	"nactor/internal/naming"
)

// mcpOp declares an operation of the MCP registry. The pipeline treats it as one on configs, but only
// authenticates: the registry checks the permission, once it knows which server is meant.
func mcpOp(level accessLevel, handle func(*request, mcp.Session) error) operation {
	return op(configArea, level, func(r *request) error {
		if r.s.cfg.Functions != "" {
			r.notImplemented(errdefs.NoMCPInFunctionMode)
			return nil
		}
		caller := mcp.Caller{Editor: r.editor(), Do: func(key naming.Key, cmd naming.Command) error {
			_, err := r.do(key, cmd)
			return err
		}}
		if r.authRequired() {
			caller.Allows = r.caller.Allows
		}
		err := handle(r, r.s.cfg.MCP.For(r.name("namespaceId", ""), caller))
		if errors.Is(err, auth.ErrNotAllowed) {
			r.deny(err)
			return nil
		}
		if rejected, ok := errors.AsType[*mcp.Error](err); ok {
			r.SetStatusCode(rejected.Status)
			return r.respondCode(rejected.Code, codeMessages[rejected.Code], printable(err.Error()))
		}
		return err
	}).onConfigs(func(*request) []configs.Key { return nil })
}

// seesMCPServers reports whether a namespace in which the caller may list MCP servers has any.
func (r *request) seesMCPServers() bool {
	keys := r.s.cfg.Configs.Keys(func(k configs.Key) bool { return k.Group == mcp.VersionsGroup })
	return r.s.cfg.Functions == "" && slices.ContainsFunc(keys, func(k configs.Key) bool { return r.canListMCP(r.s.cfg.MCP.For(k.Namespace, mcp.Caller{})) })
}

func (r *request) canListMCP(s mcp.Session) bool {
	return !r.authRequired() || r.caller.CanList(s.Resource("*"))
}

func (r *request) mcpSelector() mcp.Selector {
	return mcp.Selector{ID: r.name("mcpId", ""), Name: r.name("mcpName", ""), Version: r.name("version", "")}
}

// withNulls adds the optional fields of a server as null, as Nacos does: scripts index them.
func withNulls(server any, more ...string) (fields map[string]json.RawMessage) {
	b, _ := json.Marshal(server) // all of it was decoded from JSON
	_ = json.Unmarshal(b, &fields)
	for _, name := range append(more, "frontProtocol", "description", "repository", "packages", "remoteServerConfig", "localServerConfig") {
		if fields[name] == nil {
			fields[name] = nil
		}
	}
	return fields
}

func (r *request) listMCPServers(s mcp.Session) error {
	pattern, search := r.name("mcpName", "*"), strings.ToLower(r.name("search", "accurate"))
	no, size := r.pageParams()
	switch {
	case r.err != nil:
		return r.err
	case !r.canListMCP(s):
		return auth.ErrNotAllowed
	case search == "blur":
		pattern = "*" + pattern + "*"
	case search != "accurate":
		return errdefs.Invalid("Request parameter `search` should be `accurate` or `blur`.")
	}
	list, err := s.List(pattern)
	if err != nil {
		return err
	}
	begin, end := naming.PageBounds(len(list), no, size)
	return respondItems(r, list[begin:end], len(list), no, size, func(item mcp.Summary) any { return withNulls(item) })
}

func (r *request) showMCPServer(s mcp.Session) error {
	d, err := s.Get(r.mcpSelector())
	if err := cmp.Or(r.err, err); err != nil {
		return err
	}
	return r.marshal(withNulls(d, "backendEndpoints", "frontendEndpoints", "toolSpec"))
}

func (r *request) createMCPServer(s mcp.Session) error {
	d, err := mcp.ParseDraft(r.optional)
	if err := cmp.Or(r.err, err); err != nil {
		return err
	}
	id, err := s.Create(r.context(events.Request), d)
	if err != nil {
		return err
	}
	return r.marshal(id)
}

func (r *request) updateMCPServer(s mcp.Session) error {
	d, err := mcp.ParseDraft(r.optional)
	latest, override := r.springBool("latest", true), r.springBool("overrideExisting", false)
	if err := cmp.Or(r.err, err); err != nil {
		return err
	}
	if err := s.Update(r.context(events.Request), d, latest, override); err != nil {
		return err
	}
	return r.marshal("ok")
}

func (r *request) removeMCPServer(s mcp.Session) error {
	sel := r.mcpSelector()
	if r.err != nil {
		return r.err
	}
	if err := s.Delete(r.context(events.Request), sel); err != nil {
		return err
	}
	return r.marshal("ok")
}
