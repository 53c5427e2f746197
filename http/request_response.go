package http

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming/wire"
)

const (
	plainText = "text/plain;charset=UTF-8"
	htmlText  = "text/html;charset=UTF-8"
	jsonText  = "application/json;charset=UTF-8"
)

// begin returns a buffer to render a response into; json sends it.
func (r *request) begin() []byte {
	b := r.Response.SwapBody(nil)[:0]
	if r.enveloped {
		b = append(b, envelope...)
	}
	return b
}

// json responds with the JSON in b. The status is 200 unless another was set.
func (r *request) json(b []byte) {
	r.Response.Header.SetContentType(jsonText)
	if r.enveloped {
		b = append(b, '}')
	}
	if cap(b) > maxPooledBody {
		r.held = cap(b)
		r.Response.SetBodyRaw(b)
		return
	}
	r.Response.SwapBody(b)
}

// text responds with a fixed message such as "ok", in the content type that the client prefers.
func (r *request) text(s string) {
	if r.enveloped {
		r.json(wire.AppendString(r.begin(), s))
		return
	}
	if r.prefersHTML() {
		r.SetContentType(htmlText)
	} else {
		r.SetContentType(plainText)
	}
	r.SetBodyString(s)
}

// marshal responds with v as JSON. It uses reflection, so hot paths avoid it.
func (r *request) marshal(v any) error {
	b := bytes.NewBuffer(r.begin())
	if err := json.NewEncoder(b).Encode(v); err != nil { // json.Marshal would make one more copy
		return fmt.Errorf("encode the response: %w", err)
	}
	r.json(bytes.TrimSuffix(b.Bytes(), []byte("\n")))
	return nil
}

// result responds with v in the envelope of the core API.
func (r *request) result(v any) error {
	if r.enveloped {
		return r.marshal(v)
	}
	return r.marshal(struct {
		Code    int     `json:"code"`
		Message *string `json:"message"`
		Data    any     `json:"data"`
	}{200, nil, v})
}

// restResult responds with a code, a message and data in Nacos's RestResult envelope, or with
// their equivalents in the API's own envelope.
func (r *request) restResult(code int, message string, data any) error {
	switch {
	case !r.enveloped:
		return r.respondCode(code, message, data)
	case code == fasthttp.StatusOK:
		return r.marshal(data)
	}
	return r.respondCode(cmp.Or(r.api.codes[code], code), cmp.Or(codeMessages[code], message), data)
}

// respondCode responds with an envelope that has the given code.
func (r *request) respondCode(code int, message string, data any) error {
	r.enveloped = false
	return r.marshal(struct {
		Code    int    `json:"code"`
		Message string `json:"message"`
		Data    any    `json:"data"`
	}{code, message, data})
}

// respondBool responds with a JSON boolean.
func (r *request) respondBool(ok bool) error {
	r.json(fmt.Append(r.begin(), ok))
	return nil
}
