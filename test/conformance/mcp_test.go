//go:build ci || full

package conformance

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// mcpTeam is the clients of one namespace, each with only the permissions that it needs on Nacos.
type mcpTeam struct {
	t                            *testing.T
	namespace                    string
	provider, python, subscriber *client
	seen                         map[string]string // the subscriber's last event, by server
}

// await reads the subscriber's events until it has a state of a server: version, tool and ports.
func (m *mcpTeam) await(server, want string) {
	m.t.Helper()
	for timeout := time.After(time.Minute); m.seen[server] != want; {
		select {
		case p := <-m.subscriber.Pushes:
			for _, h := range p.Hosts {
				p.Content += fmt.Sprint(" ", h.Port)
			}
			m.seen[p.Service] = p.Content
			m.t.Logf("%s in %q saw %s: %s", m.subscriber.SDK.Name, m.namespace, p.Service, p.Content)
		case <-timeout:
			m.t.Fatalf("%s in %q: %q, want %q", server, m.namespace, m.seen[server], want)
		}
	}
}

func TestMCP(t *testing.T) {
	tier.Full(t)
	nodes := proctest.StartCluster(t, 3, "--set", proctest.ClusterKey, "--set", "nacos.core.auth.enabled=true", "--set", "nactor.auth.admin-password="+adminPassword,
		"--set", "nacos.core.auth.default.token.secret.key=VGhpc0lzT25seUZvclRlc3RzT2ZOYWN0b3IwMTIzNDU2Nzg5")
	at, users := addrs{nodes[0].Addr, nodes[1].Addr, nodes[2].Addr}, 0
	// start runs a client in a namespace, as a new user with permissions in home.
	start := func(s sdk, namespace, home string, grants ...string) *client {
		users++
		s.User, s.Password = fmt.Sprint("user", users), userPassword
		post := func(path string, v url.Values) {
			proctest.Eventually(t, proctest.Timeout, path, func() error { _, err := asAdmin(at[0], http.MethodPost, path, v); return err })
		}
		post("/v1/auth/users", url.Values{"username": {s.User}, "password": {s.Password}})
		post("/v1/auth/roles", url.Values{"username": {s.User}, "role": {s.User}})
		for _, grant := range grants {
			resource, action, _ := strings.Cut(grant, "=")
			post("/v1/auth/permissions", url.Values{"role": {s.User}, "resource": {cmp.Or(home, "public") + ":" + resource}, "action": {action}})
		}
		return s.Start(t, at, namespace)
	}
	java := []sdk{clienttest.JavaMCP("3.1.1"), clienttest.JavaMCP("3.2.1")}
	startPython := func(namespace, version string) (*client, int) {
		c, port := start(clienttest.PythonMCP, namespace, namespace, "DEFAULT_GROUP:ai/calc=rw", "DEFAULT_GROUP:naming/calc::*=w"), proctest.FreePort(t)
		c.Must(args{Op: "serve", Service: "calc", Content: version, Port: port})
		return c, port
	}

	var teams []*mcpTeam
	for i, namespace := range []string{"", "dev"} {
		m := &mcpTeam{t: t, namespace: namespace, seen: map[string]string{}}
		teams = append(teams, m)
		m.subscriber = start(java[1-i], namespace, namespace, "*:ai/*=r", "*:naming/calc::*=r")
		m.provider = start(java[i], namespace, namespace, "DEFAULT_GROUP:ai/maps=w")
		m.subscriber.Must(args{Op: "subscribe", Service: "maps"})
		m.subscriber.Must(args{Op: "subscribe", Service: "calc"})
		for v := 1; v <= 2; v++ {
			m.provider.Must(args{Op: "release", Service: "maps", Content: fmt.Sprint(v)})
			m.provider.Must(args{Op: "register", Service: "maps", Content: fmt.Sprint(v), Port: 8000 + 10*i + v})
			m.await("maps", fmt.Sprintf("%d route %d", v, 8000+10*i+v))
		}
		for range 2 { // the second process finds its version registered
			if m.python != nil {
				m.python.Kill()
				m.await("calc", "1 add")
			}
			var port int
			m.python, port = startPython(namespace, "1")
			m.await("calc", fmt.Sprint("1 add ", port))
		}
		found := m.subscriber.Must(args{Op: "get", Service: "calc"}).Hosts[0]
		proctest.Eventually(t, proctest.Timeout, "a call of the tool", func() bool {
			r, err := m.python.Do(args{Op: "call", IP: found.IP, Port: found.Port})
			return err == nil && r.Content == "42"
		})
	}

	outsider := start(java[1], "", "dev", "*:*=rw")
	for _, op := range []string{"get", "subscribe", "release", "register"} {
		if _, err := outsider.Do(args{Op: op, Service: "maps", Content: "2", Port: 1}); err == nil || !strings.HasPrefix(err.Error(), "403") {
			t.Errorf("%s by a user of another namespace: %v", op, err)
		}
	}
	outsider.Kill()

	for i, node := range nodes { // so every client loses its node
		node.Kill()
		for _, m := range teams {
			proctest.Eventually(t, time.Minute, "a release without a node", func() error {
				_, err := m.provider.Do(args{Op: "release", Service: "maps", Content: "2"})
				if err != nil && strings.HasPrefix(err.Error(), "409") { // it has reached a quorum
					return nil
				}
				return fmt.Errorf("not a conflict: %v", err)
			})
		}
		nodes[i] = node.Restart()
	}
	select { // until an endpoint that was not registered again would be gone
	case p := <-teams[0].subscriber.Pushes:
		t.Errorf("after nodes were killed, the first subscriber saw %+v", p)
	case p := <-teams[1].subscriber.Pushes:
		t.Errorf("after nodes were killed, the second subscriber saw %+v", p)
	case <-time.After(naming.ConnectionGrace + 5*time.Second):
	}
	for _, m := range teams {
		// The wrapper does not mark its release as the latest, so the Java SDK calls no listener for it.
		_, port := startPython(m.namespace, "2")
		proctest.Eventually(t, time.Minute, "the wrapper's new version", func() bool {
			r, err := m.subscriber.Do(args{Op: "get", Service: "calc"})
			return err == nil && r.Content == "2 add" && len(r.Hosts) == 1 && r.Hosts[0].Port == port
		})
		m.provider.Kill()
		m.await("maps", "2 route")
	}
}
