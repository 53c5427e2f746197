//go:build (ci || full) && linux

package faults

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/pushtest"
)

var (
	rollingRestarts = flag.Int("restarts.rolling", 10, "rolling restarts in TestClientsRestart")
	fullRestarts    = flag.Int("restarts.full", 5, "restarts of all nodes in TestClientsRestart")

	sdkJava = clienttest.Named("java-2.5.1")
)

// After a kill of all nodes, each lists a provider as soon as it is ready.
func TestClientsFullRestart(t *testing.T) {
	t.Parallel()
	r := beginClientRun(t, loopback{}, 3)
	r.subscribers(r.a)
	client := r.connect(sdk2x, r.b)
	r.Provider("slow", client).Publish(oneInstance)
	r.beginFault()
	client.Pause() // so that it cannot register again
	r.shutDown(true, r.nodes...)
	r.start()
	r.finish("full restart")
}

// Subscribers see nothing of restarts, graceful or not, although every connect takes over a second.
func TestClientsRestart(t *testing.T) {
	long(t)
	for _, sdk := range []clienttest.SDK{sdkJava, sdk1x, sdk2x} {
		_, err := sdk.Prepare()
		proctest.Require(t, err)
	}
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		beginClientRun(t, newNamespaces(t), 3).restarts("restarts", *rollingRestarts)
	})
	t.Run("standalone", func(t *testing.T) {
		t.Parallel()
		c := newStandalone(t, newNamespaces(t))
		c.nodes[0].spec.Binary = *clientsBinary
		c.start()
		(&clientRun{cluster: c, Run: pushtest.Start(t, 3, endpoints(c.nodes))}).restarts("standalone restarts", 0)
	})
}

func (r *clientRun) restarts(name string, rolling int) {
	const grpcClients = 11
	for i, sdk := range []clienttest.SDK{sdkJava, sdkJava, sdkJava, sdkJava, sdkJava, sdk2x, sdk2x, sdk1x} {
		r.Provider(fmt.Sprint(sdk.Name, " provider ", i), r.connect(sdk, r.nodes...)).Publish(oneInstance)
	}
	dying := r.Provider("dying", r.connect(sdk2x, r.nodes...)).Publish(oneInstance)
	var subscribers []string
	for i, sdk := range []clienttest.SDK{sdkJava, sdkJava, sdk2x, sdk1x} {
		subscribers = append(subscribers, fmt.Sprint(sdk.Name, " subscriber ", i))
		r.Subscribe(subscribers[i], r.connect(sdk, r.nodes...))
	}
	begin := r.beginFault()
	r.slowConnects()

	for i := range rolling {
		for _, n := range r.nodes {
			r.shutDown(i%3 == 2, n)
			r.start(n.id)
			time.Sleep(time.Duration(i%4) * time.Second) // to meet the clients at each step of a reconnect
		}
		r.Logf("rolling restart %d is done", i+1)
	}
	if rolling > 0 {
		r.rebalance(grpcClients)
	}
	for i := range *fullRestarts {
		r.shutDown(i%2 == 0, r.nodes...)
		resumed := func() {}
		if i == *fullRestarts-1 {
			resumed = dying.KillDuringOutage()
		}
		r.start()
		resumed()
		r.Logf("full restart %d is done", i+1)
		if i%3 != 1 { // otherwise the next one follows at once
			r.awaitConnections(grpcClients - 1)
			time.Sleep(redoLimit)
		}
	}
	r.stayReady(time.Now().Add(pushtest.AfterOutage), r.nodes...) // what was only restored expires
	r.finish(name)
	smallest, live := r.SmallestList(begin)
	r.Logf("%d rolling and %d full restarts: the smallest list had %d of %d providers", rolling, *fullRestarts, smallest, live)
	results.expect(r.t, smallest == live, "clients: "+name, "smallest list", strconv.Itoa(smallest), strconv.Itoa(live))
}

// redoLimit is how soon a Java client has finished a second reconnect, and has registered again.
const redoLimit = 6 * time.Second

// shutDown kills or stops nodes at the same time.
func (r *clientRun) shutDown(kill bool, nodes ...*node) {
	var wg sync.WaitGroup
	for _, n := range nodes {
		if kill {
			wg.Go(n.kill)
		} else {
			wg.Go(func() { n.stop() })
		}
	}
	wg.Wait()
}

// slowConnects drops the first SYN of each gRPC connection, which the client repeats after a second.
func (r *clientRun) slowConnects() {
	r.t.Helper()
	for _, n := range r.nodes {
		r.network.(*namespaces).filter(r.t, n.id, fmt.Sprintf("counter; add set ip faults seen { type inet_service; flags dynamic; }; "+
			"add rule ip faults in tcp dport %d tcp flags == syn tcp sport != @seen add @seen { tcp sport } drop", grpcPort))
	}
}

func (r *clientRun) awaitConnections(count int) {
	r.t.Helper()
	r.await(reconnectLimit, "the clients are connected", func() error {
		if n := len(r.connections(r.nodes...)); n < count {
			return fmt.Errorf("%d of %d", n, count)
		}
		return nil
	})
}

// rebalance checks that one call evens out the connections.
func (r *clientRun) rebalance(clients int) {
	r.t.Helper()
	counts := func() (out []int) {
		for _, n := range r.nodes {
			out = append(out, len(r.connections(n)))
		}
		return out
	}
	r.awaitConnections(clients)
	time.Sleep(redoLimit)
	r.Logf("rebalancing %v", counts())
	if err := r.leader.api.Do(http.MethodGet, "/v2/core/loader/smartReloadCluster", nil, proctest.Timeout, nil); err != nil {
		r.t.Fatal(err)
	}
	r.await(reconnectLimit, "the connections are even", func() error {
		if got := counts(); slices.Max(got)-slices.Min(got) > 1 {
			return fmt.Errorf("the nodes have %v", got)
		}
		return nil
	})
}
