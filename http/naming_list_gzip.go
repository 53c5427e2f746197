package http

import (
	"slices"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming/wire"
)

// gzipGap returns the [wire.Query.Gap] for a list: nil unless the response may be compressed.
func (r *request) gzipGap() *wire.Gap {
	if !r.s.cfg.CompressLists {
		return nil
	}
	r.Response.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	if !r.Request.Header.HasAcceptEncoding("gzip") {
		return nil
	}
	return &wire.Gap{}
}

// jsonList is [request.json] for a list. If its hosts were left out, it responds with gzip.
func (r *request) jsonList(b []byte, gap *wire.Gap) {
	r.json(b)
	if gap == nil || gap.Hosts.Bytes == nil {
		return
	}
	body := r.Response.Body()
	head, tail := wire.GzipAround(body[:gap.At], gap.Hosts.Bytes, body[gap.At:])
	r.Response.SetBodyRaw(slices.Concat(head, gap.Hosts.Deflated(), tail))
	r.Response.Header.SetContentEncoding("gzip")
}
