package http

import (
	"archive/zip"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// secret marks the data of the public namespace, to which the examples of the OpenAPI document
// refer.
const secret = "s3cret"

// Every operation of every API version is called as nobody, and as a reader and a writer of another
// namespace, who also name it under each parameter name. None learns or changes anything outside it.
func TestNamespaceIsolation(t *testing.T) {
	d := readDocument(t)
	r, token := secretRig(t)
	ids := r.secretID() + ",1"
	walk := func(user string, visit func(what string, a response)) {
		headers := caller{user: user}.withToken(token)
		for _, rt := range routes() {
			if user == accesstest.Admin && rt.method != get {
				continue
			}
			for _, args := range d.argumentsFor(rt) {
				args.Set("ids", ids)
				target := expandPath(rt.path, args)
				visit(rt.method+" "+target, r.send(rt.method, target, d.paths[rt.path][rt.method].body, headers...))
			}
		}
	}
	expectIsolated := func(user string, state func() string) {
		before := state()
		walk(user, func(what string, a response) {
			if reveals(a) {
				t.Errorf("%q learns from %s: %.300v\n%s", user, what, a, a.head)
			}
			if after := state(); after != before {
				t.Fatalf("%q changes something with %s: %v", user, what, a)
			}
		})
	}
	expectIsolated("", r.state)
	expectIsolated(accesstest.Plain, r.state)
	if err := r.server.cfg.Access.Change(t.Context(), auth.AddPermission{Permission: auth.Permission{Role: "DEV", Resource: "dev:*:*", Action: "rw"}}); err != nil {
		t.Fatal(err)
	}
	before := r.state()
	expectIsolated(accesstest.Plain, r.stateOutsideDev)
	if r.state() == before {
		t.Error("the writer has written nothing")
	}
	// The walk does reach the data.
	found := map[string]bool{}
	walk(accesstest.Admin, func(what string, a response) {
		path, _, _ := strings.Cut(what, "?")
		found[path] = found[path] || reveals(a)
	})
	for _, path := range []string{configsPath, historyPath, "/v2/ns/instance/list", "/v3/admin/cs/config/export", "/v3/admin/cs/history", "/v3/console/ns/service/list", "/v3/admin/ns/client/publish/list"} {
		if !found["GET "+path] {
			t.Errorf("an administrator finds nothing at %s", path)
		}
	}
}

// secretRig returns a server with marked data, on which the user Plain may read only the namespace
// dev.
func secretRig(t *testing.T) (*rig, func(string) string) {
	r, token := authRig(t, func(c *access.Config) { c.Required = true })
	r.from = remoteAddr
	for _, change := range []auth.Change{
		auth.AddRole{Role: auth.Role{Name: "DEV", User: accesstest.Plain}},
		auth.AddPermission{Permission: auth.Permission{Role: "DEV", Resource: "dev:*:*", Action: "r"}},
	} {
		if err := r.server.cfg.Access.Change(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
	const config, instance = "cs/configs?group=DEFAULT_GROUP&desc=" + secret, "ns/instance?ip=10.0.0.5&port=8080&metadata=key=" + secret
	for _, target := range []string{
		config + "&dataId=app.yaml&content=" + secret, config + "&dataId=app.yaml&content=2" + secret, config + "&content=a&dataId=" + secret,
		config + "&dataId=app.yaml&tag=blue&content=" + secret, instance + "&serviceName=orders", instance + "&serviceName=" + secret,
		"console/namespaces?customNamespaceId=dev&namespaceName=dev", "console/namespaces?customNamespaceId=prod&namespaceName=" + secret,
	} {
		if a := r.send("POST", "/v1/"+target, "", "Authorization: Bearer "+token(accesstest.Admin)); a.code != 200 {
			t.Fatalf("%s: %v", target, a)
		}
	}
	r.Subscribe(naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}, naming.Subscriber{Agent: secret})
	return r, token
}

// secretID returns the ID of the config of [secretRig] whose name is the secret.
func (r *rig) secretID() string {
	return fmt.Sprint(r.server.cfg.Configs.Entry(configs.NewKey("", "DEFAULT_GROUP", secret)).Main.ID)
}

// argumentsFor returns the example arguments of a route, for each of its variants, and each with
// the namespace dev under none, one or all of the parameter names.
func (d *document) argumentsFor(rt route) (list []url.Values) {
	names := []string{"namespaceId", "tenant", "namespace", "targetNamespaceId"}
	for _, v := range append([]variant{{}}, rt.variants...) {
		for _, asDev := range append(slices.Collect(slices.Chunk(names, 1)), nil, names) {
			args := url.Values{"ids": {"1"}, "nid": {"2"}, "id": {"1"}, "pageNo": {"1"}, "pageSize": {"10"}}
			for _, p := range d.paths[rt.path][rt.method].params {
				if p.example != nil && !args.Has(p.name) {
					args.Set(p.name, fmt.Sprint(p.example))
				}
			}
			for _, other := range rt.variants {
				args.Del(other.param)
			}
			if v.param != "" {
				args.Set(v.param, v.value)
			}
			for _, name := range asDev {
				args.Set(name, "dev")
			}
			list = append(list, args)
		}
	}
	return list
}

// reveals reports whether a response has the secret in its headers or its body, which may be an archive.
func reveals(a response) bool {
	text := a.head.String() + a.body
	if archive, err := zip.NewReader(strings.NewReader(a.body), int64(len(a.body))); err == nil {
		for _, f := range archive.File {
			content, _ := f.Open()
			b, _ := io.ReadAll(content)
			text += string(b)
		}
	}
	return strings.Contains(text, secret)
}

// state summarizes everything that a request could change.
func (r *rig) state() string {
	c := &r.server.cfg
	_, writes := c.Configs.RequestCounts()
	return fmt.Sprintf("%d %v %v %d %d %p", len(r.commands), r.switchesSet, r.namespaces, writes, len(c.Configs.Names()), c.Access.Accounts())
}

// stateOutsideDev is like state, without the services and configs of the namespace dev, unless they
// are copies of the secret.
func (r *rig) stateOutsideDev() string {
	c := &r.server.cfg
	items := slices.DeleteFunc(slices.Clone(r.commands), func(command string) bool { return strings.Contains(command, "dev@@") })
	for _, name := range c.Configs.Names() {
		config, err := c.Configs.Read(name)
		if text := fmt.Sprint(config, err); name.Namespace != "dev" || strings.Contains(text, secret) {
			items = append(items, text)
		}
	}
	slices.Sort(items)
	return fmt.Sprintf("%q %v %v %p", items, r.switchesSet, r.namespaces, c.Access.Accounts())
}
