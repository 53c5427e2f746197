package http

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/http/console"
	"nactor/internal/auth/access"
	"nactor/internal/naming/wire"
)

var (
	opConsoleNotice = op(coreArea, public, (*request).consoleNotice).with(absentIn142)
	opServerState   = op(coreArea, public, (*request).serverState).with(critical)
)

func consoleRows() []row {
	return []row{
		{get, "/v1/console/server/state", opServerState},
		{get, "/v1/console/server/announcement", opConsoleNotice},
		{get, "/v1/console/server/guide", opConsoleNotice},
		{get, "/v1/openapi.yaml", op(coreArea, public, (*request).openAPI)},
	}
}

// consolePath is the prefix of the web console's files. The page itself is served at the context
// path, and at index.html for bookmarks from Nacos.
const consolePath = contextPath + "/console/"

// serveConsole responds with a file of the web console. It returns false if there is none at path.
func (r *request) serveConsole(path string) bool {
	name, ok := strings.CutPrefix(path, consolePath)
	if path == contextPath+"/" || path == contextPath+"/index.html" {
		name, ok = "index.html", true
	}
	f := console.Find(name)
	if !ok || f == nil {
		return false
	}
	h := &r.Response.Header
	h.Set(fasthttp.HeaderContentSecurityPolicy, console.Policy)
	h.Set(fasthttp.HeaderReferrerPolicy, "same-origin")
	h.Set(fasthttp.HeaderCacheControl, "no-cache") // always revalidate; the response is usually 304
	h.Set(fasthttp.HeaderETag, f.Tag)
	h.Set(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	if string(r.Request.Header.Peek(fasthttp.HeaderIfNoneMatch)) == f.Tag {
		r.SetStatusCode(fasthttp.StatusNotModified)
		return true
	}
	r.SetContentType(f.Type)
	if r.Request.Header.HasAcceptEncoding("gzip") {
		h.Set(fasthttp.HeaderContentEncoding, "gzip")
		r.Response.SetBodyRaw(f.Gzip)
		return true
	}
	r.Response.SetBodyRaw(f.Body)
	return true
}

// openAPI serves the OpenAPI document.
func (r *request) openAPI() error {
	if r.s.cfg.OpenAPI == nil {
		r.springError(fasthttp.StatusNotFound, "No message available")
		return nil
	}
	r.SetContentType("application/yaml")
	r.Response.SetBodyRaw(r.s.cfg.OpenAPI)
	return nil
}

// consoleNotice returns a notice for Nacos's console to display. There is none.
func (r *request) consoleNotice() error { return r.result("") }

func (r *request) serverState() error {
	checks, unsupported := r.springBool("checks", false), r.springBool("unsupported", false)
	if r.err != nil {
		return r.err
	}
	mode := "cluster"
	if r.s.cfg.Standalone {
		mode = "standalone"
	}
	b := wire.AppendString(append(r.begin(), `{"version":`...), r.s.cfg.Version)
	b = append(b, `,"standalone_mode":"`+mode+`","function_mode":`...)
	if f := r.s.cfg.Functions; f == "" {
		b = append(b, "null"...)
	} else {
		b = wire.AppendString(b, f)
	}
	// Later Nacos consoles check whether login is required and whether the first user has yet to be
	// created.
	control := r.s.cfg.Access
	login := control.ProtectsManagement()
	b = fmt.Appendf(b, `,"auth_enabled":"%t","auth_admin_request":"%t"`, control.Required(), login && !control.Accounts().HasAdmin())
	if !r.emulates142() {
		b = fmt.Appendf(b, `,"startup_mode":"%s","server_port":"%d","auth_system_type":"%s","login_page_enabled":"%t","console_ui_enabled":"%t","maxContent":"%d"`,
			mode, r.s.cfg.Members.Self().Port, control.SystemType(), login, !r.s.cfg.NoConsole, r.s.cfg.Limits.Content)
	}
	if r.s.cfg.JavaNodes != nil && r.s.cfg.ContextPath != contextPath { // where commands find the Java nodes
		b = wire.AppendString(append(b, `,"context_path":`...), r.s.cfg.ContextPath)
	}
	if checks { // Nactor only: spares nactor doctor requests that would be denied
		caller, err := control.Authenticate(context.Background(), access.Credentials{Token: r.credentials().Token})
		password, key := "unknown", "unknown" // others would learn this without leaving an audit entry
		hasAdminToken := err == nil && caller.Admin()
		trusted := hasAdminToken || r.trusted() || (r.remoteIP().IsLoopback() && r.direct() && r.fromServerUser())
		if trusted {
			password, key = strconv.FormatBool(control.HasDefaultPassword()), strconv.FormatBool(control.AcceptsDefaultKey())
		}
		b = fmt.Appendf(b, `,"token_valid":"%t","default_password":%q,"default_token_key":%q`, err == nil, password, key)
		b = appendOverloads(b, r.s.cfg.Admission.Status().Episodes, trusted)
		if trusted || !login {
			b = appendWebhookWarnings(b, r.s.cfg.Webhooks.Warnings())
		}
		if unsupported && r.s.cfg.Unsupported != nil && (trusted || r.isAdmin()) {
			findings, err := json.Marshal(r.s.cfg.Unsupported())
			if err != nil {
				return err
			}
			b = append(append(b, `,"unsupported":`...), findings...)
		}
	}
	if id := r.s.cfg.Bridge.BridgeID(); id != "" { // Nactor only: two bridges between the same servers would keep instances alive forever
		b = wire.AppendString(append(b, `,"bridge":`...), id)
	}
	r.json(append(b, '}'))
	return nil
}
