package http

import (
	"bytes"
	"net"
	"strings"

	"github.com/valyala/fasthttp"
)

// Some requests that fasthttp fails to read are valid here. The connection keeps a copy of what
// fasthttp has buffered, and a second fasthttp server reads the request again from that copy.

// readBufferSize is the size of each connection's read buffer. fasthttp needs the request line and
// the headers to fit into it.
const readBufferSize = 16 << 10

// serveAgain has server read request, and then whatever follows on the connection. The server must
// close the connection after one response, so that the response of the first server is not sent.
func (c *clientConn) serveAgain(server *fasthttp.Server, request []byte) {
	c.replay, c.buffered, c.bufferSize = request, nil, server.ReadBufferSize
	_ = server.ServeConn(c) // the client has got any error as a response
}

// serveLargeHeader serves a request whose headers overflowed the read buffer, and closes the
// connection. A buffer of [Limits.Header] bytes for every connection would take gigabytes, so a
// second server has it, within the memory budget. It returns false if that is exhausted.
func (s *Server) serveLargeHeader(c *clientConn) bool {
	memory := reservation{budget: s.cfg.Admission}
	if !memory.growTo(int64(s.cfg.Limits.Header) * bodyCost) {
		return false
	}
	defer memory.Close()
	c.serveAgain(s.largeHeaders, c.buffered)
	return true
}

// enableRepairs makes a fully configured server accept differing Content-Type headers.
func (s *Server) enableRepairs(server *fasthttp.Server) {
	second := s.newFastServer(server.Handler)
	second.HeaderReceived, second.ErrorHandler = server.HeaderReceived, server.ErrorHandler
	second.ReadBufferSize, second.DisableKeepalive = server.ReadBufferSize, true
	server.ConnState = func(conn net.Conn, state fasthttp.ConnState) {
		if c, ok := conn.(*clientConn); ok {
			c.enter(state)
		}
	}
	server.ErrorHandler = func(ctx *fasthttp.RequestCtx, err error) {
		if c := connOf(ctx); isRepairable(err) && !c.bufferedServed {
			c.serveAgain(second, keepFirstContentType(c.buffered))
			return
		}
		second.ErrorHandler(ctx, err)
	}
}

// isRepairable reports whether a request has differing content types. fasthttp has no error value for that,
// and other errors quote the input, so only the start of the text counts.
func isRepairable(err error) bool {
	return strings.HasPrefix(err.Error(), "error when reading request headers: conflicting content-type headers")
}

// keepFirstContentType removes the Content-Type headers that Tomcat ignores from the start of a
// request. It validates nothing, since fasthttp parses the result.
func keepFirstContentType(request []byte) []byte {
	request = bytes.TrimLeft(request, "\r\n")
	out := make([]byte, 0, len(request))
	var seen, dropping, inBody bool
	for line := range bytes.Lines(request) {
		inBody = inBody || string(line) == "\r\n"
		if folded := line[0] == ' ' || line[0] == '\t'; !folded {
			isType := !inBody && hasPrefixFold(line, "Content-Type:")
			seen, dropping = seen || isType, seen && isType
		}
		if !dropping {
			out = append(out, line...)
		}
	}
	return out
}
