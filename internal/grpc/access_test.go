package grpc

import (
	"encoding/json"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
	"nactor/internal/grpc/grpcpb"
)

// asked is a request with headers, and its answer.
func (p *peer) asked(headers map[string]string, kind, body string) (answerKind string, a answer) {
	p.t.Helper()
	in, out := frame(kind, []byte(body)), &grpcpb.Payload{}
	in.Metadata.Headers = headers
	if err := p.conn.Invoke(p.t.Context(), "/Request/request", in, out); err != nil {
		p.t.Fatalf("%s: %v", kind, err)
	}
	a.names, a.queried, a.changed = &names{}, &queried{}, &changed{}
	if err := json.Unmarshal(out.GetBody().GetValue(), &a); err != nil {
		p.t.Fatal(err)
	}
	return out.GetMetadata().GetType(), a
}

// Every type of request, and everybody who may send it.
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
	}
	with := func(name string) map[string]string { return map[string]string{"accessToken": token(name)} }
	people := []struct {
		name    string
		headers map[string]string
		refusal error // of all that needs a user
		reads   bool
		writes  bool
	}{
		{"nobody", nil, auth.ErrUnknownUser, false, false},
		{"a wrong token", map[string]string{"accessToken": "abc"}, auth.ErrTokenInvalid, false, false},
		{"a wrong password", map[string]string{"username": accesstest.Admin, "password": "x"}, auth.ErrUnknownUser, false, false},
		{"a wrong bearer with a right token", map[string]string{"Authorization": "Bearer x", "accessToken": token(accesstest.Admin)}, auth.ErrTokenInvalid, false, false},
		{"plain", with(accesstest.Plain), auth.ErrNotAllowed, false, false},
		{"reader", with(accesstest.Reader), auth.ErrNotAllowed, true, false},
		{"writer", with(accesstest.Writer), nil, true, true},
		{"administrator", with(accesstest.Admin), nil, true, true},
		{"a bearer", map[string]string{"Authorization": "Bearer " + token(accesstest.Admin)}, nil, true, true},
		{"name and password", map[string]string{"username": accesstest.Writer, "password": accesstest.Password}, nil, true, true},
	}
	if err := r.server.cfg.Configs.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "d"}}, Content: "x"}); err != nil {
		t.Fatal(err)
	}
	for kind, h := range handlers {
		for _, who := range people {
			body, ok := bodies[kind]
			if !ok {
				t.Fatalf("%s is not tested", kind)
			}
			answerKind, a := p.asked(who.headers, kind, body)
			if answerKind != h.answer {
				t.Errorf("%s by %s: a %s: %s", kind, who.name, answerKind, a.Message)
			}
			may := h.do == 0 || h.do == auth.Read && who.reads || h.do == auth.Write && who.writes
			if may != a.Success || !may && (a.ErrorCode != 403 || a.ResultCode != 500 || a.Message != who.refusal.Error()) {
				t.Errorf("%s by %s: %+v", kind, who.name, a)
			}
		}
	}
	// What servers of Nacos say to each other is answered to nobody: there it shows and changes
	// everything without a login.
	for _, kind := range []string{"DistroDataRequest", "ServerLoaderInfoRequest", "ServerReloadRequest", "ConfigChangeClusterSyncRequest", "MemberReportRequest"} {
		if _, a := p.asked(nil, kind, `{}`); a.ErrorCode != codeNoHandler {
			t.Errorf("%s: %+v", kind, a)
		}
	}
}

// The right is decided on the service that is changed, whatever else the request names.
func TestAccessToTheVeryService(t *testing.T) {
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
	for body, may := range map[string]bool{
		`"groupName":"MINE","serviceName":"s"`:                      true,
		`"groupName":"MINE","serviceName":"OTHER@@s"`:               false,
		`"groupName":"OTHER","serviceName":"MINE@@s"`:               true,
		`"groupName":"OTHER","serviceName":"s"`:                     false,
		`"groupName":"MINE","serviceName":"s","namespace":"public"`: false,
	} {
		if !strings.Contains(body, "namespace") {
			body += `,"namespace":"ns2"`
		}
		_, a := p.asked(map[string]string{"accessToken": token(accesstest.Plain)}, typeInstance, `{`+body+`,"type":"registerInstance","instance":{"ip":"1.1.1.1","port":80}}`)
		if a.Success != may {
			t.Errorf("%s: %+v", body, a)
		}
	}
	// A list is of a group, also when a service is named that may be read.
	if _, a := p.asked(map[string]string{"accessToken": token(accesstest.Plain)}, typeList, `{"namespace":"ns2","groupName":"OTHER","serviceName":"MINE@@s","pageNo":1,"pageSize":9}`); a.Success {
		t.Errorf("%+v", a)
	}
}

// Who may no longer read a service is told no more of it.
func TestRoleEndsASubscription(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := newRig(t, func(c *Config) { c.Access = control })
	reader, writer := r.dial(), r.dial()
	reader.setup()
	writer.setup()
	register := func(ip string) {
		t.Helper()
		_, a := writer.asked(map[string]string{"accessToken": token(accesstest.Writer)}, typeInstance, `{"serviceName":"s","type":"registerInstance","instance":{"ip":"`+ip+`","port":80}}`)
		if !a.Success {
			t.Fatalf("%+v", a)
		}
	}
	if _, a := reader.asked(map[string]string{"accessToken": token(accesstest.Reader)}, typeSubscribe, `{"serviceName":"s","subscribe":true}`); !a.Success {
		t.Fatalf("%+v", a)
	}
	register("1.1.1.1")
	reader.pushed()
	if err := control.Change(t.Context(), auth.RemoveRole{Role: auth.Role{Name: "R", User: accesstest.Reader}}); err != nil {
		t.Fatal(err)
	}
	register("1.1.1.2") // the registry of the rig tells subscribers before it answers
	for _, c := range r.server.all() {
		c.mu.Lock()
		for key, sub := range c.subs {
			if sub.dirty {
				t.Errorf("%s is still to be pushed", key)
			}
		}
		c.mu.Unlock()
	}
	if sent := r.server.Pushes().Sent; sent != 1 {
		t.Errorf("%d pushes", sent)
	}
}
