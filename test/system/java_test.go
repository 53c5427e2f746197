//go:build ci || full

package system

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/nodestate"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// mixedCluster is a cluster of Nactor nodes and simulated Java nodes.
type mixedCluster struct {
	t       testing.TB
	specs   []proctest.Spec
	members []string
	raft    *distrotest.Raft
	login   *distrotest.Auth
	java    map[int]*distrotest.Node
	nactor  map[int]*proctest.Server
}

// realTiming uses Nacos's timeouts where clients would notice, and shorter ones between nodes.
var realTiming = func() distrotest.Timing {
	t := distrotest.Fast
	t.Unhealthy, t.Delete = 15*time.Second, 30*time.Second
	return t
}()

func startJavaCluster(t testing.TB, n int) *mixedCluster { return startJavaClusterWithAuth(t, n, nil) }

func startJavaClusterWithAuth(t testing.TB, n int, login *distrotest.Auth) *mixedCluster {
	proctest.Binary(t) // build first, because it is slow
	a := &mixedCluster{t: t, specs: proctest.Cluster(t, n), raft: distrotest.NewRaft(), login: login, java: map[int]*distrotest.Node{}, nactor: map[int]*proctest.Server{}}
	for _, s := range a.specs {
		a.members = append(a.members, s.Addr)
	}
	for i := range n {
		a.startJava(i)
	}
	proctest.Eventually(t, proctest.Timeout, "the Java nodes know each other", func() bool {
		for _, node := range a.java {
			if slices.ContainsFunc(node.Members(), func(m distro.Member) bool { return m.State != nodestate.Up }) {
				return false
			}
		}
		return true
	})
	return a
}

func (a *mixedCluster) startJava(i int) {
	a.java[i] = distrotest.Start(a.t, a.members[i], a.members, distrotest.Options{Raft: a.raft, Timing: realTiming, Auth: a.login})
}

// stopJava stops a Java node. Like nactor upgrade replace, it first refreshes all instances on the
// Java nodes, which delete an instance after 30 s without a heartbeat.
func (a *mixedCluster) stopJava(i int) {
	a.t.Helper()
	for _, node := range a.java {
		if err := (&distro.Client{}).Node(node.Address).Send(a.t.Context(), node.Datums()); err != nil {
			a.t.Fatal(err)
		}
	}
	a.java[i].Stop()
	delete(a.java, i)
}

// start starts a Nactor node and waits until it is ready.
func (a *mixedCluster) start(i int) *proctest.Server {
	a.t.Helper()
	s := a.specs[i].Launch(a.t)
	a.nactor[i] = s
	if err := s.Ready(proctest.Timeout); err != nil {
		a.t.Fatal(err)
	}
	return s
}

func write(addr, method, target string) error {
	return proctest.OK(proctest.Send(addr, "Nacos-Go-Client:v1.0.0", method, "/nacos/v1/ns"+target, ""))
}

// persistentInstance returns the target that registers an instance of service p, which passes its
// health checks until the test ends.
func persistentInstance(t *testing.T) string {
	s := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	return fmt.Sprintf("/instance?serviceName=p&ip=127.0.0.1&port=%d&ephemeral=false", s.Listener.Addr().(*net.TCPAddr).Port)
}

// checkHealthy returns an error unless a node lists that many healthy instances of a service.
func checkHealthy(addr, service string, n int) error {
	a, err := proctest.Send(addr, "Nacos-Go-Client:v1.0.0", http.MethodGet, "/nacos/v1/ns/instance/list?serviceName="+service, "")
	if err := proctest.OK(a, err); err != nil {
		return err
	}
	var list struct{ Hosts []struct{ Healthy bool } }
	if err := json.Unmarshal([]byte(a.Body), &list); err != nil {
		return err
	}
	healthy := 0
	for _, h := range list.Hosts {
		if h.Healthy {
			healthy++
		}
	}
	if healthy != n {
		return fmt.Errorf("%s lists %d healthy instances of %s, want %d: %s", addr, healthy, service, n, a.Body)
	}
	return nil
}

// heartbeats simulates clients that send heartbeats to any node that responds. Briefly none may,
// because the Java nodes keep forwarding heartbeats to a stopped node.
type heartbeats struct{ sent, unknown atomic.Int64 }

// startHeartbeats sends heartbeats for the given instances until the test ends.
func (a *mixedCluster) startHeartbeats(services, instances int) *heartbeats {
	b := &heartbeats{}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for i := range services {
		for ip := range instances {
			wg.Go(func() {
				t := time.NewTicker(time.Second)
				defer t.Stop()
				for n := i + ip; ; n++ {
					b.send(a.members, n, fmt.Sprintf("serviceName=DEFAULT_GROUP@@s%d&ip=10.0.0.%d&port=80", i, ip))
					select {
					case <-t.C:
					case <-ctx.Done():
						return
					}
				}
			})
		}
	}
	a.t.Cleanup(func() { cancel(); wg.Wait() })
	return b
}

func (b *heartbeats) send(members []string, n int, instance string) {
	for i := range members {
		resp, err := proctest.Send(members[(n+i)%len(members)], "Nacos-Go-Client:v1.0.0", http.MethodPut, "/nacos/v1/ns/instance/beat?"+instance, "")
		if proctest.OK(resp, err) != nil {
			continue
		}
		b.sent.Add(1)
		if strings.Contains(resp.Body, "20404") {
			b.unknown.Add(1)
		}
		return
	}
}

// A cluster of Java nodes is migrated to Nactor node by node. Clients do not notice.
func TestTakesTheLeadFromJava(t *testing.T) {
	t.Parallel()
	const services, instances = 20, 3
	a := startJavaCluster(t, 3)
	for i := range services {
		for ip := range instances {
			if err := write(a.members[ip], http.MethodPost, fmt.Sprintf("/instance?serviceName=s%d&ip=10.0.0.%d&port=80", i, ip)); err != nil {
				t.Fatal(err)
			}
		}
	}
	first, second := persistentInstance(t), persistentInstance(t)
	proctest.Eventually(t, proctest.Timeout, "a persistent instance is registered", func() error {
		return write(a.members[0], http.MethodPost, first)
	})
	a.raft.Publish(map[string]string{"lasting": "old", "passing": "soon gone"})
	clients := a.startHeartbeats(services, instances)
	all := func(i int) error {
		for s := range services {
			if err := checkHealthy(a.members[i], fmt.Sprint("s", s), instances); err != nil {
				return err
			}
		}
		return checkHealthy(a.members[i], "p", 1)
	}

	for i := range a.members {
		proctest.Eventually(t, proctest.Timeout, "every Java node has everything", func() error { return all(i) })
	}

	a.stopJava(2)
	a.start(2)
	if err := all(2); err != nil {
		t.Errorf("the first node is ready with incomplete data: %v", err)
	}
	if err := write(a.members[2], http.MethodPost, "/instance?serviceName=new&ip=10.0.0.1&port=80"); err != nil {
		t.Error(err)
	}
	proctest.Eventually(t, proctest.Timeout, "an instance registered through Nactor is visible", func() error {
		return errors.Join(checkHealthy(a.members[0], "new", 1), checkHealthy(a.members[2], "new", 1))
	})

	a.stopJava(1)
	a.start(1)
	if err := all(1); err != nil {
		t.Errorf("the second node is ready with incomplete data: %v", err)
	}

	a.raft.Publish(map[string]string{"lasting": "new"})
	proctest.Eventually(t, proctest.Timeout, "the Nactor nodes copy the configs", func() error {
		resp, err := proctest.Send(a.members[2], "", http.MethodGet, "/nacos/v1/core/ops/contents?kind=configurations", "")
		if err == nil && (!strings.Contains(resp.Body, "new") || strings.Contains(resp.Body, "gone")) {
			err = fmt.Errorf("got %v", resp)
		}
		return err
	})
	a.stopJava(0)
	took := proctest.Eventually(t, proctest.Timeout, "the Nactor nodes take over", func() error {
		return write(a.members[2], http.MethodPost, second)
	})
	t.Logf("persistent writes work %v after the last Java node has stopped", took)
	const config = "/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=lasting"
	if resp, err := proctest.Send(a.members[2], "", http.MethodGet, config, ""); err != nil || resp.Body != "new" {
		t.Errorf("the config copied from the Java nodes is %v, %v", resp, err)
	}
	publish := func() (proctest.Response, error) {
		return proctest.Send(a.members[2], "", http.MethodPost, config+"&content=newer", "")
	}
	if resp, err := publish(); err != nil || resp.Code != http.StatusServiceUnavailable || !strings.Contains(resp.Body, "may come back") {
		t.Errorf("publishing a config that the last Java node would lose: %v, %v", resp, err)
	}
	proctest.Eventually(t, proctest.Timeout, "the switch waits for the last node", func() error {
		return a.checkUpgrade(2, a.members[0]+" is in the member list, but no node runs there")
	})
	a.start(0)
	if err := proctest.OK(publish()); err != nil {
		t.Error(err)
	}
	for i := range a.members {
		proctest.Eventually(t, proctest.Timeout, "all instances are listed", func() error {
			return errors.Join(checkHealthy(a.members[i], "new", 1), checkHealthy(a.members[i], "p", 2))
		})
	}
	took = proctest.Eventually(t, proctest.Timeout, "the cluster runs as 2.0", func() error { return a.checkUpgrade(0, `"mode":"v2"`) })
	t.Logf("2.0 serves %v after the last Java node was replaced", took)
	if err := a.checkUpgrade(0, "all 3 members are ready"); err != nil {
		t.Error(err)
	}
	if n := clients.unknown.Load(); n > 0 {
		t.Errorf("of %d heartbeats %d were for unknown instances", clients.sent.Load(), n)
	}

	// Roll back to Java.
	a.nactor[2].Stop(proctest.Timeout)
	a.raft = distrotest.NewRaft()
	a.raft.Publish(map[string]string{"lasting": "old", "passing": "long gone"})
	a.startJava(2)
	proctest.Eventually(t, proctest.Timeout, "the Java node has the ephemeral instances", func() error { return checkHealthy(a.members[2], "s0", instances) })
	proctest.Eventually(t, proctest.Timeout, "the Java node leads", func() error { return a.checkUpgrade(0, `"by":"java"`) })
	if err := a.checkUpgrade(0, `"java":true`); err != nil {
		t.Error(err)
	}
	if got := a.raft.Configs(); len(got) != 1 || got["lasting"] != "newer" {
		t.Errorf("the Java node has the configs %v", got)
	}
	if err := write(a.members[0], http.MethodPost, "/instance?serviceName=late&ip=10.0.0.1&port=80"); err != nil {
		t.Error(err)
	}
	for i := range a.members {
		proctest.Eventually(t, proctest.Timeout, "all nodes list the Java node's instances", func() error {
			return errors.Join(checkHealthy(a.members[i], "late", 1), checkHealthy(a.members[i], "p", 2), checkHealthy(a.members[i], "s0", instances))
		})
	}
}

// checkUpgrade returns an error unless a node reports the given upgrade status.
func (a *mixedCluster) checkUpgrade(i int, what string) error {
	resp, err := proctest.Send(a.members[i], "", http.MethodGet, "/nacos/v1/ns/upgrade/ops/explain", "")
	if err == nil && !strings.Contains(resp.Body, what) {
		err = fmt.Errorf("not %s: %s", what, resp.Body)
	}
	return err
}

func (a *mixedCluster) setLead(i int, by string) error {
	return proctest.OK(proctest.Send(a.members[i], "", http.MethodPut, "/nacos/v1/ns/upgrade/ops/lead?by="+by, ""))
}

// Three Nactor nodes start at once next to the last Java node and form one cluster. Then the last
// Java node stops, and the Nactor leader, which would decide on the change of lead, is killed with kill
// -9.
func TestTakesTheLeadWithoutTheLeader(t *testing.T) {
	t.Parallel()
	const services, instances = 5, 3
	a := startJavaCluster(t, 4)
	java := javanodes.Cluster{Client: &distro.Client{}, Nodes: a.members[:1]}
	proctest.Eventually(t, proctest.Timeout, "a Java node has seen its raft leader", func() bool {
		return a.java[0].PersistentReady() && java.Client.Node(a.members[0]).CheckServing(t.Context()) == nil
	})
	for i := 1; i < 4; i++ { // first, because Java nodes that disagree about owners drop services
		a.stopJava(i)
	}
	proctest.Eventually(t, proctest.Timeout, "the last Java node owns everything", func() error { return java.CheckRing(t.Context()) })
	for i := range services {
		for ip := range instances {
			if err := write(a.members[0], http.MethodPost, fmt.Sprintf("/instance?serviceName=s%d&ip=10.0.0.%d&port=80", i, ip)); err != nil {
				t.Fatal(err)
			}
		}
	}
	proctest.Eventually(t, proctest.Timeout, "the last Java node has everything", func() error { return a.checkAll(0, services, instances) })
	clients := a.startHeartbeats(services, instances)
	for i := 1; i < 4; i++ {
		a.nactor[i] = a.specs[i].Launch(t)
	}
	for _, s := range a.nactor {
		if err := s.Ready(proctest.Timeout); err != nil {
			t.Fatal(err)
		}
	}
	var leader int
	proctest.Eventually(t, proctest.Timeout, "all nodes are in one raft group", func() error {
		for i := range a.nactor {
			resp, err := proctest.Send(a.members[i], "", http.MethodGet, "/nacos/v1/core/cluster/self", "")
			if err := proctest.OK(resp, err); err != nil {
				return err
			}
			var self struct {
				Data struct {
					ExtendInfo struct {
						RaftMetaData struct {
							MetaDataMap map[string]struct {
								Leader          string
								RaftGroupMember []string
							}
						}
					}
				}
			}
			if err := json.Unmarshal([]byte(resp.Body), &self); err != nil {
				return err
			}
			group := self.Data.ExtendInfo.RaftMetaData.MetaDataMap["naming_persistent_service"]
			if len(group.RaftGroupMember) != 3 {
				return fmt.Errorf("%s is in a raft group of %v", a.members[i], group.RaftGroupMember)
			}
			host, _, _ := strings.Cut(group.Leader, ":")
			leader = slices.IndexFunc(a.members, func(m string) bool { return strings.HasPrefix(m, host+":") })
		}
		return nil
	})
	// Separate raft groups can merge and look like one, with logs that differ.
	bootstraps := 0
	for _, s := range a.nactor {
		bootstraps += strings.Count(s.Log("naming-raft.log"), "bootstrapped the raft cluster")
	}
	if bootstraps != 1 {
		t.Fatalf("%d nodes bootstrapped a raft cluster, want 1", bootstraps)
	}

	a.nactor[leader].Kill()
	a.stopJava(0)
	survivor := 1 + leader%3
	took := proctest.Eventually(t, proctest.Timeout, "the others take over", func() error { return a.checkUpgrade(survivor, `"by":"nactor"`) })
	t.Logf("took over %v after the last Java node and the leader had gone", took)
	proctest.Eventually(t, proctest.Timeout, "persistent instances are accepted", func() error {
		return write(a.members[survivor], http.MethodPost, persistentInstance(t))
	})
	if err := a.checkAll(survivor, services, instances); err != nil {
		t.Error(err)
	}
	if err := a.setLead(survivor, "nactor"); err != nil { // the Java node does not come back
		t.Error(err)
	}
	if err := proctest.OK(proctest.Send(a.members[survivor], "", http.MethodPost, "/nacos/v1/cs/configs?group=G&dataId=d&content=c", "")); err != nil {
		t.Error(err)
	}
	a.nactor[leader] = a.nactor[leader].Restart()
	if err := errors.Join(a.checkAll(leader, services, instances), checkHealthy(a.members[leader], "p", 1)); err != nil {
		t.Errorf("the node that was killed is ready with incomplete data: %v", err)
	}
	if n := clients.unknown.Load(); n > 0 {
		t.Errorf("of %d heartbeats %d were for unknown instances", clients.sent.Load(), n)
	}
}

// checkAll returns an error unless node i lists all instances of the services s0, s1, …
func (a *mixedCluster) checkAll(i, services, instances int) error {
	for s := range services {
		if err := checkHealthy(a.members[i], fmt.Sprint("s", s), instances); err != nil {
			return err
		}
	}
	return nil
}

// Clients can log in at any node and all nodes accept their tokens, although the Java nodes use the
// default signing key, which Nactor does not adopt as its own.
func TestTakesTheLeadWithAuth(t *testing.T) {
	t.Parallel()
	key := auth.DecodeSecret(auth.DefaultNacosSecret)
	control, _ := accesstest.Control(t, func(c *access.Config) { c.Secret = func() (auth.Secret, error) { return key, nil } })
	a := startJavaClusterWithAuth(t, 2, &distrotest.Auth{Control: control, IdentityKey: "Who-Am-I", IdentityValue: "one of you"})
	for i := range a.specs {
		for _, set := range []string{
			"enabled=true", "server.identity.key=Who-Am-I", "server.identity.value=one of you",
			"default.token.secret.key=" + auth.DefaultNacosSecret, "plugin.nacos.token.secret.key=Kx7Qm2ZtR9vLp4WcJ8nBf3HsYd6GaUe1TiOrVwXqNyM",
		} {
			a.specs[i].Args = append(a.specs[i].Args, "--set", "nacos.core.auth."+set)
		}
		a.specs[i].Args = append(a.specs[i].Args, "--set", proctest.ClusterKey)
	}
	var tokens []string // tokens from every phase must stay valid
	check := func(when string) {
		t.Helper()
		for i := range a.members {
			token, err := login(a.members[i], accesstest.Writer)
			if err != nil {
				t.Fatalf("%s: %v", when, err)
			}
			tokens = append(tokens, token)
		}
		for n, token := range tokens {
			for i := range a.members {
				service := fmt.Sprintf("s%d&accessToken=%s", n, token)
				if err := write(a.members[i], http.MethodPost, "/instance?ip=10.0.0.1&port=80&serviceName="+service); err != nil {
					t.Errorf("%s: node %d rejects token %d: %v", when, i, n, err)
				}
			}
		}
		if write(a.members[1], http.MethodPost, "/instance?ip=10.0.0.1&port=80&serviceName=s") == nil {
			t.Errorf("%s: a request without a token was accepted", when)
		}
	}
	proctest.Eventually(t, proctest.Timeout, "the Java nodes trust each other", func() bool { return a.java[0].PersistentReady() && a.java[1].PersistentReady() })
	check("among Java nodes")
	a.stopJava(1)
	a.start(1)
	check("with one Nactor node")
	a.stopJava(0)
	a.start(0)
	proctest.Eventually(t, proctest.Timeout, "Nactor leads", func() error { return a.checkUpgrade(0, `"by":"nactor"`) })
	check("without Java nodes")
}

// login returns a user's token.
func login(addr, user string) (string, error) {
	resp, err := proctest.Send(addr, "", http.MethodPost, "/nacos/v1/auth/users/login", url.Values{"username": {user}, "password": {accesstest.Password}}.Encode())
	if err := proctest.OK(resp, err); err != nil {
		return "", err
	}
	var session struct{ AccessToken string }
	err = json.Unmarshal([]byte(resp.Body), &session)
	return session.AccessToken, err
}
