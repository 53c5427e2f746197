package http

import (
	"bytes"
	"io"
	"unicode/utf8"

	"nactor/internal/naming/wire"
)

// insertText puts text into the empty string that is the value of a field in the JSON response. A large
// text is escaped as it is sent, so that all listeners of a config can fetch it at once without a copy each.
func (r *request) insertText(field, text string) {
	body, opening := r.Response.Body(), `"`+field+`":"`
	at := bytes.Index(body, []byte(opening)) + len(opening)
	head, tail := bytes.Clone(body[:at]), bytes.Clone(body[at:])
	if len(text) <= maxPooledBody {
		r.Response.SetBody(head)
		r.Response.AppendBody(escapeText(nil, text))
		r.Response.AppendBody(tail)
		return
	}
	size, _ := io.Copy(io.Discard, &escapedText{rest: text}) // it cannot fail
	all := io.MultiReader(bytes.NewReader(head), &escapedText{rest: text}, bytes.NewReader(tail))
	r.Response.SetBodyStream(all, len(head)+int(size)+len(tail))
}

// escapeText returns a JSON string without its quotes, in buf.
func escapeText(buf []byte, text string) []byte {
	buf = wire.AppendString(buf[:0], text)
	return append(buf[:0], buf[1:len(buf)-1]...)
}

// escapedText reads a text as the inside of a JSON string.
type escapedText struct {
	rest        string
	buf, unread []byte
}

// Read implements [io.Reader].
func (e *escapedText) Read(p []byte) (int, error) {
	const piece = 8 << 10
	if len(e.unread) == 0 {
		if e.rest == "" {
			return 0, io.EOF
		}
		n := min(piece, len(e.rest))
		for limit := min(n+utf8.UTFMax, len(e.rest)); n < limit && !utf8.RuneStart(e.rest[n]); {
			n++
		}
		e.buf = escapeText(e.buf, e.rest[:n])
		e.unread, e.rest = e.buf, e.rest[n:]
	}
	n := copy(p, e.unread)
	e.unread = e.unread[n:]
	return n, nil
}
