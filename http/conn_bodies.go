package http

import (
	"bytes"
	"context"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/admission"
	"nactor/internal/errdefs"
)

// A large body is admitted or rejected before it is read. The server adds "Expect: 100-continue" to
// the request, which makes fasthttp call [Server.expect], and hides the interim response from
// clients that did not ask for it.

const (
	// largeBody is the size above which a body counts against the memory budget. Registrations and
	// heartbeats are smaller.
	largeBody = 32 << 10
	// bodyCost is the memory that a request uses per byte of its body: as a string, in the store,
	// in the store's log and in the history.
	bodyCost = 8
)

// continueResponse is fasthttp's reply to the Expect header that [Server.onHeaders] adds. The
// connection drops it.
const continueResponse = "HTTP/1.1 100 Continue\r\n\r\n"

// onHeaders is called when the headers of a request have been read.
func (s *Server) onHeaders(h *fasthttp.RequestHeader) fasthttp.RequestConfig {
	s.rewriteContextPath(h)
	n := h.ContentLength()
	if n > largeBody || n == chunked {
		h.Set(fasthttp.HeaderExpect, "100-continue")
	}
	if n != chunked && n <= s.cfg.Limits.Body {
		return fasthttp.RequestConfig{} // no route has a lower limit
	}
	return fasthttp.RequestConfig{MaxRequestBodySize: s.maxBody(h)}
}

// chunked is fasthttp's content length for a chunked body.
const chunked = -1

// expect admits or rejects a body that has not been read yet.
func (s *Server) expect(ctx *fasthttp.RequestCtx) int {
	h := &ctx.Request.Header
	h.Del(fasthttp.HeaderExpect) // handled here; do not forward it
	limit := s.maxBody(h)
	n := h.ContentLength()
	r := s.newRequest(ctx)
	defer r.release()
	if n > limit {
		r.reject(fasthttp.StatusRequestEntityTooLarge, "request body is larger than "+itoa(limit)+" bytes")
	} else if r.checkTokenEarly() {
		err := r.admitBody(n, limit)
		if err == nil && expectsContinue(h.RawHeaders()) {
			err = s.sendContinue(ctx.Conn())
		}
		if err == nil {
			return fasthttp.StatusContinue
		}
		r.reject(fasthttp.StatusServiceUnavailable, err.Error())
	}
	drainAfterResponse(ctx)
	status := ctx.Response.StatusCode()
	s.metrics.requests.WithLabelValues("", "malformed", itoa(status)).Observe(0)
	return status
}

// admitBody reserves memory for a body of n bytes, if it is large. A chunked body reserves as it
// grows.
func (r *request) admitBody(n, limit int) error {
	switch {
	case n == chunked:
		c := connOf(r.RequestCtx)
		c.chunked, c.chunkedRead = r.reservation(), 0
		c.chunked.conn = c
		if limit > r.s.cfg.Limits.Body { // fasthttp allocates a chunk before the connection learns its size
			return r.reserveMemory(int64(limit))
		}
	case n > largeBody:
		return r.reserveMemory(int64(n) * bodyCost)
	}
	return nil
}

// sendContinue sends the interim response that a client has asked for.
func (s *Server) sendContinue(c net.Conn) error {
	// The deadline is still that of the previous response.
	if err := c.SetWriteDeadline(time.Now().Add(s.cfg.WriteTimeout)); err != nil {
		return err
	}
	// The reason phrase is free text. This one differs from continueResponse, so it is not dropped.
	_, err := io.WriteString(c, "HTTP/1.1 100 Go on\r\n\r\n")
	return err
}

// expectsContinue reports whether the client itself sent an Expect header.
func expectsContinue(headers []byte) bool {
	for line := range bytes.Lines(headers) {
		if hasPrefixFold(line, "Expect:") {
			return true
		}
	}
	return false
}

// checkTokenEarly denies a request with config content if its headers or query carry an invalid
// token. The rest of authorization has to wait, because it may depend on the body.
func (r *request) checkTokenEarly() bool {
	rt := r.s.largeBodyRoute(&r.Request.Header)
	if rt == nil || rt.is(peerBody) {
		return true
	}
	if r.api, r.op = rt.api, &rt.operation; !r.authRequired() {
		return true
	}
	if r.trusted() {
		return true
	}
	cred := r.credentials()
	if len(cred.Token) == 0 {
		return true
	}
	_, err := r.s.cfg.Access.Authenticate(context.Background(), cred) // blocks only briefly
	return err == nil || errdefs.KindOf(r.provisional(err)) != errdefs.KindInternal || r.deny(err)
}

// reservation is the memory that a request has reserved. fasthttp closes it when the response is
// written or the connection ends.
type reservation struct {
	budget *admission.Controller
	n      int64
	conn   *clientConn // set if the connection grows the reservation
}

// growTo raises the reservation to n bytes, and returns false if the budget is exhausted.
func (h *reservation) growTo(n int64) bool {
	if n > h.n && !h.budget.TryGrow(h.n, n-h.n) {
		return false
	}
	h.n = max(h.n, n)
	return true
}

// Close implements [io.Closer].
func (h *reservation) Close() error {
	if h.conn != nil {
		h.conn.chunked = nil
	}
	h.budget.Release(h.n)
	return nil
}

type reservationKey struct{}

// reservation returns the request's reservation, which may be empty.
func (r *request) reservation() *reservation {
	h, _ := r.UserValue(reservationKey{}).(*reservation)
	if h == nil {
		h = &reservation{budget: r.s.cfg.Admission}
		r.SetUserValue(reservationKey{}, h)
	}
	return h
}

var errNoMemory = errdefs.Unavailable("this server has no memory left for large requests: retry later or use another node")

// reserveMemory reserves n more bytes until the response is written. It returns [errNoMemory] if the
// budget is exhausted.
func (r *request) reserveMemory(n int64) error {
	if h := r.reservation(); !h.growTo(h.n + n) {
		return errNoMemory
	}
	return nil
}

// drainer discards the rest of a rejected request's body when it is closed.
type drainer struct{ net.Conn }

type drainerKey struct{}

// drainAfterResponse arranges for the rest of the body to be discarded after the response is
// written. A client that is still sending when the connection closes never sees the response.
// Draining is limited in time and size.
func drainAfterResponse(ctx *fasthttp.RequestCtx) {
	ctx.SetUserValue(drainerKey{}, drainer{&connOf(ctx).pacedConn})
}

// Close implements [io.Closer].
func (c drainer) Close() error {
	if err := c.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, c.Conn, 16<<20)
	return err
}
