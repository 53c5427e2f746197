package grpc

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/auth/access"
	"nactor/internal/auth/authtest"
	"nactor/internal/nodestate"
)

// expectCode checks the type and error code of the response to a request.
func (p *peer) expectCode(kind, body, wantType string, want int) {
	p.t.Helper()
	gotType, got := p.call(kind, body)
	var r struct{ ErrorCode int }
	if err := json.Unmarshal([]byte(got), &r); err != nil || gotType != wantType || r.ErrorCode != want {
		p.t.Errorf("%s: %s %s, want %s with code %d", kind, gotType, got, wantType, want)
	}
}

func registration(ip string) string {
	return `{"serviceName":"s","type":"registerInstance",` + instanceJSON(ip) + `}`
}

// A forwarding node sends a client away once. If it comes back it can register, and is reset when the
// node is ready, so that it subscribes again.
func TestForwarding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const subscription = `{"serviceName":"s","subscribe":true}`
		r := newMemRig(t, nil)
		r.readiness.Store(uint32(Forwarding))
		first, second := r.dial(), r.dial()
		first.expectCode(typeHealthCheck, `{}`, typeError, codeServerError)
		first.setup()
		first.expectCode(typeHealthCheck, `{}`, typeHealthCheckResponse, 0)
		first.expectCode(typeSubscribe, subscription, typeError, codeUnregistered)
		first.expectCode(typeHealthCheck, `{}`, typeError, codeServerError)

		second.setup()
		second.expectCode(typeSubscribe, subscription, typeSubscribeResponse, codeServerError)
		second.expectCode(typeConfigQuery, `{"dataId":"d","group":"g"}`, typeConfigQueryResponse, codeServerError)
		second.expectCode(typeInstance, registration("10.0.0.1"), typeInstanceResponse, 0)
		time.Sleep(redirectInterval / 2)
		second.expectCode(typeHealthCheck, `{}`, typeHealthCheckResponse, 0)
		r.readiness.Store(uint32(Ready))
		if kind, _ := second.awaitPush(); kind != typeReset {
			t.Errorf("pushed %s", kind)
		}
	})
}

// A node whose users may be out of date lets them keep an instance registered, but not add one.
func TestIsolated(t *testing.T) {
	r := newRig(t, nil)
	p := r.dial()
	p.setup()
	p.expectCode(typeInstance, registration("10.0.0.1"), typeInstanceResponse, 0)
	s := &Server{cfg: Config{Reader: r.Oracle, Access: access.New(access.Config{Store: authtest.New(t), Required: true})}}
	for ip, want := range map[string]bool{"10.0.0.1": true, "10.0.0.2": false} {
		var req request
		if err := decode(newPayload(typeInstance, []byte(registration(ip))), &req); err != nil {
			t.Fatal(err)
		}
		if s.canForward(Isolated, typeInstance, &req) != want || !s.canForward(Forwarding, typeInstance, &req) {
			t.Errorf("%s: want it accepted by an isolated node: %v, and by a forwarding one", ip, want)
		}
	}
}

// A ready node with stale configs serves discovery, and never says that a config does not exist.
func TestNamingOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const query = `{"dataId":"d","group":"g"}`
		r := newMemRig(t, nil)
		r.readiness.Store(uint32(ReadinessOf(nodestate.Status{State: nodestate.Up, Isolated: true})))
		first, second := r.dial(), r.dial()
		first.setup()
		first.expectCode(typeSubscribe, `{"serviceName":"s","subscribe":true}`, typeSubscribeResponse, 0)
		first.expectCode(typeConfigQuery, query, typeError, codeUnregistered)
		second.setup()
		second.expectCode(typeConfigQuery, query, typeConfigQueryResponse, codeServerError)
	})
}
