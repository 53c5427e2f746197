package http

import (
	"errors"

	"github.com/valyala/fasthttp"

	"nactor/internal/audit"
	"nactor/internal/naming"
)

// note adds an action to the audit log. A handler calls it just before it executes the action: if
// the request fails, its last action has failed, and the earlier ones have not.
func (r *request) note(a audit.Action) { r.actions = append(r.actions, a) }

// noteCommand notes a command, unless it is an application's routine.
func (r *request) noteCommand(key naming.Key, cmd naming.Command) {
	if r.op.is(heartbeat) || r.op.is(registration) && audit.Routine(r.s.cfg.Reader, key, cmd) && !r.fromConsole() {
		return
	}
	r.note(audit.Command(key, cmd))
}

var errForwarded = errors.New("a Java node executes the command")

// noteForwarded notes the command of a request that is about to be forwarded to a Java node. Only the
// handler can parse it, so the handler runs up to [request.do], and its response is discarded.
func (r *request) noteForwarded() {
	if r.op.is(heartbeat) || r.op.access != clientWrite { // other handlers forward by themselves
		return
	}
	response := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(response)
	r.Response.CopyTo(response)
	r.forwarded, r.err = true, nil
	parsed := errors.Is(r.op.handle(r), errForwarded)
	r.forwarded, r.err = false, nil
	response.CopyTo(&r.Response)
	// Java may accept what this server rejects.
	if len(r.actions) == 0 && !parsed && (r.writesPersistent() || r.fromConsole()) {
		r.note(audit.New("request.forward"))
	}
}

// writesPersistent reports whether a naming write may change persistent data.
func (r *request) writesPersistent() bool {
	if r.op.is(heartbeat) {
		return false
	}
	ephemeral := r.s.cfg.Settings.Switches().DefaultInstanceEphemeral
	if value := r.optional("ephemeral"); len(value) > 0 {
		ephemeral = parseLoose(value)
	}
	return !r.op.is(registration) || !ephemeral
}

// audit logs the noted actions. A write that failed before it had one is logged without details.
func (r *request) audit(rt *route) {
	status := r.Response.StatusCode()
	if len(r.actions) == 0 && status != fasthttp.StatusOK && r.op.audits(rt.method) {
		r.note(audit.Action{})
	}
	if len(r.actions) == 0 {
		return
	}
	e := audit.Entry{User: r.identify().String(), From: r.remoteIP(), Via: rt.method + " " + rt.path, Status: audit.StatusOK}
	if ip := r.clientIP(); ip != e.From.String() {
		e.ForwardedFor = ip
	}
	for i, a := range r.actions {
		if r.op.configs == nil { // a batch has no parameters for its configs
			for j, f := range a.Fields {
				a.Fields[j].Name = r.paramName(f.Name)
			}
		}
		if i == len(r.actions)-1 {
			e.Status = status
		}
		e.Action = a
		r.s.cfg.Access.Audit().Record(e)
	}
}

// audits reports whether a failed request for the operation is logged.
func (o *operation) audits(method string) bool {
	switch o.access {
	case clientWrite, configWrite, admin, account:
		return o.is(audited) || method != fasthttp.MethodGet && !o.is(heartbeat|registration)
	}
	return false
}
