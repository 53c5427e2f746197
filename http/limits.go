package http

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Limits bound what one client can make the server hold. A zero field takes the default.
type Limits struct {
	Header          int // bytes of request line and headers; 16 KiB
	Body            int // bytes; 1 MiB
	Connections     int // 20,000
	ConnectionsByIP int // 5,000
}

func (l Limits) withDefaults() Limits {
	return Limits{
		Header:          or(l.Header, 16<<10),
		Body:            or(l.Body, 1<<20),
		Connections:     or(l.Connections, 20_000),
		ConnectionsByIP: or(l.ConnectionsByIP, 5_000),
	}
}

// maxConfigBody is the largest body of a request that publishes configurations: any text that can be
// published fits, however it is escaped.
const maxConfigBody = 3*configs.MaxContent + 64<<10

// maxBody returns how many bytes the body of a request may have: [Limits.Body], or more where large texts come.
func (s *Server) maxBody(h *fasthttp.RequestHeader) int {
	path, _, _ := bytes.Cut(h.RequestURI(), []byte("?"))
	switch {
	case takesTexts(h):
		return max(maxConfigBody, s.cfg.Limits.Body)
	case s.cfg.JavaNodes != nil && s.cfg.JavaNodes.Lead() && (h.IsPut() || h.IsPost()) && betweenServers(string(path)):
		return max(maxNodeBody, s.cfg.Limits.Body)
	}
	return s.cfg.Limits.Body
}

// takesTexts reports whether a request has texts of configurations.
func takesTexts(h *fasthttp.RequestHeader) bool {
	if !h.IsPost() {
		return false
	}
	path, _, _ := bytes.Cut(h.RequestURI(), []byte("?"))
	name, _ := strings.CutPrefix(trimSlash(string(path)), contextPath)
	return name == configsPath || name == checkPath || name == configPathV2 || name == contentsPath
}

// maxNodeBody is the largest body of a request of a Java node, which may have all instances of 1,000 services, or a sum of
// each service.
const maxNodeBody = 64 << 20

// Bounds of parameters that package naming has none for. Those of keys, addresses,
// weights and metadata are its own.
const (
	maxBeat     = 64 << 10 // bytes of a beat's JSON: metadata at its limit, escaped
	maxPageSize = 1000
	maxEcho     = 128 // bytes of a bad value that an error repeats
)

// checkText refuses what is not text: every parameter is shown to others one day, as JSON.
func checkText(param string, b []byte) error {
	if !utf8.Valid(b) {
		return naming.Invalid("parameter %s is not valid UTF-8", param)
	}
	return nil
}
