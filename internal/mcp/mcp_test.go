package mcp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/auth/authtest"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
)

// store lets a test act between the reads of a change and its write.
type store struct {
	configstest.Memory
	beforeChange func()
}

func (s *store) Change(ctx context.Context, names []configs.Name, f func([]*configs.Config) (configs.Changes, error)) error {
	if before := s.beforeChange; before != nil {
		s.beforeChange = nil
		before()
	}
	return s.Memory.Change(ctx, names, f)
}

type rig struct {
	Session  // of an administrator
	t        *testing.T
	store    *store
	services *namingtest.Oracle
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, store: &store{}, services: namingtest.NewOracle(namingtest.V2)}
	service, err := center.New(center.Config{Store: r.store})
	if err != nil {
		t.Fatal(err)
	}
	r.Session = (&Registry{Configs: service, Services: r.services}).For("", func(auth.Action, auth.Resource) bool { return true })
	r.Editor = service.Editor(configs.Author{}, func(audit.Action) {})
	r.Do = func(key naming.Key, cmd naming.Command) (naming.Result, error) {
		return r.services.Do(t.Context(), key, cmd)
	}
	return r
}

// as returns the session of a user with permissions such as "public:*:ai/maps=r".
func (r *rig) as(grants string) Session {
	changes := []auth.Change{auth.CreateUser{User: auth.User{Name: "u", Hash: "x"}}, auth.AddRole{Role: auth.Role{Name: "R", User: "u"}}}
	for grant := range strings.FieldsSeq(grants) {
		resource, action, _ := strings.Cut(grant, "=")
		changes = append(changes, auth.AddPermission{Permission: auth.Permission{Role: "R", Resource: resource, Action: action}})
	}
	s, accounts := r.Session, authtest.New(r.t, changes...).Accounts()
	s.allows = func(a auth.Action, res auth.Resource) bool { return accounts.Allows("u", a, res) }
	return s
}

// draft returns a version with tools. endpoint is a port for a fixed address, "group/service", or "".
func draft(name, version, endpoint string) Draft {
	d := Draft{
		Server: &Server{Name: name, Protocol: "mcp-sse", VersionDetail: &Version{Version: version, Latest: new(true)}},
		Tools:  &tools{Tools: []object{{"name": []byte(`"t"`)}}}, Latest: true,
	}
	if group, service, ok := strings.Cut(endpoint, "/"); ok {
		d.Endpoint = &endpointSpec{reference, map[string]any{"groupName": group, "serviceName": service}}
	} else if endpoint != "" {
		d.Endpoint = &endpointSpec{direct, map[string]any{"address": "127.0.0.9", "port": endpoint}}
	}
	return d
}

func (r *rig) release(d Draft) string {
	r.t.Helper()
	id, err := r.Write(r.t.Context(), Release, d)
	r.must(err)
	return id
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) publish(group, dataID, content string) {
	r.t.Helper()
	r.must(r.Configs.Publish(r.t.Context(), &configs.Publish{Name: r.config(group, dataID), Content: content}))
}

// expect compares a version with "version of all-versions ports", or with the status of an error.
func (r *rig) expect(name, version, want string) {
	r.t.Helper()
	d, err := r.Get(Selector{Name: name, Version: version})
	got := status(err)
	if err == nil {
		got = d.Version + " of"
		for _, v := range d.Versions {
			got += " " + v.Version + map[bool]string{true: "*"}[*v.Latest]
		}
		for _, e := range d.Backends {
			got += fmt.Sprint(" :", e.Port)
		}
	}
	if got != want {
		r.t.Errorf("%s %s: %s (%v), want %s", name, version, got, err, want)
	}
}

func status(err error) string {
	if rejected, ok := errors.AsType[*Error](err); ok {
		return fmt.Sprint(rejected.Status)
	}
	switch {
	case errors.Is(err, auth.ErrNotAllowed):
		return "403"
	case errdefs.KindOf(err) == errdefs.KindInvalid:
		return "400"
	}
	return fmt.Sprint(err)
}

const ok = "<nil>"

func TestConcurrentReleases(t *testing.T) {
	otherTools := draft("a", "1", "")
	otherTools.Tools = nil
	for _, tt := range []struct {
		name, earlier string
		second        Draft
		status, want  string
	}{
		{"first versions", "", draft("a", "2", ""), ok, "2 of 1 2*"},
		{"later versions", "0", draft("a", "2", ""), ok, "2 of 0 1 2*"},
		{"replicas", "", draft("a", "1", ""), ok, "1 of 1*"},
		{"one version with other tools", "", otherTools, "409", "1 of 1*"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRig(t)
			if tt.earlier != "" {
				r.release(draft("a", tt.earlier, ""))
			}
			r.store.beforeChange = func() { r.release(draft("a", "1", "")) }
			if _, err := r.Write(t.Context(), Release, tt.second); status(err) != tt.status {
				t.Error(err)
			}
			r.expect("a", "", tt.want)
			if n := countListed(t, r.Session, "*"); n != 1 {
				t.Errorf("%d servers", n)
			}
		})
	}
}

func TestInterruptedChangesCanBeRepeated(t *testing.T) {
	r := newRig(t)
	r.store.FailWrites(errdefs.Unavailable("down"))
	if _, err := r.Write(t.Context(), Create, draft("a", "1", "81")); err == nil {
		t.Fatal("no error")
	}
	r.expect("a", "", "404")
	r.store.FailWrites(nil)
	_, err := r.Write(t.Context(), Create, draft("a", "1", "82"))
	r.must(err)
	r.expect("a", "", "1 of 1* :82")

	r.store.FailWrites(errdefs.Unavailable("down"))
	if r.Delete(t.Context(), Selector{Name: "a"}) == nil {
		t.Fatal("no error")
	}
	r.store.FailWrites(nil)
	r.must(r.Delete(t.Context(), Selector{Name: "a"}))
	if left := slices.Collect(r.services.Services("")); len(left) > 0 || r.Configs.Total() > 0 {
		t.Errorf("left: %v %v", left, r.Configs.Names())
	}

	// Nacos writes the list of versions first.
	r.publish(VersionsGroup, "x"+versionsSuffix, `{"name":"b","versionDetails":[{"version":"1"}]}`)
	r.expect("b", "", "404")
	r.release(draft("b", "1", ""))
	r.expect("b", "", "1 of 1*")
}

func TestDeletingAVersionKeepsTheOthers(t *testing.T) {
	r := newRig(t)
	r.release(draft("a", "1", "81"))
	r.release(draft("a", "2", "mcp-endpoints/a::1"))
	r.release(draft("a", "3", "83"))
	if err := r.Delete(t.Context(), Selector{Name: "a", Version: "9"}); status(err) != "404" {
		t.Error(err)
	}
	r.must(r.Delete(t.Context(), Selector{Name: "a", Version: "3"}))
	r.expect("a", "3", "404")
	r.must(r.Delete(t.Context(), Selector{Name: "a", Version: "1"}))
	r.expect("a", "", "2 of 2* :81")
	if left := slices.Collect(r.services.Services("")); len(left) != 1 || r.Configs.Total() != 3 {
		t.Errorf("left: %v %v", left, r.Configs.Names())
	}
}

func TestUpdateOverridesAddressesAndResources(t *testing.T) {
	r, d := newRig(t), draft("a", "1", "81")
	d.Resources = object{"resources": []byte("[{}]")}
	r.release(d)
	if got, err := r.Get(Selector{Name: "a"}); err != nil || len(got.Resources) != 1 {
		t.Errorf("%+v %v", got, err)
	}
	d = draft("a", "1", "82")
	d.Override = true
	_, err := r.Write(t.Context(), Update, d)
	r.must(err)
	r.expect("a", "", "1 of 1* :82")
	if r.Configs.Total() != 3 {
		t.Error(r.Configs.Names())
	}
}

func TestNamesFollowTheConfigs(t *testing.T) {
	r := newRig(t)
	id := r.release(draft("a", "1", "81"))
	r.expect("a", "", "1 of 1* :81")
	r.publish(VersionsGroup, id+versionsSuffix, `{"name":"b","versionDetails":[{"version":"1"}]}`)
	r.expect("a", "", "404")
	r.expect("b", "", "1 of 1 :81")
	r.release(draft("a", "2", ""))
	r.expect("a", "", "2 of 2*")
	r.expect("b", "", "1 of 1 :81")

	rename := draft("a", "1", "G/s")
	rename.Server.ID = id
	if _, err := r.Write(t.Context(), Update, rename); status(err) != "409" {
		t.Errorf("rename to a name in use: %v", err)
	}
	for name, version := range map[string]string{"x::1": "1", "G@@x": "1", "*": "1", "x": "1@@y"} {
		if _, err := r.Write(t.Context(), Release, draft(name, version, "81")); status(err) != "400" {
			t.Errorf("%s %s: %v", name, version, err)
		}
	}
	r.release(draft("io.example/天气 2", "1.0.0-rc.1", "81"))
}

func TestMalformedConfigsFailOnlyTheirServer(t *testing.T) {
	for _, tt := range []struct{ suffix, content, want string }{
		{versionsSuffix, "text", "500"},
		{versionsSuffix, "null", "500"},
		{versionsSuffix, `{"name":"a","versionDetails":[]}`, "500"},
		{versionsSuffix, `{"name":"a","versionDetails":[null]}`, "404"},
		{"-1-mcp-server.json", "[]", "500"},
		{"-1-mcp-server.json", "null", "1 of 1*"},
		{"-1-mcp-server.json", `{"remoteServerConfig":{"frontEndpointConfigList":[null,{"endpointType":"REF","endpointData":1}]}}`, "1 of 1*"},
		{"-1-mcp-tools.json", `{"tools":1}`, "500"},
	} {
		r := newRig(t)
		r.release(draft("b", "1", ""))
		dataID := r.release(draft("a", "1", "")) + tt.suffix
		keys := r.Configs.Keys(func(k configs.Key) bool { return k.DataID == dataID })
		r.publish(keys[0].Group, dataID, tt.content)
		r.expect("a", "", tt.want)
		r.expect("b", "", "1 of 1*")
		if n := countListed(t, r.Session, "b"); n != 1 {
			t.Errorf("%s: %d servers", tt.content, n)
		}
		if tt.suffix != versionsSuffix {
			r.must(r.Delete(t.Context(), Selector{Name: "a"}))
		}
	}
}

func TestPermissions(t *testing.T) {
	const own, all = "public:DEFAULT_GROUP:ai/", "public:*:ai/*"
	r, ctx := newRig(t), t.Context()
	secretID, mineID := r.release(draft("secret", "1", "81")), r.release(draft("mine", "1", ""))
	r.release(draft("ref", "1", "G/orders"))
	r.release(draft("alias", "1", "mcp-endpoints/secret::1"))
	r.release(draft("split", "1", "mcp-endpoints/G@@split::1"))
	get := func(sel Selector) func(Session) error {
		return func(s Session) error { _, err := s.Get(sel); return err }
	}
	register := func(name string) func(Session) error {
		return func(s Session) error { _, err := s.Service(name, ""); return err }
	}
	update := func(id, name string) func(Session) error {
		d := draft(name, "2", "82")
		d.Server.ID, d.Latest = id, false
		return func(s Session) error { _, err := s.Write(ctx, Update, d); return err }
	}
	for i, tt := range []struct {
		grants string
		do     func(Session) error
		want   string
	}{
		{own + "mine=r", get(Selector{Name: "mine"}), ok},
		{own + "mine=r", get(Selector{ID: mineID}), ok},
		{own + "mine=w", get(Selector{Name: "mine"}), "403"},
		{"dev:*:*=rw public:*:config/*=rw public:*:naming/*=rw", get(Selector{Name: "mine"}), "403"},
		{own + "mine=r", get(Selector{ID: secretID, Name: "mine"}), "403"},
		{own + "mine=r", get(Selector{Name: "absent"}), "403"},
		{own + "mine=r", get(Selector{ID: "absent"}), "403"},
		{all + "=r", get(Selector{ID: "absent"}), "404"},
		{own + "mine=w", register("mine"), ok},
		{own + "mine=r", register("mine"), "403"},
		{own + "mine=w", update("", "mine"), ok},
		{own + "mine=w", update(secretID, "mine"), "403"},
		{own + "mine=w", update(mineID, "other"), "403"},
		{own + "mine=w", func(s Session) error { return s.Delete(ctx, Selector{ID: secretID, Name: "mine"}) }, "403"},
		{own + "new=w", func(s Session) error { _, err := s.Write(ctx, Release, draft("new", "1", "G/orders")); return err }, ok},
		{all + "=rw", get(Selector{Name: "ref"}), "403"},
		{all + "=r public:G:naming/orders=r", get(Selector{Name: "ref"}), ok},
		{all + "=rw public:G:naming/orders=r", register("ref"), "403"},
		{all + "=w public:G:naming/orders=w", register("ref"), ok},
		{own + "alias=rw", register("alias"), "403"},
		{own + "alias=rw", get(Selector{Name: "alias"}), "403"},
		{all + "=w", register("alias"), ok},
		{all + "=w", register("split"), "403"},
	} {
		err := tt.do(r.as(tt.grants))
		if status(err) != tt.want {
			t.Errorf("%d, %s: %v, want %s", i, tt.grants, err, tt.want)
		}
		if tt.want != "403" {
			continue
		}
		missing, ok := errors.AsType[*auth.MissingPermission](err)
		if !ok {
			t.Fatalf("%d: %v names no permission", i, err)
		}
		if told := fmt.Sprint(err, missing.Denial("u", nil)); strings.Contains(told, "secret") || strings.Contains(told, "orders") {
			t.Errorf("%d: the denial reveals what the request did not name: %s", i, told)
		}
	}
	if d, err := r.as(own + "ref=rw public:G:naming/orders=w").Get(Selector{Name: "ref"}); err != nil || d.Backends != nil {
		t.Errorf("a provider must get its version without endpoints: %+v %v", d, err)
	}
}

func TestReadOnly(t *testing.T) {
	r := newRig(t)
	r.release(draft("a", "1", "81"))
	r.ReadOnly = func() bool { return true }
	_, created := r.Write(t.Context(), Create, draft("b", "1", "81"))
	_, repeated := r.Write(t.Context(), Release, draft("a", "1", "81"))
	_, registered := r.Service("a", "1")
	got := []string{status(created), status(r.Delete(t.Context(), Selector{Name: "a"})), status(repeated), status(registered)}
	if !slices.Equal(got, []string{"501", "501", "409", ok}) {
		t.Error(got)
	}
	r.expect("a", "", "1 of 1* :81")
}

func TestEndpointsOfResponseAreLimited(t *testing.T) {
	r, d := newRig(t), draft("a", "1", "81")
	d.Server.Remote = &remote{Path: new(strings.Repeat("x", 1<<20)), Fronts: make([]front, 20)}
	r.release(d)
	r.expect("a", "1", "500")
}

// The old name's permission must not reach the service of a version that a renamed server has kept.
func TestRenamedServerKeepsItsService(t *testing.T) {
	r, renamed := newRig(t), draft("b", "2", "82")
	renamed.Server.ID = r.release(draft("a", "1", "81"))
	_, err := r.Write(t.Context(), Update, renamed)
	r.must(err)
	if _, err := r.Write(t.Context(), Release, draft("a", "1", "83")); status(err) != "409" {
		t.Errorf("the same name and version: %v", err)
	}
	r.release(draft("a", "3", "83"))
	r.expect("b", "1", "1 of 1 2* :81")
}

func TestFixedAddressesDoNotReturn(t *testing.T) {
	for name, leave := range map[string]func(*rig){
		"a failed write": func(r *rig) {
			key, err := r.service(&serviceRef{Group: endpointGroup, Name: "a::1"})
			r.must(err)
			r.must(r.addFixed(key, &naming.Instance{IP: "127.0.0.9", Port: 81, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true}))
		},
		"an update and a deletion": func(r *rig) {
			r.release(draft("a", "1", "81"))
			_, err := r.Write(r.t.Context(), Update, draft("a", "1", "G/other"))
			r.must(err)
			r.must(r.Delete(r.t.Context(), Selector{Name: "a"}))
			if key, _ := r.service(&serviceRef{Group: endpointGroup, Name: "a::1"}); len(r.view(key).All()) > 0 {
				r.t.Error("the address outlives its server")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			leave(r)
			r.release(draft("a", "1", ""))
			r.expect("a", "1", "1 of 1*")
		})
	}
}

func countListed(t *testing.T, s Session, pattern string) int {
	t.Helper()
	list, err := s.List(pattern)
	if err != nil {
		t.Fatal(err)
	}
	return len(list)
}
