package http

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/authtest"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// recordedV2 is a v2 request to a real Nacos 2.5.1, with its response.
type recordedV2 struct {
	name, method, target, body string
	headers                    []string
	event                      string // if set, not a request but an event before the next one
	status                     int
	wantBody                   string
}

func readRecordedV2(t *testing.T) (list []recordedV2) {
	t.Helper()
	file, err := os.ReadFile("testdata/recorded/v2-2.5.1.recording")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(file), "\n\n")
	named := map[string]recordedV2{}
	var q recordedV2
	for line := range strings.Lines(text) {
		mark, rest, _ := strings.Cut(expandRepeats(strings.TrimSuffix(line, "\n")), " ")
		switch mark {
		case "@":
			list = append(list, recordedV2{event: rest})
			continue
		case "#":
			q = recordedV2{name: rest}
			continue
		case "+":
			q.headers = append(q.headers, rest)
			continue
		case "!", ">":
			q.method, rest, _ = strings.Cut(rest, " ")
			q.target, q.body, _ = strings.Cut(rest, " ")
			if mark == ">" {
				continue
			}
		case "=":
			if as, ok := strings.CutPrefix(rest, "as "); ok {
				q.status, q.wantBody = named[as].status, named[as].wantBody
			} else {
				q.status, q.wantBody = 200, envelope+rest+"}"
			}
		case "<":
			status, body, _ := strings.Cut(rest, " ")
			q.status, _ = strconv.Atoi(status)
			q.wantBody = body
		default:
			t.Fatalf("a line begins with %q", mark)
		}
		list = append(list, q)
		named[q.name] = q
		q = recordedV2{}
	}
	return list
}

// The recorded v2 requests are replayed in order and must get the same responses.
func TestRecordedV2(t *testing.T) {
	differs := map[string]string{}
	onMainServer := map[string]bool{}
	for why, names := range v2Differences {
		for _, name := range names {
			name, onMain := strings.CutPrefix(name, "+")
			differs[name], onMainServer[name] = why, onMain
		}
	}
	r := handlerRig(t)
	tokens := strings.NewReplacer()
	uncovered := map[string]bool{}
	for _, rt := range routes() {
		if isRecordedV2(rt) {
			uncovered[rt.method+" "+rt.path] = true
		}
	}
	replayed := 0
	for _, q := range readRecordedV2(t) {
		switch q.event {
		case "a client connects":
			r.connect()
			continue
		case "sign-in":
			r, tokens = authRigV2(t)
			continue
		}
		var headers []string
		for _, h := range q.headers {
			headers = append(headers, tokens.Replace(h))
		}
		server := r
		if differs[q.name] != "" && !onMainServer[q.name] && q.method != "GET" { // keep a write that Nacos rejected off the main server
			server = handlerRig(t)
		}
		got := server.send(q.method, tokens.Replace(r.fillIDs(q.target)), q.body, headers...)
		if rt := routeOf(q.method, q.target); rt != nil && got.code == 200 {
			delete(uncovered, rt.method+" "+rt.path)
		}
		if q.name == "" {
			if got.code != 200 {
				t.Fatalf("%s %s: %v", q.method, q.target, got)
			}
			continue
		}
		replayed++
		expectKeys(t, q.name, got, q.status, q.wantBody)
		diff, why := q.diff(got), differs[q.name]
		if (diff == "") != (why == "") {
			t.Errorf("%s: %s %.300s %.200s\n%s (%s)\ngot  %d %.1500s\nwant %d %.1500s", q.name, q.method, q.target, q.body, diff, why, got.code, got.body, q.status, q.wantBody)
		}
		delete(differs, q.name)
	}
	for name := range differs {
		t.Errorf("%s was not recorded", name)
	}
	for route := range uncovered {
		t.Errorf("%s has no successful request in the recording", route)
	}
	if replayed < 490 {
		t.Errorf("only %d requests", replayed)
	}
}

// isRecordedV2 reports whether the recording covers a route.
func isRecordedV2(rt route) bool {
	return rt.api.version == 2 || strings.HasPrefix(rt.path, targetsPath)
}

// routeOf returns the route of a recorded request, or nil if there is none.
func routeOf(method, target string) *route {
	path, _, _ := strings.Cut(target, "?")
	parts := strings.Split(trimSlash(path), "/")
	for _, rt := range routes() {
		names := strings.Split(rt.path, "/")
		if rt.method == method && slices.EqualFunc(names, parts, func(name, part string) bool { return name == part || strings.HasPrefix(name, "{") }) {
			return &rt
		}
	}
	return nil
}

var idPlaceholder = regexp.MustCompile(`\{(id|past:(\d))\}`)

// fillIDs replaces {id} with the ID of the config app.yaml, and {past:n} with the ID of the
// requested config's nth history entry, where 0 is the newest.
func (r *rig) fillIDs(target string) string {
	return idPlaceholder.ReplaceAllStringFunc(target, func(mark string) string {
		if mark == "{id}" {
			return strconv.FormatInt(r.server.cfg.Configs.Entry(configs.Key{Group: "DEFAULT_GROUP", DataID: "app.yaml"}).Main.ID, 10)
		}
		_, query, _ := strings.Cut(target, "?")
		params, _ := url.ParseQuery(query)
		key := configs.Key{Group: params.Get("group"), DataID: params.Get("dataId")}
		n, _ := strconv.Atoi(idPlaceholder.FindStringSubmatch(mark)[2])
		list, _, err := r.server.cfg.Configs.History(key, n, 1)
		if err != nil || len(list) == 0 {
			r.t.Fatalf("%s not found: %v", mark, err)
		}
		return strconv.FormatInt(list[0].ID, 10)
	})
}

// connect reproduces the 2.x client that was connected during the recording.
func (r *rig) connect() {
	client := &naming.Client{ID: "1797955864982_127.0.0.1_36452"}
	for _, in := range []struct {
		service, ip string
		port        int
	}{{"grpc", "127.0.0.1", 7201}, {"grpcbatch", "127.0.0.1", 7202}, {"grpcbatch", "127.0.0.2", 7202}} {
		_, err := r.Do(context.Background(), naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: in.service}, naming.Register{Instance: &naming.Instance{
			IP: in.ip, Port: in.port, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true, Client: client,
		}})
		if err != nil {
			r.t.Fatal(err)
		}
	}
	r.Subscribe(naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "eph"}, naming.Subscriber{
		Addr: netip.MustParseAddrPort("127.0.0.1:36452"), Agent: "Nacos-Go-Client:v2.2.7", App: "-", Connection: client.ID,
	})
}

// authRigV2 returns a server with authentication, where nacos is the administrator and ann may read
// the namespace dev, and a replacer for their token placeholders.
func authRigV2(t *testing.T) (*rig, *strings.Replacer) {
	control := access.New(access.Config{
		Required: true, Secret: func() (auth.Secret, error) { return make(auth.Secret, 32), nil }, BcryptCost: bcrypt.MinCost,
		Store: authtest.New(t, auth.FirstAdmin{User: authtest.User(t, "nacos", "secret1")}, auth.CreateUser{User: authtest.User(t, "ann", "secret2")},
			auth.AddRole{Role: auth.Role{Name: "READER", User: "ann"}}, auth.AddPermission{Permission: auth.Permission{Role: "READER", Resource: "dev:*:*", Action: "r"}}),
	})
	r := handlerRig(t, func(c *Config) { c.Access = control; c.Identity = Identity{"ikey", "ival"} })
	token := func(user, password string) string {
		var in struct{ AccessToken string }
		if a := r.send("POST", "/v1/auth/users/login", "username="+user+"&password="+password); json.Unmarshal([]byte(a.body), &in) != nil || in.AccessToken == "" {
			t.Fatal(a)
		}
		return in.AccessToken
	}
	admin := token("nacos", "secret1")
	return r, strings.NewReplacer("TOKEN1", admin, "TOKEN2", admin, "TOKEN3", token("ann", "secret2"))
}

var quoted = regexp.MustCompile(`'(\w+)'`)

// diff describes how a response differs from the recorded one, or returns "". For errors it
// compares the status, the code and the name of a missing parameter, not the message.
func (q recordedV2) diff(got response) string {
	if got.code != q.status {
		return "status differs"
	}
	var want, have any
	if json.Unmarshal([]byte(q.wantBody), &want) != nil {
		if q.status == 200 && got.body != q.wantBody {
			return "body differs"
		}
		return ""
	}
	if err := json.Unmarshal([]byte(got.body), &have); err != nil {
		return "not JSON"
	}
	if w, ok := want.(map[string]any); ok && (q.status != 200 || w["code"] != nil && w["code"] != 0.0) {
		h, _ := have.(map[string]any)
		if w["code"] != h["code"] {
			return "code differs"
		}
		if w["code"] == float64(codeMissingParameter) {
			if a, b := quoted.FindString(fmt.Sprint(w["data"])), quoted.FindString(fmt.Sprint(h["data"])); a != b {
				return "a different parameter is reported missing"
			}
		}
		return ""
	}
	if a, b := canonical(want), canonical(have); a != b {
		return "data differs:\ngot  " + b + "\nwant " + a
	}
	return ""
}

// ignoredFields differ from run to run, or deliberately in all responses.
var ignoredFields = map[string]string{
	"lastRefTime": "time", "lastUpdatedTime": "time", "lastModified": "time", "lastModifiedTime": "time", "createdTime": "time", "id": "assigned by the store",
	"instanceId": "always set; Nacos omits it for instances of the v2 API", "instanceIdGenerator": "as instanceId",
	"contextType": "of no use to clients", "cpu": "of the host", "load": "of the host", "mem": "of the host",
	"extInfo": "the order of its fields varies", "originalExtInfo": "as extInfo", "updateExtInfo": "as extInfo", "encryptedDataKey": "set only for encrypted content",
}

// canonical renders JSON without the ignored fields and with lists sorted, since Nacos's order
// varies.
func canonical(v any) string {
	switch v := v.(type) {
	case map[string]any:
		var list []string
		for k, x := range v {
			if ignoredFields[k] == "" && !strings.HasPrefix(k, "__meta_nacos_") { // Nacos lacks these labels
				list = append(list, strconv.Quote(k)+":"+canonical(x))
			}
		}
		slices.Sort(list)
		return "{" + strings.Join(list, ",") + "}"
	case []any:
		var list []string
		for _, x := range v {
			list = append(list, canonical(x))
		}
		slices.SortFunc(list, cmp.Compare)
		return "[" + strings.Join(list, ",") + "]"
	case string:
		return strconv.Quote(strings.TrimSpace(v)) // Derby pads with spaces
	}
	return fmt.Sprint(v)
}

// v2Differences lists the requests whose responses deliberately differ, by reason. A write that the
// recorded server rejected is sent to a separate server, unless its name starts with +.
var v2Differences = map[string][]string{
	"names may be longer and use more characters than Nacos allows since 2.3": {
		"namespace.create: id of 65", "namespace.create: bad name", "namespace.get: bad", "namespace.update: bad name", "service.create: bad name (space)",
		"service.create: bad group", "instance.register: metadata too long", "instance.register: bad cluster", "config.search: content in blur with *",
		"history.list: bad dataId", "namespace.delete: bad",
	},
	"malformed or mistyped input is a client error: 400": {
		"service.create: selector no JSON", "catalog.instances: bad page", "operator.switches.put: bad value", "config.search: page 0",
		"ops.log: missing body", "ops.log: empty object", "ops.log: bad level", "ops.log: form", "service.create: bad threshold",
		"service.create: bad metadata", "service.list: pageNo=x", "service.update: bad metadata", "instance.register: weight=x",
		"instance.register: bad metadata", "instance.register: bad enabled", "instance.list: bad port", "instance.beat: beat no JSON",
		"metadata.put: bad instances", "metadata.put: bad metadata", "metadata.delete: bad metadata", "health.put: bad healthy",
		"operator.switches.put: bad debug", "operator.metrics: bad", "config.search: bad page", "history.list: bad page", "history.get: bad nid",
		"history.detail: bad nid", "history.previous: bad id",
	},
	"an unsupported method gets 405": {
		"console.liveness: POST", "catalog.instances: POST", "prometheus: POST", "wrong method",
	},
	"public always means the default namespace, and the ID is reserved": {
		"namespace.create: public", "namespace.get: public", "namespace.list: normal", "config.get: namespaceId=public",
		"config.get: namespaceId=public (2)", "config.search: tenant=public", "last: history.detail, namespaceId=public",
	},
	"all endpoints split group@@name and honor groupName": {
		"service.get: name with @@", "service.list: normal", "service.list: selector", "service.list: empty groupName", "instance.list: name with @@",
		"instance.beat: name alone", "instance.beat: name and groupName", "instance.patch: name alone", "catalog.instances: name and groupName",
		"client.publish.list: ephemeral ip:port", "prometheus: service",
	},
	"ephemeral is a property of instances, not of services": {
		"service.get: ephemeral without instances", "instance.register: persistent for a service that has ephemeral ones",
		"last: ephemeral instance for it",
	},
	"v1 and v2 parameter names are fallbacks for each other": {
		"instance.list: v1 name of the parameter (clusters)", "config.search: namespaceId (ignored)",
	},
	"a non-boolean healthyOnly is false, as in the v1 API": {
		"instance.list: bad healthyOnly",
	},
	"the first value of a repeated parameter wins": {
		"instance.list: clusterName twice",
	},
	"a patch may omit fields; Nacos requires all": {
		"instance.patch: only weight",
	},
	"an empty page has an empty instance list": {
		"catalog.instances: page 9", "catalog.instances: absent", "signin: catalog.instances, reader of dev, in dev",
	},
	"instances are sorted by address": {
		"catalog.instances: name alone",
	},
	"filters work, and false disables a filter": {
		"catalog.instances: healthyOnly=true enabledOnly=true", "catalog.instances: healthyOnly=false (only the unhealthy)",
		"client.publishers: without ip and port", "client.publishers: only ip",
	},
	"an explicitly created service stays until it is removed": {
		"service.list: services whose instances are gone", "path with a slash at the end",
	},
	"the health of persistent instances can be set": {
		"+health.put: normal", "+health.put: /instance, false", "+health.put: persistent instance in a cluster without checker", "+(v1) the same",
	},
	"a rejected registration creates no client": {
		"client.list: normal", "operator.metrics: all", "operator.metrics: /ops",
	},
	"the address of a connection is known": {
		"client.get: gRPC", "client.subscribe.list: gRPC", "client.subscribers: normal",
	},
	"there is a switch for double write": {
		"operator.switches: normal", "operator.switches: /ops",
	},
	"blank content is rejected as invalid, not as missing": {
		"config.publish: blank content",
	},
	"a tag release can be removed, and removal is idempotent": {
		"+config.delete: tag", "config.get: tag after delete", "config.delete: absent tag", "config.delete: tag=t1 again",
	},
	"omitted search parameters match everything": {
		"config.search: missing config_detail",
	},
	"the history has the removal of the tag release, which fails in Nacos, so its IDs differ": {
		"history.list: normal", "history.list: page 2 of 1 each", "history.get: newest", "history.list: after delete", "history.detail: nid of opType D",
		"history.detail: nid of opType I", "history.detail: nid of opType I (2)",
	},
	"Nacos with Derby fails to show an update": {
		"history.detail: nid of opType U", "history.detail: nid of opType U (2)",
	},
	"page 0 is treated as page 1": {
		"history.list: page 0",
	},
	"a history entry is looked up only within the given config": {
		"history.get: of another dataId", "history.detail: of another dataId", "history.previous: that id, another dataId",
	},
	"the server under test has different members": {
		"cluster.self: normal", "cluster.list: normal", "cluster.list: address", "cluster.list: state up", "cluster.list: state DOWN",
		"cluster.list: after lookup",
	},
	"an unknown state matches no node": {
		"cluster.list: bad state",
	},
	"node discovery and leader election are automatic": {
		"cluster.list.put: normal (itself)", "cluster.list.put: empty list", "cluster.list.put: missing body", "cluster.list.put: bad body",
		"cluster.list.put: form", "cluster.list.put: address of no member", "cluster.lookup: missing", "cluster.lookup: bad type",
		"cluster.lookup: normal (file)", "cluster.nodes.delete: normal", "cluster.nodes.delete: missing", "ops.raft: doSnapshot", "ops.raft: missing body",
	},
	"permissions follow the v1 API: Nacos's open routes need a login, and reads need no administrator": {
		"signin: prometheus with a token", "signin: prometheus by namespace without anything (open)", "signin: prometheus by service without anything (open)",
		"signin: namespace.list without a token (open)", "signin: namespace.get, reader of dev", "signin: client.list, reader of dev",
		"signin: cluster.self, reader of dev", "signin: cluster.self.health with a wrong identity", "signin: ops.ids without a token (open)",
		"signin: operator.switches without a token (open)", "signin: instance.statuses without a token (open)",
	},
}
