package http

import (
	"context"
	"strconv"
	"sync"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth/access"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

const (
	plainText = "text/plain;charset=UTF-8"
	htmlText  = "text/html;charset=UTF-8"
	jsonText  = "application/json;charset=UTF-8"
)

// request is one request: its parameters in Nacos's reading, and the forms of answer. It
// is used again for another request once the handler has returned.
type request struct {
	*fasthttp.RequestCtx
	s    *Server
	form *fasthttp.Args // parameters in the body; nil: none

	params borrowed // all parameters, of a request that goes the short way
	short  bool     // it does
	usual  bool     // nothing in its headers needs a closer look
	file   []byte   // the one that configurations are imported from; nil: none

	caller access.Caller // who sends it, where that is asked
	about  string        // what the audit log has instead of the body; "": the body, without passwords

	registry naming.Registry // carries out its commands; nil: that of the node

	// v2 says that the request is one of the API v2, which has other names for parameters and other errors, and
	// enveloped that its answer goes into the envelope of that API; see v2.go.
	v2, enveloped bool

	// structure is the one that the request names; 0: it means whichever serves.
	structure naming.Structure

	// err is the first thing wrong with a parameter. Reading goes on after it and returns
	// zero values, so that handlers check once, before they act.
	err error
}

var requests = sync.Pool{New: func() any { return &request{} }}

func (s *Server) newRequest(ctx *fasthttp.RequestCtx) *request {
	r := requests.Get().(*request)
	r.RequestCtx, r.s = ctx, s
	return r
}

func (r *request) release() {
	if r.form != nil && len(r.Request.Body()) <= keepBody {
		fasthttp.ReleaseArgs(r.form)
	}
	*r = request{params: r.params.emptied()}
	requests.Put(r)
}

// keepBody is the size of a body up to which a connection keeps the buffer for the next.
const keepBody = 64 << 10

func init() { fasthttp.SetBodySizePoolLimit(keepBody, keepBody) }

// upToDate runs [Config].SyncStore or SyncConfigs. A handler calls it before it decides a write by what it
// reads from this node: the store checks only the records that are written.
func upToDate(sync func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), naming.MaxRequestTime)
	defer cancel()
	return sync(ctx)
}

// begin returns an empty buffer to render an answer into; json sends it.
func (r *request) begin() []byte {
	b := r.Response.SwapBody(nil)[:0]
	if r.enveloped {
		b = append(b, envelope...)
	}
	return b
}

// json answers 200 (unless another status is set) with the JSON in b.
func (r *request) json(b []byte) {
	r.Response.Header.SetContentType(jsonText)
	if r.enveloped {
		b = append(b, '}')
	}
	if cap(b) > keepBody {
		r.Response.SetBodyRaw(b)
		return
	}
	r.Response.SwapBody(b)
}

// text answers one of our own texts, such as "ok", typed as the client prefers.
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

// agent returns what kind of client this is. Valid while the request is.
func (r *request) agent() []byte {
	if a := r.UserAgent(); len(a) > 0 {
		return a
	}
	return r.Request.Header.Peek("Client-Version")
}

func itoa(n int) string { return strconv.Itoa(n) }
