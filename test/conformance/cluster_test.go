package conformance

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/clienttest"
	"nactor/test/proctest"
)

// old has a node be one of 1.X.
var old = []string{"--as-version", "1.4.2"}

// watched is a cluster of three with official clients that know all its addresses.
type watched struct {
	*testing.T
	nodes      []*proctest.Server
	args       [][]string
	at         addrs
	service    string // the clients' services are named after it
	clients    map[string]*client
	steps      int
	naming     namingMode          // how 2.x naming requests are handled between two steps
	rejectedIn map[string][]string // by client: services in which registration was rejected
}

// namingMode is how requests of 2.x clients are handled.
type namingMode int

const (
	served   namingMode = iota // the cluster runs as 2.0
	rejected                   // it runs as 1.X
	changing                   // one or the other
)

// watchCluster starts a cluster, more being arguments for all nodes.
func watchCluster(t *testing.T, service string, more ...string) *watched {
	t.Helper()
	if os.Getenv("NACTOR_ADDR") != "" {
		t.Skip("the servers of NACTOR_ADDR are not ours to kill")
	}
	w := &watched{T: t, service: service, clients: map[string]*client{}, rejectedIn: map[string][]string{}}
	specs := proctest.Cluster(t, 3)
	for i, spec := range specs {
		w.args, w.at = append(w.args, spec.Args), append(w.at, spec.Addr)
		specs[i].Args = append(slices.Clone(spec.Args), more...)
	}
	w.nodes = proctest.StartAll(t, specs)
	return w
}

// failsOver reports whether a client turns to another node before its instances expire. The one
// for Rust waits half a minute.
func failsOver(s sdk) bool { return s.Language != "rust" }

// registerClients has each client register an instance and keep it alive.
func (w *watched) registerClients(connected bool) {
	w.Helper()
	w.Run(fmt.Sprintf("start, connected %v", connected), func(t2 *testing.T) {
		for _, s := range clienttest.SDKs() {
			if s.GRPC != connected || !failsOver(s) {
				continue
			}
			t2.Run(s.Name, func(t3 *testing.T) {
				_, err := s.Prepare()
				proctest.Require(t3, err)
				c := s.Start(w.T, w.at, "") // until the end of the whole test
				c.Must(register(w.of(s.Name), "10.1.8.1"))
				proctest.Eventually(t3, proctest.Timeout, "listed everywhere", func() bool { return w.at.all(t3, "", group, w.of(s.Name), count(1)) })
				w.clients[s.Name] = c
			})
		}
	})
}

// awaitMetrics waits until the metrics of all nodes contain these lines.
func (w *watched) awaitMetrics(lines ...string) {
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

// of names the service of a client.
func (w *watched) of(client string) string { return w.service + "-" + client }

// during watches what readers of these nodes see while something happens: all that the
// clients have registered, healthy. Afterwards each client registers something new.
func (w *watched) during(what string, up addrs, happens func()) {
	w.Helper()
	w.steps++
	done := make(chan struct{})
	go func() { defer close(done); happens() }()
	for over := false; !over; {
		select {
		case <-done:
			over = true
		default:
		}
		for name := range w.clients {
			for _, addr := range up {
				if h := seen(w.T, addr, "", group, w.of(name)); len(h) != 1 || !h[0].Healthy {
					w.Fatalf("%s: %s lists %+v for the client %s", what, addr, h, name)
				}
			}
		}
	}
	for name, c := range w.clients {
		service := fmt.Sprintf("%s-%d", w.of(name), w.steps)
		if c.SDK.GRPC && w.naming != served {
			if w.naming == rejected {
				w.expectRejected(what, c, service)
			}
			continue
		}
		began := time.Now()
		var err error
		for { // as an application does that could not register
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
func (w *watched) drain(node, to int) {
	w.Helper()
	var left map[string]struct{ MetaInfo struct{ Version string } }
	w.during("clients sent elsewhere", w.at, func() {
		end := time.Now().Add(10 * time.Second)
		for {
			getJSON(w.T, w.at[node], "/v2/core/loader/reloadCurrent?count=0&redirectAddress="+w.at[to], nil)
			w.quiet(time.Second)
			left = nil
			if getJSON(w.T, w.at[node], "/v2/core/loader/current", &left); len(left) == 0 || time.Now().After(end) {
				return
			}
		}
	})
	for _, c := range left {
		for name, own := range w.clients {
			if own.SDK.GRPC && strings.Contains(strings.ToLower(c.MetaInfo.Version), own.SDK.Language) {
				w.Logf("the client %s does not go: it is watched no more", name)
				delete(w.clients, name)
			}
		}
	}
}

// expectRejected has a 2.x client register while the cluster runs as 1.X.
func (w *watched) expectRejected(what string, c *client, service string) {
	w.Helper()
	_, err := c.Do(register(service, "10.1.8.3"))
	if err == nil {
		w.Fatalf("%s: the client %s is not refused", what, c.SDK.Name)
	}
	// Nacos's text; or what SDKs make of it: Java's of 2.0 hides it behind another, Go's says no more
	// than false.
	if !slices.ContainsFunc([]string{"Nacos cluster is running with 1.X mode", "Request nacos server failed", "the server refused it"}, func(text string) bool { return strings.Contains(err.Error(), text) }) {
		w.Errorf("%s: the client %s is refused with %v", what, c.SDK.Name, err)
	}
	w.rejectedIn[c.SDK.Name] = append(w.rejectedIn[c.SDK.Name], service)
}

// awaitRedo waits until 2.x clients have retried their rejected registrations by themselves.
func (w *watched) awaitRedo() {
	w.Helper()
	if len(w.rejectedIn) == 0 {
		w.Error("nothing was refused")
	}
	for name, services := range w.rejectedIn {
		for _, service := range services {
			took := proctest.Eventually(w.T, proctest.Timeout, "the client "+name+" registers what it was refused", func() bool { return w.at.all(w.T, "", group, service, count(1)) })
			w.Logf("the client %s registered what it was refused %v after the switch", name, took.Round(time.Millisecond))
		}
	}
	w.rejectedIn = map[string][]string{}
}

// metrics returns the upgrade metrics of a node with single blanks; "" without a response.
func metrics(addr string) string {
	a, err := proctest.Send(addr, "", http.MethodGet, "/nacos/v1/ns/upgrade/ops/metrics", "")
	if err != nil {
		return ""
	}
	return strings.Join(strings.Fields(a.Body), " ")
}

// quiet lets some time pass.
func (w *watched) quiet(d time.Duration) { <-time.After(d) }

// stop ends a node as an operator does.
func (w *watched) stop(n *proctest.Server) {
	if code := n.Stop(proctest.Timeout); code != 0 {
		w.Errorf("exit code %d", code)
	}
}

// awaitComplete waits until all nodes serve and list everything.
func (w *watched) awaitComplete() {
	w.Helper()
	proctest.Eventually(w.T, proctest.Timeout, "all nodes list everything", func() bool {
		for _, n := range w.nodes {
			if proctest.OK(proctest.Send(n.Addr, "", http.MethodGet, "/nacos/v1/console/health/readiness", "")) != nil {
				return false
			}
		}
		for name := range w.clients {
			if !w.at.all(w.T, "", group, w.of(name), func(h []host) bool { return len(h) == 1 && h[0].Healthy }) {
				return false
			}
		}
		return true
	})
}

// What clients with the addresses of all nodes have registered stays listed and healthy on
// every node that is up, and what they register is listed, while nodes are killed, stopped,
// started again and stalled one after the other. The clients' own retries are all the help
// there is.
func TestClusterFaults(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	w := watchCluster(t, "faults", "--set", "nactor.upgrade.check-interval=500")
	w.registerClients(false)
	w.awaitMetrics("upgraded = true")
	w.registerClients(true)
	victim, up := w.nodes[1], addrs{w.at[0], w.at[2]}
	again := func() { *victim = *victim.Restart() }
	w.during("killed", up, func() { victim.Kill(); w.quiet(5 * time.Second) })
	w.during("back after the kill", up, again)
	w.during("stopped", up, func() { w.stop(victim) })
	w.during("back after the stop", up, again)
	w.during("stalled for 6 s", up, func() { victim.Pause(); w.quiet(6 * time.Second); victim.Resume() })
	w.awaitComplete()
}

// 1.x clients do not notice the node replacements, the switch, the downgrade, or the end of double
// write. 2.x clients connect after the switch. During the downgrade their instances stay listed but
// their requests are rejected; they redo them after the next switch.
func TestClusterUpgrade(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	w := watchCluster(t, "upgrade", append(slices.Clone(old), "--set", "nactor.upgrade.check-interval=500")...)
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
	replace(1, old...)
	w.awaitMetrics("upgraded = false")
	w.naming = rejected
	w.during("by 1.X", w.at, func() { w.quiet(naming.DefaultBeatTimeout + 5*time.Second) }) // they send no heartbeats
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
