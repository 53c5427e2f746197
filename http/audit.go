package http

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/configs"
)

const maxAudit = 1000 // bytes logged per request

// audit logs a request that changes something, except for applications' registrations.
func (r *request) audit(rt *route) {
	switch level := r.op.access; {
	case r.op.is(heartbeat), r.op.is(registration) && !r.fromConsole() && !r.removesPersistent():
	case level == clientWrite:
		r.auditChange(rt, resource(r.key()), r.describeParams(serviceParams, "metadata", "healthChecker"))
	case level == configWrite && r.op.configs == nil:
		r.auditChange(rt, configResource(r.configKey()), r.describeParams(configParams, "content"))
	case level == configWrite:
		for _, c := range r.auditBatch {
			r.auditChange(rt, configResource(c.key), " tenant="+c.key.Namespace+" group="+c.key.Group+" dataId="+c.key.DataID+c.checksum)
		}
	case (level == admin || level == account) && (rt.method != fasthttp.MethodGet || r.op.is(audited)):
		r.auditChange(rt, auth.Resource{}, r.describeAdminRequest())
	}
}

func (r *request) removesPersistent() bool {
	return r.IsDelete() && strings.EqualFold(string(r.raw("ephemeral")), "false")
}

// batchChange is a config that a batch has written, or deleted if there is no checksum.
type batchChange struct {
	key      configs.Key
	checksum string // " contentMd5=…"
}

func (r *request) auditChange(rt *route, target auth.Resource, details string) {
	if r.err != nil {
		target = auth.Resource{}
	}
	what := rt.method + " " + rt.path
	if ip := r.clientIP(); ip != r.remoteIP().String() {
		what += " forwardedFor=" + ip
	}
	what += details[:min(len(details), maxAudit)]
	r.s.cfg.Access.AuditChange(access.Change{User: r.identify().String(), From: r.remoteIP(), What: printable(what), Target: target, Status: r.Response.StatusCode()})
}

// The parameters that are logged for writes. Others never are: a script that does not escape its
// content sends parts of it as parameters.
var (
	serviceParams = []string{"namespaceId", "groupName", "serviceName", "clusterName", "ip", "port", "enabled", "weight", "healthy", "protectThreshold", "checkPort"}
	configParams  = []string{"tenant", "group", "dataId", "beta", "tag", "grayName"}
)

// describeParams returns the first word of each named parameter, and checksums of the hashed ones.
func (r *request) describeParams(named []string, hashed ...string) string {
	var b strings.Builder
	for _, param := range named {
		v := r.raw(param)
		if words := bytes.Fields(v[:min(len(v), maxAudit)]); len(words) > 0 {
			b.WriteString(" " + r.paramName(param) + "=" + string(words[0]))
		}
	}
	if ips := r.Request.Header.Peek(betaIPsHeader); len(ips) > 0 {
		b.WriteString(" betaIps=" + string(ips))
	}
	for _, param := range hashed {
		if v := r.raw(param); len(v) > 0 {
			b.WriteString(" " + param + "Md5=" + configs.MD5(string(v)))
		}
	}
	return b.String()
}

// secretParams are kept out of the audit log.
var secretParams = []string{"password", "newPassword", "accessToken", "code"}

// describeAdminRequest returns the parameters or the body of a request, without secrets.
func (r *request) describeAdminRequest() string {
	var entry []byte
	addParam := func(k, v []byte) {
		if !slices.Contains(secretParams, string(k)) {
			entry = append(append(append(append(entry, ' '), k...), '='), v...)
		}
	}
	for k, v := range r.QueryArgs().All() {
		addParam(k, v)
	}
	if r.auditSubject != "" {
		entry = append(append(entry, ' '), r.auditSubject...)
	} else if r.form != nil {
		for k, v := range r.form.All() {
			addParam(k, v)
		}
	} else if body := r.Request.Body(); len(body) > 0 {
		entry = append(append(entry, ' '), body...)
	}
	return string(entry)
}

// listChanges lists the recent changes on all nodes, newest first.
func (r *request) listChanges() error {
	text := strings.ToLower(r.springOr("search", ""))
	no, size := r.page(1, 50)
	if r.err != nil {
		return r.err
	}
	type (
		target struct {
			Kind      string `json:"kind"`
			Namespace string `json:"namespaceId"`
			Group     string `json:"group"`
			Name      string `json:"name"`
		}
		change struct {
			Time    int64   `json:"time"`
			Node    string  `json:"node"`
			User    string  `json:"username"`
			Address string  `json:"address"`
			What    string  `json:"request"`
			Target  *target `json:"target,omitempty"`
			Status  int     `json:"status"`
		}
	)
	byNode, missing := r.s.cfg.Changes(context.Background())
	var list []change
	for node, changes := range byNode {
		for _, x := range slices.Backward(changes) {
			c := change{x.Time.UnixMilli(), node, x.User, x.From.String(), x.What, nil, x.Status}
			if t := x.Target; t.Name != "" {
				c.Target = &target{[...]string{auth.Service: "service", auth.Config: "config"}[t.Kind], t.Namespace, t.Group, t.Name}
			}
			if strings.Contains(strings.ToLower(c.User+" "+c.Address+" "+c.What), text) {
				list = append(list, c)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b change) int { return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(a.Node, b.Node)) })
	return r.result(struct {
		Count   int      `json:"count"`
		Changes []change `json:"changes"`
		Missing []string `json:"missingNodes"`
	}{len(list), append([]change{}, pageOf(list, no, size)...), append([]string{}, missing...)})
}
