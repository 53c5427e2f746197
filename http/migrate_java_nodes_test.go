package http

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// fakeJavaNodes is a cluster in which Java nodes lead.
type fakeJavaNodes struct {
	mu          sync.Mutex
	nactorLeads bool     // Java nodes no longer lead
	canServe    bool     // they serve while this node starts, and always serve configs
	nodes       []string // addresses
	fresher     []string // set if the local copy is stale
	keyUnknown  bool
	written     []string
	gone        bool
	synced      [][]naming.Key
	sent        []string     // commands that they forwarded
	frozen      atomic.Int64 // how many more times Frozen reports true
}

func (j *fakeJavaNodes) Lead() bool                            { j.mu.Lock(); defer j.mu.Unlock(); return !j.nactorLeads }
func (j *fakeJavaNodes) Frozen() bool                          { return j.frozen.Add(-1) >= 0 }
func (j *fakeJavaNodes) CanServe() bool                        { return j.canServe }
func (j *fakeJavaNodes) StoreConfigs() bool                    { return j.canServe }
func (j *fakeJavaNodes) StoreAccounts() bool                   { return j.canServe }
func (j *fakeJavaNodes) SetLead(context.Context, bool) error   { return nil }
func (j *fakeJavaNodes) NodesFor(naming.Key) []string          { return j.nodes }
func (j *fakeJavaNodes) TokenKeyUnknown() bool                 { return j.keyUnknown }
func (j *fakeJavaNodes) Listed(a netip.Addr) bool              { return a == netip.MustParseAddr("10.0.0.9") }
func (j *fakeJavaNodes) Store() string                         { return "made" }
func (j *fakeJavaNodes) ReceiveDatums([]byte) error            { return nil }
func (j *fakeJavaNodes) ReceiveChecksums(string, []byte) error { return errors.New("not a node") }
func (j *fakeJavaNodes) ReceiveStatus([]byte) error            { return nil }
func (j *fakeJavaNodes) Datum([]byte) ([]byte, error)          { return []byte("{}"), nil }
func (j *fakeJavaNodes) Datums() ([]byte, error)               { return []byte("{}"), nil }
func (j *fakeJavaNodes) ReportRejection() (int, string, string, string) {
	return 503, "Accept-Charset", "Connection refused", "no"
}
func (j *fakeJavaNodes) Gone() bool { return j.gone }

func (j *fakeJavaNodes) SyncServices(_ context.Context, keys []naming.Key) error {
	j.synced = append(j.synced, keys)
	return nil
}
func (j *fakeJavaNodes) Written(k naming.Key, cmd naming.Command) {
	j.written = append(j.written, fmt.Sprintf("%s %T", k.Name, cmd))
}
func (j *fakeJavaNodes) FresherNodes(naming.Key) []string { return j.fresher }
func (j *fakeJavaNodes) Do(_ context.Context, k naming.Key, cmd naming.Command) (naming.Result, error) {
	j.sent = append(j.sent, describe(k, cmd))
	return naming.Result{Known: true}, nil
}

// javaNode starts a server that records requests and gives a fixed response.
func javaNode(t *testing.T, status int, body string) (address string, seen func() []string) {
	var mu sync.Mutex
	var all []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		r.ParseForm()
		all = append(all, r.Method+" "+r.RequestURI+" "+r.UserAgent()+" "+r.PostForm.Encode())
		w.WriteHeader(status)
		w.Write([]byte(body))
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), func() []string { mu.Lock(); defer mu.Unlock(); return slices.Clone(all) }
}

// A node that starts at a Java node's address has no data yet. Peers that sync from it must not
// conclude that all services are gone.
func TestStartingNodeRejectsPeerSync(t *testing.T) {
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{nactorLeads: true} })
	r.from = remoteAddr
	for state, want := range map[nodestate.State]int{nodestate.Starting: 503, nodestate.Up: 200} {
		r.registry.status = nodestate.Status{State: state}
		for _, path := range []string{"/v1/ns/distro/datums", "/v1/ns/distro/datum", "/v1/ns/service/names", "/v1/ns/catalog/services?pageNo=1&pageSize=10&hasIpCount=false"} {
			if a := r.send("GET", path, "", "User-Agent: Nacos-Server:1.4.2"); a.code != want {
				t.Errorf("%s: %s returned %v, want %d", state, path, a, want)
			}
		}
	}
}

// Client writes are forwarded unchanged to a Java node.
func TestWritesAreForwardedToJava(t *testing.T) {
	redirectLoop, _ := javaNode(t, 400, "receive invalid redirect request from peer 10.0.0.9")
	stopping, _ := javaNode(t, 500, `{"error":"Internal Server Error"}`)
	good, seen := javaNode(t, 200, "ok")
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	j := &fakeJavaNodes{nodes: []string{closed.Addr().String(), redirectLoop, stopping, good}}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = j })
	if a := r.send("POST", inst+"?ip=1.1.1.1&port=80", "serviceName=s", "User-Agent: Nacos-Go-Client:v1"); a.code != 200 || a.body != "ok" {
		t.Errorf("%v", a)
	}
	want := []string{"POST /nacos/v1/ns/instance?ip=1.1.1.1&port=80 Nacos-Go-Client:v1 serviceName=s"}
	if !slices.Equal(seen(), want) || len(r.commands) > 0 {
		t.Errorf("forwarded to Java: %q, executed locally: %q", seen(), r.commands)
	}
	if !slices.Equal(j.written, []string{"s naming.Register"}) {
		t.Errorf("services marked for sync: %q", j.written)
	}
	if a := r.send("GET", inst+"/list?serviceName=s", ""); a.code != 200 || len(seen()) != 1 {
		t.Errorf("want the query served locally: %v", a)
	}
}

// During a failback, writes other than heartbeats wait for its end, and then go to the side that leads.
func TestWritesDuringFailback(t *testing.T) {
	good, seen := javaNode(t, 200, "ok")
	j := &fakeJavaNodes{nodes: []string{good}}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = j })
	for target, waits := range map[string]bool{
		"PUT " + inst + "/beat?serviceName=s&ip=127.0.0.9&port=80":               false,
		"POST " + inst + "?serviceName=s&ip=127.0.0.9&port=80":                   true,
		"DELETE " + inst + "?serviceName=s&ip=127.0.0.9&port=80":                 true,
		"DELETE " + inst + "?serviceName=s&ip=127.0.0.9&port=80&ephemeral=false": true,
		"DELETE /v1/ns/service?serviceName=s":                                    true,
	} {
		j.frozen.Store(3)
		method, path, _ := strings.Cut(target, " ")
		if a := r.send(method, path, ""); a.code != 200 || (j.frozen.Load() < 0) != waits {
			t.Errorf("%s: %v; want waiting to be %t", target, a, waits)
		}
	}
	if len(seen()) != 5 || len(r.commands) > 0 {
		t.Errorf("forwarded to Java: %q, executed locally: %q", seen(), r.commands)
	}
}

// A Java node serves reads while this node starts, and configs and namespaces afterwards too.
func TestJavaNodesServeForStartingNode(t *testing.T) {
	good, seen := javaNode(t, 200, "from Java")
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{nodes: []string{good}, canServe: true} })
	r.status = nodestate.Status{State: "STARTING"}
	for _, target := range []string{inst + "/list?serviceName=s", "/v1/cs/configs?dataId=d&group=g", "/v1/console/namespaces"} {
		if a := r.send("GET", target, ""); a.code != 200 || a.body != "from Java" {
			t.Errorf("%s while starting: %v", target, a)
		}
	}
	r.status = nodestate.Status{State: "UP"}
	if a := r.send("GET", "/v1/cs/configs?dataId=d&group=g", ""); a.body != "from Java" {
		t.Errorf("config: %v", a)
	}
	if a := r.send("GET", inst+"/list?serviceName=s", ""); a.body == "from Java" || len(seen()) != 4 {
		t.Errorf("want services served locally once the node is up: %v", a)
	}
}

// 1.x Java nodes lack the v2 API, so requests that would be forwarded are rejected.
func TestJavaNodesHaveNoAPIv2(t *testing.T) {
	java, seen := javaNode(t, 404, "")
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{nodes: []string{java}, canServe: true} })
	for _, target := range []string{"POST /v2/ns/instance?serviceName=s&ip=1.1.1.1&port=80", "GET /v2/cs/config?dataId=d&group=g", "GET /v2/console/namespace/list"} {
		method, path, _ := strings.Cut(target, " ")
		if a := r.send(method, path, ""); a.code != 503 || !strings.Contains(a.body, `"code":30000`) || !strings.Contains(a.body, "use /nacos/v1") {
			t.Errorf("%s: %v", target, a)
		}
	}
	if a := r.send("GET", "/v2/ns/instance/list?serviceName=s", ""); a.code != 200 || len(r.commands)+len(seen()) > 0 {
		t.Errorf("%v; executed locally: %q, sent to Java: %q", a, r.commands, seen())
	}
}

// A Java node's rejection is final; no other node is tried.
func TestJavaRejectionIsFinal(t *testing.T) {
	rejecting, _ := javaNode(t, 500, "caused: specified service not exist;")
	other, seen := javaNode(t, 200, "ok")
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{nodes: []string{rejecting, other}} })
	if a := r.send("DELETE", svc+"?serviceName=s", ""); a.code != 500 || !strings.Contains(a.body, "not exist") || len(seen()) > 0 {
		t.Errorf("%v, requests to the other node: %q", a, seen())
	}
}

// The last Java node leaves while a client's write is waiting to be forwarded.
func TestLeadChangesWhileAClientWaits(t *testing.T) {
	j := &fakeJavaNodes{}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = j })
	j.nodes = nil
	responses := make(chan response)
	go func() { responses <- r.send("POST", inst+"?serviceName=s&ip=1.1.1.1&port=80", "") }()
	j.mu.Lock()
	j.nactorLeads = true
	j.mu.Unlock()
	if a := <-responses; a.code != 200 || len(r.seen()) != 1 {
		t.Errorf("%v", a)
	}
}

func TestHeartbeatsDoNotWaitForTheLead(t *testing.T) {
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{gone: true} })
	if a := r.send("PUT", inst+"/beat?serviceName=DEFAULT_GROUP@@s&ip=127.0.0.1&port=80", ""); a.code != 200 {
		t.Errorf("%v", a)
	}
}

// A write that a Java node forwards is not sent back. The User-Agent alone does not make a caller a
// Java node.
func TestWritesForwardedByJava(t *testing.T) {
	good, seen := javaNode(t, 200, "ok")
	j := &fakeJavaNodes{nodes: []string{good}}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = j })
	agent := "User-Agent: Nacos-Server:1.4.2"
	r.send("POST", inst+"?serviceName=s&ip=1.1.1.1&port=80", "", agent)
	if len(seen()) != 1 || len(j.sent) != 0 {
		t.Errorf("unlisted caller: forwarded to Java: %q, executed locally: %q", seen(), j.sent)
	}
	r.from = remoteAddr
	r.send("POST", inst+"?serviceName=s&ip=1.1.1.1&port=80", "", agent)
	if len(seen()) != 1 || len(j.sent) != 1 || len(r.commands) > 0 {
		t.Errorf("Java node: forwarded to Java: %q, executed locally: %q and %q", seen(), j.sent, r.commands)
	}
}

// A write that a Java node forwards with the server identity is already authorized. Account
// requests are forwarded if Java nodes store the accounts.
func TestAuthorizedByJava(t *testing.T) {
	good, seen := javaNode(t, 200, "from Java")
	j := &fakeJavaNodes{nodes: []string{good}, canServe: true}
	r, _ := authRig(t, nil)
	r.server.cfg.JavaNodes = j
	agent, identity := "User-Agent: Nacos-Server:1.4.2", "Who-Am-I: one of you"
	beat := func(want int, headers ...string) {
		t.Helper()
		if a := r.send("PUT", inst+"/beat?serviceName=s&ip=1.1.1.1&port=80", "", headers...); a.code != want {
			t.Errorf("%q: %v, want %d", headers, a, want)
		}
	}
	r.from = remoteAddr
	beat(200, agent, identity)
	beat(403, agent)
	beat(403, identity)
	r.from = localAddr
	beat(403, agent, identity)
	r.from = remoteAddr
	j.canServe = false
	beat(403, agent, identity)
	if len(seen()) != 0 || len(j.sent) != 1 {
		t.Errorf("forwarded to Java: %q, executed locally: %q", seen(), j.sent)
	}
	j.canServe = true
	for target, byJava := range map[string]bool{"/v1/auth/users/login": true, "/v1/auth/roles": true, firstAdminPath: false} {
		if a := r.send("POST", target, "a=b"); (a.body == "from Java") != byJava {
			t.Errorf("%s: %v", target, a)
		}
	}
}

// Peer routes serve only listed nodes. All but the instance lists also work while this node starts.
func TestPeerRoutesNeedListedNode(t *testing.T) {
	r := handlerRig(t, func(c *Config) { c.JavaNodes = &fakeJavaNodes{} })
	r.status = nodestate.Status{State: "STARTING"}
	for _, rt := range peerRows() {
		if rt.path == "/v1/core/cluster/report" {
			continue
		}
		r.from = localAddr
		if a := r.send(rt.method, rt.path, "{}"); a.code != 501 && a.code != 503 {
			t.Errorf("%s %s from an unlisted address: %v", rt.method, rt.path, a)
		}
		r.from = remoteAddr
		if a := r.send(rt.method, rt.path, "{}", "X-Forwarded-For: 10.0.0.7"); a.code != 501 && a.code != 503 {
			t.Errorf("%s %s through a proxy on a listed node's host: %v", rt.method, rt.path, a)
		}
		want := 200
		if strings.HasSuffix(rt.path, "checksum") {
			want = 400
		}
		if rt.method == "GET" && strings.Contains(rt.path, "/distro/datum") {
			want = 503
		}
		if a := r.send(rt.method, rt.path, "{}", "Content-Encoding: gzip"); a.code != want {
			t.Errorf("%s %s from a Java node: %v", rt.method, rt.path, a)
		}
	}
	if a := r.send("POST", "/v1/core/cluster/report", "{}"); a.code != 503 || string(a.head.Peek("Accept-Charset")) != "Connection refused" {
		t.Errorf("member report: %v", a)
	}
}

// Switches that Java nodes know are forwarded to them. Other switches, and node-local changes, are
// set locally.
func TestJavaNodesSetSwitches(t *testing.T) {
	good, seen := javaNode(t, 200, "ok")
	j := &fakeJavaNodes{nodes: []string{good}}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = j })
	for _, query := range []string{"entry=pushEnabled&value=false", "entry=pushEnabled&value=false&debug=true", "entry=doubleWriteEnabled&value=true"} {
		if a := r.send("PUT", "/v1/ns/operator/switches?"+query, ""); a.code != 200 {
			t.Errorf("%s: %v", query, a)
		}
	}
	if got := seen(); len(got) != 1 || !strings.Contains(got[0], "entry=pushEnabled&value=false ") || len(j.written) > 0 {
		t.Errorf("forwarded to Java: %q, marked for sync: %q", got, j.written)
	}
}

func TestSyncServices(t *testing.T) {
	j := &fakeJavaNodes{}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = j })
	for form, want := range map[string]int{
		`by=java&services=["n@@g@@s"]`: 200, `by=java&services=[]`: 200, `by=java`: 200,
		`by=java&services=`: 400, `by=java&services=["s"]`: 400, `by=nactor&services=[]`: 400,
	} {
		if a := r.send("PUT", "/v1/ns/upgrade/ops/lead", form); a.code != want {
			t.Errorf("%s: %v, want %d", form, a, want)
		}
	}
	if len(j.synced) != 2 || !slices.Equal(slices.Concat(j.synced...), []naming.Key{{Namespace: "n", Group: "g", Name: "s"}}) {
		t.Errorf("synced %v", j.synced)
	}
}
