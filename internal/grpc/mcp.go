package grpc

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/mcp"
	"nactor/internal/naming"
)

const typeMCPQuery, typeMCPRelease, typeMCPEndpoint = "QueryMcpServerRequest", "ReleaseMcpServerRequest", "McpServerEndpointRequest"

func isMCP(k string) bool { return k == typeMCPQuery || k == typeMCPRelease || k == typeMCPEndpoint }

// mcpRequest has the fields of the MCP requests, which no other request shares.
type mcpRequest struct {
	*request `json:"-"`
	session  mcp.Session
	mcp.Draft
	Namespace string `json:"namespaceId"`
	Name      string `json:"mcpName"`
	Version   string `json:"version"`
	Address   string `json:"address"`
	Port      int    `json:"port"`
}

// mcpHandler returns the handler of a request. It counts as one for configs, which it needs to be
// current. The registry checks the permission, once it knows which server is meant.
func mcpHandler(kind string, action auth.Action, handle func(*client, context.Context, mcpRequest) (response, error)) handler {
	return handler{strings.TrimSuffix(kind, "Request") + "Response", action, true, func(c *client, ctx context.Context, r *request) (response, error) {
		m, cfg := mcpRequest{}, &c.server.cfg
		if err := json.Unmarshal(r.body, &m); err != nil {
			return response{}, errdefs.Invalid("decode %s: %v", kind, err)
		}
		m.request, m.session = r, cfg.MCP.For(m.Namespace, func(a auth.Action, res auth.Resource) bool { return !cfg.Access.Required() || r.caller.Allows(a, res) })
		m.session.Editor = c.editor(r)
		m.session.Do = func(key naming.Key, cmd naming.Command) (naming.Result, error) {
			if c.rejectIn1XMode() { // Java nodes may own the persistent instances
				return naming.Result{}, errdefs.Unavailable("%s", mode1XMessage)
			}
			return c.do(ctx, r, key, cmd)
		}
		resp, err := handle(c, ctx, m)
		if errors.Is(err, auth.ErrNotAllowed) {
			cfg.Access.AuditDenial(r.user, c.transport.remote.Addr(), kind, err)
		}
		return resp, err
	}}
}

// jsonField is a response's only field.
type jsonField struct {
	name  string
	value any
}

func (f jsonField) appendTo(m *message) {
	value, _ := json.Marshal(f.value) // all of it was decoded from JSON
	m.body = append(append(m.body, `,"`+f.name+`":`...), value...)
}

func (c *client) queryMCPServer(_ context.Context, r mcpRequest) (response, error) {
	d, err := r.session.Get(mcp.Selector{Name: r.Name, Version: r.Version})
	return response{fields: jsonField{"mcpServerDetailInfo", d}}, err
}

func (c *client) releaseMCPServer(ctx context.Context, r mcpRequest) (response, error) {
	id, err := r.session.Write(ctx, mcp.Release, r.Draft)
	return response{fields: jsonField{"mcpId", id}}, err
}

// mcpEndpoint registers or deregisters the client's instance in the service of a version.
func (c *client) mcpEndpoint(ctx context.Context, r mcpRequest) (response, error) {
	if c.rejectIn1XMode() {
		return response{ErrorCode: codeServerError, Message: mode1XMessage}, nil
	}
	requested := instance{IP: r.Address, Port: r.Port}
	if r.Version != "" {
		requested.Metadata = map[string]string{"_mcp_server_version": r.Version}
	}
	switch in, err := requested.toInstance(true); {
	case err != nil:
		return response{}, err
	case r.Type == "registerEndpoint":
		key, err := r.session.Service(r.Name, r.Version)
		if err != nil {
			return response{}, err
		}
		return response{Type: r.Type}, c.publish(ctx, key, []*naming.Instance{in})
	case r.Type == "deregisterEndpoint":
		keys, err := r.session.ServicesWith(r.Name, in.Addr())
		for _, key := range keys {
			_ = c.admitPublication(key, nil)
			err = errors.Join(err, c.connection.Withdraw(ctx, key, new(in.Addr())))
		}
		return response{Type: r.Type}, err
	}
	return response{}, errdefs.Invalid("parameter `type` should be registerEndpoint or deregisterEndpoint, but was %s", errdefs.Excerpt(r.Type))
}
