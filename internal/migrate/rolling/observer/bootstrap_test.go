package observer

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/mixed"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/randtest"
)

// newNode is a Nactor node that has just started and has no store yet.
type newNode struct {
	*Observer
	bootstrapped atomic.Bool
}

// startAt starts a node that knows from gossip that java is the only member that is not Nactor.
func startAt(t *distrosim.T, self, java string, members []string) *newNode {
	t.Helper()
	s := &newNode{}
	s.Observer = &Observer{Config: Config{
		State: &mixed.State{}, Self: self, Client: t.Client(), HTTP: t.HTTP(), HasStore: s.bootstrapped.Load,
		Members: func() []string { return members },
		Others:  func() []string { return []string{java} },
	}}
	t.ServeAt(self, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/nacos"+StorePath {
			http.NotFound(w, r)
			return
		}
		json.NewEncoder(w).Encode(map[string]any{"data": map[string]any{"store": s.StoreState()}})
	}))
	return s
}

// Two Nactor nodes replace Java nodes at the same time. Exactly one bootstraps the store.
func TestConcurrentBootstrap(t *testing.T) {
	rng := randtest.New(t)
	for round := range 20 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			distrosim.Run(t, func(t *distrosim.T) {
				members := t.Addresses(3)
				var java []*distrotest.Node
				for _, a := range members {
					java = append(java, t.Start(a, members, distrotest.Options{}))
				}
				var bootstrapped atomic.Int32
				var wg sync.WaitGroup
				order := rng.Perm(3)
				for _, i := range order[:2] {
					offset := time.Duration(rng.Int64N(int64(4 * time.Millisecond)))
					wg.Go(func() {
						time.Sleep(offset) // vary the interleaving
						java[i].Stop()
						s := startAt(t, members[i], members[order[2]], members)
						for begin := time.Now(); bootstrapped.Load() == 0; {
							if s.ShouldBootstrap(t.Context()) {
								s.bootstrapped.Store(true)
								bootstrapped.Add(1)
							}
							if time.Since(begin) > time.Minute {
								t.Error("no node bootstraps")
								return
							}
						}
						for range 3 {
							if !s.bootstrapped.Load() && s.ShouldBootstrap(t.Context()) {
								t.Error("two nodes bootstrap")
							}
						}
					})
				}
				wg.Wait()
				if n := bootstrapped.Load(); n != 1 {
					t.Errorf("%d nodes bootstrapped", n)
				}
			})
		})
	}
}

// The bootstrap has its own probes, which may find a slow Java node that those of Run have missed. A
// node that became ready then would list no instances, and reject the Java nodes' tokens.
func TestNotReadyAfterBootstrapFoundJava(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		members := t.Addresses(2)
		java := t.Start(members[0], members, distrotest.Options{})
		o := startAt(t, members[1], members[0], members)
		o.IsNew, o.CaughtUp = func() bool { return true }, func() bool { return true }
		o.SetPeers([]mixed.Peer{{Address: members[0], Kind: mixed.Unresponsive}})
		if reason := o.NotReadyReason(); reason != "" {
			t.Errorf("a new cluster waits for a member that never responded: %s", reason)
		}
		if !o.ShouldBootstrap(t.Context()) {
			t.Fatal("it does not bootstrap")
		}
		if o.NotReadyReason() == "" {
			t.Error("it is ready before the lead is decided")
		}
		java.Stop()
		o.probeAll(t.Context(), o.Others())
		if reason := o.NotReadyReason(); reason != "" {
			t.Errorf("it waits for a Java node that has stopped: %s", reason)
		}
	})
}

func TestCanClaim(t *testing.T) {
	java := mixed.Peer{Address: "b", Kind: mixed.Java}
	for name, tt := range map[string]struct {
		peers []mixed.Peer
		want  bool
	}{
		"no peers":                      {nil, false},
		"only Nactor nodes":             {[]mixed.Peer{{Kind: mixed.Nactor, Store: mixed.StoreNone}}, false},
		"Java nodes":                    {[]mixed.Peer{java, java}, true},
		"a new node and a Java node":    {[]mixed.Peer{java, {Address: "a", Kind: mixed.Nactor, Store: mixed.StoreNone}}, true},
		"a claim from a lower address":  {[]mixed.Peer{java, {Address: "a", Kind: mixed.Nactor, Store: mixed.StoreClaimed}}, false},
		"a claim from a higher address": {[]mixed.Peer{java, {Address: "z", Kind: mixed.Nactor, Store: mixed.StoreClaimed}}, true},
		"one that has a store":          {[]mixed.Peer{java, {Address: "z", Kind: mixed.Nactor, Store: mixed.StoreCreated}}, false},
		"one that is down":              {[]mixed.Peer{java, {Kind: mixed.Down}}, false},
		"an unresponsive one":           {[]mixed.Peer{java, {Kind: mixed.Unresponsive}}, false},
	} {
		if got := canClaim("m", tt.peers); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
