package http

import (
	"bytes"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// Limits caps the resources that clients can use.
type Limits struct {
	Header          int // bytes of request line and headers
	Body            int // bytes
	Content         int // bytes of a config's content
	Connections     int
	ConnectionsByIP int
	Explicit        bool // an operator has set Connections, which then applies whatever memory is left
}

// maxConfigBody returns the body limit for publishing configs. Content of [Limits.Body] bytes fits
// even if it is fully escaped.
func (l Limits) maxConfigBody() int { return 3*l.Body + 64<<10 }

// maxContentsBody returns the body limit for restoring a backup. The largest content fits, escaped.
func (l Limits) maxContentsBody() int { return max(l.maxConfigBody(), 3*l.Content) }

// maxBody returns the body limit of a request: [Limits.Body], or more for config content and Distro
// messages.
func (s *Server) maxBody(h *fasthttp.RequestHeader) int {
	switch rt := s.largeBodyRoute(h); {
	case rt == nil:
	case rt.is(backupBody):
		return s.cfg.Limits.maxContentsBody()
	case rt.is(contentBody):
		return s.cfg.Limits.maxConfigBody()
	case s.cfg.JavaNodes != nil && s.cfg.JavaNodes.Lead():
		return max(maxPeerBody, s.cfg.Limits.Body)
	}
	return s.cfg.Limits.Body
}

var questionMark = []byte("?")

// largeBodyRoute returns the route of a request if it has a body limit of its own, and otherwise
// nil. The limit is needed before the router runs.
func (s *Server) largeBodyRoute(h *fasthttp.RequestHeader) *route {
	path, _, _ := bytes.Cut(h.RequestURI(), questionMark)
	for _, rt := range s.largeBodies[string(bytes.TrimSuffix(path, []byte("/")))] {
		if rt.method == string(h.Method()) {
			return rt
		}
	}
	return nil
}

// maxPeerBody is the body limit for Java nodes, which may send all instances of 1,000 services, or
// a checksum of every service.
const maxPeerBody = 64 << 20

// Limits on parameters. Those on keys, addresses, weights and metadata are in package naming.
const (
	maxPageSize = configs.MaxConfigs
)

// checkUTF8 rejects invalid UTF-8, since any parameter may later be served to others as JSON.
func checkUTF8(param string, b []byte) error {
	if !utf8.Valid(b) {
		return errdefs.Invalid("parameter %s is not valid UTF-8", param)
	}
	return nil
}
