package http

import (
	"slices"
	"strings"
	"testing"

	"nactor/internal/auth/access/accesstest"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

func TestStaleReadsGoToJava(t *testing.T) {
	good, _ := javaNode(t, 200, "from Java")
	paused, _ := javaNode(t, 503, "from Java")
	denying, _ := javaNode(t, 403, "from Java")
	j := &fakeJavaNodes{fresher: []string{paused, good}}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = j })
	const list = inst + "/list?serviceName=s"
	for _, c := range []struct {
		target, header string
		byJava         bool
	}{
		{list + "&udpPort=54951&clientIP=127.0.0.1", "User-Agent: Nacos-Go-Client:v1.1.6", true},
		{inst + "?serviceName=s&ip=127.0.0.9&port=80", "Accept: */*", true},
		{svc + "?serviceName=s", "Accept: */*", true},
		{svc + "/list?pageNo=1&pageSize=10", "Accept: */*", true},
		{"/v1/ns/catalog/services?pageNo=1&pageSize=10", "Accept: */*", true},
		{"/v1/ns/catalog/services?pageNo=1&pageSize=10", "User-Agent: Nacos-Server:1.4.2", false},
		{"/v1/ns/upgrade/ops/instance/list?serviceName=s", "Accept: */*", false},
		{"/v2/ns/instance/list?serviceName=s", "Accept: */*", false},
	} {
		if a := r.send("GET", c.target, "", c.header); a.code != 200 || (a.body == "from Java") != c.byJava {
			t.Errorf("%s with %s: %v", c.target, c.header, a)
		}
	}
	if got := r.Subscribers(naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: "s"}); len(got) != 1 {
		t.Errorf("subscribers of a forwarded query: %v", got)
	}
	j.fresher = []string{paused, denying}
	if a := r.send("GET", list, ""); a.code != 200 || !strings.Contains(a.body, `"hosts"`) {
		t.Errorf("if no Java node serves it: %v", a)
	}
}

// Java nodes would list services that the caller may not read.
func TestFilteredListsStayLocal(t *testing.T) {
	good, _ := javaNode(t, 200, "from Java")
	r, token := authRig(t, nil)
	r.server.cfg.JavaNodes = &fakeJavaNodes{fresher: []string{good}}
	for user, byJava := range map[string]bool{accesstest.Admin: true, accesstest.Reader: false} {
		a := r.send("GET", "/v1/ns/catalog/services?pageNo=1&pageSize=10", "", "Authorization: Bearer "+token(user))
		if a.code != 200 || (a.body == "from Java") != byJava {
			t.Errorf("%s: %v", user, a)
		}
	}
}

// sharedDatabase is a cluster whose configs and users are in a database.
type sharedDatabase struct{ *fakeJavaNodes }

func (sharedDatabase) StoreConfigs() bool  { return false }
func (sharedDatabase) StoreAccounts() bool { return false }

func TestStartingNodeForwardsConfigsAndRecordsWrites(t *testing.T) {
	good, _ := javaNode(t, 200, "from Java")
	j := &fakeJavaNodes{nodes: []string{good}, canServe: true}
	r := handlerRig(t, func(c *Config) { c.JavaNodes = sharedDatabase{j} })
	for _, state := range []nodestate.State{nodestate.Starting, nodestate.Up} {
		r.status = nodestate.Status{State: state}
		for _, a := range []response{r.send("GET", configsPath+"?dataId=d&group=g", ""), r.send("POST", configsPath+"/listener", "Listening-Configs=x")} {
			if (a.body == "from Java") != (state == nodestate.Starting) {
				t.Errorf("%s: %v", state, a)
			}
		}
	}
	r.status = nodestate.Status{State: nodestate.Starting}
	if a := r.send("DELETE", inst+"?ip=127.0.0.9&port=80", "serviceName=s"); a.body != "from Java" || !slices.Equal(j.written, []string{"s naming.Deregister"}) {
		t.Errorf("%v; recorded %q", a, j.written)
	}
}

// A starting node may lack the user, or the key of a token.
func TestStartingNodeDeniesNobody(t *testing.T) {
	j := &fakeJavaNodes{}
	r, token := authRig(t, nil)
	r.server.cfg.JavaNodes, r.from = sharedDatabase{j}, remoteAddr
	for state, want := range map[nodestate.State]int{nodestate.Starting: 503, nodestate.Up: 403} {
		r.status = nodestate.Status{State: state}
		for name, a := range map[string]response{
			"forwarded heartbeat": r.send("PUT", inst+"/beat?serviceName=s&ip=127.0.0.9&port=80&accessToken=x", "", "User-Agent: Nacos-Server:1.4.8"),
			"members":             r.send("GET", "/v1/core/cluster/nodes?accessToken=x", ""),
			"login":               r.send("POST", "/v1/auth/users/login", "username=new&password=x"),
		} {
			if a.code != want {
				t.Errorf("%s, %s: %v", state, name, a)
			}
		}
	}
	r.status = nodestate.Status{State: nodestate.Starting}
	if a := r.send("GET", "/v1/core/cluster/nodes?accessToken="+token(accesstest.Admin), ""); a.code != 200 {
		t.Errorf("a known user: %v", a)
	}
	for unknown, want := range map[bool]int{true: 503, false: 200} {
		j.keyUnknown = unknown
		if a := r.send("POST", "/v1/auth/users/login", "username="+accesstest.Admin+"&password="+accesstest.Password); a.code != want {
			t.Errorf("login while the token key is unknown (%t): %v", unknown, a)
		}
	}
}

// A Java node denies every permission in its first seconds.
func TestJavaDenialIsConfirmed(t *testing.T) {
	denying, _ := javaNode(t, 403, `{"message":"authorization failed!"}`)
	good, _ := javaNode(t, 200, "ok")
	for _, c := range []struct {
		nodes []string
		want  int
	}{{[]string{denying, good}, 200}, {[]string{denying, denying}, 403}, {[]string{denying}, 403}} {
		r := handlerRig(t, func(cfg *Config) { cfg.JavaNodes = &fakeJavaNodes{nodes: c.nodes} })
		if a := r.send("POST", inst+"?serviceName=s&ip=127.0.0.9&port=80", ""); a.code != c.want {
			t.Errorf("%v, want %d", a, c.want)
		}
	}
}

// Java ignores the parameter, and would write.
func TestPreviewIsNotForwardedToJava(t *testing.T) {
	java, seen := javaNode(t, 200, "written")
	r := handlerRig(t, func(c *Config) { c.JavaNodes = sharedDatabase{&fakeJavaNodes{nodes: []string{java}, canServe: true}} })
	r.status = nodestate.Status{State: nodestate.Starting}
	if a := r.send("POST", configsPath+"?import=true&preview=on", ""); a.code == 200 || len(seen()) > 0 {
		t.Errorf("%v; Java got %q", a, seen())
	}
}
