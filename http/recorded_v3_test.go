package http

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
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

// recordedV3 is a request to a real Nacos 3.0.3, with its response.
type recordedV3 struct {
	Case, Request, RequestBody, Body string
	Auth                             string // "on", "off", or "default": only for the admin and console APIs
	Headers                          map[string]string
	Status                           int
}

// v3Replay is a server in the course of the recording.
type v3Replay struct {
	*rig
	store   auth.Store
	tokens  map[string]string      // by user
	configs map[string]configs.Key // by the ID that Nacos gave them
}

// The recorded v3 requests are replayed in order and must get the same responses.
func TestRecordedV3(t *testing.T) {
	file, err := os.ReadFile("testdata/recorded/v3-3.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	differs, onMainServer := map[string]string{}, map[string]bool{}
	for why, names := range v3Differences {
		for _, name := range names {
			name, onMain := strings.CutPrefix(name, "+")
			differs[name], onMainServer[name] = why, onMain
		}
	}
	r := v3Replay{handlerRig(t), authtest.New(t), map[string]string{}, map[string]configs.Key{}}
	for line := range bytes.Lines(file) {
		var q recordedV3
		if err := json.Unmarshal(line, &q); err != nil {
			t.Fatal(err)
		}
		server := r
		if differs[q.Case] != "" && !onMainServer[q.Case] && q.Status >= 400 && q.Auth == "off" && !strings.HasPrefix(q.Request, "GET") {
			server.rig = handlerRig(t) // keep a write that Nacos rejected off the main server
			server.send("POST", "/v3/admin/core/namespace", "namespaceId=test&namespaceName=Test")
		}
		got := server.replay(q)
		expectKeys(t, q.Case, got, q.Status, q.Body)
		if diff, why := q.diff(got), differs[q.Case]; (diff == "") != (why == "") {
			t.Errorf("%q: %s %.200s\n%s (%s)\ngot  %d %.1000s\nwant %d %.1000s", q.Case, q.Request, q.RequestBody, diff, why, got.code, got.body, q.Status, q.Body)
		}
		delete(differs, q.Case)
	}
	for name := range differs {
		t.Errorf("%q was not recorded", name)
	}
}

var (
	configWithID  = regexp.MustCompile(`"id":"(\d{19})","namespaceId":"(\w+)","groupName":"(\w+)","dataId":"([\w.]+)"`)
	placeholderV3 = regexp.MustCompile(`\b\d{19}\b|nid=1$|(<|%3C)token(\+| |%20)of(\+| |%20)(\w+)(>|%3E)`)
)

func (r v3Replay) replay(q recordedV3) response {
	cfg := &r.server.cfg
	cfg.Access = access.New(access.Config{
		Required: q.Auth == "on", Trusted: access.Localhost, Store: r.store, BcryptCost: bcrypt.MinCost,
		Secret: func() (auth.Secret, error) { return make(auth.Secret, 32), nil },
	})
	cfg.AdminAPIAuth, cfg.ConsoleAPIAuth, r.from = false, false, localAddr
	if q.Auth == "default" {
		cfg.AdminAPIAuth, cfg.ConsoleAPIAuth, r.from = true, true, remoteAddr
	}
	if before := v3Events[q.Case]; before != nil {
		before(r)
	}
	fill := func(s string) string { return placeholderV3.ReplaceAllStringFunc(s, r.fill) }
	method, target, _ := strings.Cut(fill(q.Request), " ")
	body := fill(q.RequestBody)
	if text, ok := strings.CutPrefix(q.RequestBody, "base64:"); ok {
		b, _ := base64.StdEncoding.DecodeString(text)
		body = string(b)
	}
	if target == "/v3/auth/user/admin" {
		body += "&code=" + cfg.Access.NewSetupCode()
	}
	var headers []string
	for name, value := range q.Headers {
		headers = append(headers, name+": "+fill(value))
	}
	for _, m := range configWithID.FindAllStringSubmatch(q.Body, -1) {
		r.configs[m[1]] = configs.NewKey(m[2], m[3], m[4])
	}
	got := r.send(method, target, body, headers...)
	var login struct{ Username, AccessToken string }
	if json.Unmarshal([]byte(got.body), &login) == nil && login.AccessToken != "" {
		r.tokens[login.Username] = login.AccessToken
	}
	return got
}

// fill returns this server's value for a recorded token, config ID or history ID.
func (r v3Replay) fill(placeholder string) string {
	if placeholder == "nid=1" { // the oldest entry
		list, _, _ := r.server.cfg.Configs.History(configs.Key{Group: "G", DataID: "app.yaml"}, 0, maxHistoryPage)
		return fmt.Sprint("nid=", list[len(list)-1].ID)
	}
	if user := placeholderV3.FindStringSubmatch(placeholder)[4]; user != "" {
		return r.tokens[user]
	}
	return strconv.FormatInt(r.server.cfg.Configs.Entry(r.configs[placeholder]).Main.ID, 10)
}

// v3Events reproduces what gRPC clients did before a request, and the effects of Nacos's bugs.
var v3Events = map[string]func(v3Replay){
	"metadata.put: all": func(r v3Replay) {
		r.send("PUT", "/v3/admin/ns/instance/partial", "serviceName=db&ip=127.0.0.21&port=3306&weight=1&enabled=true")
	},
	"service.list: normal": func(r v3Replay) {
		r.send("PUT", "/v3/admin/ns/health/instance", "serviceName=db&ip=127.0.0.21&port=3306&healthy=true")
	},
	"config.listener: one": func(r v3Replay) {
		l := r.server.cfg.Configs.Listen(configs.Caller{IP: "127.0.0.1"}, func(configs.Key) {})
		if _, err := l.Add(configs.Key{Group: "G", DataID: "app.yaml"}, configs.MD5("a: 2")); err != nil {
			r.t.Fatal(err)
		}
		r.t.Cleanup(l.Close)
	},
	"service.subscribers: one": func(r v3Replay) {
		const id = "1798262757111_127.0.0.1_42860"
		in := &naming.Instance{IP: "127.0.0.31", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true, Client: &naming.Client{ID: id}}
		if _, err := r.Do(context.Background(), naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "cart"}, naming.Register{Instance: in}); err != nil {
			r.t.Fatal(err)
		}
		r.Subscribe(naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}, naming.Subscriber{
			Addr: netip.MustParseAddrPort("127.0.0.1:42860"), Agent: "Nacos-Java-Client:v3.2.4", App: "shop", Connection: id,
		})
	},
}

// diff describes how a response differs from the recorded one, or returns "". Of an error it
// compares the status, and the code if Nacos sent one.
func (q recordedV3) diff(got response) string {
	if got.code != q.Status {
		return "status differs"
	}
	var want, have map[string]any
	if json.Unmarshal([]byte(q.Body), &want) != nil {
		if strings.HasPrefix(q.Body, "base64:") && !strings.Contains(got.body, ".metadata.yml") {
			return "not an archive in the current format"
		}
		return ""
	}
	if err := json.Unmarshal([]byte(got.body), &have); err != nil && q.Status == 200 {
		return "not JSON"
	}
	switch code, coded := want["code"]; {
	case coded && code != have["code"]:
		return "code differs"
	case q.Status != 200 || coded && code != 0.0:
		return ""
	}
	return lacks(have, want)
}

// variesV3 lists the fields of which only the type is compared.
var variesV3 = []string{"id", "createTime", "modifyTime", "lastModified", "lastUpdatedTime", "accessToken", "extInfo"}

// lacks describes what have lacks of want, or returns "". It may have more fields, or a value where
// Nacos leaves null. Lists are compared in any order.
func lacks(have, want any) string {
	switch want := want.(type) {
	case nil:
		return ""
	case map[string]any:
		fields, _ := have.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(want)) {
			if name == "contextType" { // of a selector; of no use to clients
				continue
			}
			if slices.Contains(variesV3, name) && fmt.Sprintf("%T", fields[name]) == fmt.Sprintf("%T", want[name]) {
				continue
			}
			if diff := lacks(fields[name], want[name]); diff != "" {
				return name + ": " + diff
			}
		}
		return ""
	case []any:
		list, ok := have.([]any)
		if !ok || len(list) != len(want) {
			return fmt.Sprintf("%d items, want %d", len(list), len(want))
		}
		for i, item := range want {
			if !slices.ContainsFunc(list, func(x any) bool { return lacks(x, item) == "" }) {
				return lacks(list[i], item)
			}
		}
		return ""
	case string:
		if have == strings.TrimRight(want, " ") { // Derby pads with spaces
			return ""
		}
	}
	if have != want {
		return fmt.Sprintf("%v, want %v", have, want)
	}
	return ""
}

// v3Differences lists the requests whose responses deliberately differ, by reason. A write that Nacos
// rejected is sent to a separate server, unless its name starts with +.
var v3Differences = map[string][]string{
	"the state has null for the tuning constants of the Java server": {
		"state: normal", "console.server.state: normal", "signin: console /server/state, no token", "signin: console /server/state, ann",
	},
	"the main port also serves the console API; the replay uses only that port": {
		"console.readiness: on the main port", "state: on the console port",
	},
	"a wrong password gets the same 403 as an unknown user": {
		"login: wrong password", "login: sign-in off, wrong password",
	},
	"malformed or mistyped input is a client error: 400": {
		"login: nothing", "config.list: page x", "client.beat: bad flag", "client.register: bad metadata", "service.create: bad metadata",
		"metadata.put: malformed list",
	},
	"a rejected change of accounts gets 400 with the reason, not an empty 200": {
		"user.create: exists", "user.delete: administrator", "role.create: absent user", "role.create: ROLE_ADMIN",
		"permission.create: absent role",
	},
	"listing users needs an administrator, and shows no password hashes": {
		"user.list: no token", "user.list: sign-in off", "user.list: normal", "user.list: blur", "user.list: accurate",
	},
	"an administrator may change any password": {
		"user.update: normal", "user.update: absent",
	},
	"a trailing slash is accepted": {
		"state: slash at the end",
	},
	"names may use more characters than Nacos allows": {
		"namespace.create: bad name", "client.register: bad cluster", "config.list: star without search", "config.list: accurate with star",
	},
	"the public namespace always has the ID public": {
		"namespace.get: empty",
	},
	"ephemeral is a property of instances, not of services": {
		"client.register: other kind", "instance.register: other kind",
	},
	"what fails or is wrong in Nacos 3.0.3 by mistake works": {
		"tag.delete", "config.export: namespace", "config.import: zip of the old form", "config.import: no zip", "+health.set: normal",
		"instance.get: after health", "instance.get: after partial", "metadata.put: named", "clients.get: ip and port", "permission.exists: yes",
	},
	"the history has the removal of the tag release, which fails in Nacos, so its IDs differ": {
		"history.list: normal", "history.list: page", "history.get: newest",
	},
	"a history entry is looked up only within the given config": {
		"history.get: of another",
	},
	"a capacity has no ID": {
		"capacity.get: first", "capacity.get: normal", "capacity.get: group",
	},
	"the message is shorter": {
		"cs.ops.log",
	},
	"without clusterName all clusters are listed, as in later versions of Nacos": {
		"client.instance.list: normal", "instance.list: normal", "client.instance.list: healthyOnly", "instance.list: healthyOnly",
		"console.instance.list",
	},
	"group@@name is split, as in the other APIs": {
		"client.instance.list: group@@name", "service.list: normal", "service.list: group", "service.list: groupName has no effect",
		"service.list: with instances", "console.service.list",
	},
	"services are sorted, and the pages are counted correctly": {
		"service.list: page",
	},
	"a rejected registration creates no client": {
		"clients.list", "ns.metrics: all", "signin: GET admin/ns/client/list, bob",
	},
	"an unknown state matches no node": {
		"node.list: bad state",
	},
	"there are no ID generators": {
		"ops.ids",
	},
	"not supported, and rejected with the reason": {
		"cs.metrics.ip: only ip", "cs.metrics.ip: unknown", "cs.metrics.cluster: unknown", "cs.metrics.ip: no ip", "cs.ops.derby: off",
		"node.update: empty", "lookup: no type", "ops.raft: unknown command",
	},
	"the server under test has other members, no connections, and generates no namespace IDs": {
		"clients.distro", "node.self", "node.list: normal", "node.list: state", "console.nodes", "loader.current", "loader.cluster",
		"namespace.list: four", "console.namespace.create: namespaceId", "console.namespace.list",
	},
	"a user sees only the namespaces in which they have a permission": {
		"signin: console /core/namespace/list, ann",
	},
	"permissions follow the v1 API: reads need no administrator, and Nacos 2's open routes stay open": {
		"signin: GET admin/cs/config/listener, ann", "signin: GET admin/cs/capacity, ann", "signin: GET admin/cs/capacity, bob",
		"signin: GET admin/ns/service/selector/types, ann", "signin: GET admin/ns/health/checkers, no token",
		"signin: GET admin/ns/health/checkers, ann", "signin: GET admin/ns/health/checkers, bob", "signin: GET admin/ns/client/list, ann",
		"signin: GET admin/ns/ops/metrics, no token", "signin: GET admin/ns/ops/metrics, ann", "signin: GET admin/ns/ops/metrics, bob",
		"signin: GET admin/ns/ops/switches, ann", "signin: GET admin/ns/ops/switches, bob", "signin: GET admin/core/namespace/list, ann",
		"signin: GET admin/core/namespace/list, bob", "signin: GET admin/core/namespace, ann", "signin: GET admin/core/namespace, bob",
		"signin: GET admin/core/cluster/node/list, ann", "signin: GET admin/core/cluster/node/list, bob",
		"signin: console /core/cluster/nodes, ann",
	},
}
