package http

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/admission"
	"nactor/internal/audit"
	"nactor/internal/auth/access"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/timeouts"
)

// request wraps one HTTP request with helpers that read parameters and write responses as Nacos
// does. It is pooled, and reused once the handler has returned.
type request struct {
	*fasthttp.RequestCtx
	s    *Server
	api  *api
	op   *operation
	form *fasthttp.Args // parameters in the body, or nil
	file []byte         // the uploaded config archive, or nil

	caller    access.Caller  // set if the request was authenticated
	service   naming.Key     // set if [request.key] was read to authorize the caller
	actions   []audit.Action // see [request.note]
	forwarded bool           // see [request.noteForwarded]
	command   naming.Command // the one that is forwarded

	hadTurn bool // see [request.awaitTurn]
	seat    admission.Seat

	collected int64    // bytes; see [request.reserveItem]
	held      int      // bytes; see [request.reserveResponse]
	gap       wire.Gap // of a list; here, it costs no allocation

	registry naming.Registry // if set, replaces Config.Registry

	enveloped bool // wrap the response in the API's envelope

	// dataModel is the data model that the request selects, or 0 for the serving one.
	dataModel naming.DataModel

	// err is the first parameter error. Later reads continue and return zero values, so a handler
	// checks it once, before it acts.
	err error
}

var requestPool = sync.Pool{New: func() any { return &request{} }}

func (s *Server) newRequest(ctx *fasthttp.RequestCtx) *request {
	r := requestPool.Get().(*request)
	r.RequestCtx, r.s, r.api, r.op = ctx, s, v1API, &noOperation
	return r
}

// noOperation is the operation of a request that has not been routed.
var noOperation operation

// sinceV2 reports whether the request follows the conventions that came with the v2 API: error
// codes, strict parameters, and one response format for both data models.
func (r *request) sinceV2() bool { return r.api.version >= 2 }

func (r *request) release() {
	if r.form != nil && len(r.Request.Body()) <= maxPooledBody {
		fasthttp.ReleaseArgs(r.form)
	}
	*r = request{}
	requestPool.Put(r)
}

// maxPooledBody is the size of the largest body buffer that is kept for reuse.
const maxPooledBody = 64 << 10

func init() { fasthttp.SetBodySizePoolLimit(maxPooledBody, maxPooledBody) }

// awaitSync runs [Config].SyncStore or SyncConfigs. A handler calls it before it bases a write on a
// local read, because the store checks only the records that are written.
func awaitSync(sync func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	return sync(ctx)
}

// header returns the value of a header. name must be in canonical form, such as "Content-Type".
func (r *request) header(name string) []byte { return r.Request.Header.PeekCanonical([]byte(name)) }

// agent returns the client's user agent. The slice is valid only during the request.
func (r *request) agent() []byte {
	if a := r.UserAgent(); len(a) > 0 {
		return a
	}
	return r.Request.Header.Peek("Client-Version")
}

func itoa(n int) string { return strconv.Itoa(n) }

// inspectTimeout limits the wait for other actors and nodes.
const inspectTimeout = 2 * time.Second

// context returns the context for a change, which attributes its events to the caller. It is never
// modified, because the timer of a derived context may use it after the handler has returned.
func (r *request) context(cause events.Cause) context.Context {
	origin := events.Origin{Cause: cause, User: r.caller.Name, Source: r.remoteIP(), Operator: len(r.actions) > 0}
	if origin.Operator || r.op.area == configArea {
		if caller := r.identify(); caller.Name != "" || caller.Admin() {
			origin.User = caller.String()
		}
	}
	conn, ok := r.Conn().(*clientConn)
	if !ok {
		return events.WithOrigin(context.Background(), origin)
	}
	if conn.origin == nil || conn.origin.Origin != origin {
		conn.origin = &events.OriginContext{Context: context.Background(), Origin: origin}
	}
	return conn.origin
}

// remoteIP returns the peer address of the connection.
func (r *request) remoteIP() netip.Addr {
	if c, ok := r.Conn().(*clientConn); ok {
		return c.ip
	}
	if tcp, ok := r.RemoteAddr().(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}
