package http

import (
	"context"
	"testing"

	"github.com/valyala/fasthttp"

	"nactor/internal/events"
)

// When a write times out, the timer's goroutine may still use the context after the response.
func TestContextOutlivesRequest(t *testing.T) {
	s, _ := benchServer(t)
	var conn fasthttp.RequestCtx
	conn.Init(&fasthttp.Request{}, peer, nil)
	conn.Init2(s.newConn(conn.Conn()), nil, false)
	contexts := map[events.Cause]context.Context{}
	for _, cause := range []events.Cause{events.Rollback, events.Request} {
		r := s.newRequest(&conn)
		contexts[cause] = r.context(cause)
		r.release()
	}
	for want, ctx := range contexts {
		if got := events.OriginOf(ctx).Cause; got != want || ctx.Err() != nil {
			t.Errorf("cause %q, error %v; want %q", got, ctx.Err(), want)
		}
	}
}
