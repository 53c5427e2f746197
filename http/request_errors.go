package http

import (
	"bytes"
	"errors"
	"html"
	"strings"
	"time"
	"unicode"

	"github.com/valyala/fasthttp"

	"nactor/internal/errdefs"
	"nactor/internal/naming/wire"
)

// fail writes the response for a handler's error. It is the only place that maps error kinds to
// status codes. A packaged Nacos returns 400 for illegal arguments and 500 for any other exception,
// with the message between "caused: " and ";". A message may contain a chain of causes, joined as
// in Nacos.
func (r *request) fail(err error) {
	status := fasthttp.StatusInternalServerError
	body := "caused: " + err.Error() + ";"
	switch errdefs.KindOf(err) {
	case errdefs.KindInvalid:
		status = fasthttp.StatusBadRequest
	case errdefs.KindRejected:
		if r.reportsClientErrors() {
			status = fasthttp.StatusBadRequest
		}
	case errdefs.KindNotFound:
		if r.reportsClientErrors() {
			status = fasthttp.StatusNotFound
		}
	case errdefs.KindUnavailable:
		// Nacos would keep the client waiting instead. On 503, clients try another server.
		status, body = fasthttp.StatusServiceUnavailable, err.Error()
	case errdefs.KindInternal:
		if _, ok := errors.AsType[*errdefs.Error](err); !ok {
			r.s.cfg.Logger.Error("request failed", "method", string(r.Method()), "path", errdefs.Excerpt(string(r.Path())), "error", err)
		}
	}
	r.enveloped = false
	r.Response.ResetBody()
	r.SetStatusCode(status)
	if r.sinceV2() {
		r.failV2(err)
		return
	}
	// Never HTML: the message may echo client input.
	r.SetContentType(plainText)
	r.SetBodyString(printable(body))
}

// reportsClientErrors reports whether a well-formed request that is rejected gets 400 or 404 instead
// of 500. That holds for Nactor's own routes, and for services and instances, where later versions
// of Nacos corrected it.
func (r *request) reportsClientErrors() bool {
	if r.op.is(nactorOnly) {
		return true
	}
	namingClient := r.op.access == clientRead || r.op.access == clientWrite
	return namingClient && r.err == nil && !r.selectsDataModel() && !r.usesV1Model()
}

// printable replaces invalid UTF-8 and control characters in client input.
func printable(s string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return '?'
		}
		return c
	}, strings.ToValidUTF8(s, "?"))
}

// springError responds with Spring Boot's default error page: HTML for clients that prefer it, such
// as the JDK's, and JSON otherwise.
func (r *request) springError(status int, message string) {
	path := errdefs.Excerpt(string(r.URI().PathOriginal()))
	reason := fasthttp.StatusMessage(status)
	r.enveloped = false
	r.Response.ResetBody()
	r.SetStatusCode(status)
	now := time.Now()
	if r.prefersHTML() {
		r.SetContentType(htmlText)
		r.SetBodyString("<html><body><h1>Whitelabel Error Page</h1>" +
			"<p>This application has no explicit mapping for /error, so you are seeing this as a fallback.</p>" +
			"<div id='created'>" + now.Format(time.UnixDate) + "</div>" +
			"<div>There was an unexpected error (type=" + reason + ", status=" + itoa(status) + ").</div>" +
			"<div>" + html.EscapeString(message) + "</div></body></html>")
		return
	}
	b := r.appendSpringStatus(append(r.begin(), '{'))
	b = wire.AppendString(append(b, `,"message":`...), message)
	b = wire.AppendString(append(b, `,"path":`...), path)
	r.json(append(b, '}'))
}

// appendSpringStatus appends the first fields of Spring's error body.
func (r *request) appendSpringStatus(b []byte) []byte {
	status := r.Response.StatusCode()
	b = time.Now().AppendFormat(append(b, `"timestamp":"`...), "2006-01-02T15:04:05.000-07:00")
	b = append(b, `","status":`+itoa(status)+`,"error":`...)
	return wire.AppendString(b, fasthttp.StatusMessage(status))
}

// prefersHTML reports whether the Accept header lists HTML first.
func (r *request) prefersHTML() bool {
	return bytes.HasPrefix(r.header(fasthttp.HeaderAccept), []byte("text/html"))
}

// notFound handles requests that match no route.
func (s *Server) notFound(r *request) {
	path := string(r.URI().PathOriginal())
	method := string(r.Method())
	if (r.IsGet() || r.IsHead()) && !s.cfg.NoConsole {
		if path == contextPath || path == s.customPath() {
			r.Response.Header.Set(fasthttp.HeaderLocation, path+"/")
			r.SetStatusCode(fasthttp.StatusFound)
			return
		}
		if r.serveConsole(path) {
			return
		}
	}
	if isPeerPath(path) {
		r.springError(fasthttp.StatusNotImplemented, peerRejectedMessage)
		return
	}
	hasV3 := !s.emulates142 && (s.cfg.JavaNodes == nil || !s.cfg.JavaNodes.Lead())
	if why := unsupportedArea(path); why != "" && hasV3 {
		r.logRefusal(why)
		r.notImplemented(why)
		return
	}
	if isNamingPath(path) {
		r.springError(fasthttp.StatusNotImplemented, "no such api:"+method+":"+errdefs.Excerpt(path))
		return
	}
	if allow := s.methods[trimSlash(path)]; allow != "" {
		if method == fasthttp.MethodOptions { // as Spring does; the naming API's route check does not
			r.Response.Header.Set(fasthttp.HeaderAllow, strings.ReplaceAll(allow, "GET", "GET, HEAD")+", OPTIONS")
			return
		}
		r.Response.Header.Set(fasthttp.HeaderAllow, allow)
		r.springError(fasthttp.StatusMethodNotAllowed, "Request method '"+method+"' not supported")
		return
	}
	r.springError(fasthttp.StatusNotFound, "No message available")
}

// codedError is an error with a v2 error code.
type codedError struct {
	code int
	error
}

func (c codedError) Unwrap() error { return c.error }

// withCode attaches a code to err. It returns nil if err is nil.
func withCode(code int, err error) error {
	if err == nil {
		return nil
	}
	return codedError{code, err}
}
