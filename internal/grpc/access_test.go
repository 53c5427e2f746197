package grpc

import (
	"encoding/json"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
)

// decodedResponse has the fields of a response that the tests check.
type decodedResponse struct {
	ResultCode, ErrorCode int
	ServiceNames          []string
	Message, RequestID    string
	Success               bool
	ServiceInfo           json.RawMessage
	Content               string
}

// callWithHeaders sends a request with headers and returns the decoded response.
func (p *peer) callWithHeaders(headers map[string]string, kind, body string) (respType string, a decodedResponse) {
	p.t.Helper()
	in, out := newPayload(kind, []byte(body)), &grpcpb.Payload{}
	in.Metadata.Headers = headers
	if err := p.conn.Invoke(p.t.Context(), "/Request/request", in, out); err != nil {
		p.t.Fatalf("%s: %v", kind, err)
	}
	if err := json.Unmarshal(out.GetBody().GetValue(), &a); err != nil {
		p.t.Fatal(err)
	}
	return out.GetMetadata().GetType(), a
}

// Checks every request type against every kind of caller.
func TestAccess(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := newRig(t, func(c *Config) { c.Access = control })
	p := r.dial()
	p.setup()
	const (
		service = `"namespace":"public","serviceName":"s","groupName":"G"`
		one     = `"instance":{"ip":"1.1.1.1","port":80}`
		config  = `"dataId":"d","group":"G","tenant":""`
	)
	bodies := map[string]string{
		typeHealthCheck: `{}`,
		typeInstance:    `{` + service + `,"type":"registerInstance",` + one + `}`,
		typeBatch:       `{` + service + `,"type":"batchRegisterInstance","instances":[]}`,
		typePersistent:  `{` + service + `,"type":"registerInstance",` + one + `}`,
		typeQuery:       `{` + service + `}`,
		typeList:        `{"groupName":"G","pageNo":1,"pageSize":9}`,
		typeSubscribe:   `{` + service + `,"subscribe":true}`,

		typeConfigPublish: `{` + config + `,"content":"x"}`,
		typeConfigRemove:  `{"dataId":"none","group":"G"}`,
		typeConfigQuery:   `{` + config + `}`,
		typeConfigListen:  `{"listen":true,"configListenContexts":[{` + config + `}]}`,

		typeConfigWatch:  `{"watchType":"WATCH","groupKeyPattern":"public>>*>>*"}`,
		typeServiceWatch: `{"watchType":"WATCH","groupKeyPattern":"public>>*>>*"}`,

		typeMCPQuery:    `{"mcpName":"m"}`,
		typeMCPRelease:  `{` + mcpRelease("CALLER") + `}`,
		typeMCPEndpoint: `{` + mcpEndpoint + `"registerEndpoint"}`,
	}
	with := func(name string) map[string]string { return map[string]string{"accessToken": token(name)} }
	callers := []struct {
		name    string
		headers map[string]string
		wantErr error // for requests that the caller may not make
		reads   bool
		writes  bool
	}{
		{"nobody", nil, auth.ErrUnknownUser, false, false},
		{"a wrong token", map[string]string{"accessToken": "abc"}, auth.ErrTokenInvalid, false, false},
		{"a wrong password", map[string]string{"username": accesstest.Admin, "password": "x"}, auth.ErrUnknownUser, false, false},
		{
			"an invalid bearer token with a valid accessToken", map[string]string{
				"Authorization": "Bearer x", "accessToken": token(accesstest.Admin),
			}, auth.ErrTokenInvalid, false, false,
		},
		{"plain", with(accesstest.Plain), auth.ErrNotAllowed, false, false},
		{"reader", with(accesstest.Reader), auth.ErrNotAllowed, true, false},
		{"writer", with(accesstest.Writer), nil, true, true},
		{"administrator", with(accesstest.Admin), nil, true, true},
		{"a bearer", map[string]string{"Authorization": "Bearer " + token(accesstest.Admin)}, nil, true, true},
		{"a header in another case", map[string]string{"accesstoken": token(accesstest.Writer)}, nil, true, true},
		{"name and password", map[string]string{"username": accesstest.Writer, "password": accesstest.Password}, nil, true, true},
	}
	if err := r.server.cfg.Configs.Publish(t.Context(),
		&configs.Publish{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "d"}}, Content: "x"}); err != nil {
		t.Fatal(err)
	}
	p.callWithHeaders(with(accesstest.Admin), typeMCPRelease, `{`+mcpRelease("first")+`}`)
	for kind, h := range handlers {
		for i, caller := range callers {
			body, ok := bodies[kind]
			if !ok {
				t.Fatalf("%s is not tested", kind)
			}
			respType, a := p.callWithHeaders(caller.headers, kind, strings.Replace(body, "CALLER", strconv.Itoa(i), 1))
			if respType != h.responseType {
				t.Errorf("%s by %s: a %s: %s", kind, caller.name, respType, a.Message)
			}
			allowed := h.action == 0 || h.action == auth.Read && caller.reads || h.action == auth.Write && caller.writes
			if allowed != a.Success || !allowed && (a.ErrorCode != 403 || a.ResultCode != 500 || a.Message != caller.wantErr.Error()) {
				t.Errorf("%s by %s: %+v", kind, caller.name, a)
			}
		}
	}
	// Nacos's server-to-server requests are not served: in Nacos they can read and change
	// everything without authentication.
	for _, kind := range []string{
		"DistroDataRequest", "ServerLoaderInfoRequest", "ServerReloadRequest", "ConfigChangeClusterSyncRequest", "MemberReportRequest",
	} {
		if _, a := p.callWithHeaders(nil, kind, `{}`); a.ErrorCode != codeNoHandler {
			t.Errorf("%s: %+v", kind, a)
		}
	}
}

func TestDeniedListenerHidesNoChange(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := newRig(t, func(c *Config) { c.Access = control })
	p := r.dialAs(pythonClient) // it is sent only real changes
	listen := func() decodedResponse {
		_, a := p.callWithHeaders(map[string]string{"accessToken": token(accesstest.Reader)}, typeConfigListen,
			`{"listen":true,"configListenContexts":[{"dataId":"d","group":"G","tenant":"secret","md5":""},{"dataId":"d","group":"G","md5":""}]}`)
		return a
	}
	publish := func(namespace string) {
		if err := r.server.cfg.Configs.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: configs.NewKey(namespace, "G", "d")}, Content: "x"}); err != nil {
			t.Fatal(err)
		}
	}
	publish("secret")
	if a := listen(); a.ErrorCode != codeForbidden || len(r.server.allClients()[0].configs) != 1 {
		t.Errorf("after a change of the denied config: %+v", a)
	}
	publish("")
	if a := listen(); !a.Success {
		t.Errorf("after a change of the allowed config: %+v", a)
	}
}

// Permission is checked on the service that is actually changed, whatever else the request names.
func TestAccessChecksResolvedService(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	for _, c := range []auth.Change{
		auth.AddRole{Role: auth.Role{Name: "M", User: accesstest.Plain}},
		auth.AddPermission{Permission: auth.Permission{Role: "M", Resource: "ns2:MINE:*", Action: "rw"}},
	} {
		if err := control.Change(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	r := newRig(t, func(c *Config) { c.Access = control })
	p := r.dial()
	p.setup()
	for body, allowed := range map[string]bool{
		`"groupName":"MINE","serviceName":"s"`:                      true,
		`"groupName":"MINE","serviceName":"OTHER@@s"`:               false,
		`"groupName":"OTHER","serviceName":"MINE@@s"`:               true,
		`"groupName":"OTHER","serviceName":"s"`:                     false,
		`"groupName":"MINE","serviceName":"s","namespace":"public"`: false,
	} {
		if !strings.Contains(body, "namespace") {
			body += `,"namespace":"ns2"`
		}
		_, a := p.callWithHeaders(map[string]string{"accessToken": token(accesstest.Plain)}, typeInstance,
			`{`+body+`,"type":"registerInstance","instance":{"ip":"1.1.1.1","port":80}}`)
		if a.Success != allowed {
			t.Errorf("%s: %+v", body, a)
		}
	}
	// A list request is authorized on its group, even if it also names a readable service.
	if _, a := p.callWithHeaders(map[string]string{"accessToken": token(accesstest.Plain)}, typeList,
		`{"namespace":"ns2","groupName":"OTHER","serviceName":"MINE@@s","pageNo":1,"pageSize":9}`); a.Success {
		t.Errorf("%+v", a)
	}
}

// A subscriber that loses read permission gets no more pushes.
func TestRevokedRoleStopsPushes(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := newRig(t, func(c *Config) { c.Access = control })
	reader, writer := r.dial(), r.dial()
	reader.setup()
	writer.setup()
	register := func(ip string) {
		t.Helper()
		_, a := writer.callWithHeaders(map[string]string{"accessToken": token(accesstest.Writer)}, typeInstance,
			`{"serviceName":"s","type":"registerInstance","instance":{"ip":"`+ip+`","port":80}}`)
		if !a.Success {
			t.Fatalf("%+v", a)
		}
	}
	if _, a := reader.callWithHeaders(map[string]string{"accessToken": token(accesstest.Reader)}, typeSubscribe,
		`{"serviceName":"s","subscribe":true}`); !a.Success {
		t.Fatalf("%+v", a)
	}
	register("1.1.1.1")
	reader.awaitPush()
	if err := control.Change(t.Context(), auth.RemoveRole{Role: auth.Role{Name: "R", User: accesstest.Reader}}); err != nil {
		t.Fatal(err)
	}
	register("1.1.1.2") // the fake registry notifies subscribers before it responds
	for _, c := range r.server.allClients() {
		c.mu.Lock()
		for key, sub := range c.subs {
			if sub.dirty {
				t.Errorf("a push of %s is pending", key)
			}
		}
		c.mu.Unlock()
	}
	if sent := r.server.Pushes().Sent; sent != 1 {
		t.Errorf("%d pushes", sent)
	}
}

func TestListIsFiltered(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	shop := auth.CreateUser{User: auth.User{Name: "shop"}, Permissions: []auth.Permission{{Resource: ":*:naming/mine*", Action: "r"}}}
	if err := control.Change(t.Context(), shop); err != nil {
		t.Fatal(err)
	}
	r := newRig(t, func(c *Config) { c.Access = control })
	for _, k := range [][2]string{{"G", "mine"}, {"G", "hidden"}, {"OTHER", "mine2"}} {
		key := naming.Key{Namespace: naming.DefaultNamespace, Group: k[0], Name: k[1]}
		in := &naming.Instance{IP: "127.0.0.1", Port: 80, Cluster: "c", Ephemeral: true}
		if _, err := r.Do(t.Context(), key, naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
	}
	p := r.dial()
	p.setup()
	_, a := p.callWithHeaders(map[string]string{"accessToken": token("shop")}, typeList, `{"groupName":"G","pageNo":1,"pageSize":9}`)
	if !slices.Equal(a.ServiceNames, []string{"mine"}) {
		t.Errorf("%+v", a)
	}
}

// The subscriptions of ended tokens get no pushes, so a client that has logged in again must renew them.
func TestNewLoginAfterRevocationResets(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := newRig(t, func(c *Config) { c.Access = control })
	p := r.dial()
	p.setup()
	query := func(token string, wantSuccess, wantReset bool) {
		t.Helper()
		_, a := p.callWithHeaders(map[string]string{"accessToken": token}, typeQuery, `{"serviceName":"s"}`)
		if reset := r.server.allClients()[0].resetAt.Load() != 0; a.Success != wantSuccess || reset != wantReset {
			t.Fatalf("reset %t: %+v", reset, a)
		}
	}
	old := token(accesstest.Reader)
	query(token(accesstest.Writer), true, false)
	query(old, true, false)
	if err := control.Change(t.Context(), auth.RevokeTokens{Name: accesstest.Reader}); err != nil {
		t.Fatal(err)
	}
	query(old, false, false)
	login, err := control.Login(t.Context(), access.Credentials{User: accesstest.Reader, Password: accesstest.Password})
	if err != nil {
		t.Fatal(err)
	}
	query(login.Token, true, true)
}

// The connection is accepted, so that the SDK shows the reason in the error of its request.
func TestProtectedMode(t *testing.T) {
	control, _ := accesstest.Control(t, func(c *access.Config) {
		c.Required = false
		c.Protected = &access.ProtectedMode{Logger: slog.New(slog.DiscardHandler)}
		c.Protected.Perimeter.Admitted = func() []netip.Prefix { return nil }
	})
	r := newRig(t, func(c *Config) { c.Access = control })
	for address, rejected := range map[string]bool{"203.0.113.2:40000": true, "10.0.0.9:40000": false} {
		c := &client{server: r.server, transport: &transport{remote: netip.MustParseAddrPort(address)}}
		if err := c.authorize(t.Context(), auth.Read, typeConfigQuery, &request{}); (err != nil) != rejected {
			t.Errorf("%s: got %v", address, err)
		}
		proxy := &client{server: r.server, transport: &transport{remote: netip.MustParseAddrPort("10.0.0.1:40000")}}
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("x-forwarded-for", address))
		if err := proxy.authorize(ctx, auth.Read, typeConfigQuery, &request{}); (err != nil) != rejected {
			t.Errorf("%s through a proxy: got %v", address, err)
		}
	}
}
