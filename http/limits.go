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
	Header          int // bytes of request line and headers; default 512 KiB
	Body            int // bytes; default 2 MiB
	Content         int // bytes of a config's content; default [configs.MaxContent]
	Connections     int // default 20,000
	ConnectionsByIP int // default 10,000
}

func (l Limits) withDefaults() Limits {
	return Limits{
		Header:          or(l.Header, 512<<10),
		Body:            or(l.Body, 2<<20),
		Content:         or(l.Content, configs.MaxContent),
		Connections:     or(l.Connections, 20_000),
		ConnectionsByIP: or(l.ConnectionsByIP, 10_000),
	}
}

// maxConfigBody returns the body limit for publishing configs. Content of [Limits.Body] bytes fits
// even if it is fully escaped.
func (l Limits) maxConfigBody() int { return 3*l.Body + 64<<10 }

// maxContentsBody returns the body limit for restoring a backup. The largest content fits, escaped.
func (l Limits) maxContentsBody() int { return max(l.maxConfigBody(), 3*l.Content) }

// maxBody returns the body limit of a request: [Limits.Body], or more for config content and Distro
// messages.
func (s *Server) maxBody(h *fasthttp.RequestHeader) int {
	path, _, _ := bytes.Cut(h.RequestURI(), []byte("?"))
	switch {
	case carriesContent(h) && bytes.HasSuffix(path, []byte(contentsPath)):
		return s.cfg.Limits.maxContentsBody()
	case carriesContent(h):
		return s.cfg.Limits.maxConfigBody()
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
	maxPageSize = configs.MaxConfigs
	maxEcho     = 128 // bytes of an invalid value that an error echoes
)

// reservePage reserves memory for the response if a page has many items.
func (r *request) reservePage(items int) error {
	const smallPage, itemCost = 1000, 4 << 10
	if items <= smallPage {
		return nil
	}
	return r.reserveMemory(int64(items) * itemCost)
}

// checkUTF8 rejects invalid UTF-8, since any parameter may later be served to others as JSON.
func checkUTF8(param string, b []byte) error {
	if !utf8.Valid(b) {
		return naming.Invalid("parameter %s is not valid UTF-8", param)
	}
	return nil
}
