package http

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/mcp"
	"nactor/internal/sys/jsonlimit"
)

var (
	opListMCPServers  = mcpOp(configRead, (*request).listMCPServers)
	opShowMCPServer   = mcpOp(configRead, (*request).showMCPServer)
	opWriteMCPServer  = mcpOp(configWrite, (*request).writeMCPServer).with(contentBody)
	opRemoveMCPServer = mcpOp(configWrite, (*request).removeMCPServer)
)

// mcpOp declares an operation of the MCP registry. The pipeline treats it as one on configs, but only
// authenticates: the registry checks the permission, once it knows which server is meant.
func mcpOp(level accessLevel, handle func(*request, mcp.Session, mcp.Selector) error) operation {
	return op(configArea, level, func(r *request) error {
		if r.s.cfg.Functions != "" {
			return notServed(errdefs.NoMCPInFunctionMode).handle(r)
		}
		s, sel := r.mcpSession(r.name("namespaceId", "")), mcp.Selector{ID: r.name("mcpId", ""), Name: r.name("mcpName", ""), Version: r.name("version", "")}
		if r.err != nil {
			return r.err
		}
		s.Editor, s.Do = r.editor(), r.do
		err := handle(r, s, sel)
		if errors.Is(err, auth.ErrNotAllowed) {
			r.deny(err)
			return nil
		} else if rejected, ok := errors.AsType[*mcp.Error](err); ok {
			r.SetStatusCode(rejected.Status)
			return r.respondCode(rejected.Code, codeMessages[rejected.Code], printable(err.Error()))
		}
		return err
	}).onConfigs(func(*request) []configs.Key { return nil })
}

func (r *request) mcpSession(namespace string) mcp.Session {
	return r.s.cfg.MCP.For(namespace, func(a auth.Action, res auth.Resource) bool { return !r.authRequired() || r.caller.Allows(a, res) })
}

func (r *request) canListMCP(s mcp.Session) bool {
	return !r.authRequired() || r.caller.CanList(s.Resource("*"))
}

// mcpNamespaces returns the namespaces that have MCP servers, and in which the caller may list them.
func (r *request) mcpNamespaces() []string {
	if r.s.cfg.Functions != "" {
		return nil
	}
	list := slices.DeleteFunc(r.s.cfg.Configs.Namespaces(), func(ns string) bool {
		_, servers := r.s.cfg.Configs.SearchPage(configs.Search{Namespace: ns, Group: mcp.VersionsGroup}, center.Order{}, 1, 0)
		return servers == 0 || !r.canListMCP(r.mcpSession(ns))
	})
	slices.Sort(list)
	return list
}

// searchesMCPServers reports whether a request lists the configs of MCP servers. Higress takes a
// rejection for an empty registry, and removes all its routes.
func (r *request) searchesMCPServers() bool {
	return r.op.is(configSearch) && string(r.raw("group")) == mcp.VersionsGroup
}

func (r *request) listMCPServers(s mcp.Session, sel mcp.Selector) error {
	pattern, search := cmp.Or(sel.Name, "*"), strings.ToLower(r.name("search", "accurate"))
	switch {
	case !r.canListMCP(s):
		return &auth.MissingPermission{Action: auth.Read, Resource: s.Resource("*")}
	case search == "blur":
		pattern = "*" + pattern + "*"
	case search != "accurate":
		return errdefs.Invalid("Request parameter `search` should be `accurate` or `blur`.")
	}
	no, size := r.pageParams()
	if r.err != nil {
		return r.err
	}
	list, err := s.List(pattern)
	if err != nil {
		return err
	}
	var page []json.RawMessage
	for _, listed := range pageOf(list, no, size) {
		server, err := s.Summary(listed)
		if err != nil {
			return err
		}
		if server == nil {
			continue
		}
		item := r.mcpListItem(s, *server)
		if err := r.reserveText(string(item)); err != nil {
			return err
		}
		page = append(page, item)
	}
	return respondItems(r, page, len(list), no, size, func(item json.RawMessage) json.RawMessage { return item })
}

func (r *request) mcpListItem(s mcp.Session, server mcp.Summary) json.RawMessage {
	if !r.fromConsole() { // other clients get exactly Nacos's fields
		return server.WithNulls()
	}
	item, _ := json.Marshal(mcpRowOf(s, server)) // all of it was decoded from JSON
	return item
}

// mcpRow is a server in the console's list.
type mcpRow struct {
	mcp.Summary
	Stopped bool `json:"stopped"` // it is remote, and the listed version has no endpoint
}

func mcpRowOf(s mcp.Session, server mcp.Summary) mcpRow {
	d, err := s.Get(mcp.Selector{ID: server.ID, Version: server.Version}) // the server's own page shows an error
	seesEndpoints := err == nil && d.Backends != nil && !strings.EqualFold(d.Protocol, "stdio")
	return mcpRow{server, seesEndpoints && len(d.Backends) == 0}
}

func (r *request) showMCPServer(s mcp.Session, sel mcp.Selector) error {
	d, err := s.Get(sel)
	if err != nil {
		return err
	}
	detail := d.WithNulls()
	if err := r.reserveText(string(detail)); err != nil {
		return err
	}
	return r.marshal(detail)
}

func (r *request) removeMCPServer(s mcp.Session, sel mcp.Selector) error {
	if err := s.Delete(r.context(events.Request), sel); err != nil {
		return err
	}
	return r.marshal("ok")
}

func (r *request) writeMCPServer(s mcp.Session, sel mcp.Selector) error {
	d := mcp.Draft{Latest: r.springBool("latest", true), Override: r.springBool("overrideExisting", false)}
	for name, into := range map[string]any{"server": &d.Server, "tool": &d.Tools, "resource": &d.Resources, "endpoint": &d.Endpoint} {
		if text := r.optional(name + "Specification"); len(text) > 0 {
			if err := jsonlimit.Unmarshal(text, into); err != nil {
				r.setErr(errdefs.Invalid("parameter %sSpecification is invalid: %v", name, err))
			}
		}
	}
	if r.err != nil {
		return r.err
	} else if d.Server != nil {
		d.Server.Name = cmp.Or(d.Server.Name, sel.Name)
	}
	if r.IsPut() {
		if _, err := s.Write(r.context(events.Request), mcp.Update, d); err != nil {
			return err
		}
		return r.marshal("ok")
	}
	id, err := s.Write(r.context(events.Request), mcp.Create, d)
	if err != nil {
		return err
	}
	return r.marshal(id)
}
