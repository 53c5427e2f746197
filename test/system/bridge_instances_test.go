//go:build ci || full

package system

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// testPersistent registers and deregisters a persistent instance on both sides, in every order.
// Each server checks health on its own.
func (s *bridgeTest) testPersistent() {
	s.Helper()
	service := nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kept"}
	in := app(7)
	in.Ephemeral = false
	local := func(method string) {
		s.local.must(method, "/nacos/v1/ns/instance", url.Values{"serviceName": {"kept"}, "ip": {in.IP}, "port": {"80"}, "ephemeral": {"false"}, "metadata": {"a=b"}})
	}
	both := func(want int) {
		s.Helper()
		proctest.Eventually(s, proctest.Timeout, fmt.Sprintf("both sides to list it %d times", want), func() error {
			if list, remote := s.local.list("kept"), s.remote.Listed(service); len(list) != want || strings.Count(remote, in.IP) != want {
				return fmt.Errorf("local %v, remote %q", list, remote)
			}
			return nil
		})
	}
	local("POST")
	both(1)
	if mirrored := s.remote.Persistent(service, in); mirrored == nil || mirrored.Metadata["a"] != "b" {
		s.Errorf("the mirrored instance is %+v", mirrored)
	}
	marker := in // once it has come and gone, the bridge has seen its copy too
	marker.IP = app(9).IP
	awaitLocal := func(want int) {
		proctest.Eventually(s, proctest.Timeout, fmt.Sprint(want, " local instances"), func() bool { return len(s.local.list("kept")) == want })
	}
	s.remote.RegisterPersistent(service, marker)
	awaitLocal(2)
	s.remote.DeregisterPersistent(service, marker)
	awaitLocal(1)
	end := watch(func() bool {
		if list := s.local.list("kept"); len(list) != 1 {
			s.Errorf("a persistent instance is listed %d times locally", len(list))
			return false
		}
		return true
	})
	s.remote.RegisterPersistent(service, in)
	local("DELETE")
	time.Sleep(4 * nacostest.Lag) // long enough for an error to show
	both(1)
	local("POST")
	endRemoteWatch := watch(func() bool { // Nacos 2.2 and later report a deregistration soon enough
		list := s.remote.Listed(service)
		if s.remote.Version != "2.0.3" && strings.Count(list, in.IP) != 1 {
			s.Errorf("a migrated persistent instance is not listed exactly once remotely: %q", list)
			return false
		}
		return true
	})
	if deregister := func() { s.remote.DeregisterPersistent(service, in) }; s.remote.Version == "2.0.3" {
		deregister()
	} else {
		s.awaitTakeover(service, in.IP, deregister)
	}
	time.Sleep(4 * nacostest.Lag) // long enough for an error to show
	endRemoteWatch()
	both(1)
	end()
	local("DELETE")
	both(0)
	s.remote.RegisterPersistent(service, in)
	both(1)
	s.remote.DeregisterPersistent(service, in)
	both(0)
	local("POST")
	both(1)
}

// The remote side rejects a persistent instance because its service has ephemeral ones. The bridge
// reports that as long as the instance is registered.
func TestBridgeReportsRejectedPersistentInstance(t *testing.T) {
	t.Parallel()
	s := &bridgeTest{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
	s.registerRemote(1)
	s.start()
	s.awaitListed(1)
	awaitProblem := func(want bool) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, fmt.Sprint("the status to report a problem: ", want), func() bool {
			out, err := nactor(t, "bridge", "status", "--server", s.local.addr)
			return err == nil && strings.Contains(out, "cannot register a persistent instance of service public@@DEFAULT_GROUP@@s") == want
		})
	}
	in := url.Values{"serviceName": {"s"}, "ip": {app(2).IP}, "port": {"80"}, "ephemeral": {"false"}}
	s.local.must("POST", "/nacos/v1/ns/instance", in)
	awaitProblem(true)
	s.local.must("DELETE", "/nacos/v1/ns/instance", in)
	awaitProblem(false)
}

// An operator takes instances offline and online in either console, wherever their applications are.
func TestBridgeOfflineInstances(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.4.2", "2.5.1", "3.2.0"} {
		t.Run(version, func(t *testing.T) {
			if version != "2.5.1" {
				tier.Full(t)
			}
			t.Parallel()
			s, _ := newBridgeTest(t, version)
			remote := func(i int, weight float64, enabled bool) {
				in := app(i)
				in.Weight, in.Enabled = weight, enabled
				s.remote.UpdateInstance(bridged, in)
			}
			local := func(i int, enabled string) {
				s.local.must("PUT", "/nacos/v1/ns/instance", params("", "serviceName", "s", "ip", app(i).IP, "port", "80", "enabled", enabled))
			}
			// The status names a weight that differs only after the bridge has compared everything.
			weight := 1.0
			awaitCompared := func(listed ...int) {
				t.Helper()
				s.awaitListed(listed...)
				weight++
				remote(3, weight, true)
				s.awaitStatus(fmt.Sprintf(`%s:80: weight is "1" here and "%g" on the remote server`, app(3).IP, weight))
			}
			s.registerRemote(1)
			s.registerLocal(2)
			s.registerLocal(3)
			s.start()
			s.awaitListed(1, 2, 3)

			local(1, "false")
			remote(2, 1, false)
			awaitCompared(3)
			s.awaitStatus("1 only on the remote server") // offline, but not migrated
			local(1, "true")
			remote(2, 1, true)
			awaitCompared(1, 2, 3)
			remote(1, 1, false) // each side has overrides by now, which hide the other's state
			local(2, "false")
			awaitCompared(3)
			remote(1, 1, true)
			local(2, "true")
			awaitCompared(1, 2, 3)

			local(1, "false")
			s.run("bridge stop --force", 0)
			proctest.Eventually(t, proctest.Timeout, "the last sync to take it offline", func() bool {
				return !strings.Contains(s.remote.Listed(bridged), app(1).IP)
			})
		})
	}
}

// Whichever side a persistent instance is registered or deregistered on, both end up with the same ones.
func TestBridgeMergesPersistentInstances(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	persistent := func(i int) nacostest.Instance {
		in := app(i)
		in.Ephemeral = false
		return in
	}
	local := func(method string, i int) {
		s.local.must(method, "/nacos/v1/ns/instance", params("", "serviceName", "s", "ip", app(i).IP, "port", "80", "ephemeral", "false", "metadata", "a=b"))
	}
	awaitBoth := func(want ...int) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, fmt.Sprint("both sides to have ", want), func() error {
			for i := 1; i <= 5; i++ {
				in := s.remote.Persistent(bridged, app(i))
				if (in != nil) != slices.Contains(want, i) || in != nil && in.Metadata[naming.MetaBridge] != "" {
					return fmt.Errorf("the remote has %+v as instance %d", in, i)
				}
			}
			return nil
		})
		s.awaitDifferences()
	}
	s.remote.RegisterPersistent(bridged, persistent(1))
	s.run("import --only services --from "+s.remote.Addr, 0)
	local("DELETE", 1) // before the bridge, so it does not count
	local("POST", 2)
	s.start("--merge-persistent")
	awaitBoth(1, 2)
	s.run("bridge start --to "+s.remote.Addr, 1, "stop it first")

	s.remote.RegisterPersistent(bridged, persistent(3))
	s.remote.DeregisterPersistent(bridged, persistent(2))
	awaitBoth(1, 3)

	// The remote takes only some writes, as when it forwards the others to this cluster.
	var rejected atomic.Int32
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		registers := r.URL.Path == "/nacos/v1/ns/instance" && r.Method == http.MethodPost
		if registers {
			w.WriteHeader(http.StatusServiceUnavailable)
			rejected.Add(1)
		}
		return registers
	})
	local("POST", 4)
	local("DELETE", 1)
	earlier := rejected.Load() + 1 // one round may be under way
	proctest.Eventually(t, proctest.Timeout, "a whole round", func() bool { return rejected.Load() > earlier+1 })
	if s.remote.Persistent(bridged, app(1)) == nil {
		t.Error("the remote has lost an instance before it has got the successor")
	}
	s.remote.Intercept(func(http.ResponseWriter, *http.Request) bool { return false })
	awaitBoth(3, 4)

	// The remote accepts no more writes. What it still has must not come back.
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		closed := r.URL.Path == "/nacos/v1/ns/instance"
		if closed {
			w.WriteHeader(http.StatusContinue)
			_, _ = io.Copy(io.Discard, r.Body) // only then does the context end with the connection
			<-r.Context().Done()
		}
		return closed
	})
	local("DELETE", 3)
	s.remote.RegisterPersistent(bridged, persistent(5))
	s.awaitStatus("2 instances are registered here, 0 only on the remote server")
	s.run("bridge verify --json", 6, `"changed": "local"`)
	if out := s.run("bridge stop", 0); strings.Contains(out, "incomplete") {
		t.Errorf("the held write has failed the last sync: %s", out)
	}
	if got := strings.ReplaceAll(s.listLocal(), "-", ""); got != app(4).IP+":80 "+app(5).IP+":80" { // healthy or not
		t.Errorf("the local server lists %q, want 4 and 5", got)
	}
}

// Applications register here only once the remote is off, and keep what operators have set there.
func TestBridgeTakesOver(t *testing.T) {
	t.Parallel()
	nodes := proctest.StartCluster(t, 2) // an override waits for the other node
	s := &bridgeTest{t, newClient(t, nodes[0].Addr), nacostest.Start(t, "2.5.1")}
	proctest.Eventually(t, proctest.Timeout, "2.0 mode", func() error {
		if status := s.local.must("GET", "/nacos/v1/ns/upgrade/ops/metrics", url.Values{"json": {"true"}}); !strings.Contains(status, `"upgraded":true`) {
			return errors.New(status)
		}
		return nil
	})
	s.registerRemote(1)
	s.registerRemote(2)
	s.registerRemote(3)
	s.start("--take-over")
	s.awaitListed(1, 2, 3)
	heavy, drained, late := app(1), app(2), app(3)
	heavy.Weight, drained.Enabled, late.Enabled = 5, false, false
	for _, in := range []nacostest.Instance{heavy, drained, late} {
		s.remote.UpdateInstance(bridged, in)
	}
	s.awaitListed(1)
	s.awaitStatus("3 only on the remote server")
	s.run("bridge status --json", 0, "onlyThere")

	s.remote.Stop()
	s.awaitStatus("@@*") // the catalog, which alone shows the drained instances
	s.registerLocal(1)
	s.registerLocal(2)
	s.run("bridge stop", 0)
	s.registerLocal(3)
	if list := s.local.list("s"); len(list) != 1 || list[0].IP != heavy.IP || list[0].Weight != 5 {
		t.Errorf("got %+v, want only %s, with the weight 5", list, heavy.IP)
	}
}

// A large remote is listed only now and then.
func TestTakeoverNoticesADrainWithoutListingAllServices(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	s.registerRemote(1)
	s.registerRemote(2)
	s.start("--take-over")
	s.awaitListed(1, 2)
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		all := r.FormValue("withInstances") == "true"
		if all {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return all
	})
	drained := app(2)
	drained.Enabled = false
	s.remote.UpdateInstance(bridged, drained)
	s.awaitListed(1)
	s.registerLocal(2)
	s.registerLocal(3)
	s.awaitListed(1, 3)
}

// provider is an application on the remote, with an open port.
type provider struct {
	*httptest.Server
	probes atomic.Int32
}

func (s *bridgeTest) startProvider(name string) *provider {
	p := &provider{Server: httptest.NewUnstartedServer(nil)}
	p.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			p.probes.Add(1)
		}
	}
	p.Start()
	s.Cleanup(p.Close)
	in := app(0)
	in.IP, in.Port = "127.0.0.1", p.Listener.Addr().(*net.TCPAddr).Port
	s.remote.Register(name, bridged, in)
	return p
}

func (p *provider) awaitProbes(t *testing.T, n int32) {
	t.Helper()
	p.probes.Store(0)
	proctest.Eventually(t, proctest.Timeout, "probes", func() bool { return p.probes.Load() >= n })
}

// The remote stops its pushes, sends its clients away, and ends.
func TestTakeoverDropsWhatStopsOnTheWay(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	running, stopping := s.startProvider("running"), s.startProvider("stopping")
	s.registerRemote(2)
	s.start("--take-over")
	proctest.Eventually(t, proctest.Timeout, "the first probes", func() bool { return running.probes.Load() > 0 && stopping.probes.Load() > 0 })
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		frozen := strings.HasSuffix(r.URL.Path, "/operator/switches")
		if frozen {
			fmt.Fprint(w, `{"pushEnabled": false}`)
		}
		return frozen
	})
	running.awaitProbes(t, 1) // only a frozen remote causes a second one
	s.deregisterLocal(2)      // it has been sent away, and has then stopped
	stopping.Close()
	want := running.Listener.Addr().String()
	proctest.Eventually(t, proctest.Timeout, "only the running application to be listed", func() bool { return s.listLocal() == want })
	running.awaitProbes(t, 5) // more than it takes to drop a silent one
	if got := s.listLocal(); got != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

// The subscriber has yet to poll here, and polls the frozen remote, whose responses it ignores only after a push.
func TestTakeoverPushesToTheSubscribersOfAFrozenRemote(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.2.3")
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	s.registerRemote(1)
	var read, frozen atomic.Bool
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case strings.HasSuffix(r.URL.Path, "/operator/switches"):
			fmt.Fprintf(w, `{"pushEnabled": %t}`, !frozen.Load())
		case strings.HasSuffix(r.URL.Path, "/service/subscribers") && r.FormValue("namespaceId") != "public":
			fmt.Fprint(w, `{"subscribers": []}`)
			read.Store(true)
		case strings.HasSuffix(r.URL.Path, "/service/subscribers"):
			fmt.Fprintf(w, `{"subscribers": [{"ip": "127.0.0.1", "port": %d, "serviceName": "DEFAULT_GROUP@@s", "cluster": ""}]}`, socket.LocalAddr().(*net.UDPAddr).Port)
		default:
			return false
		}
		return true
	})
	s.start("--take-over")
	s.awaitListed(1)
	proctest.Eventually(t, proctest.Timeout, "the subscribers to be read", read.Load)
	s.registerLocal(2)
	s.awaitListed(1, 2)
	if list := s.local.must("GET", "/nacos/v1/ns/service/subscribers", url.Values{"serviceName": {"s"}}); strings.Contains(list, "127.0.0.1") {
		t.Errorf("both servers push: %s", list)
	}
	frozen.Store(true)
	_ = socket.SetReadDeadline(time.Now().Add(proctest.Timeout)) // otherwise the test times out
	packet, distinct := make([]byte, 1<<16), map[string]bool{}
	for len(distinct) < 3 { // the first two may come together
		n, err := socket.Read(packet)
		if err != nil {
			t.Fatalf("after %d pushes: %v", len(distinct), err)
		}
		distinct[string(packet[:n])] = true
	}
}

// A 1.x client has connections to both sides, and its instance is still the remote's.
func TestTakeoverForwardsHeartbeatsAndDeregistrations(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.2.3")
	s.registerRemote(1)
	var beats, deregistrations atomic.Int32
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/operator/switches") {
			fmt.Fprint(w, `{"pushEnabled": true}`)
			return true
		}
		count := map[string]*atomic.Int32{"PUT /nacos/v1/ns/instance/beat": &beats, "DELETE /nacos/v1/ns/instance": &deregistrations}[r.Method+" "+r.URL.Path]
		if count == nil || r.FormValue("ip") != app(1).IP {
			return false
		}
		count.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	})
	s.start("--take-over")
	s.awaitListed(1)
	s.awaitStatus("Cannot read Nacos's port 9849")
	proctest.Eventually(t, proctest.Timeout, "a heartbeat on the remote", func() bool {
		response := s.local.must("PUT", "/nacos/v1/ns/instance/beat", url.Values{"serviceName": {"s"}, "ip": {app(1).IP}, "port": {"80"}})
		return beats.Load() > 0 && strings.Contains(response, "10200")
	})
	s.deregisterLocal(1)
	proctest.Eventually(t, proctest.Timeout, "a deregistration on the remote", func() bool { return deregistrations.Load() > 0 })
}
