package faults

import (
	"encoding/base64"
	"flag"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/clienttest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
	"nactor/test/pushtest"
)

var soakDuration = flag.Duration("soak.duration", 0, "how long TestSoak runs; 0 skips it")

const (
	// A round has one fault. Short runs have shorter rounds, down to what a recovery takes.
	longestRound, shortestRound = 2 * time.Minute, 50 * time.Second
	// fewestRounds gives each quarter of a run one sample of the resource use.
	fewestRounds = 4
	// soakOutage is the length of a fault. A node that is paused for 30 s discards its ephemeral
	// instances, and would discard leaked ones with them.
	soakOutage = 20 * time.Second
	// visitEvery is the interval between two groups of short-lived clients.
	visitEvery = 5 * time.Second
)

// soakPlan is smaller than defaultPlan, because each check goes through the whole history. Its
// persistent writes fill the raft log and the config history within minutes.
var soakPlan = loadtest.Plan{
	Services: 20, Instances: 60, PersistentServices: 10, PersistentInstances: 30, PassingServices: 2, Configs: 2, ChangingConfigs: 4,
	Beat: defaultPlan.Beat, Life: defaultPlan.Life, PersistentLife: defaultPlan.PersistentLife, PassingLife: defaultPlan.PersistentLife,
	Crashes: defaultPlan.Crashes, Lists: 20,
}

// soakFault is a fault of one node.
type soakFault struct {
	name     string
	restarts bool
	inject   func(*soak, *node) (end func())
}

// soakFaults are injected in turn. The last one needs network namespaces.
var soakFaults = []soakFault{
	{"kill", true, func(s *soak, n *node) func() { n.kill(); return func() { s.start(n.id) } }},
	{"pause", false, func(_ *soak, n *node) func() { return n.pause(healLimit) }},
	{"restart", true, func(s *soak, n *node) func() { n.stop(); return func() { s.start(n.id) } }},
	{"partition", false, func(s *soak, n *node) func() { return s.partition(map[int]int{n.id: 1}) }},
}

// soak is a run that lasts for many faults.
type soak struct {
	*run
	apps   *applications
	visits int
}

// Three nodes with authentication go through one fault after another, while clients come and go.
// No rule of the packages loadtest and pushtest is violated, and nothing leaks.
func TestSoak(t *testing.T) {
	if *soakDuration <= 0 {
		t.Skip("runs in make soak")
	}
	var network testNetwork = loopback{}
	faults := soakFaults[:len(soakFaults)-1]
	if os.Geteuid() == 0 {
		network, faults = newNamespaces(t), soakFaults
	} else {
		t.Log("no partitions: they need root")
	}
	s := beginSoak(t, network)
	length := min(longestRound, max(shortestRound, *soakDuration/8))
	var usage usageHistory
	defer func() { usage.print(os.Stdout) }()
	for i, begin := 0, time.Now(); i < fewestRounds || time.Since(begin) < *soakDuration-length/2; i++ {
		fault := faults[i%len(faults)]
		candidates := s.nodes
		if fault.restarts {
			candidates = s.except(s.nodes[survivor])
		}
		victim := candidates[(i/len(faults)+i%len(faults)/2)%len(candidates)] // each in turn, for each fault
		name := fmt.Sprintf("%s node %d", fault.name, victim.id)
		ok := t.Run(fmt.Sprint(i+1, " ", name), func(t *testing.T) {
			s.cluster.t, s.t = t, t
			s.round(i, fault, victim, time.Now().Add(length))
		})
		s.cluster.t, s.t = t, t
		if !ok {
			return
		}
		usage.sample(t, time.Since(begin), name, s.nodes)
	}
	s.end() // its check covers only the time since the last round
	if err := usage.checkLevel(); err != nil {
		t.Errorf("resource use is not level:\n%v", err)
	}
}

func beginSoak(t *testing.T, network testNetwork) *soak {
	t.Helper()
	for _, sdk := range []clienttest.SDK{sdk1x, sdk2x} {
		if _, err := sdk.Prepare(); err != nil {
			t.Fatal(err)
		}
	}
	c := newCluster(t, network, 3)
	c.user, c.password = "nacos", "correct-horse-battery"
	for _, setting := range []string{
		"nacos.core.support.upgrade.from.1x=false",
		"nacos.core.auth.enabled=true",
		"nactor.auth.admin-password=" + c.password,
		"nacos.core.auth.plugin.nacos.token.secret.key=" + base64.StdEncoding.EncodeToString([]byte("signs the tokens of this test only")),
		"nacos.core.auth.plugin.nacos.token.expire.seconds=" + strconv.Itoa(int((*soakDuration + time.Hour).Seconds())),
		// Small limits for what grows by design.
		"nactor.events.max-size=256KB",
		"nactor.store.snapshot-threshold=256",
		"nactor.log.max-size-mb=1",
		"nactor.log.max-files=1",
	} {
		c.extraArgs = append(c.extraArgs, "--set", setting)
	}
	c.start()
	for _, n := range c.nodes {
		var session struct{ AccessToken string }
		if err := n.api.post("/v1/auth/login", url.Values{"username": {c.user}, "password": {c.password}}, &session); err != nil {
			t.Fatalf("log in at %v: %v", n, err)
		}
		n.api.Token = session.AccessToken
	}
	proctest.Eventually(t, proctest.Timeout, "all nodes serve the 2.0 data model", c.checkUpgraded)
	return &soak{run: c.startLoad(t, "soak", soakPlan), apps: startApplications(c)}
}

// round injects one fault during a rollout, and then has clients visit until a time. All clients
// that it starts are gone at its end, so that the ends of all rounds are comparable.
func (s *soak) round(number int, fault soakFault, victim *node, until time.Time) {
	r := &clientRun{cluster: s.cluster, Run: pushtest.Start(s.t, 6, endpoints(s.nodes))}
	others := s.except(victim)
	provider := func(name string, c *clienttest.Client) *pushtest.Provider {
		// Rounds reuse the addresses. The port exposes an instance that returns from an earlier one.
		return r.Provider(name, c).Publish(pushtest.Instance{Port: 8000 + number})
	}
	r.subscribers(s.nodes...)
	connected, beating := provider("2.x", r.connect(sdk2x, others[0])), provider("1.x", r.connect(sdk1x, others[1]))
	moving := provider("2.x at the victim", r.connectAt(victim))
	dying2x, dying1x := provider("dying 2.x", r.connect(sdk2x, others[1])), provider("dying 1.x", r.connect(sdk1x, others[0]))
	endRollout := s.apps.beginRollout()

	begin := r.beginFault()
	dying1x.MayLinger(soakOutage + healLimit + naming.DefaultDeleteTimeout) // a new owner restarts the timeout
	dying1x.Kill()
	var recovered func()
	if fault.name == "partition" {
		recovered = r.Partition(healLimit, pushtest.Node(victim.id), subscriberAt(victim), "2.x at the victim")
	} else {
		recovered = r.Delay(reconnectLimit, subscriberAt(victim))
	}
	caughtUp := r.Delay(healLimit, pushtest.Node(victim.id))
	end := fault.inject(s, victim)
	r.stayReady(begin.Add(detectionLimit), others...)
	dying2x.Kill()
	r.stayReady(begin.Add(soakOutage), others...)
	end()
	r.heal(recovered, caughtUp)
	endRollout(number%2 == 0)

	moving.MayLinger(pushtest.AfterReset)
	moving.Kill()
	for again := true; again; again = time.Until(until) > visitEvery {
		next := time.Now().Add(visitEvery)
		s.visit(r, number)
		s.apps.beginRollout()(s.visits%2 == 0)
		r.stayReady(next, s.nodes...)
	}
	connected.Close()
	beating.Deregister()
	r.Finish()
	s.apps.awaitListed()
	v, err := s.violations()
	r.Logf("violations under the load: %v", v)
	if err != nil {
		s.t.Error(err)
	}
}

// visit starts a client for each way to leave, and has it leave once all nodes list it.
func (s *soak) visit(r *clientRun, round int) {
	s.visits++
	var departures []func()
	for i, visitor := range []struct {
		sdk   clienttest.SDK
		leave func(*pushtest.Provider)
	}{
		{sdk1x, (*pushtest.Provider).Deregister},
		{sdk2x, (*pushtest.Provider).Deregister},
		{sdk2x, (*pushtest.Provider).Close},
		{sdk2x, (*pushtest.Provider).Kill},
	} {
		name, c := fmt.Sprintf("visitor-%d-%d", s.visits, i), r.connect(visitor.sdk, s.nodes...)
		// Names that never recur expose what a node keeps for each service or config.
		c.Must(registration(name, 8000))
		c.Must(clienttest.Args{Op: "subscribe", Service: name})
		c.Must(clienttest.Config("listenConfig", name, ""))
		p := r.Provider(name, c).Publish(pushtest.Instance{Port: 8000 + round})
		departures = append(departures, func() {
			p.AwaitCurrent()
			visitor.leave(p)
			p.AwaitCurrent()
			c.Kill()
		})
	}
	for _, depart := range departures {
		depart()
	}
}
