package http

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Limits caps the resources that clients can use. A zero field takes the default.
type Limits struct {
	Header          int // bytes of request line and headers; default 16 KiB
	Body            int // bytes; default 1 MiB
	Connections     int // default 20,000
	ConnectionsByIP int // default 5,000
}

func (l Limits) withDefaults() Limits {
	return Limits{
		Header:          or(l.Header, 16<<10),
		Body:            or(l.Body, 1<<20),
		Connections:     or(l.Connections, 20_000),
		ConnectionsByIP: or(l.ConnectionsByIP, 5_000),
	}
}

// maxConfigBody is the body limit for publishing configs. Content of the maximum size fits even if
// it is fully escaped.
const maxConfigBody = 3*configs.MaxContent + 64<<10

// maxBody returns the body limit of a request: [Limits.Body], or more for config content and Distro
// messages.
func (s *Server) maxBody(h *fasthttp.RequestHeader) int {
	path, _, _ := bytes.Cut(h.RequestURI(), []byte("?"))
	switch {
	case carriesContent(h):
		return max(maxConfigBody, s.cfg.Limits.Body)
	case s.cfg.JavaNodes != nil && s.cfg.JavaNodes.Lead() && (h.IsPut() || h.IsPost()) && isPeerPath(string(path)):
		return max(maxPeerBody, s.cfg.Limits.Body)
	}
	return s.cfg.Limits.Body
}

// carriesContent reports whether a request's body carries config content.
func carriesContent(h *fasthttp.RequestHeader) bool {
	if !h.IsPost() {
		return false
	}
	path, _, _ := bytes.Cut(h.RequestURI(), []byte("?"))
	name, _ := strings.CutPrefix(trimSlash(string(path)), contextPath)
	return name == configsPath || name == checkPath || name == configPathV2 || name == contentsPath
}

// maxPeerBody is the body limit for Java nodes, which may send all instances of 1,000 services, or
// a checksum of every service.
const maxPeerBody = 64 << 20

// Limits on parameters. Those on keys, addresses, weights and metadata are in package naming.
const (
	maxBeat     = 64 << 10 // bytes of heartbeat JSON; fits the largest metadata, escaped
	maxPageSize = 1000
	maxEcho     = 128 // bytes of an invalid value that an error echoes
)

// checkUTF8 rejects invalid UTF-8, since any parameter may later be served to others as JSON.
func checkUTF8(param string, b []byte) error {
	if !utf8.Valid(b) {
		return naming.Invalid("parameter %s is not valid UTF-8", param)
	}
	return nil
}
