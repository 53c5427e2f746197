package http

import (
	"fmt"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/http/console"
	"nactor/internal/naming/wire"
)

func (r *request) liveness() error {
	r.text("OK")
	return nil
}

// readiness says whether this node can serve. A state that an operator has set does not count, as
// in Nacos: a cluster that was made read-only is there to be read.
func (r *request) readiness() error {
	if st := r.s.cfg.Members.Status(); st.State != "UP" {
		r.SetStatusCode(fasthttp.StatusServiceUnavailable) // Nacos answers 500, which reads as a fault
		text := "Naming is not in readiness"
		if st.Reason != "" {
			text += ": " + st.Reason
		}
		r.text(text)
		return nil
	}
	r.text("OK")
	return nil
}

// health is readiness in the form of Spring Boot, which load balancers and compose files ask for.
func (r *request) health() error {
	if r.s.cfg.Members.Status().State != "UP" {
		r.SetStatusCode(fasthttp.StatusServiceUnavailable)
		r.json(append(r.begin(), `{"status":"DOWN"}`...))
		return nil
	}
	if r.s.cfg.Database() != nil { // which services do not need, and readers of configurations neither
		r.json(append(r.begin(), `{"status":"UP","components":{"db":{"status":"DOWN"}}}`...))
		return nil
	}
	r.json(append(r.begin(), `{"status":"UP"}`...))
	return nil
}

// consolePath is where the files of the web console are; the page itself is at the context path, and
// where bookmarks of Nacos's have it.
const consolePath = contextPath + "/console/"

// console answers with a file of the web console, and reports whether there is one at path.
func (r *request) console(path string) bool {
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
	h.Set(fasthttp.HeaderCacheControl, "no-cache") // ask each time: the answer is mostly 304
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

// openAPI answers the description of the API.
func (r *request) openAPI() error {
	if r.s.cfg.OpenAPI == nil {
		r.refuse(fasthttp.StatusNotFound, "No message available")
		return nil
	}
	r.SetContentType("application/yaml")
	r.Response.SetBodyRaw(r.s.cfg.OpenAPI)
	return nil
}

func (r *request) serverState() error {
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
	// Later consoles ask whether there is a login, and whether its first user is still to be made.
	control := r.s.cfg.Access
	b = fmt.Appendf(b, `,"auth_enabled":"%t","auth_admin_request":"%t"`, control.Required(), control.Required() && !control.Accounts().HasAdmin())
	if id := r.s.cfg.Bridge.BridgeID(); id != "" { // ours: two bridges between the same servers would never let go of anything
		b = wire.AppendString(append(b, `,"bridge":`...), id)
	}
	r.json(append(b, '}'))
	return nil
}
