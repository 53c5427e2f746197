package http

import (
	"bytes"
	"net"
	"slices"

	"github.com/valyala/fasthttp"
)

// Nacos 3 serves its console API on a second port, without the context path. Operators may expose
// that port more widely than the main one, so it serves nothing but that API and the accounts.

// ServeConsolePort is [Server.Serve] for the console port.
func (s *Server) ServeConsolePort(ln net.Listener) error { return s.serveOn(s.consolePort, ln) }

// newConsolePort returns the server of the console port. next is the handler of the main port.
func (s *Server) newConsolePort(next fasthttp.RequestHandler) *fasthttp.Server {
	elsewhere := s.handler(route{row{"", "other", op(coreArea, public, func(r *request) error {
		r.springError(fasthttp.StatusNotFound, "this port serves only /v3/console and /v3/auth; the web console and the other APIs are on port "+itoa(s.cfg.Members.Self().Port))
		return nil
	})}, v1API})
	server := s.newFastServer(func(ctx *fasthttp.RequestCtx) {
		if uri := ctx.Request.Header.RequestURI(); isBelow(uri, contextPath+"/v3/console") || isBelow(uri, contextPath+"/v3/auth") {
			next(ctx)
			return
		}
		elsewhere(ctx)
	})
	server.HeaderReceived = func(h *fasthttp.RequestHeader) fasthttp.RequestConfig {
		if uri := h.RequestURI(); bytes.HasPrefix(uri, []byte("/v3/")) {
			h.SetRequestURIBytes(slices.Insert(uri, 0, []byte(contextPath)...))
		}
		return s.onHeaders(h)
	}
	return server
}
