package http

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/auth/authtest"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Changes are recorded with names and checksums. Content, registrations and reads are not.
func TestAudit(t *testing.T) {
	r, token := authRig(t, nil)
	writer, admin := "Authorization: Bearer "+token(accesstest.Writer), "Authorization: Bearer "+token(accesstest.Admin)
	const instance = "?serviceName=s&ip=127.0.0.5&port=80"
	const fields = "namespaceId=public groupName=DEFAULT_GROUP serviceName=s clusterName=DEFAULT ip=127.0.0.5 port=80"
	var want []string
	for _, tc := range []struct{ method, path, form, header, want string }{
		{"POST", inst + instance, "", "", ""},
		{"PUT", inst + "/beat" + instance, "", "", ""},
		{"PATCH", inst + instance, "enabled=false&metadata=k%3Dv", "X-Forwarded-For: 127.0.0.9",
			"service s: PATCH /v1/ns/instance forwardedFor=127.0.0.9 " + fields +
				" enabled=false metadataMd5=" + configs.MD5(`{"k":"v"}`) + " op=instance.update"},
		{"DELETE", inst + instance, "", pageHeader + ": console",
			"service s: DELETE /v1/ns/instance " + fields + " ephemeral=true op=instance.remove"},
		{"POST", inst + instance + "&ephemeral=false", "", "", ""},
		{"POST", inst + instance + "&ephemeral=false&enable=no", "", "", "service s: POST /v1/ns/instance " + fields +
			" enabled=false weight=1 healthy=true metadataMd5=" + configs.MD5("{}") + " ephemeral=false op=instance.register"},
		{"DELETE", "/v2/ns/instance" + instance + "&ephemeral=0", "", "",
			"service s: DELETE /v2/ns/instance " + fields + " ephemeral=false op=instance.remove"},
		{"POST", configsPath, "dataId=a&group=g&content=x&port=secret", "",
			"config a: POST /v1/cs/configs tenant= group=g dataId=a contentMd5=" + configs.MD5("x") + " op=config.publish"},
		{"GET", configsPath + "?dataId=a&group=g", "", "", ""},
		{"DELETE", "/v3/admin/cs/config?dataId=a&groupName=g", "", "",
			"config a: DELETE /v3/admin/cs/config namespaceId= groupName=g dataId=a op=config.remove"},
	} {
		headers := []string{writer}
		if tc.header != "" {
			headers = append(headers, tc.header)
		}
		if a := r.send(tc.method, tc.path, tc.form, headers...); a.code != 200 {
			t.Fatalf("%s %s: %v", tc.method, tc.path, a)
		}
		if tc.want != "" {
			want = append(want, accesstest.Writer+" "+tc.want)
		}
	}
	var resp struct {
		Data struct {
			Changes []struct {
				Username, Request string
				Target            struct{ Kind, Name string }
			}
		}
	}
	if a := r.send("GET", "/v1/console/changes", "", admin); json.Unmarshal([]byte(a.body), &resp) != nil {
		t.Fatal(a)
	}
	var got []string
	for _, c := range slices.Backward(resp.Data.Changes) {
		got = append(got, c.Username+" "+c.Target.Kind+" "+c.Target.Name+": "+strings.Replace(c.Request, contextPath, "", 1))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// unaudited lists the routes that leave no change in the audit log although they are no GET, by the
// end of their path.
var unaudited = []string{
	"/instance/beat",                        // an application's routine
	"/login", "/user/admin", firstAdminPath, // package access logs them
	"/oidc/token",                                                 // likewise; see TestOIDCLoginsAreAudited
	listenerPath, checkPath, "/console/search", contentSearchPath, // they only read
}

// Every route that writes must succeed with the examples of the OpenAPI document, and then leave an
// entry that names its operation. A new handler passes once it calls [request.note]. If its example
// needs data, add that to auditRig.
func TestEveryWriteIsAudited(t *testing.T) {
	d := readDocument(t)
	for _, rt := range routes() {
		exempt := slices.ContainsFunc(unaudited, func(end string) bool { return strings.HasSuffix(rt.path, end) })
		if exempt || rt.access == unsupported || rt.method == get && !rt.is(audited) {
			continue
		}
		for _, v := range append([]variant{{operation: rt.operation}}, rt.variants...) {
			if v.is(heartbeat) {
				continue
			}
			t.Run(rt.method+" "+rt.path+" "+v.param, func(t *testing.T) {
				r, admin := auditRig(t)
				log := r.server.cfg.Access.Audit()
				target, body, contentType := d.exampleWrite(r, rt, v, admin)
				before := len(log.Changes())
				a := r.send(rt.method, target, body, admin, "Content-Type: "+contentType, pageHeader+": console")
				added := log.Changes()[before:]
				if a.code != 200 || len(added) == 0 {
					t.Fatalf("%s: %v, and the entries %v", target, a, added)
				}
				for _, c := range added {
					if c.Status != audit.StatusOK || c.User != "root" || !strings.Contains(c.What, " op=") {
						t.Errorf("%+v", c)
					}
				}
			})
		}
	}
}

// A GET that writes needs the trait audited, so that the test above finds it.
func TestOtherRoutesWriteNothing(t *testing.T) {
	d := readDocument(t)
	r, admin := auditRig(t)
	before := r.state()
	for _, rt := range routes() {
		if rt.method != get || rt.is(audited) {
			continue
		}
		for _, args := range d.argumentsFor(rt) {
			if r.send(get, expandPath(rt.path, args), "", admin); r.state() != before {
				t.Fatalf("GET %s changes something", expandPath(rt.path, args))
			}
		}
	}
}

// exampleWrite returns the example request of a route's variant.
func (d *document) exampleWrite(r *rig, rt route, v variant, admin string) (target, body, contentType string) {
	args := d.argumentsFor(rt)[0]
	args.Del("namespaceId")
	for _, p := range d.paths[rt.path][rt.method].params {
		if p.name == "namespaceId" && p.example != nil {
			args.Set(p.name, fmt.Sprint(p.example))
		}
	}
	if v.param != "" {
		args.Set(v.param, v.value)
	}
	r.seedRollout(rt.path, args, admin)
	r.seedMCP(rt.path, admin)
	body, contentType = d.paths[rt.path][rt.method].body, "application/json"
	switch {
	case v.param == "clone":
		args.Set("tenant", "")
		body = `[{"cfgId":"1","dataId":"copy"}]`
	case v.param == "import" || strings.HasSuffix(rt.path, "/import"):
		args.Set("policy", "OVERWRITE")
		archive := r.send(get, configsPath+"?export=true&ids=1", "", admin).body
		body = "--b\r\nContent-Disposition: form-data; name=file; filename=a.zip\r\n\r\n" + archive + "\r\n--b--\r\n"
		contentType = "multipart/form-data; boundary=b"
	}
	return expandPath(rt.path, args), body, contentType
}

// auditRig returns a server with the data that the examples refer to, and its administrator's header.
func auditRig(t *testing.T) (r *rig, admin string) {
	r, token := authRig(t, func(c *access.Config) {
		c.Store = authtest.New(t, auth.FirstAdmin{User: authtest.User(t, "root", "secret1")},
			auth.CreateUser{User: authtest.User(t, "reader", "secret2")}, auth.AddRole{Role: auth.Role{Name: "R_READ", User: "root"}})
	})
	admin = "Authorization: Bearer " + token("root")
	const config, instance = "/v1/cs/configs?group=DEFAULT_GROUP&dataId=app.yaml&content=a", "?ip=10.0.0.5&port=8080&serviceName="
	for _, req := range [][]string{
		{post, config}, {post, config, betaIPsHeader + ": 127.0.0.1"}, {post, svc + "?serviceName=empty"},
		{post, inst + instance + "orders"}, {post, inst + instance + "unchecked&ephemeral=false"},
		{put, "/v1/ns/cluster?serviceName=unchecked&clusterName=DEFAULT&checkPort=1&useInstancePort4Check=true&healthChecker=" +
			url.QueryEscape(`{"type":"NONE"}`)},
	} {
		if a := r.send(req[0], req[1], "", append(req[2:], admin)...); a.code != 200 {
			t.Fatalf("%s: %v", req, a)
		}
	}
	return r, admin
}

// While Java nodes lead, they execute the writes that this node receives.
func TestForwardedWritesAreAudited(t *testing.T) {
	address, _ := javaNode(t, 200, "from Java")
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{nodes: []string{address}} })
	for _, method := range []string{post, deleteAny} {
		if a := r.send(method, inst+"?serviceName=s&ip=127.0.0.5&port=80&ephemeral=no", ""); a.code != 200 || a.body != "from Java" {
			t.Fatal(a)
		}
	}
	list := r.server.cfg.Access.Audit().Changes()
	if len(list) != 1 || !strings.HasSuffix(list[0].What, "port=80 ephemeral=false op=instance.remove") || len(r.seen()) > 0 {
		t.Errorf("%+v", list)
	}
}

func TestForwardedWriteThatOnlyJavaAccepts(t *testing.T) {
	address, _ := javaNode(t, 200, "ok")
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{nodes: []string{address}} })
	for _, ephemeral := range []string{"true", "false"} {
		r.send(deleteAny, inst+"?serviceName=s&ip=127.0.0.5&port=80&metadata=x&ephemeral="+ephemeral, "")
	}
	if list := r.server.cfg.Access.Audit().Changes(); len(list) != 1 || !strings.HasSuffix(list[0].What, "op=request.forward") {
		t.Errorf("%+v", list)
	}
}

// instantMirror calls a function as soon as a Java node has applied a write.
type instantMirror struct {
	*fakeJavaNodes
	mirror func(naming.Key)
}

func (m instantMirror) Written(key naming.Key, _ naming.Command) { m.mirror(key) }

func TestMirrorHidesNoForwardedChange(t *testing.T) {
	address, _ := javaNode(t, 200, "ok")
	java := &instantMirror{fakeJavaNodes: &fakeJavaNodes{nodes: []string{address}}}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = java })
	for _, enabled := range []bool{true, false} {
		java.mirror = func(key naming.Key) {
			in := &naming.Instance{IP: "127.0.0.5", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: enabled}
			r.registry.views[key] = &naming.View{Instances: []*naming.Instance{in}}
		}
		r.send(post, fmt.Sprint(inst, "?serviceName=s&ip=127.0.0.5&port=80&ephemeral=false&enabled=", enabled), "")
	}
	if list := r.server.cfg.Access.Audit().Changes(); len(list) != 1 || !strings.Contains(list[0].What, "enabled=false") {
		t.Errorf("%+v", list)
	}
}

// Whatever a script sends that no handler understands stays out of the log.
func TestAuditIgnoresWhatWasSent(t *testing.T) {
	r, token := authRig(t, nil)
	const body = `{"username":"app","password":"` + secret + `"}`
	for _, rt := range routes() {
		for _, contentType := range []string{"application/json", "application/x-www-form-urlencoded"} {
			args := url.Values{"username": {"app"}, "password": {secret}, "newPassword": {secret}, "Password": {secret}}
			target := expandPath(rt.path, args)
			if rt.method != get {
				r.send(rt.method, target, body, "Authorization: Bearer "+token(accesstest.Admin), "Content-Type: "+contentType)
			}
		}
		log := r.server.cfg.Access.Audit()
		if text := fmt.Sprint(log.Changes(), log.Denials()); strings.Contains(text, secret) {
			t.Fatalf("after %s %s: %s", rt.method, rt.path, text)
		}
		log.Flush() // or further failures would only be counted
	}
}
