//go:build (ci || full) && linux

package faults

import (
	"encoding/base64"
	"flag"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/pushtest"
)

var (
	soakDuration = flag.Duration("soak.duration", 0, "how long TestSoak runs; 0 skips it")
	soakOnly     = flag.String("soak.faults", "", "comma-separated faults: TestSoak runs one round for each instead, and does not check for leaks")
)

const (
	// A round has one fault. Short runs have shorter rounds, down to what a recovery takes.
	longestRound, shortestRound = 2 * time.Minute, 50 * time.Second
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
	root := os.Geteuid() == 0
	schedule, length := soakSchedule(*soakDuration, root)
	if *soakOnly != "" {
		schedule = selectFaults(t, schedule, strings.Split(*soakOnly, ","))
	}
	s := beginSoak(t, root)
	var usage usageHistory
	defer func() { usage.print(os.Stdout) }()
	begin, turns := time.Now(), map[string]int{}
	for i, fault := range schedule {
		victim := s.nodes[fault.victims[turns[fault.name]%len(fault.victims)]]
		turns[fault.name]++
		name := fault.name
		if !strings.HasSuffix(name, "-all") {
			name += fmt.Sprint(" node ", victim.id)
		}
		s.fault = fmt.Sprint(i+1, " ", name)
		ok := t.Run(s.fault, func(t *testing.T) {
			s.cluster.t, s.t = t, t
			s.round(i, fault, victim, begin.Add(time.Duration(i+1)*length))
		})
		s.cluster.t, s.t, s.fault = t, t, "soak"
		if !ok {
			return
		}
		usage.sample(t, time.Since(begin), name, s.nodes)
	}
	s.end() // its check covers only the time since the last round
	if *soakOnly != "" {
		return
	}
	if err := usage[:len(usage)-1].checkLevel(); err != nil { // the last round has restarted the survivor
		t.Errorf("resource use is not level:\n%v", err)
	}
}

func selectFaults(t *testing.T, schedule []soakFault, names []string) (selected []soakFault) {
	t.Helper()
	for _, name := range names {
		i := slices.IndexFunc(schedule, func(f soakFault) bool { return f.name == name })
		if i < 0 {
			t.Fatalf("-soak.faults: %q is unknown, or needs root", name)
		}
		selected = append(selected, schedule[i])
	}
	return selected
}

func beginSoak(t *testing.T, root bool) *soak {
	t.Helper()
	for _, sdk := range []clienttest.SDK{sdk1x, sdk2x} {
		if _, err := sdk.Prepare(); err != nil {
			t.Fatal(err)
		}
	}
	var c *cluster
	if root {
		requireStrace(t)
		cgroup := proctest.NewCgroup(t)
		cgroup.LimitCPU(t, 0)
		c = newCluster(t, newNamespaces(t), 3)
		n := c.nodes[survivor]
		n.cgroup, n.spec.Prefix = cgroup, append(cgroup.Prefix(), n.spec.Prefix...)
	} else {
		t.Log("no overloads, slow disks or partitions: they need root")
		c = newCluster(t, loopback{}, 3)
	}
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
	moving := provider(movingProvider, r.connectAt(victim))
	dying2x, dying1x := provider("dying 2.x", r.connect(sdk2x, others[1])), provider("dying 1.x", r.connect(sdk1x, others[0]))
	endRollout := s.apps.beginRollout()

	r.beginFault()
	fault.inject(&soakRound{r, s.run, victim, others, dying1x, dying2x})
	recovered := time.Now()
	endRollout(number%2 == 0)

	moving.MayLinger(pushtest.AfterReset)
	moving.Kill()
	for again := true; again; again = time.Until(until) > visitEvery {
		next := time.Now().Add(visitEvery)
		s.visit(r, number)
		s.apps.beginRollout()(s.visits%2 == 0)
		r.stayReady(next, s.nodes...)
	}
	r.awaitCalm(recovered)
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
