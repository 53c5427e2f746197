//go:build ci || full

package conformance

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// as1X makes a node run as 1.X.
var as1X = []string{"--as-version", "1.4.2"}

// watchedCluster is a three-node cluster with official clients that know all its addresses.
type watchedCluster struct {
	*testing.T
	nodes      []*proctest.Server
	args       [][]string
	at         addrs
	service    string // prefix of the clients' service names
	clients    map[string]*client
	steps      int
	naming     namingMode          // how 2.x naming requests are handled between two steps
	rejectedIn map[string][]string // by client: services in which registration was rejected
}

// namingMode is how requests of 2.x clients are handled.
type namingMode int

const (
	served   namingMode = iota // the cluster runs as 2.0
	rejected                   // the cluster runs as 1.X
	changing                   // in transition: either may happen
)

// watchCluster starts a cluster and passes the extra arguments to all nodes.
func watchCluster(t *testing.T, service string, more ...string) *watchedCluster {
	t.Helper()
	if os.Getenv("NACTOR_ADDR") != "" {
		t.Skip("cannot kill the external servers in NACTOR_ADDR")
	}
	w := &watchedCluster{T: t, service: service, clients: map[string]*client{}, rejectedIn: map[string][]string{}}
	specs := proctest.Cluster(t, 3)
	for i, spec := range specs {
		w.args, w.at = append(w.args, spec.Args), append(w.at, spec.Addr)
		specs[i].Args = append(slices.Clone(spec.Args), more...)
	}
	w.nodes = proctest.StartAll(t, specs)
	return w
}

// failsOver reports whether a client fails over to another node before its instances expire. The
// Rust client waits 30 s.
func failsOver(s sdk) bool { return s.Language != "rust" }

// registerClients has each client register an instance and keep it alive.
func (w *watchedCluster) registerClients(grpc bool) {
	w.Helper()
	w.Run(fmt.Sprintf("start, gRPC %v", grpc), func(t2 *testing.T) {
		for _, s := range clienttest.SDKs() {
			if s.GRPC != grpc || !failsOver(s) {
				continue
			}
			t2.Run(s.Name, func(t3 *testing.T) {
				_, err := s.Prepare()
				proctest.Require(t3, err)
				c := s.Start(w.T, w.at, "") // runs until the whole test ends
				c.Must(register(w.serviceOf(s.Name), "10.1.8.1"))
				proctest.Eventually(t3, proctest.Timeout, "listed everywhere", func() bool { return w.at.all(t3, "", group, w.serviceOf(s.Name), count(1)) })
				w.clients[s.Name] = c
			})
		}
	})
}

// awaitMetrics waits until the metrics of all nodes contain these lines.
func (w *watchedCluster) awaitMetrics(lines ...string) {
	w.Helper()
	w.during(strings.Join(lines, ", "), w.at, func() {
		proctest.Eventually(w.T, proctest.Timeout, strings.Join(lines, ", "), func() bool {
			for _, addr := range w.at {
				for _, line := range lines {
					if !strings.Contains(metrics(addr), line) {
						return false
					}
				}
			}
			return true
		})
	})
	w.awaitComplete()
}

// serviceOf returns the name of a client's service.
func (w *watchedCluster) serviceOf(client string) string { return w.service + "-" + client }

// during runs action, and meanwhile checks that the nodes in up list every client's instance as
// healthy. Afterwards each client registers a new instance.
func (w *watchedCluster) during(what string, up addrs, action func()) {
	w.Helper()
	w.steps++
	done := make(chan struct{})
	go func() { defer close(done); action() }()
	for finished := false; !finished; {
		select {
		case <-done:
			finished = true
		default:
		}
		for name := range w.clients {
			for _, addr := range up {
				if h := listHosts(w.T, addr, "", group, w.serviceOf(name)); len(h) != 1 || !h[0].Healthy {
					events, _ := exec.Command(proctest.Binary(w.T), "events", "--server", addr, "--service", w.serviceOf(name), "--json").CombinedOutput()
					w.Fatalf("%s: %s lists %+v for the client %s, after these events:\n%s", what, addr, h, name, events)
				}
			}
		}
	}
	for name, c := range w.clients {
		service := fmt.Sprintf("%s-%d", w.serviceOf(name), w.steps)
		if c.SDK.GRPC && w.naming != served {
			if w.naming == rejected {
				w.expectRejected(what, c, service)
			}
			continue
		}
		began := time.Now()
		var err error
		for { // retry, as an application would
			if _, err = c.Do(register(service, "10.1.8.2")); err == nil || time.Since(began) > proctest.Timeout {
				break
			}
		}
		if err != nil {
			w.Fatalf("%s: the client %s cannot register: %v", what, name, err)
		}
		proctest.Eventually(w.T, proctest.Timeout, what+": listed", func() bool { return up.all(w.T, "", group, service, count(1)) })
		w.Logf("%s: the client %s registered within %v", what, name, time.Since(began).Round(time.Millisecond))
	}
}

// drain redirects a node's 2.x clients to another node, as an operator does before a downgrade.
// Clients that ignore the redirect are no longer watched.
func (w *watchedCluster) drain(node, to int) {
	w.Helper()
	var left map[string]struct{ MetaInfo struct{ Version string } }
	w.during("clients redirected", w.at, func() {
		end := time.Now().Add(10 * time.Second)
		for {
			getJSON(w.T, w.at[node], "/v2/core/loader/reloadCurrent?count=0&redirectAddress="+w.at[to], nil)
			w.sleep(time.Second)
			left = nil
			if getJSON(w.T, w.at[node], "/v2/core/loader/current", &left); len(left) == 0 || time.Now().After(end) {
				return
			}
		}
	})
	for _, c := range left {
		for name, cl := range w.clients {
			if cl.SDK.GRPC && strings.Contains(strings.ToLower(c.MetaInfo.Version), cl.SDK.Language) {
				w.Logf("the client %s ignores the redirect and is no longer watched", name)
				delete(w.clients, name)
			}
		}
	}
	w.awaitPublishedOn(slices.Delete(slices.Clone(w.at), node, node+1))
}

// awaitPublishedOn waits until the 2.x clients have registered again over connections to these nodes.
// Their SDKs do that on a timer, and after a downgrade it would be rejected.
func (w *watchedCluster) awaitPublishedOn(nodes addrs) {
	w.Helper()
	for name, c := range w.clients {
		if !c.SDK.GRPC {
			continue
		}
		proctest.Eventually(w.T, proctest.Timeout, "the client "+name+" registers again", func() bool {
			var publishers struct{ Data []struct{ ClientID string } }
			getJSON(w.T, nodes[0], "/v2/ns/client/service/publisher/list?groupName="+group+"&serviceName="+w.serviceOf(name), &publishers)
			open := map[string]any{}
			for _, addr := range nodes {
				getJSON(w.T, addr, "/v2/core/loader/current", &open)
			}
			return slices.ContainsFunc(publishers.Data, func(p struct{ ClientID string }) bool { return open[p.ClientID] != nil })
		})
	}
}

// expectRejected has a 2.x client register while the cluster runs as 1.X.
func (w *watchedCluster) expectRejected(what string, c *client, service string) {
	w.Helper()
	_, err := c.Do(register(service, "10.1.8.3"))
	if err == nil {
		w.Fatalf("%s: the client %s is not rejected", what, c.SDK.Name)
	}
	// Accept Nacos's text or what an SDK turns it into: the Java 2.0 SDK replaces it with its own,
	// and the Go SDK only returns false.
	if !slices.ContainsFunc([]string{"Nacos cluster is running with 1.X mode", "Request nacos server failed", "the server refused it"}, func(text string) bool { return strings.Contains(err.Error(), text) }) {
		w.Errorf("%s: the client %s is rejected with %v", what, c.SDK.Name, err)
	}
	w.rejectedIn[c.SDK.Name] = append(w.rejectedIn[c.SDK.Name], service)
}

// awaitRedo waits until 2.x clients have retried their rejected registrations by themselves.
func (w *watchedCluster) awaitRedo() {
	w.Helper()
	if len(w.rejectedIn) == 0 {
		w.Error("nothing was rejected")
	}
	for name, services := range w.rejectedIn {
		for _, service := range services {
			took := proctest.Eventually(w.T, proctest.Timeout, "the client "+name+" redoes its rejected registration", func() bool { return w.at.all(w.T, "", group, service, count(1)) })
			w.Logf("the client %s redid its rejected registration %v after the switch", name, took.Round(time.Millisecond))
		}
	}
	w.rejectedIn = map[string][]string{}
}

// metrics returns a node's upgrade metrics with whitespace collapsed, or "" if it does not respond.
func metrics(addr string) string {
	a, err := proctest.Send(addr, "", http.MethodGet, "/nacos/v1/ns/upgrade/ops/metrics", "")
	if err != nil {
		return ""
	}
	return strings.Join(strings.Fields(a.Body), " ")
}

func (w *watchedCluster) sleep(d time.Duration) { <-time.After(d) }

// stop stops a node gracefully.
func (w *watchedCluster) stop(n *proctest.Server) {
	if code := n.Stop(proctest.Timeout); code != 0 {
		w.Errorf("exit code %d", code)
	}
}

// awaitComplete waits until all nodes serve and list everything.
func (w *watchedCluster) awaitComplete() {
	w.Helper()
	proctest.Eventually(w.T, proctest.Timeout, "all nodes list everything", func() bool {
		for _, n := range w.nodes {
			if proctest.OK(proctest.Send(n.Addr, "", http.MethodGet, "/nacos/v1/console/health/readiness", "")) != nil {
				return false
			}
		}
		for name := range w.clients {
			if !w.at.all(w.T, "", group, w.serviceOf(name), func(h []host) bool { return len(h) == 1 && h[0].Healthy }) {
				return false
			}
		}
		return true
	})
}

// Nodes are killed, stopped, restarted and stalled in turn. Instances of clients that know all
// addresses stay listed and healthy on every running node, and new registrations succeed. Only the
// clients' own retries are relied on.
func TestClusterFaults(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w := watchCluster(t, "faults", "--set", "nactor.upgrade.check-interval=500")
	w.registerClients(false)
	w.awaitMetrics("upgraded = true")
	w.registerClients(true)
	victim, up := w.nodes[1], addrs{w.at[0], w.at[2]}
	restart := func() { *victim = *victim.Restart() }
	w.during("killed", up, func() { victim.Kill(); w.sleep(5 * time.Second) })
	w.during("back after the kill", up, restart)
	w.during("stopped", up, func() { w.stop(victim) })
	w.during("back after the stop", up, restart)
	w.during("stalled for 6 s", up, func() { victim.Pause(); w.sleep(6 * time.Second); victim.Resume() })
	w.awaitComplete()
}

// 1.x clients do not notice the node replacements, the switch, the downgrade, or the end of double
// write. 2.x clients connect after the switch. During the downgrade their instances stay listed but
// their requests are rejected; they redo them after the next switch.
func TestClusterUpgrade(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w := watchCluster(t, "upgrade", append(slices.Clone(as1X), "--set", "nactor.upgrade.check-interval=500")...)
	w.registerClients(false)
	replace := func(i int, version ...string) {
		w.Helper()
		up := slices.Delete(slices.Clone(w.at), i, i+1)
		args := append(slices.Clone(w.args[i]), version...)
		w.during(fmt.Sprintf("node %d replaced %v", i, version), up, func() {
			w.stop(w.nodes[i])
			*w.nodes[i] = *w.nodes[i].RestartAs(append(args, "--set", "nactor.upgrade.check-interval=500")...)
		})
	}
	for i := range w.nodes {
		replace(i)
	}
	w.awaitMetrics("upgraded = true", "isDoubleWriteEnabled = true")
	w.registerClients(true)
	w.drain(1, 0)
	w.naming = changing
	replace(1, as1X...)
	w.awaitMetrics("upgraded = false")
	w.naming = rejected
	w.during("in 1.X mode", w.at, func() { w.sleep(naming.DefaultBeatTimeout + 5*time.Second) }) // 2.x clients send no heartbeats
	w.naming = changing
	replace(1)
	w.awaitMetrics("upgraded = true")
	w.naming = served
	w.awaitRedo()
	if err := proctest.OK(proctest.Send(w.at[2], "", http.MethodPut, "/nacos/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false", "")); err != nil {
		t.Fatalf("close double write: %v", err)
	}
	w.awaitMetrics("upgraded = true", "isDoubleWriteEnabled = false")
	for i := range w.nodes {
		replace(i)
	}
}
