package http

import (
	"testing"

	"github.com/valyala/fasthttp"

	"nactor/internal/events"
)

// When a write times out, the timer's goroutine may still use the context after the response.
func TestContextOutlivesRequest(t *testing.T) {
	s, _ := benchServer(t)
	r := s.newRequest(&fasthttp.RequestCtx{})
	ctx := r.context(events.Rollback)
	r.release()
	if cause := events.OriginOf(ctx).Cause; cause != events.Rollback || ctx.Err() != nil {
		t.Errorf("cause %q, error %v; want the context unchanged", cause, ctx.Err())
	}
}
