//go:build !windows

package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming/switchover"
	"nactor/internal/sys/network"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/simnet"
)

// javaCluster began as a cluster of Nacos 1.4. Its clients enter through HTTP.
type javaCluster struct {
	*world
	*loadtest.Load // nil before startLoad
	machines       []*machine
	endpoints      []*loadtest.Endpoint
	network        network.Network // of the clients
	history        *loadtest.History
	twins          bool // some addresses are in two clusters
}

// amongJava runs script once Java nodes serve on the named hosts.
func amongJava(t *testing.T, seed uint64, names []string, script func(*javaCluster)) {
	amongJavaWithTiming(t, seed, names, distrotest.Real, script)
}

func amongJavaWithTiming(t *testing.T, seed uint64, names []string, timing distrotest.Timing, script func(*javaCluster)) {
	inWorld(t, seed, names, func(w *world) {
		clients := w.net.Boot("application")
		defer clients.Kill()
		acceptProbes(w.t, clients)
		w.settings = []string{"nactor.auth.trusted-networks=127.1.0.0/24"} // stretching a cluster key would take a third of the CPU time
		w.homes = map[string]string{}
		c := &javaCluster{world: w, network: clients.Network(), history: loadtest.NewExactHistory()}
		c.history.Java = true
		processes := distrotest.NewProcesses(w.t, timing)
		for i, name := range names {
			c.machines = append(c.machines, w.newMachine(processes, name))
			c.endpoints = append(c.endpoints, loadtest.NewEndpoint(i, w.address(name), c.dial))
		}
		defer c.end()
		for _, m := range c.machines {
			m.startJava()
			time.Sleep(w.randDuration(0, time.Second)) // their timers are not in step
		}
		c.eventually("the Java nodes form a cluster", func() bool {
			return !slices.ContainsFunc(c.machines, func(m *machine) bool {
				n := m.simulated()
				return n == nil || !n.PersistentReady() || slices.ContainsFunc(n.Members(), func(m distro.Member) bool { return m.State != "UP" })
			})
		})
		script(c)
	})
}

// instancePort is that of all instances of a load.
const instancePort = ":8080"

// acceptProbes accepts health checks until the host is killed.
func acceptProbes(t *testing.T, host *simnet.Host) {
	l, err := host.Listen(instancePort)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.Close()
		}
	}()
}

// DialContext sends the health checks of a [javaCluster] to the host of its clients, which has all instances.
func (s sockets) DialContext(ctx context.Context, protocol, addr string) (net.Conn, error) {
	if w := s.n.w; w.homes != nil && strings.HasSuffix(addr, instancePort) {
		addr = w.net.IP("application").String() + instancePort
	}
	return s.Host.DialContext(ctx, protocol, addr)
}

func (c *javaCluster) end() {
	if c.Load != nil {
		c.Halt()
	}
	for _, m := range c.machines {
		if n := c.node(m.name); n != nil {
			n.die()
		}
	}
	for _, m := range c.machines {
		m.stop()
	}
}

func (c *javaCluster) dial(addr string) (net.Conn, error) {
	return c.network.Dial(context.Background(), addr, loadtest.ReadTimeout)
}

// javaClient returns a client that a node takes for a Java node.
func (c *javaCluster) javaClient(m *machine) *distro.Node {
	transport := &http.Transport{DialContext: c.network.DialFunc(), DisableKeepAlives: true}
	return (&distro.Client{HTTP: &http.Client{Transport: transport}}).Node(m.address)
}

func (c *javaCluster) eventually(what string, cond func() bool) {
	c.t.Helper()
	c.within(2*time.Minute, what, cond)
}

// send sends a request such as "GET instance/list?…" to a node, and returns the response.
func (c *javaCluster) send(m *machine, request string) (response string, err error) {
	method, target, _ := strings.Cut(request, " ")
	err = c.endpoints[slices.Index(c.machines, m)].Do(method, "/v1/ns/"+target, nil, loadtest.WriteTimeout, func(body []byte) error {
		response = string(body)
		return nil
	})
	return response, err
}

func (c *javaCluster) mustSend(m *machine, request string) string {
	c.t.Helper()
	response, err := c.send(m, request)
	if err != nil {
		c.t.Fatalf("%s at %s: %v", request, m.name, err)
	}
	return response
}

// shows reports whether the response to a GET request contains text.
func (c *javaCluster) shows(m *machine, target, text string) bool {
	response, _ := c.send(m, "GET "+target)
	return strings.Contains(response, text)
}

// explain returns the state of the upgrade at a Nactor node, or nothing if it does not respond.
func (c *javaCluster) explain(m *machine) (e switchover.Explanation) {
	_ = c.endpoints[slices.Index(c.machines, m)].Get("/v1/ns/upgrade/ops/explain", &e)
	return e
}

// The ways to change a node: two commands, and the manual steps.
const (
	byReplace       = "replace"
	byReturn        = "return"
	upgradeByHand   = "upgrade"
	downgradeByHand = "downgrade"
)

// change upgrades or downgrades a node, as the guide says.
func (c *javaCluster) change(m *machine, way string) {
	c.t.Helper()
	switch way {
	case upgradeByHand:
		m.must("stop")
		c.startNactor(m)
	case downgradeByHand:
		m.must("check-stop")
		m.stop()
		m.startJava()
		c.awaitJava(m)
	default:
		m.must(way)
	}
}

func (c *javaCluster) changeAll(way string) {
	c.t.Helper()
	for _, m := range c.machines {
		c.change(m, way)
	}
}

// startNactor is bin/startup.sh.
func (c *javaCluster) startNactor(m *machine) {
	c.t.Helper()
	m.startNactor()
	c.eventually(m.name+" is ready", func() bool { n := c.node(m.name); return n != nil && n.serving() })
}

// awaitJava waits until a Java node that was started by hand leads and serves.
func (c *javaCluster) awaitJava(m *machine) {
	c.t.Helper()
	nactor := slices.IndexFunc(c.machines, (*machine).runsNactor)
	c.eventually("Java leads and serves on "+m.name, func() bool {
		time.Sleep(100 * time.Millisecond)
		if nactor >= 0 {
			if lead := c.explain(c.machines[nactor]).Lead; lead == nil || lead.By != "java" {
				return false
			}
		}
		return c.shows(m, "instance/list?serviceName=any", "hosts")
	})
}

// awaitSwitch waits for the switch to 2.0, which must wait for the operator if it hides instances.
func (c *javaCluster) awaitSwitch() {
	c.t.Helper()
	first := c.machines[0]
	if c.twins {
		c.eventually("the switch waits for accept-loss", func() bool {
			time.Sleep(100 * time.Millisecond)
			e := c.explain(first)
			if e.Mode == switchover.V2 {
				c.t.Fatal("the cluster has switched and hides instances, although nobody has accepted that")
			}
			return e.Loss.Blocking > 0 && !slices.ContainsFunc(e.Members, func(m switchover.MemberExplanation) bool { return m.Java || m.Ready == nil })
		})
		c.mustSend(first, "PUT upgrade/ops/accept-loss")
	}
	c.eventually("the cluster switches", func() bool {
		return !slices.ContainsFunc(c.all(), func(n *node) bool { return n.Upgrade.Applied().Mode != switchover.V2 })
	})
}

// smallPlan has no configs: see [javaCluster.checkEmbedded].
var smallPlan = loadtest.Plan{Services: 10, Permanent: 30, Beat: [2]loadtest.Seconds{5, 5}, PersistentServices: 1, PersistentInstances: 1, Lists: 10}

// startLoad starts a load, and returns when all nodes list all of it.
func (c *javaCluster) startLoad(p loadtest.Plan) {
	c.t.Helper()
	c.Load = loadtest.Start(c.t, c.history, p, c.endpoints)
	c.Steady()
	c.awaitComplete()
}

func (c *javaCluster) awaitComplete() {
	c.t.Helper()
	proctest.Eventually(c.t, time.Minute, "all nodes list everything", func() error {
		time.Sleep(200 * time.Millisecond)
		return c.Complete(c.endpoints...)
	})
}

// fill adds the bulk of the registry.
func (c *javaCluster) fill(b loadtest.Bulk) {
	c.t.Helper()
	c.AddBulk(b)
	c.twins = b.Twins > 0
	c.audit("before the upgrade", false)
	c.RunBulk()
	c.Check()
}

// step changes a node under load, and judges what clients have seen meanwhile.
func (c *javaCluster) step(m *machine, way string) *loadtest.Result {
	c.t.Helper()
	i := slices.Index(c.machines, m)
	if way == downgradeByHand || way == byReturn {
		c.RenewServices()
		others := slices.ContainsFunc(c.machines, (*machine).runsJava)
		old := m.simulated()
		start := loadtest.JavaStart{Node: i, ByHand: way == downgradeByHand, Listens: func() bool { return m.simulated() != old }}
		if start.ByHand && others {
			start.Loading = func() bool { return !m.runsNactor() }
		}
		if start.ByHand || others { // return pauses the first node before it listens
			c.history.AllowOverwrites(start)
		}
	}
	c.trace("%s of %s begins at %v of the history", way, m.name, c.history.Now())
	c.history.NodeDown(i, false)
	end := c.history.Allow(loadtest.StaleHealth, loadtest.MissedPush)
	c.change(m, way)
	c.history.NodeUp(i)
	end()
	time.Sleep(settleTime)
	return c.judge(way + " of " + m.name)
}

// settleTime lets the writes that have waited for a step end within it.
const settleTime = 5 * time.Second

// judge fails the test if clients have seen something wrong since the last call. A write may be rejected,
// since its client retries, but not for longer than the manual says.
func (c *javaCluster) judge(what string) *loadtest.Result {
	c.t.Helper()
	c.ReadSome()
	seen := c.Check()
	c.t.Logf("%s: a write waited %v; wrong lists %+v; %v", what, loadtest.Short(seen.LongestWait.Duration()), seen.Wrong[:2], seen)
	if err := seen.Err(loadtest.WriteFailed); err != nil {
		c.trace("VIOLATION in %s", what)
		c.t.Errorf("%s: %v", what, err)
	}
	if wait := seen.LongestWait; wait.Duration() > waitLimit {
		c.t.Errorf("%s: a write waited %v, from %.3f", what, wait.Duration(), c.seconds(c.history.Time(wait.From)))
	}
	return seen
}

// waitLimit is the "few seconds" of the manual: see docs/performance.md.
const waitLimit = 5 * time.Second

// audit compares the whole registry with every node.
func (c *javaCluster) audit(what string, switched bool) {
	c.t.Helper()
	defer c.Quiet(c.t)()
	losses, err := c.Audit(switched)
	for _, loss := range losses[:min(len(losses), 8)] {
		err = errors.Join(err, fmt.Errorf("on the nodes %v: %s", loss.Nodes, loss.Text))
	}
	if err != nil {
		c.t.Fatalf("%s: %d writes are lost:\n%v", what, len(losses), err)
	}
}

// endRound follows the change of all nodes in one direction.
func (c *javaCluster) endRound(round string) {
	c.t.Helper()
	switched := c.machines[0].runsNactor()
	if switched {
		c.awaitSwitch()
	}
	c.audit("after "+round, switched)
	c.judge("after " + round)
}
