package grpc

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRejectionsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		r.in1XMode.Store(true)
		rejected, other := r.dial(), r.dial()
		rejected.setup()
		other.setup()
		other.call(typeHealthCheck, `{}`)
		for range 2 {
			rejected.call(typeSubscribe, `{`+orders+`,"subscribe":true}`)
		}
		counts := r.server.cfg.Rejections
		if counts.Clients() != 1 || counts.Requests() != 2 {
			t.Errorf("got %d clients and %d requests, want 1 and 2", counts.Clients(), counts.Requests())
		}
		time.Sleep(rejectionWindow + time.Second)
		if counts.Clients() != 0 || counts.Requests() != 2 {
			t.Errorf("a minute later, got %d clients and %d requests, want 0 and 2", counts.Clients(), counts.Requests())
		}
	})
}
