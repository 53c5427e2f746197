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
	given                      string // instead: what happens before the next one
	status                     int
	answer                     string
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
			list = append(list, recordedV2{given: rest})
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
				q.status, q.answer = named[as].status, named[as].answer
			} else {
				q.status, q.answer = 200, envelope+rest+"}"
			}
		case "<":
			status, body, _ := strings.Cut(rest, " ")
			q.status, _ = strconv.Atoi(status)
			q.answer = body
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
	stays := map[string]bool{}
	for why, names := range v2Differences {
		for _, name := range names {
			name, stay := strings.CutPrefix(name, "+")
			differs[name], stays[name] = why, stay
		}
	}
	r := handlerRig(t)
	tokens := strings.NewReplacer()
	unasked := map[string]bool{}
	for _, rt := range routes() {
		if isRecordedV2(rt) {
			unasked[rt.method+" "+rt.path] = true
		}
	}
	played := 0
	for _, q := range readRecordedV2(t) {
		switch q.given {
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
		at := r
		if differs[q.name] != "" && !stays[q.name] && q.method != "GET" { // it does something that the recorded server has not done
			at = handlerRig(t)
		}
		got := at.send(q.method, tokens.Replace(r.fillIDs(q.target)), q.body, headers...)
		if rt := routeOf(q.method, q.target); rt != nil && got.code == 200 {
			delete(unasked, rt.method+" "+rt.path)
		}
		if q.name == "" {
			if got.code != 200 {
				t.Fatalf("%s %s: %v", q.method, q.target, got)
			}
			continue
		}
		played++
		bad, why := q.diff(got), differs[q.name]
		if (bad == "") != (why == "") {
			t.Errorf("%s: %s %.300s %.200s\n%s (%s)\ngot  %d %.1500s\nwant %d %.1500s", q.name, q.method, q.target, q.body, bad, why, got.code, got.body, q.status, q.answer)
		}
		delete(differs, q.name)
	}
	for name := range differs {
		t.Errorf("%s was not recorded", name)
	}
	for route := range unasked {
		t.Errorf("%s was not asked, or does not work", route)
	}
	if played < 490 {
		t.Errorf("only %d requests", played)
	}
}

// isRecordedV2 reports whether a route is among those that the recording is about.
func isRecordedV2(rt route) bool {
	return isV2(rt.path) || strings.HasPrefix(rt.path, targetsPath)
}

// routeOf returns the route of a recorded request; nil: there is none.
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

var marked = regexp.MustCompile(`\{(id|past:(\d))\}`)

// fillIDs writes the id of the configuration app.yaml for {id}, and for {past:0} that of the newest entry in the history of
// the one that is asked for, and so on.
func (r *rig) fillIDs(target string) string {
	return marked.ReplaceAllStringFunc(target, func(mark string) string {
		if mark == "{id}" {
			return strconv.FormatInt(r.server.cfg.Configs.Entry(configs.Key{Group: "DEFAULT_GROUP", DataID: "app.yaml"}).Main.ID, 10)
		}
		_, query, _ := strings.Cut(target, "?")
		params, _ := url.ParseQuery(query)
		key := configs.Key{Group: params.Get("group"), DataID: params.Get("dataId")}
		n, _ := strconv.Atoi(marked.FindStringSubmatch(mark)[2])
		list, _, err := r.server.cfg.Configs.History(key, n, 1)
		if err != nil || len(list) == 0 {
			r.t.Fatalf("%s is not there: %v", mark, err)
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
		return "another status"
	}
	var want, have any
	if json.Unmarshal([]byte(q.answer), &want) != nil {
		if q.status == 200 && got.body != q.answer {
			return "another text"
		}
		return ""
	}
	if err := json.Unmarshal([]byte(got.body), &have); err != nil {
		return "no JSON"
	}
	if w, ok := want.(map[string]any); ok && (q.status != 200 || w["code"] != nil && w["code"] != 0.0) {
		h, _ := have.(map[string]any)
		if w["code"] != h["code"] {
			return "another code"
		}
		if w["code"] == float64(codeMissingParameter) {
			if a, b := quoted.FindString(fmt.Sprint(w["data"])), quoted.FindString(fmt.Sprint(h["data"])); a != b {
				return "another parameter is missing"
			}
		}
		return ""
	}
	if a, b := canonical(want), canonical(have); a != b {
		return "other data:\ngot  " + b + "\nwant " + a
	}
	return ""
}

// ignoredFields differ from run to run, or deliberately in all responses.
var ignoredFields = map[string]string{
	"lastRefTime": "time", "lastUpdatedTime": "time", "lastModified": "time", "lastModifiedTime": "time", "createdTime": "time", "id": "given by the store",
	"instanceId": "told everywhere; Nacos has none for instances of the API v2", "instanceIdGenerator": "as instanceId",
	"contextType": "of no use to clients", "cpu": "of the host", "load": "of the host", "mem": "of the host",
	"extInfo": "tells the type alone", "originalExtInfo": "as extInfo", "updateExtInfo": "as extInfo", "encryptedDataKey": "told of encrypted texts alone",
}

// canonical is JSON without what may differ, its lists in one order: that of Nacos varies.
func canonical(v any) string {
	switch v := v.(type) {
	case map[string]any:
		var list []string
		for k, x := range v {
			if ignoredFields[k] == "" {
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
		return strconv.Quote(strings.TrimSpace(v)) // Derby fills up with blanks
	}
	return fmt.Sprint(v)
}

// v2Differences lists the requests whose responses deliberately differ, by reason. A write that the
// recorded server rejected is sent to a separate server, unless its name starts with +.
var v2Differences = map[string][]string{
	"names may have more characters, and be longer, than Nacos takes since 2.3": {
		"namespace.create: id of 65", "namespace.create: bad name", "namespace.get: bad", "namespace.update: bad name", "service.create: bad name (space)",
		"service.create: bad group", "instance.register: metadata too long", "instance.register: bad cluster", "config.search: content in blur with *",
		"history.list: bad dataId", "namespace.delete: bad",
	},
	"what is of a wrong type, or malformed, is the client's mistake: 400": {
		"service.create: selector no JSON", "catalog.instances: bad page", "operator.switches.put: bad value", "config.search: page 0",
		"ops.log: missing body", "ops.log: empty object", "ops.log: bad level", "ops.log: form", "service.create: bad threshold",
		"service.create: bad metadata", "service.list: pageNo=x", "service.update: bad metadata", "instance.register: weight=x",
		"instance.register: bad metadata", "instance.register: bad enabled", "instance.list: bad port", "instance.beat: beat no JSON",
		"metadata.put: bad instances", "metadata.put: bad metadata", "metadata.delete: bad metadata", "health.put: bad healthy",
		"operator.switches.put: bad debug", "operator.metrics: bad", "config.search: bad page", "history.list: bad page", "history.get: bad nid",
		"history.detail: bad nid", "history.previous: bad id",
	},
	"a method that a path does not take is 405": {
		"console.liveness: POST", "catalog.instances: POST", "prometheus: POST", "wrong method",
	},
	"public is the default namespace everywhere, and taken": {
		"namespace.create: public", "namespace.get: public", "namespace.list: normal", "config.get: namespaceId=public",
		"config.get: namespaceId=public (2)", "config.search: tenant=public", "last: history.detail, namespaceId=public",
	},
	"group@@name is taken apart everywhere, and groupName counts everywhere": {
		"service.get: name with @@", "service.list: normal", "service.list: selector", "service.list: empty groupName", "instance.list: name with @@",
		"instance.beat: name alone", "instance.beat: name and groupName", "instance.patch: name alone", "catalog.instances: name and groupName",
		"client.publish.list: ephemeral ip:port", "prometheus: service",
	},
	"a service has no kind: its instances have": {
		"service.get: ephemeral without instances", "instance.register: persistent for a service that has ephemeral ones",
		"last: ephemeral instance for it",
	},
	"the names of the API v1 count where those of the API v2 are not given, and the other way round": {
		"instance.list: v1 name of the parameter (clusters)", "config.search: namespaceId (ignored)",
	},
	"a healthyOnly that is no boolean is false, as in the API v1": {
		"instance.list: bad healthyOnly",
	},
	"the first of two values counts": {
		"instance.list: clusterName twice",
	},
	"a patch changes what it says; Nacos demands all of it": {
		"instance.patch: only weight",
	},
	"a page has instances, if none": {
		"catalog.instances: page 9", "catalog.instances: absent", "signin: catalog.instances, reader of dev, in dev",
	},
	"instances are in the order of their addresses": {
		"catalog.instances: name alone",
	},
	"filters work, and false is no filter": {
		"catalog.instances: healthyOnly=true enabledOnly=true", "catalog.instances: healthyOnly=false (only the unhealthy)",
		"client.publishers: without ip and port", "client.publishers: only ip",
	},
	"a service that was created stays until it is removed": {
		"service.list: services whose instances are gone", "path with a slash at the end",
	},
	"the health of persistent instances can be set": {
		"+health.put: normal", "+health.put: /instance, false", "+health.put: persistent instance in a cluster without checker", "+(v1) the same",
	},
	"who was refused is no client": {
		"client.list: normal", "operator.metrics: all", "operator.metrics: /ops",
	},
	"the address of a connection is known": {
		"client.get: gRPC", "client.subscribe.list: gRPC", "client.subscribers: normal",
	},
	"there is a switch for double write": {
		"operator.switches: normal", "operator.switches: /ops",
	},
	"a blank text is there, and refused": {
		"config.publish: blank content",
	},
	"a release for a tag can be removed, and one that is not there too": {
		"+config.delete: tag", "config.get: tag after delete", "config.delete: absent tag", "config.delete: tag=t1 again",
	},
	"what is not said of a search is no condition": {
		"config.search: missing config_detail",
	},
	"releases for some clients leave nothing in the history": {
		"history.list: normal", "history.list: page 2 of 1 each", "history.get: newest", "history.list: after delete", "history.detail: nid of opType D",
		"history.detail: nid of opType I", "history.detail: nid of opType I (2)",
	},
	"Derby cannot tell an update": {
		"history.detail: nid of opType U", "history.detail: nid of opType U (2)",
	},
	"the page before the first is the first": {
		"history.list: page 0",
	},
	"an entry is looked for in the history of the configuration": {
		"history.get: of another dataId", "history.detail: of another dataId", "history.previous: that id, another dataId",
	},
	"the server under test has another cluster": {
		"cluster.self: normal", "cluster.list: normal", "cluster.list: address", "cluster.list: state up", "cluster.list: state DOWN",
		"cluster.list: after lookup",
	},
	"no node has such a state": {
		"cluster.list: bad state",
	},
	"nodes find each other, and choose who leads: there is nothing to command": {
		"cluster.list.put: normal (itself)", "cluster.list.put: empty list", "cluster.list.put: missing body", "cluster.list.put: bad body",
		"cluster.list.put: form", "cluster.list.put: address of no member", "cluster.lookup: missing", "cluster.lookup: bad type",
		"cluster.lookup: normal (file)", "cluster.nodes.delete: normal", "cluster.nodes.delete: missing", "ops.raft: doSnapshot", "ops.raft: missing body",
		"ops.raft: transferLeader to itself",
	},
	"the rights are those of the API v1: a login for what is open, and reading without being an administrator": {
		"signin: prometheus by namespace without anything (open)", "signin: prometheus by service without anything (open)",
		"signin: namespace.list without a token (open)", "signin: namespace.get, reader of dev", "signin: client.list, reader of dev",
		"signin: cluster.self, reader of dev", "signin: cluster.self.health with a wrong identity", "signin: ops.ids without a token (open)",
		"signin: operator.switches without a token (open)", "signin: instance.statuses without a token (open)",
	},
}
