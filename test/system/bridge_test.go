//go:build ci || full

package system

import (
	"fmt"
	"net"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// bridgeTest is a local Nactor server or cluster and a remote Nacos, connected by a bridge.
type bridgeTest struct {
	*testing.T
	local  *client
	remote *nacostest.Nacos
}

var bridged = nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}

// longTimeouts is metadata that keeps instances alive, since these tests send no heartbeats.
var longTimeouts = map[string]string{"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000"}

// app returns the instance of the application at 127.0.1.i.
func app(i int) nacostest.Instance {
	return nacostest.Instance{IP: fmt.Sprint("127.0.1.", i), Port: 80, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true, Cluster: "DEFAULT", Metadata: longTimeouts}
}

func (s *bridgeTest) registerRemote(i int)   { s.remote.Register(fmt.Sprint("app", i), bridged, app(i)) }
func (s *bridgeTest) deregisterRemote(i int) { s.remote.Register(fmt.Sprint("app", i), bridged) }

func (s *bridgeTest) registerLocal(i int) {
	s.local.must("POST", "/nacos/v1/ns/instance", url.Values{"serviceName": {"s"}, "ip": {app(i).IP}, "port": {"80"}, "metadata": {"preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000"}})
}

func (s *bridgeTest) deregisterLocal(i int) {
	s.local.must("DELETE", "/nacos/v1/ns/instance", url.Values{"serviceName": {"s"}, "ip": {app(i).IP}, "port": {"80"}})
}

func (s *bridgeTest) listLocal() string {
	var out []string
	for _, h := range s.local.list("s") {
		one := fmt.Sprint(h.IP, ":", h.Port)
		if !h.Healthy {
			one += "-"
		}
		out = append(out, one)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// awaitListed waits until both sides list exactly the given applications.
func (s *bridgeTest) awaitListed(applications ...int) {
	s.Helper()
	var want []string
	for _, i := range applications {
		want = append(want, fmt.Sprint(app(i).IP, ":80"))
	}
	all := strings.Join(want, " ")
	proctest.Eventually(s, proctest.Timeout, "both sides to list "+all, func() error {
		if local, remote := s.listLocal(), s.remote.Listed(bridged); local != all || remote != all {
			return fmt.Errorf("local %q, remote %q", local, remote)
		}
		return nil
	})
}

// watchListed checks, until end is called, that application i is listed exactly once on each side
// whose predicate returns true.
func (s *bridgeTest) watchListed(i int, local, remote func() bool) (end func()) {
	want := app(i).IP + ":80"
	_, _, line, _ := runtime.Caller(1)
	return watch(func() bool {
		if local() {
			if list := s.listLocal(); strings.Count(list, want) != 1 {
				s.Errorf("line %d: %s is not listed exactly once locally: %q", line, want, list)
				return false
			}
		}
		if list := s.remote.Listed(bridged); remote() && strings.Count(list, want) != 1 {
			s.Errorf("line %d: %s is not listed exactly once remotely: %q", line, want, list)
			return false
		}
		return true
	})
}

// awaitTakeover calls deregister, and waits for the bridge to register the address on the remote.
// Lists are frozen meanwhile, so it must do that before they show the gap, however slow the machine.
func (s *bridgeTest) awaitTakeover(service nacostest.Service, ip string, deregister func()) {
	s.Helper()
	defer s.remote.FreezeLists()()
	deregister()
	proctest.Eventually(s, proctest.Timeout, "the bridge to take over "+ip, func() bool { return s.remote.Registered(service, ip) })
}

// watchRegistered checks, until end is called, that application i stays registered remotely.
func (s *bridgeTest) watchRegistered(i int) (end func()) {
	return watch(func() bool {
		ok := s.remote.Registered(bridged, app(i).IP)
		if !ok {
			s.Errorf("%s was briefly not registered remotely", app(i).IP)
		}
		return ok
	})
}

// watch polls check until it returns false or end is called.
func watch(check func() bool) (end func()) {
	quit, wg := make(chan struct{}), sync.WaitGroup{}
	wg.Go(func() {
		for check() {
			select {
			case <-time.After(2 * time.Millisecond):
			case <-quit:
				return
			}
		}
	})
	return func() { close(quit); wg.Wait() }
}

func always() bool { return true }
func never() bool  { return false }

func (s *bridgeTest) start(more ...string) {
	s.Helper()
	if out, err := nactor(s.T, append([]string{"bridge", "start", "--to", "http://" + s.remote.Addr, "--server", s.local.addr}, more...)...); err != nil {
		s.Fatal(out)
	}
}

// A 1.x client that has moved to the remote would be pushed the lists that the stop empties.
func TestBridgeStopOutlastsUDPSubscriptions(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	s := &bridgeTest{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
	s.registerRemote(1)
	s.start()
	s.awaitListed(1)
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	port := fmt.Sprint(socket.LocalAddr().(*net.UDPAddr).Port)
	s.local.doAs("Nacos-Java-Client:v1.4.2", "GET", "/nacos/v1/ns/instance/list", url.Values{"serviceName": {"s"}, "udpPort": {port}, "clientIP": {"127.0.0.1"}})
	subscribed := func() bool {
		return strings.Contains(s.local.must("GET", "/nacos/v1/ns/service/subscribers", url.Values{"serviceName": {"s"}}), port)
	}
	if !subscribed() {
		t.Fatal("the client has not subscribed")
	}
	if out, err := nactor(t, "bridge", "stop", "--force", "--server", s.local.addr); err != nil || subscribed() {
		t.Errorf("the bridge has stopped under a subscriber, or not at all: %s", out)
	}
}

// Applications move from one server to the other and back, and are always listed by both.
func TestBridge(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.4.2", "2.0.3", "2.5.1", "3.0.3", "3.2.0"} {
		t.Run(version, func(t *testing.T) {
			if version == "3.0.3" {
				tier.Full(t)
			}
			t.Parallel()
			server := proctest.Start(t, t.TempDir())
			s := &bridgeTest{t, newClient(t, server.Addr), nacostest.Start(t, version)}
			s.registerRemote(1)
			s.registerLocal(2)
			s.remote.PutConfig("old", "a: 1")
			s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"new"}, "group": {"g"}, "content": {"b: 1"}, "desc": {"ours"}})
			proctest.Eventually(t, proctest.Timeout, "the old server to list its application", func() bool { return s.remote.Listed(bridged) != "" })
			out, err := nactor(t, "bridge", "start", "--to", s.remote.Addr, "--server", s.local.addr, "--preview")
			if err != nil || !strings.Contains(out, "mirrored to this server\n  public@@DEFAULT_GROUP@@s: 1\n") || !strings.Contains(out, "copied to this server\n  public/g/old\n") || s.remote.Config("new") != nil {
				t.Errorf("%v %s", err, out)
			}
			s.start()
			s.awaitListed(1, 2)

			end := s.watchListed(1, always, always)
			s.registerLocal(1)
			s.awaitTakeover(bridged, app(1).IP, func() { s.deregisterRemote(1) })
			s.registerRemote(9) // once this has come and gone, the bridge has seen the above
			s.awaitListed(1, 2, 9)
			s.deregisterRemote(9)
			s.awaitListed(1, 2)
			s.registerRemote(1)
			s.deregisterLocal(1)
			time.Sleep(2 * nacostest.Lag)
			end()
			out, err = nactor(t, "bridge", "status", "--server", s.local.addr)
			if err != nil || !strings.Contains(out, "1 only on the remote server\n  public@@DEFAULT_GROUP@@s") {
				t.Errorf("%v %s", err, out)
			}

			s.testPersistent()
			s.testConfigs()

			s.registerLocal(3)
			s.awaitListed(1, 2, 3)
			s.deregisterRemote(1)
			s.deregisterLocal(3)
			s.awaitListed(2)
			s.registerRemote(1)
			s.awaitListed(1, 2)

			// The local server restarts; migrated instances stay listed remotely.
			end = s.watchListed(2, never, always)
			if code := server.Stop(proctest.Timeout); code != 0 {
				t.Error("exit code", code)
			}
			server.Restart()
			time.Sleep(2 * nacostest.Lag)
			end()
			s.awaitListed(1, 2)

			// Change the bridge's settings.
			end = s.watchRegistered(2)
			s.start("--namespaces", "public")
			time.Sleep(2 * nacostest.Lag)
			end()
			s.awaitListed(1, 2)

			// Nacos restarts and loses its instances. Meanwhile a config changes on both sides.
			s.remote.PutConfig("contested", "1")
			s.awaitConfig("contested", "1")
			end = s.watchListed(1, always, never)
			s.remote.Stop()
			s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"contested"}, "group": {"g"}, "content": {"earlier"}})
			s.remote.PutConfig("contested", "later")
			s.remote.Restart()
			proctest.Eventually(t, proctest.Timeout, "the mirrored instances to be restored", func() bool {
				return s.remote.Listed(bridged) == "127.0.1.2:80"
			})
			s.registerRemote(1)
			s.awaitListed(1, 2)
			end()
			s.awaitConfig("contested", "later")

			// Stop the bridge right after it has registered an instance remotely, before remote
			// lists show it.
			kept := nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kept"}
			s.local.must("POST", "/nacos/v1/ns/instance", url.Values{"serviceName": {"kept"}, "ip": {app(8).IP}, "port": {"80"}, "ephemeral": {"false"}})
			proctest.Eventually(t, proctest.Timeout, "the mirrored instance to be registered", func() bool { return s.remote.Registered(kept, app(8).IP) })
			if out, err := nactor(t, "bridge", "stop", "--force", "--server", s.local.addr); err != nil {
				t.Error(out)
			}
			proctest.Eventually(t, proctest.Timeout, "each side to list only its own instances", func() bool {
				return s.listLocal() == "127.0.1.2:80" && s.remote.Listed(bridged) == "127.0.1.1:80" && s.remote.Listed(kept) == "" && len(s.local.list("kept")) == 2
			})

			// Start the bridge again. It copies what was changed or lost in the meantime.
			s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"many0"}, "group": {"g"}, "content": {"a: 2"}})
			s.remote.RemoveConfig("many1", true)
			s.start()
			s.awaitConfig("many0", "a: 2")
			s.awaitConfig("many1", "a: 1")
		})
	}
}

// A migrated application stops after the bridge has stopped syncing its service. No mirrored
// instance replaces it.
func TestBridgeLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*bridgeTest){
		"ended": func(s *bridgeTest) {
			s.local.must("DELETE", "/nacos/v1/core/ops/bridge", url.Values{"force": {"true"}})
		},
		"other services": func(s *bridgeTest) { s.start("--services", "other") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &bridgeTest{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
			s.registerRemote(1)
			s.registerRemote(2)
			s.start()
			s.awaitListed(1, 2)
			s.registerLocal(1)
			end(s)
			proctest.Eventually(t, proctest.Timeout, "only the migrated instance to be listed", func() bool { return s.listLocal() == "127.0.1.1:80" })
			s.deregisterLocal(1)
			proctest.Eventually(t, proctest.Timeout, "nothing to be listed", func() bool { return s.listLocal() == "" })
		})
	}
}

// A bridge that points at its own server leaves no permanent duplicates.
func TestBridgeToItself(t *testing.T) {
	t.Parallel()
	addr := proctest.Start(t, t.TempDir()).Addr
	if out, err := nactor(t, "bridge", "start", "--to", addr, "--server", addr); err != nil {
		t.Fatal(out)
	}
	proctest.Eventually(t, proctest.Timeout, "the status to report the loop", func() bool {
		out, err := nactor(t, "bridge", "status", "--server", addr)
		return err == nil && strings.Contains(out, "points to itself")
	})
}
