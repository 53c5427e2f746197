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

	"nactor/internal/errdefs"
)

// maxParams is Tomcat's limit.
const maxParams = 10_000

// endpoint is a route of a server.
type endpoint struct {
	route
	ok            prometheus.Observer // latency of responses with status 200
	hasPathParams bool
}

func (s *Server) newEndpoint(rt route) *endpoint {
	return &endpoint{rt, s.metrics.requests.WithLabelValues(rt.method, rt.path, "200"), strings.Contains(rt.path, "{")}
}

// handler returns the fasthttp handler of a route.
func (s *Server) handler(rt route) fasthttp.RequestHandler {
	ep := s.newEndpoint(rt)
	return func(ctx *fasthttp.RequestCtx) { s.newRequest(ctx).serve(ep) }
}

// serve runs the steps that all routes share, and the route's handler.
func (r *request) serve(rt *endpoint) {
	defer r.finish(rt)
	r.api, r.op = rt.api, &rt.operation
	r.Response.Header.SetCanonical(nosniffName, nosniff)
	if !r.wellFormed() {
		return
	}
	if err := r.checkOrigin(); err != nil {
		r.forbid(err.Error())
		return
	}
	if r.hiddenByJava() {
		r.springError(fasthttp.StatusNotFound, "Java nodes lead this cluster, and they lack the v3 API: use /nacos/v1")
		return
	}
	if rt.area == namingArea && !rt.is(ungated) && !(rt.access == unsupported && r.fromNode()) && !r.gate() {
		return
	}
	err := r.parse()
	if err == nil && rt.hasPathParams {
		err = r.parsePath()
	}
	if err == nil && r.forwardIfStoredByJava() {
		return
	}
	if err == nil && rt.area == configArea {
		if err = r.checkConfigsReady(); err != nil && r.starting() && r.forwardWhileStarting() {
			return
		}
	}
	if err != nil {
		r.fail(err)
		return
	}
	r.op = rt.selectedBy(r)
	if !r.admit(&rt.route) {
		return
	}
	if err := r.awaitTurn(); err != nil {
		r.overloaded(err)
		return
	}
	if r.op.access != clientWrite || !r.forwardWrite() {
		fresher := r.fresherNodes()
		r.enveloped = rt.api.enveloped
		if err := r.op.handle(r); err != nil { // also if it is forwarded: it subscribes the client
			r.fail(err)
		} else if err := r.reserveResponse(); err != nil {
			r.overloaded(err)
		}
		if len(fresher) > 0 {
			r.forwardRead(fresher)
		}
	}
	r.audit(&rt.route)
}

var nosniffName, nosniff = []byte("X-Content-Type-Options"), []byte("nosniff")

// finish recovers from a panic in the handler, records the metrics and releases the request.
func (r *request) finish(rt *endpoint) {
	if p := recover(); p != nil {
		r.s.cfg.Logger.Error("handler panicked", "method", rt.method, "path", rt.path, "panic", p, "stack", string(debug.Stack()))
		r.Response.Reset()
		r.Response.Header.SetCanonical(nosniffName, nosniff)
		r.SetContentType(plainText)
		r.SetStatusCode(fasthttp.StatusInternalServerError)
	}
	r.endTurn()
	if r.op.is(heartbeat) {
		r.s.samples.beats.Add(1)
	}
	took := time.Since(r.Time()).Seconds()
	if code := r.Response.StatusCode(); code == fasthttp.StatusOK {
		rt.ok.Observe(took)
	} else {
		r.s.metrics.requests.WithLabelValues(rt.method, rt.path, itoa(code)).Observe(took)
	}
	r.release()
}

const gzipMagic = "\x1f\x8b"

// wellFormed rejects requests that fasthttp accepts but another server might interpret differently
// (request smuggling). Of several user agents it keeps the first, as Tomcat does.
func (r *request) wellFormed() bool {
	h := &r.Request.Header
	folded, contradictory, agents := scanHeaders(h.RawHeaders())
	if agents > 1 { // fasthttp has kept the last
		h.SetUserAgentBytes(sentHeader(h.RawHeaders(), "User-Agent:"))
	}
	encoded := len(h.ContentEncoding()) > 0
	if encoded { // Nacos ignores it, so clients send it with plain bodies; fasthttp's multipart parser would not
		h.Del(fasthttp.HeaderContentEncoding)
	}
	switch {
	case !h.IsHTTP11() && string(h.Protocol()) != "HTTP/1.0":
		r.reject(fasthttp.StatusHTTPVersionNotSupported, "HTTP version not supported")
	case contradictory:
		r.reject(fasthttp.StatusBadRequest, "Transfer-Encoding and Content-Length in one request")
	case len(h.PeekTrailerKeys()) > 0: // fasthttp has made headers of them, which a proxy may not have filtered
		r.reject(fasthttp.StatusBadRequest, "trailers are not supported")
	case folded:
		r.reject(fasthttp.StatusBadRequest, "folded header")
	case len(h.RequestURI()) > 0 && h.RequestURI()[0] != '/' && !bytes.EqualFold(r.URI().Host(), sentHeader(h.RawHeaders(), "Host:")):
		r.reject(fasthttp.StatusBadRequest, "the request target names another host")
	case encoded && bytes.HasPrefix(r.Request.Body(), []byte(gzipMagic)) && !r.fromNode():
		r.reject(fasthttp.StatusUnsupportedMediaType, "request bodies must not be compressed")
	case r.method() == "":
		r.reject(fasthttp.StatusMethodNotAllowed, "unknown method")
		r.Response.Header.Set(fasthttp.HeaderAllow, "GET, HEAD, POST, PUT, PATCH, DELETE")
	default:
		return true
	}
	return false
}

// sentHeader returns the value of the first header line with a prefix, as it was sent. fasthttp
// replaces the parsed Host with the host of an absolute request target.
func sentHeader(headers []byte, prefix string) []byte {
	for line := range bytes.Lines(headers) {
		if hasPrefixFold(line, prefix) {
			return bytes.TrimSpace(line[len(prefix):])
		}
	}
	return nil
}

// method returns the request's method, or "" if it is not a standard one.
func (r *request) method() string {
	switch m := string(r.Method()); m {
	case fasthttp.MethodGet, fasthttp.MethodPut, fasthttp.MethodPost, fasthttp.MethodDelete, fasthttp.MethodPatch, fasthttp.MethodHead,
		fasthttp.MethodOptions, fasthttp.MethodConnect, fasthttp.MethodTrace:
		return m
	}
	return ""
}

// scanHeaders detects ambiguous framing: a folded header, and both Content-Length and
// Transfer-Encoding. It also counts the User-Agent headers.
func scanHeaders(headers []byte) (folded, contradictory bool, agents int) {
	var length, encoding bool
	for len(headers) > 0 {
		switch headers[0] {
		case ' ', '\t':
			folded = true
		case 'c', 'C':
			length = length || hasPrefixFold(headers, "Content-Length:")
		case 't', 'T':
			encoding = encoding || hasPrefixFold(headers, "Transfer-Encoding:")
		case 'u', 'U':
			if hasPrefixFold(headers, "User-Agent:") {
				agents++
			}
		}
		n := bytes.IndexByte(headers, '\n')
		if n < 0 {
			break
		}
		headers = headers[n+1:]
	}
	return folded, length && encoding, agents
}

// reject responds with an error and closes the connection.
func (r *request) reject(status int, text string) {
	r.SetStatusCode(status)
	r.SetContentType(plainText)
	r.SetBodyString(text)
	r.SetConnectionClose()
}

// parse parses the parameters in the body.
func (r *request) parse() error {
	if bytes.Count(r.URI().QueryString(), []byte("&")) >= maxParams {
		return errdefs.Invalid("more than %d parameters", maxParams)
	}
	body := r.Request.Body()
	if r.IsGet() || r.IsHead() || len(body) == 0 {
		return nil
	}
	ct := r.Request.Header.ContentType()
	switch {
	case hasPrefixFold(ct, "application/x-www-form-urlencoded"):
		if bytes.Count(body, []byte("&")) >= maxParams {
			return errdefs.Invalid("more than %d parameters", maxParams)
		}
		r.form = fasthttp.AcquireArgs()
		r.form.ParseBytes(body)
	case hasPrefixFold(ct, "multipart/form-data"):
		form, err := r.Request.MultipartFormWithLimit(r.s.maxBody(&r.Request.Header))
		if err != nil {
			return errdefs.Invalid("malformed multipart form")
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

// parsePath adds the path variables to the parameters, overriding those of the same name.
func (r *request) parsePath() (err error) {
	r.VisitUserValues(func(param []byte, value any) {
		s, bad := url.PathUnescape(value.(string))
		if bad != nil {
			err = errdefs.Invalid("invalid escape in path parameter %s", param)
		}
		r.QueryArgs().SetBytesK(param, s)
	})
	return err
}

// readFile reads an uploaded file. The form's size limit bounds it.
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

// isNamingPath reports whether a path belongs to the v1 naming API, which has its own routing
// rules.
func isNamingPath(path string) bool {
	rest, ok := strings.CutPrefix(path, contextPath+"/v1/ns")
	return ok && (rest == "" || rest[0] == '/')
}

func trimSlash(path string) string { return strings.TrimSuffix(path, "/") }
