package http

import (
	"testing"

	"github.com/valyala/fasthttp/fasthttputil"
)

func TestServeAfterShutdownReturns(t *testing.T) {
	s := handlerRig(t).server
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Serve(fasthttputil.NewInmemoryListener()); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
