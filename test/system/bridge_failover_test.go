//go:build ci || full

package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"testing"
	"time"

	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
)

// The node that leads the bridge is killed. Clients of both sides are unaffected.
func TestBridgeLeaderFailover(t *testing.T) {
	t.Parallel()
	nodes := proctest.StartCluster(t, 3)
	s := &bridgeTest{t, newClient(t, nodes[0].Addr), nacostest.Start(t, "2.5.1")}
	const conflict = "changed on both sides: public/g/a: the remote change wins"
	s.publish("a", "ours")
	s.remote.PutConfig("a", "theirs")
	s.registerRemote(1)
	s.registerLocal(2)
	s.start("--force")
	s.awaitListed(1, 2)
	end := s.watchRegistered(2)
	s.start("--namespaces", "public")
	time.Sleep(2 * nacostest.Lag)
	end()
	out, err := nactor(t, "bridge", "status", "--server", nodes[0].Addr, "--json")
	if err != nil {
		t.Fatal(out)
	}
	t.Log(out)
	for _, n := range nodes {
		var status struct{ Data struct{ Leader string } }
		if err := json.Unmarshal([]byte(newClient(t, n.Addr).must("GET", "/nacos/v1/core/ops/bridge", nil)), &status); err != nil {
			t.Fatal(err)
		}
		if status.Data.Leader != "" {
			continue
		}
		for _, other := range nodes {
			if other != n {
				s.local = newClient(t, other.Addr)
			}
		}
		kept := url.Values{"serviceName": {"kept"}, "ip": {app(7).IP}, "port": {"80"}, "ephemeral": {"false"}}
		awaitRemote := func(want bool) {
			proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("the persistent instance to be registered remotely: %v", want), func() error {
				if s.remote.Registered(nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kept"}, app(7).IP) != want {
					return errors.New("not yet")
				}
				return nil
			})
		}
		s.local.must("POST", "/nacos/v1/ns/instance", kept)
		awaitRemote(true)
		s.awaitStatus(conflict)
		ends := []func(){s.watchListed(1, always, always), s.watchListed(2, always, always)}
		n.Kill()
		time.Sleep(6 * time.Second) // the others time out the node and its connections
		for _, end := range ends {
			end()
		}
		s.registerRemote(3)
		s.awaitListed(1, 2, 3)
		s.local.must("DELETE", "/nacos/v1/ns/instance", kept) // the new leader knows that the bridge registered it remotely
		awaitRemote(false)
		s.awaitStatus(conflict)
		return
	}
	t.Error("no node leads the bridge")
}

// When one server of the remote Nacos cluster dies, the bridge fails over to another.
func TestBridgeUsesAnotherServer(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.4.2", "2.5.1"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			s := &bridgeTest{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, version)}
			next := &bridgeTest{t, s.local, nacostest.Start(t, version)}
			s.registerRemote(1)
			s.registerLocal(2)
			if out, err := nactor(t, "bridge", "start", "--to", s.remote.Addr+", "+next.remote.Addr, "--server", s.local.addr); err != nil {
				t.Fatal(out)
			}
			s.awaitListed(1, 2)
			end := s.watchListed(1, always, never)
			s.remote.Stop()
			next.registerRemote(1) // its clients fail over too
			next.awaitListed(1, 2)
			end()
		})
	}
}
