//go:build (ci || full) && linux

package faults

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/events"
	"nactor/internal/sys/wake"
	"nactor/test/harness/loadtest"
)

const (
	// overloadedCores is the CPU limit of a node during an overload. It leaves two cores enough for the
	// flood, the other nodes and the checks.
	overloadedCores = 0.3
	floodClients    = 1500
	// calmLimit is how soon a node no longer reports an overload that is over.
	calmLimit = time.Minute + 5*time.Second
)

// overload floods the victim from one address while it has little CPU. It names that address, all nodes
// stay ready, no election is held, and no rule is relaxed for the other clients.
func (r *soakRound) overload() {
	_, term := r.cluster.leader()
	r.endure(r.nodes, func() func() {
		r.victim.cgroup.LimitCPU(r.t, overloadedCores)
		stop := r.flood()
		return func() {
			reported, err := r.victim.api.overloads()
			named := slices.ContainsFunc(reported, func(o overload) bool {
				return o.Resource == "cpu" && len(o.Heaviest) > 0 && o.Heaviest[0].Addr.String() == floodAddr
			})
			r.underLoad.expect(named, "the node reports its overload", fmt.Sprint(reported, " ", err), "cpu, by "+floodAddr)
			served := stop()
			r.underLoad.expect(served >= floodClients, "requests of the flood served", strconv.FormatInt(served, 10), fmt.Sprint("≥ ", floodClients))
			r.victim.cgroup.LimitCPU(r.t, 0)
		}
	})
	r.stayReady(time.Now().Add(healLimit), r.nodes...) // the departure of so many clients is a load too
	_, after := r.cluster.leader()
	r.underLoad.expect(after == term, "elections", strconv.Itoa(after-term), "0")
}

// flood has 1.x clients send requests to the victim without a pause. A tenth of them change an instance,
// and the rest query. stop returns how many requests have succeeded.
func (r *soakRound) flood() (stop func() (served int64)) {
	var dialing sync.Mutex // each dial takes a thread
	victim := loadtest.NewEndpoint(r.victim.id, r.victim.addr, func(addr string) (net.Conn, error) {
		dialing.Lock()
		defer dialing.Unlock()
		return r.network.(*namespaces).dialFrom(floodAddr, addr)
	})
	victim.Token = r.victim.api.Token
	ctx, cancel := context.WithCancel(r.t.Context())
	var served atomic.Int64
	var wg sync.WaitGroup
	for id := range floodClients {
		wg.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				method, path := http.MethodGet, fmt.Sprint("/v1/ns/instance/list?serviceName=flood-", id/100)
				if id%10 == 0 {
					method, path = http.MethodPost, fmt.Sprintf("/v1/ns/instance?serviceName=flood-%d&ip=127.0.3.1&port=%d&metadata=n%%3D%d", id/100, 1+id, n)
				}
				if victim.Do(method, path, nil, loadtest.ReadTimeout, nil) == nil {
					served.Add(1)
				} else {
					_ = wake.Sleep(ctx, 100*time.Millisecond) // the loop checks ctx
				}
			}
		})
	}
	return func() int64 {
		cancel()
		wg.Wait()
		return served.Load()
	}
}

// awaitCalm waits until no node reports an overload, which must have been over since a time.
func (r *clientRun) awaitCalm(since time.Time) {
	r.t.Helper()
	r.await(calmLimit-time.Since(since), "no node reports an overload", func() error {
		for _, n := range r.nodes {
			if reported, err := n.api.overloads(); err != nil || len(reported) > 0 {
				return fmt.Errorf("%v: %v, %v", n, reported, err)
			}
		}
		return nil
	})
}

type overload struct {
	Resource string
	Rejected int
	Heaviest []events.Share
}

// overloads returns the overloads that nactor doctor would show for the node.
func (e api) overloads() ([]overload, error) {
	var state struct{ Overloads []overload }
	err := e.Get("/v1/console/server/state?checks=true", &state)
	return state.Overloads, err
}
