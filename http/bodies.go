package http

import (
	"bytes"
	"context"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming"
)

// A large body is decided on before it is read, as if every client asked first: fasthttp calls [Server.expect] then. The
// question is put into the headers, and the server's answer to it is kept from clients that have not asked.

const (
	// largeBody is the size from which on a body counts against the budget. Those of registrations and heartbeats
	// are smaller.
	largeBody = 32 << 10
	// bodyCost is how much memory a request takes for each byte of its body: as text, in the store, in its log and
	// in the history.
	bodyCost = 8
)

// goOn is how fasthttp answers [Server.received]. Connections keep it to themselves.
const goOn = "HTTP/1.1 100 Continue\r\n\r\n"

// received is called when the headers of a request have been read.
func (s *Server) received(h *fasthttp.RequestHeader) fasthttp.RequestConfig {
	if n := h.ContentLength(); n > largeBody || n == chunked {
		h.Set(fasthttp.HeaderExpect, "100-continue")
	}
	return fasthttp.RequestConfig{MaxRequestBodySize: s.maxBody(h)}
}

// chunked is the length of a body that does not say it.
const chunked = -1

// expect decides on a body that has not been read.
func (s *Server) expect(ctx *fasthttp.RequestCtx) int {
	h := &ctx.Request.Header
	h.Del(fasthttp.HeaderExpect) // nobody else has to answer it
	most := s.maxBody(h)
	n := h.ContentLength()
	if n == chunked {
		n = most
	}
	r := s.newRequest(ctx)
	defer r.release()
	if n > most {
		r.reject(fasthttp.StatusRequestEntityTooLarge, "request body is larger than "+itoa(most)+" bytes")
	} else if r.knownToken() {
		err := r.hold(int64(n) * bodyCost)
		if err == nil && asked(h.RawHeaders()) {
			// The rest of the line is free, and tells it from the answer that is kept back.
			_, err = io.WriteString(ctx.Conn(), "HTTP/1.1 100 Go on\r\n\r\n")
		}
		if err == nil {
			return fasthttp.StatusContinue
		}
		r.reject(fasthttp.StatusServiceUnavailable, err.Error())
	}
	takeRest(ctx)
	status := ctx.Response.StatusCode()
	s.metrics.requests.WithLabelValues("", "malformed", itoa(status)).Observe(0)
	return status
}

// asked reports whether a client waits for an answer before it sends the body.
func asked(headers []byte) bool {
	for line := range bytes.Lines(headers) {
		if hasPrefixFold(line, "Expect:") {
			return true
		}
	}
	return false
}

// knownToken refuses a request for large texts whose token, shown before the body, is none. What else decides on rights
// may be in the body.
func (r *request) knownToken() bool {
	if !takesTexts(&r.Request.Header) || !r.s.cfg.Access.Required() {
		return true
	}
	if _, ok := r.s.cfg.Access.Trusted(r.from()); ok && r.direct() {
		return true
	}
	r.v2 = isV2(string(bytes.TrimPrefix(r.Path(), []byte(contextPath))))
	cred := r.credentials()
	if len(cred.Token) == 0 {
		return true
	}
	_, err := r.s.cfg.Access.Who(context.Background(), cred) // waits a moment at most
	return err == nil || naming.KindOf(err) != naming.KindInternal || r.deny(err)
}

// held is the memory that a request has reserved. fasthttp closes it when the answer is written, or the connection ends.
type held struct {
	s *Server
	n int64
}

// Close implements [io.Closer].
func (h *held) Close() error {
	h.s.cfg.Memory.Give(h.n)
	return nil
}

type heldKey struct{}

// hold reserves memory until the request is answered. Error: kind [naming.KindUnavailable], there is none now.
func (r *request) hold(n int64) error {
	h, _ := r.UserValue(heldKey{}).(*held)
	if h == nil {
		h = &held{s: r.s}
		r.SetUserValue(heldKey{}, h)
	}
	if !r.s.cfg.Memory.TakeMore(h.n, n) {
		return naming.Unavailable("this server has no memory left for large requests: try again later, or ask another node")
	}
	h.n += n
	return nil
}

// rest is what a client still sends after it was refused.
type rest struct{ net.Conn }

type restKey struct{}

// takeRest has what a client still sends taken in once it has its answer: one that is busy with sending when the
// connection ends never sees the answer. Who stops is not waited for long.
func takeRest(ctx *fasthttp.RequestCtx) { ctx.SetUserValue(restKey{}, rest{ctx.Conn()}) }

// Close implements [io.Closer].
func (c rest) Close() error {
	if err := c.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, c.Conn, 16<<20)
	return err
}
