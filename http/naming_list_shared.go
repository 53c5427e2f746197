package http

import (
	"bytes"
	"net"
	"slices"
	"sync"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming/wire"
)

// The hosts of a large list are rendered once, and all responses send the same bytes.

// jsonList is [request.json] for a list that was appended with q, whose Gap is that of the request.
func (r *request) jsonList(b []byte, q wire.Query) {
	r.json(b)
	if r.s.cfg.CompressLists {
		r.Response.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	}
	hosts := r.gap.Hosts
	if hosts.Bytes == nil {
		return
	}
	around := bytes.Clone(r.Response.Body())
	head, tail := around[:r.gap.At], around[r.gap.At:]
	wantsGzip := r.s.cfg.CompressLists && r.Request.Header.HasAcceptEncoding("gzip")
	if wantsGzip && hosts.Deflated != nil && hosts.Deflated() != nil {
		before, after := wire.GzipAround(head, hosts.Bytes, tail)
		if r.sendShared(before, hosts.Deflated(), after) {
			r.Response.Header.SetContentEncoding("gzip")
			return
		}
	} else if r.sendShared(head, hosts.Bytes, tail) {
		return
	}
	render := q.Renderer()
	r.enveloped = false // head and tail have the envelope
	r.stream(func(b []byte, flush wire.Flush) []byte { return append(render(append(b, head...), flush), tail...) })
}

// sendShared responds with three parts, and copies the shared one only if it is small. It returns false
// if responses already hold too many others.
func (r *request) sendShared(head, shared, tail []byte) bool {
	if len(head)+len(shared)+len(tail) <= maxPooledBody {
		b := slices.Grow(r.Response.SwapBody(nil)[:0], len(head)+len(shared)+len(tail))
		r.Response.SwapBody(append(append(append(b, head...), shared...), tail...))
		return true
	}
	if !r.s.sharedLists.hold(shared, r.s.cfg.Admission.Budget()/sharedListsShare) {
		return false
	}
	body := &sharedBody{net.Buffers{head, shared, tail}, shared, &r.s.sharedLists}
	r.Response.SetBodyStream(body, len(head)+len(shared)+len(tail))
	return true
}

// sharedListsShare is the inverse of how much memory [sharedLists] may hold, relative to the request budget.
const sharedListsShare = 4

// sharedLists counts the renderings that responses hold. While a service changes, each slow reader may
// hold another.
type sharedLists struct {
	mu      sync.Mutex
	readers map[*byte]int
	size    int64
}

// hold adds a reader of a rendering, unless the rendering is new and does not fit within limit.
func (s *sharedLists) hold(list []byte, limit int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers[&list[0]] == 0 {
		if s.size+int64(len(list)) > limit {
			return false
		}
		s.size += int64(len(list))
	}
	if s.readers == nil {
		s.readers = map[*byte]int{}
	}
	s.readers[&list[0]]++
	return true
}

func (s *sharedLists) release(list []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers[&list[0]]--
	if s.readers[&list[0]] == 0 {
		delete(s.readers, &list[0])
		s.size -= int64(len(list))
	}
}

// sharedBody is a body that holds a rendering.
type sharedBody struct {
	net.Buffers
	list []byte
	of   *sharedLists
}

// Close implements [io.Closer]. fasthttp calls it once, when the response is written or discarded.
func (b *sharedBody) Close() error {
	b.of.release(b.list)
	return nil
}
