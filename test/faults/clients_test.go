//go:build (ci || full) && linux

package faults

import (
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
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

var clientsBinary = flag.String("clients.binary", "", "absolute path of the server for TestClients*; default: built from this tree")

const (
	raftPort, grpcPort, actorPort = httpPort - 1000, httpPort + 1000, httpPort + 1001

	// outage is longer than any timeout after which a node gives up a client.
	outage = 40 * time.Second
	// detectionLimit is how soon the nodes have adapted to a broken link.
	detectionLimit = 15 * time.Second
	// reconnectLimit is how soon a client has noticed a silent node, and has connected again.
	reconnectLimit = 25 * time.Second
)

var (
	sdk1x, sdk2x = clienttest.Named("go-1.1.6"), clienttest.Named("go-2.3.2")

	oneInstance = pushtest.Instance{Port: 8000}
	// twoProtocols is how Dubbo registers two protocols on one port.
	twoProtocols = []pushtest.Instance{{Port: 8001, Protocol: "dubbo"}, {Port: 8001, Protocol: "tri"}, {Port: 8002}}
)

// clientRun is a three-node cluster whose official clients are checked by package pushtest.
type clientRun struct {
	*cluster
	*pushtest.Run
	leader, a, b *node // a and b are the followers
}

func beginClientRun(t *testing.T, g testNetwork, services int) *clientRun {
	t.Helper()
	_, err := sdk2x.Prepare() // build first, not while the clock runs
	proctest.Require(t, err)
	c := newCluster(t, g, 3)
	c.extraArgs = []string{"--set", "nacos.core.support.upgrade.from.1x=false"}
	for _, n := range c.nodes {
		n.spec.Binary = *clientsBinary
	}
	c.start()
	c.awaitMembers()
	proctest.Eventually(t, proctest.Timeout, "all nodes serve the 2.0 data model", c.checkUpgraded)
	r := &clientRun{cluster: c}
	proctest.Eventually(t, proctest.Timeout, "there is a leader", func() bool {
		r.leader, _ = c.leader()
		return r.leader != nil
	})
	followers := c.except(r.leader)
	r.a, r.b = followers[0], followers[1]
	r.Run = pushtest.Start(t, services, endpoints(c.nodes))
	r.Logf("the leader is node %d; follower a is node %d, and b is node %d", r.leader.id, r.a.id, r.b.id)
	return r
}

// connect starts a client that knows the given nodes.
func (r *clientRun) connect(sdk clienttest.SDK, nodes ...*node) *clienttest.Client {
	r.t.Helper()
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.addr)
	}
	sdk.User, sdk.Password = r.user, r.password
	return sdk.Under(r.network.clientPrefix()).Start(r.t, addrs, "")
}

// connectAt starts a 2.x client that knows all nodes and is connected to n. The SDK picks a node at
// random, and a redirect would count as a reset, so it starts clients until one picks n.
func (r *clientRun) connectAt(n *node) *clienttest.Client {
	r.t.Helper()
	for range 50 {
		before := r.connections(n)
		c := r.connect(sdk2x, r.nodes...)
		c.Must(clienttest.Args{Op: "services"}) // succeeds only once the node knows the connection
		if slices.ContainsFunc(r.connections(n), func(id string) bool { return !slices.Contains(before, id) }) {
			return c
		}
		c.Kill()
	}
	r.t.Fatalf("no client connects to %v", n)
	return nil
}

// connections returns the IDs of the 2.x connections of some nodes.
func (r *clientRun) connections(nodes ...*node) (ids []string) {
	r.t.Helper()
	for _, n := range nodes {
		var byID map[string]struct{}
		proctest.Eventually(r.t, proctest.Timeout, "a node lists its connections", func() error { return n.api.Get("/v2/core/loader/current", &byID) })
		for id := range byID {
			ids = append(ids, id)
		}
	}
	return ids
}

// expectMoves returns a function that waits until count more clients have connected to the nodes
// other than from.
func (r *clientRun) expectMoves(count int, from *node) (await func()) {
	others := r.except(from)
	before := r.connections(others...)
	return func() {
		r.t.Helper()
		r.await(reconnectLimit, "the clients move to other nodes", func() error {
			if moved := slices.DeleteFunc(r.connections(others...), func(id string) bool { return slices.Contains(before, id) }); len(moved) < count {
				return fmt.Errorf("%d of %d have moved", len(moved), count)
			}
			return nil
		})
	}
}

// residents starts a 2.x provider, a 1.x provider and a subscriber on each node. They know no
// other node.
func (r *clientRun) residents(nodes ...*node) {
	r.t.Helper()
	for _, n := range nodes {
		r.Provider(providerAt(n), r.connect(sdk2x, n)).Publish(oneInstance)
		r.Provider(beatingAt(n), r.connect(sdk1x, n)).Publish(oneInstance)
	}
	r.subscribers(nodes...)
}

func (r *clientRun) subscribers(nodes ...*node) {
	r.t.Helper()
	for _, n := range nodes {
		r.Subscribe(subscriberAt(n), r.connect(sdk2x, n))
	}
}

func providerAt(n *node) string   { return fmt.Sprint("2.x provider at ", n.id) }
func beatingAt(n *node) string    { return fmt.Sprint("1.x provider at ", n.id) }
func subscriberAt(n *node) string { return fmt.Sprint("subscriber at ", n.id) }

// await is like proctest.Eventually, but the test continues, so that the rules are still checked.
func (r *clientRun) await(limit time.Duration, what string, condition func() error) {
	r.t.Helper()
	for begin := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := condition()
		if err == nil {
			r.Logf("%s", what)
			return
		}
		if since(begin).withoutStalls() > limit {
			r.t.Errorf("not within %v: %s: %v", limit, what, err)
			return
		}
	}
}

// awaitUnready waits until a node is unready, with a reason that contains want.
func (r *clientRun) awaitUnready(n *node, want string) {
	r.t.Helper()
	r.await(detectionLimit, fmt.Sprintf("node %d is unready, and its reason has %q", n.id, want), func() error {
		resp, err := n.spec.HTTP.Get("http://" + n.addr + "/nacos/v1/console/health/readiness")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		reason, err := io.ReadAll(resp.Body)
		if err == nil && (resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(reason), want)) {
			err = fmt.Errorf("readiness: %d %s", resp.StatusCode, reason)
		}
		return err
	})
}

// stayReady waits until a time, and fails the test if one of the nodes is unready meanwhile.
func (r *clientRun) stayReady(until time.Time, nodes ...*node) {
	r.t.Helper()
	for ; time.Now().Before(until); time.Sleep(250 * time.Millisecond) {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool {
			err := pushtest.Ready(n.api.Endpoint)
			if err != nil {
				r.t.Errorf("%v does not stay ready: %v", n, err)
			}
			return err != nil
		})
	}
}

// block applies an nft rule to the packets that one node receives from another.
func (r *clientRun) block(from, to *node, rule string) {
	r.t.Helper()
	host, _, _ := net.SplitHostPort(from.addr)
	r.network.(*namespaces).filter(r.t, to.id, "ip saddr "+host+" "+rule)
}

// cutPort drops the connections to a port between a node and all others, in both directions.
func (r *clientRun) cutPort(n *node, port int) {
	r.t.Helper()
	rule := fmt.Sprintf("tcp dport %d drop", port)
	for _, other := range r.except(n) {
		r.block(n, other, rule)
		r.block(other, n, rule)
	}
}

// beginFault waits until the clients are set up, and returns the time at which the fault begins.
func (r *clientRun) beginFault() time.Time {
	r.t.Helper()
	r.AwaitCurrent()
	r.Logf("the fault begins")
	return time.Now()
}

// heal heals the network, and keeps recording while the nodes merge what they know.
func (r *clientRun) heal(healed ...func()) {
	r.t.Helper()
	r.network.heal(r.t)
	for _, f := range healed {
		f()
	}
	r.Logf("the network has healed")
	r.awaitMembers()
	time.Sleep(healLimit)
}

func (r *clientRun) finish(fault string) {
	r.t.Helper()
	summary, ok := r.Finish()
	results.expect(r.t, ok, "clients: "+fault, "violations", summary, "0")
}

// Without any fault, a subscriber on any node sees a client's instances replaced in one step.
func TestClientsReplace(t *testing.T) {
	t.Parallel()
	r := beginClientRun(t, loopback{}, 12)
	r.subscribers(r.nodes...)
	var providers []*pushtest.Provider
	for _, n := range r.nodes {
		providers = append(providers, r.Provider(providerAt(n), r.connect(sdk2x, n)))
	}
	for _, instances := range [][]pushtest.Instance{
		{oneInstance},
		{{Port: 8001}},
		{{Port: 8002}, {Port: 8003}, {Port: 8004}},
		{{Port: 8004}, {Port: 8005}},
		twoProtocols,
		{oneInstance},
	} {
		for _, p := range providers {
			p.Publish(instances...)
		}
		r.AwaitCurrent()
	}
	providers[0].Deregister()
	providers[1].Kill()
	r.finish("replacements")
}

// The rules of package pushtest hold for official clients under each fault.
func TestClients(t *testing.T) {
	long(t)
	_, err := sdk1x.Prepare()
	proctest.Require(t, err)
	for _, tt := range []struct {
		name     string
		services int
		run      func(*clientRun)
	}{
		{"actor port", 12, (*clientRun).cutActorPort},
		{"raft port", 12, (*clientRun).cutRaftPort},
		{"lost network", 12, (*clientRun).loseNetwork},
		{"partition", 12, (*clientRun).partitionNode},
		// A broken link affects only the services on whose owner the two nodes disagree.
		{"link drops", 36, func(r *clientRun) { r.cutLink("drop", "drop") }},
		{"link rejects one way", 36, func(r *clientRun) { r.cutLink("reject", "accept") }},
		{"crash loop", 36, (*clientRun).crashLoop},
		{"frozen", 24, (*clientRun).freeze},
		{"only node pauses", 12, (*clientRun).pauseOnlyNode},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			r := beginClientRun(t, newNamespaces(t), tt.services)
			tt.run(r)
			r.finish(tt.name)
		})
	}
}

// loseNetwork cuts a node off from its peers and its clients, which move. When it returns, what it
// has concluded from their silence must not remove them.
func (r *clientRun) loseNetwork() {
	const movingSubscriber = "moving subscriber"
	r.residents(r.leader, r.b)
	r.Provider("moving", r.connectAt(r.a)).Publish(oneInstance)
	changing := r.Provider("moving and changing", r.connectAt(r.a)).Publish(oneInstance)
	dying := r.Provider("dying", r.connect(sdk2x, r.a)).Publish(oneInstance)
	r.Subscribe(movingSubscriber, r.connectAt(r.a))
	awaitMoves := r.expectMoves(3, r.a)

	begin := r.beginFault()
	healed, moved := r.Partition(healLimit, pushtest.Node(r.a.id)), r.Delay(healLimit, movingSubscriber)
	r.isolate(r.a)
	r.network.(*namespaces).dropClients(r.t, r.a.id, grpcPort) // HTTP stays, for the checker
	dying.MayLinger(pushtest.AfterNodeLoss)
	dying.Kill()
	awaitMoves()
	moved()
	time.Sleep(time.Until(begin.Add(reconnectLimit))) // the SDK has repeated its registrations
	changing.MayLinger(pushtest.AfterNodeLoss)
	changing.Publish(pushtest.Instance{Port: 8001})
	r.stayReady(begin.Add(outage), r.leader, r.b)
	r.heal(healed)
}

// partitionNode separates a node from its peers. Its clients stay with it.
func (r *clientRun) partitionNode() {
	r.residents(r.nodes...)
	local := r.Provider("dying in the minority", r.connect(sdk2x, r.a)).Publish(oneInstance)
	remote := r.Provider("dying in the majority", r.connect(sdk2x, r.b)).Publish(oneInstance)

	begin := r.beginFault()
	healed := r.Partition(healLimit, pushtest.Node(r.a.id), providerAt(r.a), beatingAt(r.a), subscriberAt(r.a), "dying in the minority")
	r.isolate(r.a)
	time.Sleep(detectionLimit)
	local.Kill()
	remote.Kill()
	r.stayReady(begin.Add(outage), r.leader, r.b)
	r.heal(healed)
}

// cutLink breaks the link between the followers with an nft verdict for each direction. All nodes
// keep serving, through the leader.
func (r *clientRun) cutLink(aToB, bToA string) {
	r.residents(r.nodes...)
	var dying []*pushtest.Provider
	for _, n := range []*node{r.a, r.b} {
		dying = append(dying, r.Provider(fmt.Sprint("dying at ", n.id), r.connect(sdk2x, n)).Publish(oneInstance))
	}

	begin := r.beginFault()
	r.block(r.a, r.b, aToB)
	r.block(r.b, r.a, bToA)
	r.stayReady(begin.Add(detectionLimit), r.nodes...)
	for i, n := range []*node{r.a, r.b} {
		dying[i].Kill()
		r.Provider(fmt.Sprint("new 2.x provider at ", n.id), r.connect(sdk2x, n)).Publish(oneInstance)
	}
	r.Provider("new 1.x provider", r.connect(sdk1x, r.a)).Publish(oneInstance)
	r.stayReady(begin.Add(detectionLimit+outage), r.nodes...)
	r.heal()
}

// cutActorPort leaves a node with gossip and raft only. It cannot serve, and must not bring a dead
// client back later.
func (r *clientRun) cutActorPort() {
	const tombstoneLife = time.Minute
	r.residents(r.leader, r.b)
	r.Provider("moving", r.connectAt(r.a)).Publish(oneInstance)
	dying := r.Provider("dying", r.connect(sdk2x, r.leader)).Publish(oneInstance)
	awaitMoves := r.expectMoves(1, r.a)

	r.beginFault()
	r.cutPort(r.a, actorPort)
	r.awaitUnready(r.a, strconv.Itoa(actorPort))
	dying.Kill()
	died := time.Now()
	awaitMoves()
	late := r.connect(sdk2x, r.a)
	if _, err := late.Do(clienttest.Args{Op: "services"}); err == nil {
		r.t.Errorf("%v serves a new 2.x client", r.a)
	}
	late.Kill()
	r.stayReady(died.Add(tombstoneLife+5*time.Second), r.leader, r.b)
	if pushtest.Ready(r.a.api.Endpoint) == nil {
		r.t.Errorf("%v is ready while its actor port is cut", r.a)
	}
	r.heal()
}

// cutRaftPort makes a follower unready. It sends away the clients that know other nodes, and keeps
// the instances of the others registered.
func (r *clientRun) cutRaftPort() {
	r.residents(r.nodes...)
	r.Provider("moving", r.connectAt(r.a)).Publish(oneInstance)
	dying := r.Provider("dying", r.connect(sdk2x, r.a)).Publish(oneInstance)
	awaitMoves := r.expectMoves(1, r.a)

	r.beginFault()
	healed := r.Delay(reconnectLimit, subscriberAt(r.a)) // the node resets its connection
	r.cutPort(r.a, raftPort)
	r.awaitUnready(r.a, "no contact with the raft leader")
	awaitMoves()
	dying.MayLinger(pushtest.AfterReset)
	dying.Kill()
	r.stayReady(time.Now().Add(pushtest.AfterReset+2*loadtest.MaxStall), r.leader, r.b)
	r.heal(healed)
}

// crashLoop kills a node together with a client, and then again and again. The changes of owner
// must not extend the dead client's life.
func (r *clientRun) crashLoop() {
	const upTime, downTime = 8 * time.Second, 5 * time.Second // each long enough for services to move
	r.residents(r.leader, r.b)
	r.subscribers(r.a)
	r.Provider("moving", r.connectAt(r.a)).Publish(oneInstance)
	dying := r.Provider("dying", r.connect(sdk2x, r.a)).Publish(oneInstance)

	begin := r.beginFault()
	stable := r.Delay(reconnectLimit, subscriberAt(r.a))
	r.a.kill()
	dying.MayLinger(pushtest.AfterNodeLoss)
	dying.Kill()
	for {
		time.Sleep(downTime)
		r.start(r.a.id)
		r.Logf("node %d is ready", r.a.id)
		time.Sleep(upTime)
		if time.Since(begin) > pushtest.AfterNodeLoss+2*loadtest.MaxStall {
			break
		}
		r.a.kill()
	}
	stable()
}

// freeze pauses a node and its subscriber, as when their host is suspended. Meanwhile half of the
// services lose their last instance.
func (r *clientRun) freeze() {
	const half = 12
	r.ProviderIn(half, providerAt(r.b), r.connect(sdk2x, r.b)).Publish(oneInstance)
	r.ProviderIn(half, beatingAt(r.b), r.connect(sdk1x, r.b)).Publish(oneInstance)
	r.ProviderIn(half, "moving", r.connectAt(r.a)).Publish(oneInstance)
	dying := r.Provider("dying", r.connect(sdk2x, r.leader)).Publish(oneInstance)
	r.subscribers(r.leader)
	subscriber := r.connect(sdk2x, r.a)
	r.Subscribe(subscriberAt(r.a), subscriber)

	begin := r.beginFault()
	resumed := r.Delay(healLimit, pushtest.Node(r.a.id), subscriberAt(r.a))
	subscriber.Pause()
	r.a.server.Pause()
	time.Sleep(detectionLimit)
	dying.Kill()
	r.stayReady(begin.Add(outage), r.leader, r.b)
	r.a.server.Resume()
	subscriber.Resume()
	r.heal(resumed)
}

// pauseOnlyNode pauses the only node that a provider knows. The SDK then reconnects to it, and closes
// its old connection before it registers again. The node is unready for another reason meanwhile, and
// must still resync, or it would never remove that provider.
func (r *clientRun) pauseOnlyNode() {
	r.subscribers(r.leader)
	provider := r.Provider(providerAt(r.a), r.connect(sdk2x, r.a)).Publish(oneInstance)

	r.beginFault()
	r.cutPort(r.a, raftPort)
	r.awaitUnready(r.a, "no contact with the raft leader")
	r.stayReady(time.Now().Add(detectionLimit), r.leader, r.b) // it has come back after the reset
	r.a.server.Pause()
	r.stayReady(time.Now().Add(detectionLimit), r.leader, r.b)
	r.a.server.Resume()
	r.stayReady(time.Now().Add(detectionLimit), r.leader, r.b)
	provider.MayLinger(pushtest.AfterReset)
	provider.Kill()
	r.stayReady(time.Now().Add(pushtest.AfterReset+2*loadtest.MaxStall), r.leader, r.b)
	r.heal()
}
