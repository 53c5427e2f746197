//go:build ci || full

package api

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// write is a request to one node, and a read that must reflect it on the other nodes.
type write struct {
	do      string // "METHOD /path?query", below /nacos/v1
	read    string // "/path?query", below /nacos/v1
	has     string // substring of the read's response; "!…" if it must be absent
	only    string // if set, applies only to "persistent" or "ephemeral" instances
	edition string // if set, applies only to this edition
}

// writes change every kind of replicated data. The order matters: later writes depend on earlier
// ones. KIND is replaced with persistent or ephemeral, EPHEMERAL with false or true, and TYPE with
// the consistencyType that metadata/batch uses for KIND.
var writes = []write{
	{do: "POST /ns/service?serviceName=KIND&protectThreshold=0.25&metadata=a=b", read: "/ns/service?serviceName=KIND", has: `"protectThreshold":0.25,"metadata":{"a":"b"}`},
	{do: "PUT /ns/service?serviceName=KIND&protectThreshold=0.5&metadata=c=d", read: "/ns/service?serviceName=KIND", has: `"protectThreshold":0.5,"metadata":{"c":"d"}`},
	{do: "POST /ns/instance?serviceName=KIND&ip=127.1.1.1&port=80&metadata=a=b&ephemeral=EPHEMERAL", read: "/ns/instance/list?serviceName=KIND", has: `"ip":"127.1.1.1"`},
	{do: "POST /ns/instance?serviceName=KIND&ip=127.1.1.1&port=80&metadata=a=c&weight=2&ephemeral=EPHEMERAL", read: "/ns/instance/list?serviceName=KIND", has: `"metadata":{"a":"c"}`},
	{do: "PUT /ns/instance?serviceName=KIND&ip=127.1.1.1&port=80&weight=7&metadata=k=v&ephemeral=EPHEMERAL", read: "/ns/instance?serviceName=KIND&ip=127.1.1.1&port=80", has: `"weight":7.0`},
	{do: "PATCH /ns/instance?serviceName=KIND&ip=127.1.1.1&port=80&enabled=false", read: "/ns/instance/list?serviceName=KIND", has: `"hosts":[]`},
	{do: "DELETE /ns/instance/override?serviceName=KIND&ip=127.1.1.1&port=80", read: "/ns/instance/list?serviceName=KIND", has: `"weight":2.0`, edition: "2.X"},
	{do: "PATCH /ns/instance?serviceName=KIND&ip=127.1.1.1&port=80&enabled=true", read: "/ns/instance/list?serviceName=KIND", has: `"ip":"127.1.1.1"`},
	{do: "PUT /ns/instance/metadata/batch?serviceName=KIND&metadata=x=y&consistencyType=TYPE&instances=[{%22ip%22:%22127.1.1.1%22,%22port%22:80,%22ephemeral%22:EPHEMERAL}]", read: "/ns/instance?serviceName=KIND&ip=127.1.1.1&port=80", has: `"x":"y"`},
	{do: "DELETE /ns/instance/metadata/batch?serviceName=KIND&metadata=x=y&consistencyType=TYPE&instances=[{%22ip%22:%22127.1.1.1%22,%22port%22:80,%22ephemeral%22:EPHEMERAL}]", read: "/ns/instance?serviceName=KIND&ip=127.1.1.1&port=80", has: `!"x":"y"`},
	{do: "PUT /ns/cluster?serviceName=KIND&clusterName=DEFAULT&checkPort=81&useInstancePort4Check=false&metadata=m=n&healthChecker={%22type%22:%22NONE%22}", read: "/ns/catalog/service?serviceName=KIND", has: `"healthChecker":{"type":"NONE"},"defaultPort":80,"defaultCheckPort":81,"useIPPort4Check":false,"metadata":{"m":"n"}`},
	{do: "PUT /ns/health?serviceName=KIND&ip=127.1.1.1&port=80&healthy=false", read: "/ns/instance?serviceName=KIND&ip=127.1.1.1&port=80", has: `"healthy":false`, only: "persistent"},
	{do: "PUT /ns/health/instance?serviceName=KIND&ip=127.1.1.1&port=80&valid=true", read: "/ns/instance?serviceName=KIND&ip=127.1.1.1&port=80", has: `"healthy":true`, only: "persistent"},
	{do: `PUT /ns/instance/beat?serviceName=KIND&beat={"ip":"2.2.2.2","port":80,"serviceName":"DEFAULT_GROUP@@KIND","cluster":"DEFAULT","weight":1}`, read: "/ns/instance/list?serviceName=KIND", has: `"ip":"2.2.2.2"`, only: "ephemeral"},
	{do: "POST /ns/instance?serviceName=KIND&ip=3.3.3.3&port=80&healthy=false", read: "/ns/instance?serviceName=KIND&ip=3.3.3.3&port=80", has: `"healthy":false`, only: "ephemeral"},
	{do: "PUT /ns/instance/beat?serviceName=KIND&ip=3.3.3.3&port=80", read: "/ns/instance?serviceName=KIND&ip=3.3.3.3&port=80", has: `"healthy":true`, only: "ephemeral"},
	{do: "DELETE /ns/instance?serviceName=KIND&ip=2.2.2.2&port=80", read: "/ns/instance/list?serviceName=KIND", has: `!2.2.2.2`, only: "ephemeral"},
	{do: "DELETE /ns/instance?serviceName=KIND&ip=3.3.3.3&port=80", read: "/ns/instance/list?serviceName=KIND", has: `!3.3.3.3`, only: "ephemeral"},
	{do: "DELETE /ns/instance?serviceName=KIND&ip=127.1.1.1&port=80&ephemeral=EPHEMERAL", read: "/ns/instance/list?serviceName=KIND", has: `"hosts":[]`},
	{do: "DELETE /ns/service?serviceName=KIND", read: "/ns/service/list?pageNo=1&pageSize=100", has: `!"KIND"`},

	{do: "POST /ns/upgrade/ops/service?ver=v1&serviceName=one-KIND&protectThreshold=0.25", read: "/ns/upgrade/ops/service?ver=v1&serviceName=one-KIND", has: `"protectThreshold":0.25`},
	{do: "PUT /ns/upgrade/ops/service?ver=v1&serviceName=one-KIND&protectThreshold=0.5", read: "/ns/upgrade/ops/service?ver=v1&serviceName=one-KIND", has: `"protectThreshold":0.5`},
	{do: "POST /ns/upgrade/ops/instance?ver=v1&serviceName=one-KIND&ip=127.1.1.1&port=80&ephemeral=EPHEMERAL", read: "/ns/upgrade/ops/instance/list?ver=v1&serviceName=one-KIND", has: `"ip":"127.1.1.1"`},
	{do: "PUT /ns/upgrade/ops/instance?ver=v1&serviceName=one-KIND&ip=127.1.1.1&port=80&weight=3&ephemeral=EPHEMERAL", read: "/ns/upgrade/ops/instance?ver=v1&serviceName=one-KIND&ip=127.1.1.1&port=80", has: `"weight":3.0`},
	{do: "DELETE /ns/upgrade/ops/instance?ver=v1&serviceName=one-KIND&ip=127.1.1.1&port=80&ephemeral=EPHEMERAL", read: "/ns/upgrade/ops/instance/list?ver=v1&serviceName=one-KIND", has: `"hosts":[]`},
	{do: "DELETE /ns/upgrade/ops/service?ver=v1&serviceName=one-KIND", read: "/ns/upgrade/ops/service/list?ver=v1&pageNo=1&pageSize=100", has: `!"one-KIND"`},
	{do: "POST /ns/upgrade/ops/service?ver=v2&serviceName=two-KIND&protectThreshold=0.25", read: "/ns/upgrade/ops/service?ver=v2&serviceName=two-KIND", has: `"protectThreshold":0.25`, edition: "2.X"},
	{do: "PUT /ns/upgrade/ops/service?ver=v2&serviceName=two-KIND&protectThreshold=0.5", read: "/ns/upgrade/ops/service?ver=v2&serviceName=two-KIND", has: `"protectThreshold":0.5`, edition: "2.X"},
	{do: "POST /ns/upgrade/ops/instance?ver=v2&serviceName=two-KIND&ip=127.1.1.1&port=80&ephemeral=EPHEMERAL", read: "/ns/upgrade/ops/instance/list?ver=v2&serviceName=two-KIND", has: `"ip":"127.1.1.1"`, edition: "2.X"},
	{do: "PUT /ns/upgrade/ops/instance?ver=v2&serviceName=two-KIND&ip=127.1.1.1&port=80&weight=3&ephemeral=EPHEMERAL", read: "/ns/upgrade/ops/instance?ver=v2&serviceName=two-KIND&ip=127.1.1.1&port=80", has: `"weight":3.0`, edition: "2.X"},
	{do: "DELETE /ns/upgrade/ops/instance?ver=v2&serviceName=two-KIND&ip=127.1.1.1&port=80&ephemeral=EPHEMERAL", read: "/ns/upgrade/ops/instance/list?ver=v2&serviceName=two-KIND", has: `"hosts":[]`, edition: "2.X"},
	{do: "DELETE /ns/upgrade/ops/service?ver=v2&serviceName=two-KIND", read: "/ns/upgrade/ops/service/list?ver=v2&pageNo=1&pageSize=100", has: `!"two-KIND"`, edition: "2.X"},

	{do: "POST /console/namespaces?customNamespaceId=KIND&namespaceName=First", read: "/console/namespaces", has: `"namespace":"KIND","namespaceShowName":"First"`},
	{do: "PUT /console/namespaces?namespace=KIND&namespaceShowName=Second", read: "/console/namespaces", has: `"namespace":"KIND","namespaceShowName":"Second"`},
	{do: "DELETE /console/namespaces?namespaceId=KIND", read: "/console/namespaces", has: `!"KIND"`},
	{do: "POST /auth/accounts?username=KIND&password=first&permissions=[]",
		read: "/auth/users?pageNo=1&pageSize=9", has: `"username":"KIND"`},
	{do: "DELETE /auth/users?username=KIND", read: "/auth/users?pageNo=1&pageSize=9", has: `!"username":"KIND"`},
	{do: "POST /auth/users?username=KIND&password=first", read: "/auth/users?pageNo=1&pageSize=9", has: `"username":"KIND"`},
	{do: "POST /auth/roles?role=R-KIND&username=KIND", read: "/auth/roles?pageNo=1&pageSize=9", has: `"role":"R-KIND"`},
	{do: "POST /auth/permissions?role=R-KIND&resource=*&action=r", read: "/auth/permissions?pageNo=1&pageSize=9", has: `"role":"R-KIND"`},
	{do: "DELETE /auth/permissions?role=R-KIND&resource=*&action=r", read: "/auth/permissions?pageNo=1&pageSize=9", has: `!"role":"R-KIND"`},
	{do: "DELETE /auth/roles?role=R-KIND", read: "/auth/roles?pageNo=1&pageSize=9", has: `!"role":"R-KIND"`},
	{do: "DELETE /auth/users?username=KIND", read: "/auth/users?pageNo=1&pageSize=9", has: `!"username":"KIND"`},
	{do: "POST /cs/configs?dataId=KIND&group=G&content=first", read: "/cs/configs?dataId=KIND&group=G", has: "first"},
	{do: "DELETE /cs/configs?dataId=KIND&group=G", read: "/cs/configs?dataId=KIND&group=G", has: "!first"},
	{do: "POST /cs/capacity?group=KIND&quota=7", read: "/cs/capacity?group=KIND", has: `"quota":7`},
	{do: "POST /cs/capacity?group=KIND&quota=0", read: "/cs/capacity?group=KIND", has: `!"quota":7`},
	{do: "PUT /ns/operator/switches?entry=clientBeatInterval&value=6001", read: "/ns/operator/switches", has: `"clientBeatInterval":6001`, only: "persistent"},
	{do: "PUT /ns/ops/switches?entry=clientBeatInterval&value=6002", read: "/ns/operator/switches", has: `"clientBeatInterval":6002`, only: "ephemeral"},
}

// nodeLocalWrites affect only the node that receives them.
var nodeLocalWrites = []string{"POST /v1/cs/configs/listener", "POST /v1/cs/configs/check",
	"POST /v1/console/search", "POST /v1/console/search/content",
	"PUT /v1/ns/operator/log", "PUT /v1/ns/ops/log", "PUT /v1/core/ops/log",
	"PUT /v1/cs/ops/log", "POST /v1/cs/ops/localCache", "POST /v1/core/ops/webhooks/test"}

// testedElsewhere are the writes that need a fault or affect permissions. The system tests cover
// them.
var testedElsewhere = []string{"POST /v1/core/ops/contents", "PUT /v1/ns/upgrade/ops/lead", "PUT /v1/ns/upgrade/ops/accept-loss", "POST /v1/core/cluster/server/leave", "POST /v1/core/ops/raft", "POST /v1/auth/users/login", "POST /v1/auth/users/admin", "PUT /v1/auth/users",
	"DELETE /v1/auth/tokens", "POST /v1/auth/oidc/login", "POST /v1/auth/oidc/token",
	"PUT /v1/core/ops/bridge", "DELETE /v1/core/ops/bridge", "POST /v1/core/ops/bridge/verify",
	"POST /v1/cs/rollouts", "POST /v1/cs/rollouts/propose", "POST /v1/cs/rollouts/approve", "POST /v1/cs/rollouts/reject",
	"POST /v1/cs/rollouts/pause", "POST /v1/cs/rollouts/continue", "POST /v1/cs/rollouts/finish", "POST /v1/cs/rollouts/abort",
	"POST /v1/cs/configs/releases/promote"}

// testWrites sends each write that the edition supports to one node, and reads it from the others.
func testWrites(t *testing.T, edition string, nodes []*proctest.Server) {
	for _, kind := range []string{"persistent", "ephemeral"} {
		placeholders := strings.NewReplacer("KIND", kind, "EPHEMERAL", fmt.Sprint(kind == "ephemeral"), "TYPE", map[string]string{"persistent": "persist", "ephemeral": "ephemeral"}[kind])
		for i, w := range writes {
			if w.only != "" && w.only != kind || w.edition != "" && w.edition != edition {
				continue
			}
			writeAndAwait(t, nodes, i, placeholders.Replace(w.do), placeholders.Replace(w.read), placeholders.Replace(w.has))
		}
	}
}

// writeAndAwait sends a write to one node and waits until it is visible on the others.
func writeAndAwait(t *testing.T, nodes []*proctest.Server, i int, do, read, has string) {
	t.Helper()
	method, target, _ := strings.Cut(do, " ")
	writer := nodes[i%len(nodes)]
	if a := send(t, writer.Addr, method, "/nacos/v1"+target, ""); a.Code != 200 || a.Body == "false" {
		t.Fatalf("%s: %v", do, a)
	}
	text, absent := strings.CutPrefix(has, "!")
	for _, n := range nodes {
		if n == writer {
			continue
		}
		proctest.Eventually(t, proctest.Timeout, do+": seen by another node", func() error {
			if a := send(t, n.Addr, "GET", "/nacos/v1"+read, ""); a.Code != 200 && a.Code != 404 || strings.Contains(a.Body, text) == absent {
				return errors.New(a.String())
			}
			return nil
		})
	}
}

// testLocalSwitch sets a switch on one node only. The others keep their value, even after they have
// received a later cluster-wide update.
func testLocalSwitch(t *testing.T, nodes []*proctest.Server) {
	if a := send(t, nodes[0].Addr, "PUT", "/nacos/v1/ns/operator/switches?entry=healthCheckTimes&value=9&debug=true", ""); a.Code != 200 {
		t.Fatal(a)
	}
	writeAndAwait(t, nodes, 0, "PUT /ns/operator/switches?entry=clientBeatInterval&value=6003", "/ns/operator/switches", `"clientBeatInterval":6003`)
	for i, n := range nodes {
		want := `"checkTimes":3,`
		if i == 0 {
			want = `"checkTimes":9,`
		}
		if a := send(t, n.Addr, "GET", "/nacos/v1/ns/operator/switches", ""); !strings.Contains(a.Body, want) {
			t.Errorf("node %d: no %s in %v", i+1, want, a)
		}
	}
}

// testLocalLogLevel makes one node log its pushes, and checks that another does not.
func testLocalLogLevel(t *testing.T, nodes []*proctest.Server) {
	if a := send(t, nodes[0].Addr, "PUT", "/nacos/v1/ns/operator/log?logName=naming-push&logLevel=DEBUG", ""); a.Code != 200 {
		t.Fatal(a)
	}
	var clients []*net.UDPConn
	for _, n := range nodes[:2] {
		c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		clients = append(clients, c)
		_, port, _ := net.SplitHostPort(c.LocalAddr().String())
		if a, err := proctest.Send(n.Addr, "Nacos-Java-Client:v1.4.2", "GET", "/nacos/v1/ns/instance/list?serviceName=pushed&clientIP=127.0.0.1&udpPort="+port, ""); err != nil || a.Code != 200 {
			t.Fatal(a, err)
		}
	}
	writeAndAwait(t, nodes, 2, "POST /ns/instance?serviceName=pushed&ip=127.1.1.1&port=80", "/ns/instance/list?serviceName=pushed", `"ip":"127.1.1.1"`)
	for i, c := range clients {
		if err := c.SetReadDeadline(time.Now().Add(proctest.Timeout)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 1<<16)); err != nil {
			t.Fatalf("the subscriber of node %d got no push: %v", i+1, err)
		}
	}
	const line = "service=public@@DEFAULT_GROUP@@pushed"
	proctest.Eventually(t, proctest.Timeout, "the push is logged", func() error {
		if log := nodes[0].Log("naming-push.log"); !strings.Contains(log, line) {
			return errors.New("only " + log)
		}
		return nil
	})
	if log := nodes[1].Log("naming-push.log"); strings.Contains(log, line) {
		t.Errorf("another node logs pushes too: %s", log)
	}
}

// Every write route is listed above, unless it is always rejected, node-local, or tested elsewhere.
func TestWriteTableIsComplete(t *testing.T) {
	have := slices.Concat(nodeLocalWrites, testedElsewhere)
	for _, w := range writes {
		method, target, _ := strings.Cut(w.do, " ")
		path, _, _ := strings.Cut(target, "?")
		have = append(have, method+" /v1"+path)
	}
	operations := readOperations(t)
	for _, route := range readRoutes(t) {
		if !strings.HasPrefix(route, "GET ") && !slices.Contains(operations[route].Tags, "refused") && !slices.Contains(have, route) {
			t.Errorf("%s: not covered by any write", route)
		}
	}
}
