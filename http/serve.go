package http

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/url"
	"runtime/debug"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"nactor/internal/naming"
)

// maxParams is Tomcat's limit divided by ten; the busiest endpoint takes fourteen.
const maxParams = 1000

// served is a route, with what is known of its requests before any has come.
type served struct {
	route
	ok           prometheus.Observer // of those that are answered with 200
	gated        bool                // by the state of this node
	switches     bool
	aboutConfigs bool
	byJava       func(JavaNodes) bool
	v2, inPath   bool
}

func (s *Server) served(rt route) *served {
	return &served{
		route: rt,
		ok:    s.metrics.requests.WithLabelValues(rt.method, rt.path, "200"),
		// What an upgrade waits for is asked while a node does not serve yet, above all.
		gated:        aboutServices(rt.path) && (rt.access != public || !strings.HasPrefix(rt.path, "/v1/ns/upgrade/")),
		switches:     strings.HasSuffix(rt.path, "/switches"),
		aboutConfigs: inConfigs(contextPath + rt.path),
		byJava:       keptByJava(rt.path),
		v2:           isV2(rt.path),
		inPath:       strings.Contains(rt.path, "{"),
	}
}

// handler returns what serves a route.
func (s *Server) handler(rt route) fasthttp.RequestHandler {
	of := s.served(rt)
	return func(ctx *fasthttp.RequestCtx) { s.newRequest(ctx).serve(of) }
}

// serve does all that is the same for all routes.
func (r *request) serve(rt *served) {
	defer r.finish(rt)
	r.v2 = rt.v2
	r.Response.Header.SetCanonical(nosniffName, nosniff)
	if !r.wellFormed() {
		return
	}
	if (rt.gated || rt.method == "" && inNaming(string(r.URI().PathOriginal()))) && !(rt.access == refused && r.fromNode()) && !r.gate(rt.switches) {
		return
	}
	err := r.parse()
	if err == nil && rt.inPath {
		err = r.parsePath()
	}
	if err == nil && r.passOn(rt.byJava) {
		return
	}
	if err == nil && rt.aboutConfigs {
		err = r.checkConfigs()
	}
	if err == nil {
		if !r.admit(&rt.route) || rt.access == clientWrite && r.sendOn() {
			return
		}
		err = rt.handle(r)
	}
	if err != nil {
		r.fail(err)
	}
	r.audit(&rt.route)
}

var nosniffName, nosniff = []byte("X-Content-Type-Options"), []byte("nosniff")

// finish ends a request, also one whose handler panicked.
func (r *request) finish(rt *served) {
	if p := recover(); p != nil {
		r.s.cfg.Logger.Error("handler panicked", "method", rt.method, "path", rt.path, "panic", p, "stack", string(debug.Stack()))
		r.Response.Reset()
		r.Response.Header.SetCanonical(nosniffName, nosniff)
		r.SetContentType(plainText)
		r.SetStatusCode(fasthttp.StatusInternalServerError)
	}
	took := time.Since(r.Time()).Seconds()
	if code := r.Response.StatusCode(); code == fasthttp.StatusOK {
		rt.ok.Observe(took)
	} else {
		r.s.metrics.requests.WithLabelValues(rt.method, rt.path, itoa(code)).Observe(took)
	}
	r.release()
}

// wellFormed refuses what fasthttp lets through and another server might read otherwise.
func (r *request) wellFormed() bool {
	h := &r.Request.Header
	if r.usual = usualHeaders(h); r.usual && r.method() != "" {
		return true
	}
	folded, contradictory := framing(h.RawHeaders())
	switch {
	case !h.IsHTTP11() && string(h.Protocol()) != "HTTP/1.0":
		r.reject(fasthttp.StatusHTTPVersionNotSupported, "HTTP version not supported")
	case contradictory:
		r.reject(fasthttp.StatusBadRequest, "Transfer-Encoding and Content-Length in one request")
	case folded:
		r.reject(fasthttp.StatusBadRequest, "folded header")
	case len(h.RequestURI()) > 0 && h.RequestURI()[0] != '/' && !bytes.EqualFold(r.URI().Host(), h.Host()):
		r.reject(fasthttp.StatusBadRequest, "the request target names another host")
	case len(h.ContentEncoding()) > 0 && !r.fromNode(): // Java nodes say so of what is not compressed
		r.reject(fasthttp.StatusUnsupportedMediaType, "request bodies must not be compressed")
	case r.method() == "":
		r.reject(fasthttp.StatusMethodNotAllowed, "unknown method")
		r.Response.Header.Set(fasthttp.HeaderAllow, "GET, HEAD, POST, PUT, PATCH, DELETE")
	default:
		return true
	}
	return false
}

// usualHeaders reports whether nothing in the headers needs a closer look, by wellFormed or for pages
// of other sites.
func usualHeaders(h *fasthttp.RequestHeader) bool {
	if uri := h.RequestURI(); !h.IsHTTP11() || len(uri) > 0 && uri[0] != '/' {
		return false
	}
	for rest := h.RawHeaders(); len(rest) > 0; {
		switch rest[0] | 0x20 {
		case ' ', '\t' | 0x20, 't', 'o', 's': // folded, Transfer-Encoding, Origin, Sec-Fetch-Site
			return false
		case 'c':
			if hasPrefixFold(rest, "Content-Encoding:") {
				return false
			}
		}
		n := bytes.IndexByte(rest, '\n')
		if n < 0 {
			break
		}
		rest = rest[n+1:]
	}
	return true
}

// method returns the method if HTTP knows it.
func (r *request) method() string {
	switch m := string(r.Method()); m {
	case fasthttp.MethodGet, fasthttp.MethodPut, fasthttp.MethodPost, fasthttp.MethodDelete, fasthttp.MethodPatch, fasthttp.MethodHead,
		fasthttp.MethodOptions, fasthttp.MethodConnect, fasthttp.MethodTrace:
		return m
	}
	return ""
}

// framing looks for what two servers may read in two ways: a header that goes on in the
// next line, and two statements of the body's length.
func framing(headers []byte) (folded, contradictory bool) {
	var length, encoding bool
	for len(headers) > 0 {
		switch headers[0] {
		case ' ', '\t':
			folded = true
		case 'c', 'C':
			length = length || hasPrefixFold(headers, "Content-Length:")
		case 't', 'T':
			encoding = encoding || hasPrefixFold(headers, "Transfer-Encoding:")
		}
		n := bytes.IndexByte(headers, '\n')
		if n < 0 {
			break
		}
		headers = headers[n+1:]
	}
	return folded, length && encoding
}

// reject answers a request whose form is wrong and ends the connection.
func (r *request) reject(status int, text string) {
	r.SetStatusCode(status)
	r.SetContentType(plainText)
	r.SetBodyString(text)
	r.SetConnectionClose()
}

// parse reads the parameters in the body, once.
func (r *request) parse() error {
	if r.short {
		return nil // they were read
	}
	if bytes.Count(r.URI().QueryString(), []byte("&")) >= maxParams {
		return naming.Invalid("more than %d parameters", maxParams)
	}
	body := r.Request.Body()
	if r.IsGet() || r.IsHead() || len(body) == 0 {
		return nil
	}
	ct := r.Request.Header.ContentType()
	switch {
	case hasPrefixFold(ct, "application/x-www-form-urlencoded"):
		if bytes.Count(body, []byte("&")) >= maxParams {
			return naming.Invalid("more than %d parameters", maxParams)
		}
		r.form = fasthttp.AcquireArgs()
		r.form.ParseBytes(body)
	case hasPrefixFold(ct, "multipart/form-data"):
		form, err := r.Request.MultipartFormWithLimit(r.s.maxBody(&r.Request.Header))
		if err != nil {
			return naming.Invalid("malformed multipart form")
		}
		defer r.Request.RemoveMultipartFormFiles()
		if files := form.File["file"]; len(files) > 0 {
			if r.file, err = readFile(files[0]); err != nil {
				return err
			}
		}
		r.form = fasthttp.AcquireArgs()
		for name, values := range form.Value {
			r.form.Set(name, values[0])
		}
	}
	return nil
}

// parsePath has what a path names count as parameters, before those of the same name.
func (r *request) parsePath() (err error) {
	r.VisitUserValues(func(param []byte, value any) {
		s, bad := url.PathUnescape(value.(string))
		if bad != nil {
			err = naming.Invalid("the path is not escaped rightly at %s", param)
		}
		r.QueryArgs().SetBytesK(param, s)
	})
	return err
}

// readFile returns a file of a form, whose size the form is bounded by.
func readFile(h *multipart.FileHeader) ([]byte, error) {
	f, err := h.Open()
	if err != nil {
		return nil, fmt.Errorf("read an uploaded file: %w", err)
	}
	b, err := io.ReadAll(f)
	return b, errors.Join(err, f.Close())
}

func hasPrefixFold(b []byte, prefix string) bool {
	if len(b) < len(prefix) {
		return false
	}
	b = b[:len(prefix)]
	return string(b) == prefix || strings.EqualFold(string(b), prefix)
}

// inNaming reports whether a path is in the naming API, which has rules of its own.
func inNaming(path string) bool {
	rest, ok := strings.CutPrefix(path, contextPath+"/v1/ns")
	return ok && (rest == "" || rest[0] == '/')
}

// aboutServices reports whether a route is closed while this node may not have all services.
func aboutServices(path string) bool {
	return inNaming(contextPath+path) || strings.HasPrefix(path, "/v2/ns/") || strings.HasPrefix(path, targetsPath)
}

func trimSlash(path string) string { return strings.TrimSuffix(path, "/") }
