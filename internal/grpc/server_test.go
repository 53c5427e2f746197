package grpc

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"nactor/internal/auth"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
)

const orders = `"namespace":"","serviceName":"orders","groupName":"g"`

func instanceJSON(ip string) string {
	return fmt.Sprintf(`"instance":{"ip":%q,"port":8080,"weight":2.0,"healthy":true,"enabled":true,"ephemeral":true,`+
		`"clusterName":"c","serviceName":"g@@orders","metadata":{"k":"v"},"instanceHeartBeatInterval":5000}`, ip)
}

var lastRefTime = regexp.MustCompile(`"lastRefTime":\d+`)

// Checks requests and responses byte for byte. The fields and codes are those of Nacos 2.0.3's
// handlers and those that SDKs read.
func TestResponses(t *testing.T) {
	host := `{"instanceId":"10.0.0.1#8080#c#g@@orders","ip":"10.0.0.1","port":8080,"weight":2.0,"healthy":true,` +
		`"enabled":true,"ephemeral":true,"clusterName":"c","serviceName":"g@@orders","metadata":{"k":"v"},` +
		`"instanceHeartBeatInterval":5000,"instanceHeartBeatTimeOut":15000,"ipDeleteTimeout":30000}`
	info := func(clusters, hosts string) string {
		return fmt.Sprintf(`"serviceInfo":{"name":"orders","groupName":"g","clusters":%q,"cacheMillis":10000,"hosts":[%s],`+
			`"lastRefTime":0,"checksum":"","allIPs":false,"reachProtectionThreshold":false,"valid":true}`, clusters, hosts)
	}
	ok := func(rest string) string {
		return `{"resultCode":200,"errorCode":0,"requestId":"7","success":true` + rest + `}`
	}
	bad := func(code int, message string) string {
		return fmt.Sprintf(`{"resultCode":500,"errorCode":%d,"message":%q,"requestId":"7","success":false}`, code, message)
	}
	r := newRig(t, nil)
	p := r.dial()
	p.setup()
	for _, tt := range []struct{ name, kind, body, respType, want string }{
		{"health", typeHealthCheck, `{"requestId":"7","headers":{}}`, typeHealthCheckResponse, ok("")},
		{
			"register", typeInstance, `{"requestId":"7",` + orders + `,"type":"registerInstance",` + instanceJSON("10.0.0.1") + `}`,
			typeInstanceResponse, ok(`,"type":"registerInstance"`),
		},
		{
			"query", typeQuery, `{"requestId":"7",` + orders + `,"cluster":"","healthyOnly":false,"udpPort":0}`,
			typeQueryResponse, ok("," + info("", host)),
		},
		{"query of a cluster", typeQuery, `{"requestId":"7",` + orders + `,"cluster":"x"}`, typeQueryResponse, ok("," + info("x", ""))},
		{
			"list", typeList, `{"requestId":"7",` + orders + `,"pageNo":1,"pageSize":10}`, typeListResponse,
			ok(`,"count":1,"serviceNames":["orders"]`),
		},
		{
			"list, far past the end", typeList, `{"requestId":"7",` + orders + `,"pageNo":2147483647,"pageSize":10}`,
			typeListResponse, ok(`,"count":1,"serviceNames":[]`),
		},
		{"subscribe", typeSubscribe, `{"requestId":"7",` + orders + `,"subscribe":true,"clusters":""}`, typeSubscribeResponse,
			`{"resultCode":200,"errorCode":0,"message":"success","requestId":"7","success":true,` + info("", host) + `}`},
		{"unsubscribe", typeSubscribe, `{"requestId":"7",` + orders + `,"subscribe":false,"clusters":""}`, typeSubscribeResponse,
			`{"resultCode":200,"errorCode":0,"message":"success","requestId":"7","success":true,` + info("", host) + `}`},
		{
			"deregister", typeInstance, `{"requestId":"7",` + orders + `,"type":"deregisterInstance",` + instanceJSON("10.0.0.1") + `}`,
			typeInstanceResponse, ok(`,"type":"deregisterInstance"`),
		},
		{
			"batch", typeBatch, `{"requestId":"7",` + orders + `,"type":"batchRegisterInstance","instances":[]}`,
			typeBatchResponse, ok(`,"type":"batchRegisterInstance"`),
		},
		{
			"persistent", typePersistent, `{"requestId":"7","serviceName":"db","type":"registerInstance",` + instanceJSON("10.0.0.2") + `}`,
			typeInstanceResponse, ok(`,"type":"registerInstance"`),
		},
		{
			"deregister persistent", typePersistent, `{"requestId":"7","serviceName":"db",` +
				`"type":"deregisterInstance",` + instanceJSON("10.0.0.2") + `}`, typeInstanceResponse, ok(`,"type":"deregisterInstance"`),
		},

		{"no name", typeQuery, `{"requestId":"7","serviceName":" "}`, typeError, bad(400, "Param 'serviceName' is required.")},
		{
			"no instance", typeInstance, `{"requestId":"7",` + orders + `,"type":"registerInstance"}`, typeError,
			bad(400, "Param 'instance' is required."),
		},
		{
			"unknown type", typeInstance, `{"requestId":"7",` + orders + `,"type":"x",` + instanceJSON("10.0.0.1") + `}`,
			typeError, bad(400, "Unsupported request type x"),
		},
	} {
		kind, got := p.call(tt.kind, tt.body)
		got = lastRefTime.ReplaceAllString(got, `"lastRefTime":0`)
		if kind != tt.respType || got != tt.want {
			t.Errorf("%s: %s\n%s, want %s\n%s", tt.name, kind, got, tt.respType, tt.want)
		}
	}
}

// Requests are rejected in the same order as in Nacos's acceptor, and never with a gRPC error.
func TestAcceptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		unregistered, p := r.dial(), r.dial()
		p.setup()
		synctest.Wait() // a starting server would reject the setup
		expect := func(p *peer, kind, body string, code int, message string) {
			t.Helper()
			respType, got := p.call(kind, body)
			var a struct {
				ErrorCode int
				Message   string
				Success   bool
			}
			if err := json.Unmarshal([]byte(got), &a); err != nil || respType != typeError || a.ErrorCode != code || a.Success ||
				!strings.Contains(a.Message, message) {
				t.Errorf("%s %.40s: %s %s (%v), want %d %q", kind, body, respType, got, err, code, message)
			}
		}
		r.readiness.Store(uint32(Starting))
		expect(p, typeServerCheck, `{}`, 300, "Server is starting,please try later.")
		expect(p, typeQuery, `{}`, 300, "Server is starting")
		r.readiness.Store(uint32(Ready))
		if kind, got := unregistered.call(typeServerCheck, `{}`); kind != typeServerCheckResponse ||
			!regexp.MustCompile(`"connectionId":"\d+_127\.0\.0\.1_\d+"`).MatchString(got) {
			t.Errorf("server check: %s %s", kind, got)
		}
		expect(unregistered, "ConfigChangeClusterSyncRequest", `{}`, 302, "RequestHandler Not Found")
		expect(unregistered, "PushAckRequest", `{}`, 302, "RequestHandler Not Found")
		expect(unregistered, "", ``, 302, "RequestHandler Not Found")
		expect(unregistered, typeQuery, `{}`, 301, "Connection is unregistered.")
		for _, body := range []string{
			``, `{`, `[]`, `"x"`, `{"serviceName":[5]}`, `{"instance":[]}`, `{"pageNo":1e99}`, strings.Repeat(`[`, 20_000), "\xff",
		} {
			expect(p, typeQuery, body, 502, "")
		}
		expect(p, typeQuery, `null`, 400, "serviceName")
		for _, in := range []string{
			`{"ip":"","port":1}`, `{"ip":"10.0.0.1","port":-1}`, `{"ip":"10.0.0.1","port":65536}`,
			`{"ip":"10.0.0.1","port":1,"weight":-1}`, `{"ip":"10.0.0.1","port":1,"weight":1e9}`,
		} {
			expect(p, typeInstance, `{"serviceName":"s","type":"registerInstance","instance":`+in+`}`, 400, "")
		}
		// Names have the same limits as over HTTP.
		long := strings.Repeat("x", 2000)
		for _, name := range []string{
			`"serviceName":"` + long + `"`, `"serviceName":"a\nb"`, `"serviceName":"s","groupName":"` + long[:1022] + `"`,
			`"serviceName":"s","namespace":"\u0000"`,
		} {
			expect(p, typeInstance, `{`+name+`,"type":"registerInstance",`+instanceJSON("10.0.0.1")+`}`, 400, "parameter")
			expect(p, typeSubscribe, `{`+name+`,"subscribe":true}`, 400, "parameter")
		}
		expect(p, typeSubscribe, `{"serviceName":"s","subscribe":true,"clusters":"`+long+`"}`, 400, "parameter clusters")
		expect(p, typeQuery, `{"serviceName":"s","cluster":"`+long+`"}`, 400, "parameter cluster")
		expect(p, typeInstance, `{"serviceName":"s","type":"registerInstance","instance":{"ip":"1\n1","port":1}}`, 400, "parameter ip")
		if n := r.Counts().Instances; n != 0 {
			t.Errorf("%d instances", n)
		}
	})
}

// In 1.X mode only naming requests are rejected, with Nacos's message. When the mode ends, the
// clients that were rejected are asked to reconnect.
func TestRejectedIn1XMode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		r.in1XMode.Store(true)
		rejected, idle := r.dial(), r.dial()
		rejected.setup()
		idle.setup()
		if kind, _ := idle.call(typeHealthCheck, `{}`); kind != typeHealthCheckResponse {
			t.Errorf("a health check returned %s", kind)
		}
		for kind, h := range handlers {
			if h.action == 0 || h.isConfig { // config requests are not affected
				continue
			}
			respType, got := rejected.call(kind, `{"requestId":"7",`+orders+`}`)
			want := fmt.Sprintf(`{"resultCode":500,"errorCode":500,"message":%q,"requestId":"7","success":false}`,
				"Nacos cluster is running with 1.X mode, can't accept gRPC request temporarily. "+
					"Please check the server status or close Double write to force open 2.0 mode. "+
					"Detail https://nacos.io/en-us/docs/2.0.0-upgrading.html.")
			if respType != h.responseType || got != want {
				t.Errorf("%s: %s %s", kind, respType, got)
			}
		}
		r.in1XMode.Store(false)
		if kind, _ := rejected.awaitPush(); kind != typeReset {
			t.Errorf("pushed %s, want a reset", kind)
		}
		select {
		case p := <-idle.pushes:
			t.Errorf("a client that was never rejected got %v", p)
		case <-time.After(3 * monitorInterval):
		}
	})
}

// A subscriber is pushed the latest state, and gets no further push until it acks.
func TestPush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p, publisher := r.dial(), r.dial()
		p.setup()
		publisher.setup()
		_, first := p.call(typeSubscribe, `{`+orders+`,"subscribe":true}`)
		var resp struct{ ServiceInfo struct{ LastRefTime float64 } }
		if err := json.Unmarshal([]byte(first), &resp); err != nil {
			t.Fatal(err)
		}
		last := resp.ServiceInfo.LastRefTime
		register := func(ip string) {
			t.Helper()
			if _, got := publisher.call(typeInstance, `{`+orders+`,"type":"registerInstance",`+instanceJSON(ip)+`}`); !strings.Contains(got,
				`"success":true`) {
				t.Fatal(got)
			}
		}
		state := func() (id, ip string) {
			t.Helper()
			kind, body := p.awaitPush()
			info, _ := body["serviceInfo"].(map[string]any)
			if kind != typeNotify || info == nil {
				t.Fatalf("pushed %s %v", kind, body)
			}
			if at := info["lastRefTime"].(float64); at <= last {
				t.Errorf("lastRefTime is %v after %v: clients would ignore the push", at, last)
			} else {
				last = at
			}
			hosts := info["hosts"].([]any)
			if len(hosts) != 1 {
				t.Fatalf("hosts %v", hosts)
			}
			return body["requestId"].(string), hosts[0].(map[string]any)["ip"].(string)
		}
		register("10.0.0.1")
		id, ip := state()
		if ip != "10.0.0.1" {
			t.Errorf("pushed %s", ip)
		}
		for i := 2; i < 20; i++ {
			register(fmt.Sprintf("10.0.0.%d", i))
		}
		select {
		case in := <-p.pushes:
			t.Errorf("pushed before the acknowledgement: %s", in.GetBody().GetValue())
		case <-time.After(50 * time.Millisecond):
		}
		p.send("NotifySubscriberResponse", `{"requestId":"`+id+`","resultCode":200}`)
		id, ip = state()
		if ip != "10.0.0.19" {
			t.Errorf("the push after the ack has %s", ip)
		}
		// A client that stays connected through a downgrade still gets pushes when 1.x clients
		// change the service.
		p.send("NotifySubscriberResponse", `{"requestId":"`+id+`","resultCode":200}`)
		r.in1XMode.Store(true)
		key := naming.Key{Namespace: "public", Group: "g", Name: "orders"}
		if _, err := r.Do(t.Context(), key, naming.Deregister{Addr: naming.Addr{IP: "10.0.0.19", Port: 8080, Cluster: "c"},
			Ephemeral: true}); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Do(t.Context(), key, naming.Register{Instance: &naming.Instance{IP: "10.0.0.20", Port: 8080,
			Cluster: "c", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}}); err != nil {
			t.Fatal(err)
		}
		r.notify(key)
		if _, ip := state(); ip != "10.0.0.20" {
			t.Errorf("the push in 1.X mode has %s", ip)
		}
	})
}

// An unacknowledged push is retried with the latest state.
func TestPushRetry(t *testing.T) {
	r := newRig(t, nil)
	p := r.dial()
	p.setup()
	p.call(typeHealthCheck, `{}`)
	c := newClient(r.server, &transport{id: "x"}, identity{})
	defer c.close()
	key := naming.Key{Namespace: "public", Group: "g", Name: "orders"}
	r.provide(key, "a", true)
	c.addSubscription(key, "", auth.Identity{})
	now := time.Now()
	c.serviceChanged(key, 1)
	if push, _ := c.nextPush(now); push == nil {
		t.Fatal("nothing is due")
	}
	c.serviceChanged(key, 1)
	if push, delay := c.nextPush(now.Add(time.Second)); push != nil || delay > ackTimeout {
		t.Fatalf("pushed twice, or next check in %v", delay)
	}
	if push, delay := c.nextPush(now.Add(ackTimeout + time.Second)); push != nil || delay > retryDelay {
		t.Fatalf("retried immediately, or next check in %v", delay)
	}
	if push, _ := c.nextPush(now.Add(ackTimeout + time.Second + retryDelay)); push == nil {
		t.Fatal("not retried")
	}
	if len(c.acks) != 1 {
		t.Errorf("%d pending acks", len(c.acks))
	}
	for _, stop := range []func(){
		func() { sw := *r.switches.Load(); sw.PushEnabled = false; r.switches.Store(&sw) },
	} {
		stop()
		if push, _ := c.nextPush(now.Add(time.Hour)); push != nil {
			t.Error("pushed although pushes are disabled")
		}
	}
	c.removeSubscription(key)
	if len(c.acks)+len(c.subs) != 0 {
		t.Errorf("%d pending acks and %d subscriptions remain", len(c.acks), len(c.subs))
	}
}

// A client over the limit is reset, and closing the stream removes a client.
func TestClientEnds(t *testing.T) {
	r := newRig(t, func(cfg *Config) { cfg.Limits = func() *Limits { return &Limits{Total: 1} } })
	p, second := r.dial(), r.dial()
	p.setup()
	p.call(typeHealthCheck, `{}`)
	second.setup()
	if kind, _ := second.awaitPush(); kind != typeReset {
		t.Errorf("the client over the limit got %s", kind)
	}
	second.awaitStreamEnd()
	if err := p.stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first client is gone", func() bool { return r.server.Len() == 0 && r.open() == 0 })
}

// A send that fails after its stream has ended does not remove the connection's next client.
func TestLateRemovalKeepsTheNextClient(t *testing.T) {
	r := newRig(t, nil)
	p := r.dial()
	p.setup()
	p.call(typeHealthCheck, `{}`)
	first := r.server.allClients()[0]
	if err := p.stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	p.awaitStreamEnd()
	p.pushes = make(chan *grpcpb.Payload, 1)
	p.setup()
	eventually(t, "the second client is set up", func() bool { return r.server.Len() == 1 })
	r.server.removeClient(first)
	if n := r.server.Len(); n != 1 {
		t.Errorf("%d clients remain, want 1", n)
	}
}

// On shutdown the server first asks its clients to reconnect.
func TestShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p := r.dial()
		p.setup()
		p.call(typeHealthCheck, `{}`)
		done := make(chan error, 1)
		go func() { done <- r.server.Shutdown(context.Background()) }()
		if kind, _ := p.awaitPush(); kind != typeReset {
			t.Errorf("pushed %s", kind)
		}
		check := newPayload(typeServerCheck, []byte(`{}`))
		err := p.conn.Invoke(t.Context(), "/Request/request", check, &grpcpb.Payload{})
		if status.Code(err) != codes.Unavailable {
			t.Errorf("server check of a client that comes back: %v", err)
		}
		p.conn.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func TestStandaloneShutdownRedirectsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, func(c *Config) { c.Standalone = true })
		p := r.dial()
		p.setup()
		p.call(typeHealthCheck, `{}`)
		done := make(chan error, 1)
		go func() { done <- r.server.Shutdown(t.Context()) }()
		synctest.Wait()
		p.call(typeHealthCheck, `{}`) // requests still finish
		if err := <-done; err != nil {
			t.Error(err)
		}
		for push := range p.pushes {
			t.Errorf("pushed %s", push.GetMetadata().GetType())
		}
	})
}

func TestOwnIDAndOtherSpelling(t *testing.T) {
	p := newRig(t, nil).dial()
	p.setup()
	send := func(kind, op, instance string) string {
		_, body := p.call(kind, `{`+orders+`,"type":"`+op+`","instance":{"port":80,`+instance+`}}`)
		return body
	}
	list := func() string {
		_, body := p.call(typeQuery, `{`+orders+`}`)
		return body
	}
	for kind, ip := range map[string]string{typeInstance: "127.0.0.1", typePersistent: "[::1]"} {
		send(kind, opRegister, `"instanceId":"a\"b","ip":"`+ip+`"`)
		if got := list(); !strings.Contains(got, `{"instanceId":"a\"b","ip":"`+ip+`"`) {
			t.Errorf("%s: %s", kind, got)
		}
	}
	send(typePersistent, opDeregister, `"ip":"0:0:0:0:0:0:0:1"`)
	if got := list(); strings.Contains(got, "::1") {
		t.Errorf("after the deregistration: %s", got)
	}
	got := send(typeInstance, opRegister, `"ip":"::1","instanceId":"`+strings.Repeat("x", naming.MaxInstanceID+1)+`"`)
	if !strings.Contains(got, "instanceId is longer") {
		t.Errorf("an oversized ID: %s", got)
	}
}
