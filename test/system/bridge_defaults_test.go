//go:build ci || full

package system

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// An operator's offline state survives the restart of an application on this server. Its own does not.
func TestBridgeKeepsDrainsOfRestartedApplications(t *testing.T) {
	t.Parallel()
	old := &bridgeTest{T: t, local: newClient(t, proctest.Start(t, t.TempDir()).Addr)}
	s := &bridgeTest{T: t, local: newClient(t, proctest.Start(t, t.TempDir()).Addr)}
	offline := func(method string, i int) {
		old.local.must(method, "/nacos/v1/ns/instance", url.Values{"serviceName": {"s"}, "ip": {app(i).IP}, "port": {"80"},
			"enabled": {"false"}, "metadata": {"preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000"}})
	}
	old.registerLocal(1)
	offline("PUT", 1)
	offline("POST", 2)
	s.run("bridge start --to "+old.local.addr, 0)
	s.awaitStatus("2 only on the remote server")
	s.awaitInferredOverride()
	old.deregisterLocal(1)
	old.deregisterLocal(2)
	s.awaitStatus("0 only on the remote server")
	s.registerLocal(1)
	s.registerLocal(2)
	if got, want := s.listLocal(), app(2).IP+":80"; got != want {
		t.Errorf("listed are %q, want %q", got, want)
	}
}

// The simulated Nacos does not reveal its registrations.
func TestBridgeKeepsOfflineStatesThatItCannotTellApart(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	s.registerRemote(1)
	s.registerRemote(2)
	drained := app(2)
	drained.Enabled = false
	s.remote.UpdateInstance(bridged, drained)
	s.start()
	s.awaitInferredOverride()
	s.run("bridge status", 0, "Cannot read Nacos's port 9849")
	s.remote.Stop()
	s.awaitStatus("@@*")
	s.run("bridge status", 0, "2 only on the remote server") // or the override would expire
	s.registerLocal(2)
	s.awaitStatus("1 only on the remote server")
	if got, want := s.listLocal(), app(1).IP+":80"; got != want {
		t.Errorf("listed are %q, want %q", got, want)
	}
	s.run("bridge stop", 0, "were not compared")
}

func (s *bridgeTest) awaitInferredOverride() {
	s.Helper()
	proctest.Eventually(s, proctest.Timeout, "an inferred override", func() bool {
		out, _ := nactor(s.T, "service", "show", "s", "--json", "--server", s.local.addr)
		return strings.Contains(out, `"inferred"`)
	})
}

func TestBridgeStopWaitsForInstances(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	s.registerRemote(1)
	s.start()
	s.awaitListed(1)
	s.run("bridge stop", 1, fmt.Sprintf("1 instances have not moved\n  public@@DEFAULT_GROUP@@s %s:80", app(1).IP), "keeps running")
	if status, body, _ := s.local.do("DELETE", "/nacos/v1/core/ops/bridge", nil); status != 400 || !strings.Contains(body, "have not moved") {
		t.Errorf("the console gets %d %s", status, body)
	}
	s.registerLocal(1)
	s.run("bridge stop", 0)

	s.start("--hand-over") // in the other direction
	s.run("bridge stop", 1, "1 instances have not moved")
	s.deregisterLocal(1)
	s.awaitStatus("1 only on the remote server")
	s.run("bridge stop", 0)
}

func TestBridgeStartOverwritesNoContent(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	for _, dataID := range []string{"main", "gray", "same"} {
		s.remote.PutConfig(dataID, "old")
	}
	s.remote.PutGray("gray", "tag_blue", "old", "")
	s.run("import --only configs --from "+s.remote.Addr, 6)
	s.publish("main", "new")
	s.publish("gray", "new", "tag", "blue")
	start, advised := "bridge start --to "+s.remote.Addr, "import --only configs --from "+s.remote.Addr+" --overwrite"
	s.run(start+" --dry-run", 0, "2 configs or gray releases may be newer")
	s.run(start, 1, "public/g/gray, release tag/blue; public/g/main.", "nactor "+advised)
	s.run("bridge status", 0, "No bridge")
	s.run(start+" --groups other", 0)
	s.run(start, 1, "public/g/main") // a wider scope is checked too
	s.run(advised, 6)
	s.run(start+" --dry-run", 0, "\n0 configs would be copied to the remote server\n")
	s.publish("same", "new")
	s.run(start, 1, "of 1 configs")
	s.run(start+" --force", 0)
	s.awaitConfig("same", "old")
}

// The simulated Nacos does not reveal that the application has registered as online.
func TestTakeoverKeepsTheDrainOfAHeartbeatClient(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	s.registerRemote(1)
	s.registerRemote(2)
	drained := app(2)
	drained.Enabled = false
	s.remote.UpdateInstance(bridged, drained)
	s.start("--take-over")
	s.awaitStatus("2 only on the remote server")
	s.remote.Stop()
	proctest.Eventually(t, proctest.Timeout, "the heartbeats stay here", func() bool {
		s.local.must("PUT", "/nacos/v1/ns/instance/beat", url.Values{"serviceName": {"s"}, "ip": {app(2).IP}, "port": {"80"}})
		out, _ := nactor(t, "service", "show", "s", "--server", s.local.addr)
		return strings.Contains(out, "OVERRIDE")
	})
	s.registerLocal(2) // as after a restart
	if got, want := s.listLocal(), app(1).IP+":80"; got != want {
		t.Errorf("listed are %q, want %q", got, want)
	}
}

// An application registers on the remote, moves, and deregisters here before the bridge has seen the instance.
// Later it starts on the remote again.
func TestTakeoverCopiesNoDeregisteredInstance(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	s.start("--take-over", "--merge-persistent")
	thaw := s.remote.FreezeLists()
	registerRemote := func(i int) {
		in := app(i)
		in.Ephemeral = false
		s.remote.RegisterPersistent(bridged, in)
	}
	registerRemote(1)
	registerRemote(2)
	s.local.must("DELETE", "/nacos/v1/ns/instance", params("", "serviceName", "s", "ip", app(1).IP, "port", "80", "ephemeral", "false"))
	thaw()
	proctest.Eventually(t, proctest.Timeout, "the copy", func() bool { return strings.Contains(s.listLocal(), app(2).IP) })
	s.awaitDifferences()
	if strings.Contains(s.listLocal(), app(1).IP) {
		t.Error("the deregistered instance is back")
	}
	registerRemote(1)
	proctest.Eventually(t, proctest.Timeout, "the copy of the new registration", func() bool { return strings.Contains(s.listLocal(), app(1).IP) })
}
