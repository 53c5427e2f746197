package system

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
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
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/distrotest"
	"nactor/test/proctest"
)

// mixedCluster is a cluster of Nactor nodes and simulated Java nodes.
type mixedCluster struct {
	t       testing.TB
	specs   []proctest.Spec
	members []string
	raft    *distrotest.Raft
	login   *distrotest.Auth
	java    map[int]*distrotest.Node
	ours    map[int]*proctest.Server
}

// real is as fast as Nacos where clients would notice, and faster between nodes.
var real = func() distrotest.Timing {
	t := distrotest.Fast
	t.Unhealthy, t.Delete = 15*time.Second, 30*time.Second
	return t
}()

func amongJava(t testing.TB, n int) *mixedCluster { return amongJavaWith(t, n, nil) }

func amongJavaWith(t testing.TB, n int, login *distrotest.Auth) *mixedCluster {
	proctest.Binary(t) // to build it takes long
	a := &mixedCluster{t: t, specs: proctest.Cluster(t, n), raft: distrotest.NewRaft(), login: login, java: map[int]*distrotest.Node{}, ours: map[int]*proctest.Server{}}
	for _, s := range a.specs {
		a.members = append(a.members, s.Addr)
	}
	for i := range n {
		a.startJava(i)
	}
	proctest.Eventually(t, proctest.Timeout, "the Java nodes know each other", func() bool {
		for _, node := range a.java {
			if slices.ContainsFunc(node.Members(), func(m distro.Member) bool { return m.State != distro.StateUp }) {
				return false
			}
		}
		return true
	})
	return a
}

func (a *mixedCluster) startJava(i int) {
	a.java[i] = distrotest.Start(a.t, a.members[i], a.members, distrotest.Options{Raft: a.raft, Timing: real, Auth: a.login})
}

// stopJava stops a Java node. The others learn first that all instances are alive, as by nactor upgrade
// replace: they delete those of which they have not heard for 30 s.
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

// start starts a node of ours and waits until it is ready.
func (a *mixedCluster) start(i int) *proctest.Server {
	a.t.Helper()
	s := a.specs[i].Launch(a.t)
	a.ours[i] = s
	if err := s.Ready(proctest.Timeout); err != nil {
		a.t.Fatal(err)
	}
	return s
}

func write(addr, method, target string) error {
	return proctest.OK(proctest.Send(addr, "Nacos-Go-Client:v1.0.0", method, "/nacos/v1/ns"+target, ""))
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

// beating are clients that send heartbeats to any node that answers. For a moment there may be none: the
// Java nodes go on to send heartbeats to one that has stopped.
type beating struct{ sent, unknown atomic.Int64 }

// beat begins with the heartbeats of some instances, which end with the test.
func (a *mixedCluster) beat(services, instances int) *beating {
	b := &beating{}
	ctx, end := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for i := range services {
		for ip := range instances {
			wg.Go(func() {
				t := time.NewTicker(time.Second)
				defer t.Stop()
				for n := i + ip; ; n++ {
					b.one(a.members, n, fmt.Sprintf("serviceName=DEFAULT_GROUP@@s%d&ip=10.0.0.%d&port=80", i, ip))
					select {
					case <-t.C:
					case <-ctx.Done():
						return
					}
				}
			})
		}
	}
	a.t.Cleanup(func() { end(); wg.Wait() })
	return b
}

func (b *beating) one(members []string, n int, instance string) {
	for i := range members {
		answer, err := proctest.Send(members[(n+i)%len(members)], "Nacos-Go-Client:v1.0.0", http.MethodPut, "/nacos/v1/ns/instance/beat?"+instance, "")
		if proctest.OK(answer, err) != nil {
			continue
		}
		b.sent.Add(1)
		if strings.Contains(answer.Body, "20404") {
			b.unknown.Add(1)
		}
		return
	}
}

// A cluster of Java nodes becomes one of ours, node by node. Clients do not notice.
func TestTakesOverFromJava(t *testing.T) {
	t.Parallel()
	const services, instances = 20, 3
	a := amongJava(t, 3)
	for i := range services {
		for ip := range instances {
			if err := write(a.members[ip], http.MethodPost, fmt.Sprintf("/instance?serviceName=s%d&ip=10.0.0.%d&port=80", i, ip)); err != nil {
				t.Fatal(err)
			}
		}
	}
	proctest.Eventually(t, proctest.Timeout, "a persistent instance is registered", func() error {
		return write(a.members[0], http.MethodPost, "/instance?serviceName=p&ip=10.0.0.1&port=80&ephemeral=false")
	})
	a.raft.Publish(map[string]string{"lasting": "old", "passing": "soon gone"})
	clients := a.beat(services, instances)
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
		t.Errorf("the first node is ready without everything: %v", err)
	}
	if err := write(a.members[2], http.MethodPost, "/instance?serviceName=new&ip=10.0.0.1&port=80"); err != nil {
		t.Error(err)
	}
	proctest.Eventually(t, proctest.Timeout, "what was written through ours is shown", func() error {
		return errors.Join(checkHealthy(a.members[0], "new", 1), checkHealthy(a.members[2], "new", 1))
	})

	a.stopJava(1)
	a.start(1)
	if err := all(1); err != nil {
		t.Errorf("the second node is ready without everything: %v", err)
	}

	a.raft.Publish(map[string]string{"lasting": "new"})
	proctest.Eventually(t, proctest.Timeout, "ours copy the configurations", func() error {
		answer, err := proctest.Send(a.members[2], "", http.MethodGet, "/nacos/v1/core/ops/contents?kind=configurations", "")
		if err == nil && (!strings.Contains(answer.Body, "new") || strings.Contains(answer.Body, "gone")) {
			err = fmt.Errorf("here are %v", answer)
		}
		return err
	})
	a.stopJava(0)
	took := proctest.Eventually(t, proctest.Timeout, "ours take over", func() error {
		return write(a.members[2], http.MethodPost, "/instance?serviceName=p&ip=10.0.0.2&port=80&ephemeral=false")
	})
	t.Logf("persistent writes work %v after the last Java node has stopped", took)
	const config = "/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=lasting"
	if answer, err := proctest.Send(a.members[2], "", http.MethodGet, config, ""); err != nil || answer.Body != "new" {
		t.Errorf("the configuration of the Java nodes is %v, %v", answer, err)
	}
	publish := func() (proctest.Response, error) {
		return proctest.Send(a.members[2], "", http.MethodPost, config+"&content=newer", "")
	}
	if answer, err := publish(); err != nil || answer.Code != http.StatusServiceUnavailable || !strings.Contains(answer.Body, "may come back") {
		t.Errorf("a configuration that the last Java node would lose: %v, %v", answer, err)
	}
	a.start(0)
	if err := proctest.OK(publish()); err != nil {
		t.Error(err)
	}
	for i := range a.members {
		proctest.Eventually(t, proctest.Timeout, "all is there", func() error {
			return errors.Join(checkHealthy(a.members[i], "new", 1), checkHealthy(a.members[i], "p", 2))
		})
	}
	took = proctest.Eventually(t, proctest.Timeout, "the cluster runs as 2.0", func() error { return a.checkUpgrade(0, `"mode":"v2"`) })
	t.Logf("2.0 serves %v after the last Java node was replaced", took)
	if n := clients.unknown.Load(); n > 0 {
		t.Errorf("of %d heartbeats %d were for nobody that is known", clients.sent.Load(), n)
	}

	// And back.
	a.ours[2].Stop(proctest.Timeout)
	a.raft = distrotest.NewRaft()
	a.startJava(2)
	proctest.Eventually(t, proctest.Timeout, "the Java node has the ephemeral instances", func() error { return checkHealthy(a.members[2], "s0", instances) })
	lead := func() error { return a.lead(0, "java") }
	proctest.Eventually(t, proctest.Timeout, "the cluster goes back to 1.X for the Java node", func() error { return a.checkUpgrade(0, `"mode":"v1"`) })
	for range 10 {
		if err := lead(); err == nil {
			t.Fatal("the Java node leads without the persistent instances and configurations")
		}
	}
	a.raft.Publish(map[string]string{"lasting": "newer"})
	for _, m := range a.members { // a Java node waits for the versions of all
		if _, err := (&distro.Client{}).Node(a.members[2]).Report(t.Context(), m); err != nil {
			t.Error(err)
		}
	}
	for ip := range 2 {
		proctest.Eventually(t, proctest.Timeout, "the Java node takes persistent instances", func() error {
			return write(a.members[2], http.MethodPost, fmt.Sprintf("/instance?serviceName=p&ip=10.0.0.%d&port=80&ephemeral=false", ip+1))
		})
	}
	proctest.Eventually(t, proctest.Timeout, "the Java node leads", lead)
	if err := write(a.members[0], http.MethodPost, "/instance?serviceName=late&ip=10.0.0.1&port=80"); err != nil {
		t.Error(err)
	}
	for i := range a.members {
		proctest.Eventually(t, proctest.Timeout, "the Java node decides", func() error {
			return errors.Join(checkHealthy(a.members[i], "late", 1), checkHealthy(a.members[i], "p", 2), checkHealthy(a.members[i], "s0", instances))
		})
	}
}

// checkUpgrade returns an error unless a node reports the given upgrade status.
func (a *mixedCluster) checkUpgrade(i int, what string) error {
	answer, err := proctest.Send(a.members[i], "", http.MethodGet, "/nacos/v1/ns/upgrade/ops/explain", "")
	if err == nil && !strings.Contains(answer.Body, what) {
		err = fmt.Errorf("not %s: %s", what, answer.Body)
	}
	return err
}

func (a *mixedCluster) lead(i int, by string) error {
	return proctest.OK(proctest.Send(a.members[i], "", http.MethodPut, "/nacos/v1/ns/upgrade/ops/lead?by="+by, ""))
}

// Three nodes of ours start at once beside the last Java node, and make one cluster. Then the last Java
// node goes, and with it, by kill -9, the node of ours that would have to decide.
func TestTakesOverWithoutTheLeader(t *testing.T) {
	t.Parallel()
	const services, instances = 5, 3
	a := amongJava(t, 4)
	for i := range services {
		for ip := range instances {
			if err := write(a.members[0], http.MethodPost, fmt.Sprintf("/instance?serviceName=s%d&ip=10.0.0.%d&port=80", i, ip)); err != nil {
				t.Fatal(err)
			}
		}
	}
	proctest.Eventually(t, proctest.Timeout, "the last Java node has everything", func() error { return a.all(0, services, instances) })
	clients := a.beat(services, instances)
	for i := 1; i < 4; i++ {
		a.stopJava(i)
	}
	for i := 1; i < 4; i++ {
		a.ours[i] = a.specs[i].Launch(t)
	}
	for _, s := range a.ours {
		if err := s.Ready(proctest.Timeout); err != nil {
			t.Fatal(err)
		}
	}
	var leader int
	proctest.Eventually(t, proctest.Timeout, "all are in one store", func() error {
		for i := range a.ours {
			answer, err := proctest.Send(a.members[i], "", http.MethodGet, "/nacos/v1/core/cluster/self", "")
			if err := proctest.OK(answer, err); err != nil {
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
			if err := json.Unmarshal([]byte(answer.Body), &self); err != nil {
				return err
			}
			group := self.Data.ExtendInfo.RaftMetaData.MetaDataMap["naming_persistent_service"]
			if len(group.RaftGroupMember) != 3 {
				return fmt.Errorf("%s is in a store of %v", a.members[i], group.RaftGroupMember)
			}
			host, _, _ := strings.Cut(group.Leader, ":")
			leader = slices.IndexFunc(a.members, func(m string) bool { return strings.HasPrefix(m, host+":") })
		}
		return nil
	})

	a.ours[leader].Kill()
	a.stopJava(0)
	left := 1 + leader%3
	took := proctest.Eventually(t, proctest.Timeout, "the others take over", func() error { return a.checkUpgrade(left, `"by":"nactor"`) })
	t.Logf("took over %v after the last Java node and the leader had gone", took)
	proctest.Eventually(t, proctest.Timeout, "persistent instances are taken", func() error {
		return write(a.members[left], http.MethodPost, "/instance?serviceName=p&ip=10.0.0.1&port=80&ephemeral=false")
	})
	if err := a.all(left, services, instances); err != nil {
		t.Error(err)
	}
	if err := a.lead(left, "nactor"); err != nil { // the Java node does not come back
		t.Error(err)
	}
	if err := proctest.OK(proctest.Send(a.members[left], "", http.MethodPost, "/nacos/v1/cs/configs?group=G&dataId=d&content=c", "")); err != nil {
		t.Error(err)
	}
	a.ours[leader] = a.ours[leader].Restart()
	if err := errors.Join(a.all(leader, services, instances), checkHealthy(a.members[leader], "p", 1)); err != nil {
		t.Errorf("the node that was killed is ready without everything: %v", err)
	}
	if n := clients.unknown.Load(); n > 0 {
		t.Errorf("of %d heartbeats %d were for nobody that is known", clients.sent.Load(), n)
	}
}

// all is an error unless a node lists all instances of the services s0, s1, …
func (a *mixedCluster) all(i, services, instances int) error {
	for s := range services {
		if err := checkHealthy(a.members[i], fmt.Sprint("s", s), instances); err != nil {
			return err
		}
	}
	return nil
}

// Clients can log in at any node and all nodes accept their tokens, although the Java nodes use the
// default signing key, which Nactor does not adopt as its own.
func TestTakesOverWithAuth(t *testing.T) {
	t.Parallel()
	key := auth.DecodeSecret(auth.DefaultNacosSecret)
	control, _ := accesstest.Control(t, func(c *access.Config) { c.Secret = func() (auth.Secret, error) { return key, nil } })
	a := amongJavaWith(t, 2, &distrotest.Auth{Control: control, IdentityKey: "Who-Am-I", IdentityValue: "one of you"})
	for i := range a.specs {
		for _, set := range []string{
			"enabled=true", "server.identity.key=Who-Am-I", "server.identity.value=one of you",
			"default.token.secret.key=" + auth.DefaultNacosSecret, "plugin.nacos.token.secret.key=Kx7Qm2ZtR9vLp4WcJ8nBf3HsYd6GaUe1TiOrVwXqNyM",
		} {
			a.specs[i].Args = append(a.specs[i].Args, "--set", "nacos.core.auth."+set)
		}
	}
	var tokens []string // those of each moment are good until the end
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
					t.Errorf("%s: node %d refuses token %d: %v", when, i, n, err)
				}
			}
		}
		if write(a.members[1], http.MethodPost, "/instance?ip=10.0.0.1&port=80&serviceName=s") == nil {
			t.Errorf("%s: nobody has to sign in", when)
		}
	}
	proctest.Eventually(t, proctest.Timeout, "the Java nodes trust each other", func() bool { return a.java[0].PersistentReady() && a.java[1].PersistentReady() })
	check("among Java nodes")
	a.stopJava(1)
	a.start(1)
	check("with one of ours")
	a.stopJava(0)
	a.start(0)
	proctest.Eventually(t, proctest.Timeout, "ours lead", func() error { return a.checkUpgrade(0, `"by":"nactor"`) })
	check("without Java nodes")
}

// login returns a user's token.
func login(addr, user string) (string, error) {
	answer, err := proctest.Send(addr, "", http.MethodPost, "/nacos/v1/auth/users/login", url.Values{"username": {user}, "password": {accesstest.Password}}.Encode())
	if err := proctest.OK(answer, err); err != nil {
		return "", err
	}
	var session struct{ AccessToken string }
	err = json.Unmarshal([]byte(answer.Body), &session)
	return session.AccessToken, err
}
