package http

import (
	"errors"
	"fmt"
	"io"

	"nactor/internal/naming/wire"
)

// streamPiece is how much of a streamed response is rendered before it is written.
const streamPiece = 32 << 10

// stream responds with JSON that may be large, and is then rendered as the client reads it. So a
// slow client holds one piece in memory, and not the response. render is called after the handler has
// returned, so it must not use the request.
func (r *request) stream(render wire.Render) {
	// The first pass finds the length. It is the only pass of a small response.
	flushed := 0
	b := render(r.begin(), func(b []byte) []byte {
		if len(b) < streamPiece {
			return b
		}
		flushed += len(b)
		return b[:0]
	})
	if flushed == 0 {
		r.json(b)
		return
	}
	body := &renderedBody{render: render, buf: b[:0]}
	if r.enveloped {
		body.buf, body.tail = append(body.buf, envelope...), "}"
	}
	r.held = cap(b)
	r.Response.Header.SetContentType(jsonText)
	r.Response.SetBodyStream(body, flushed+len(b)+len(body.tail))
}

// renderedBody is a body that is rendered while it is written.
type renderedBody struct {
	render wire.Render
	buf    []byte // has what precedes the rendering
	tail   string
}

// WriteTo implements [io.WriterTo].
func (body *renderedBody) WriteTo(w io.Writer) (written int64, err error) {
	write := func(b []byte) []byte {
		if err == nil {
			var n int
			n, err = w.Write(b)
			written += int64(n)
		}
		return b[:0]
	}
	rest := body.render(body.buf, func(b []byte) []byte {
		if len(b) < streamPiece {
			return b
		}
		return write(b)
	})
	write(append(rest, body.tail...))
	return written, err
}

// SupportsBodyWriteTo makes fasthttp call WriteTo, and never Read.
func (*renderedBody) SupportsBodyWriteTo() bool { return true }

// Read implements [io.Reader], which fasthttp requires of a body.
func (*renderedBody) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

// streamItems is like [respondItems], for a page that items renders as an array.
func (r *request) streamItems(total, no, size int, items wire.Render) {
	r.stream(func(b []byte, flush wire.Flush) []byte {
		b = fmt.Appendf(b, `{"totalCount":%d,"pageNumber":%d,"pagesAvailable":%d,"pageItems":`, total, no, (total+size-1)/size)
		return append(items(b, flush), '}')
	})
}
