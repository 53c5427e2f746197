package sim

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/cmd/nactor/exit"
	"nactor/persistence/quorum"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// deadServerTimeout replaces the default of ten minutes.
const deadServerTimeout = 30 * time.Second

var (
	fiveNodes      = []string{"a", "b", "c", "d", "e"}
	shortDeadTimer = fmt.Sprint("nactor.store.dead-server-timeout=", deadServerTimeout.Milliseconds())
)

// votersAre returns whether all serving nodes have the latest processes of these hosts as their voters.
func (w *world) votersAre(names ...string) func() bool {
	var want []string
	for _, name := range names {
		want = append(want, w.node(name).Directory.ID)
	}
	slices.Sort(want)
	return func() bool {
		return len(w.serving()) > 0 && !slices.ContainsFunc(w.serving(), func(n *node) bool {
			return !slices.Equal(slices.Sorted(slices.Values(n.Directory.VoterIDs())), want)
		})
	}
}

func (w *world) awaitVoters(limit time.Duration, names ...string) {
	w.t.Helper()
	w.within(limit, fmt.Sprint("the voters are ", names), w.votersAre(names...))
}

// setFlags gives nodes the same flags.
func (w *world) setFlags(f flags, names ...string) {
	for _, name := range names {
		w.flags[name] = f
	}
}

// bootstraps are the ways in which a, b and c form a cluster together.
var bootstraps = map[string]flags{"list": {}, "expect": {join: []string{"a"}, expect: "3"}}

// No node of a new cluster is ready before the last has started. Then they have one store.
func TestBootstrapOrders(t *testing.T) {
	tier.CI(t)
	for name, f := range bootstraps {
		for _, order := range [][]string{{"a", "b", "c"}, {"c", "a", "b"}, {"b", "c", "a"}} {
			t.Run(fmt.Sprint(name, order), func(t *testing.T) {
				inWorld(t, *firstSeed, threeNodes, func(w *world) {
					w.setFlags(f, w.names...)
					w.start(order[0])
					w.start(order[1])
					w.holds(startLimit, "no node has a store", func() bool {
						return !slices.ContainsFunc(w.all(), func(n *node) bool { return n.accepting() || n.raft.HasState() })
					})
					w.newApplication().await(0, order[1], readinessPath, "waiting for")
					w.start(order[2])
					w.awaitServing(w.names...)
					w.awaitVoters(0, w.names...)
					w.expectWritable()
				})
			})
		}
	}
}

// A voter that stops stays one of three however long it is down, so that any two have a quorum.
func TestStopKeepsThreeVoters(t *testing.T) {
	tier.CI(t)
	for name, f := range map[string]flags{"list": bootstraps["list"], "expect": bootstraps["expect"], "join": {join: []string{"a"}}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, *firstSeed, threeNodes, func(w *world) {
				w.settings = append(w.settings, shortDeadTimer)
				if w.setFlags(f, w.names...); name == "join" {
					w.flags["a"] = flags{members: []string{"a"}}
				}
				w.startAll()
				app := w.newApplication()
				app.must("c", "POST", configPath+"&content=kept")
				w.terminate("c")
				w.holds(deadServerTimeout+5*time.Second, "there are three voters", w.votersAre(w.names...))
				app.await(0, "a", membersPath, w.address("c")+" stays a voter")
				if w.linesWith("c INFO "+w.address("c")+" stays a voter") == "" {
					w.t.Error("c has not said that it stays a voter")
				}
				w.node("b").leave()
				w.node("a").leave()
				w.start("c")
				time.Sleep(5 * time.Second) // it tries its old peers, and b has forgotten it
				w.start("b")
				w.awaitServing("b", "c")
				app.await(0, "b", configPath, "kept")
				w.expectWritable()
			})
		})
	}
}

// A wiped node takes the place of its predecessor and starts no second store, even if it is the
// seed, and even if the others have restarted since the loss.
func TestWipedNode(t *testing.T) {
	tier.CI(t)
	for name, f := range bootstraps {
		t.Run(name, func(t *testing.T) {
			inWorld(t, *firstSeed, threeNodes, func(w *world) {
				w.setFlags(f, w.names...)
				w.startAll()
				app := w.newApplication()
				app.must("a", "POST", configPath+"&content=kept")
				for _, restarted := range [][]string{nil, {"b", "c"}} {
					w.lose("a")
					for _, name := range restarted {
						w.kill(name)
					}
					w.startTogether(restarted...)
					w.wipe("a")
					w.startTogether("a")
					app.await(0, "a", configPath, "kept")
					w.awaitVoters(5*time.Second, w.names...)
					w.expectWritable()
				}
			})
		})
	}
}

// A removed node that the member list names is shown until another has taken its place. Otherwise
// nactor upgrade return would not wait for the Java node that is starting there.
func TestRemovedNodeIsListedUntilReplaced(t *testing.T) {
	tier.CI(t)
	inWorld(t, 1, threeNodes, func(w *world) {
		w.startAll()
		app, address := w.newApplication(), w.address("c")
		listed := func() bool { return strings.Contains(app.must("a", "GET", "/v1/core/cluster/nodes"), address) }
		w.kill("c")
		w.within(time.Minute, "c is removed", func() bool { return app.remove("a", "c") == nil })
		w.holds(time.Second, "c is listed", listed)
		w.join("d", "")
		w.within(startLimit, "c is not listed", func() bool { return !listed() })
	})
}

func TestGrowAndShrink(t *testing.T) {
	tier.CI(t)
	inLoadedWorld(t, threeNodes, func(w *world) {
		w.expectAvailable(func() {
			for _, name := range []string{"d", "e"} {
				w.join(name, newVersion)
				w.awaitServing(name)
				w.awaitVoters(time.Second, w.names...)
			}
			for _, name := range []string{"e", "d"} {
				w.retire(name)
				w.awaitVoters(2*time.Second, w.names...)
			}
		})
	})
}

// Dead voters are removed after the timeout, down to three. The last one goes once it has a replacement.
func TestDeadServerRemoval(t *testing.T) {
	tier.CI(t)
	inWorld(t, *firstSeed, fiveNodes, func(w *world) {
		w.settings = append(w.settings, shortDeadTimer)
		w.startAll()
		w.kill("d")
		w.kill("e")
		w.holds(deadServerTimeout, "there are five voters", w.votersAre(fiveNodes...))
		w.awaitVoters(startLimit, threeNodes...)
		w.lose("c")
		w.holds(deadServerTimeout+5*time.Second, "there are three voters", w.votersAre(threeNodes...))
		w.expectWritable()
		w.join("f", newVersion)
		w.awaitServing("f")
		w.awaitVoters(2*time.Second, "a", "b", "f")
		w.startTogether("d") // nobody has removed it for good
		w.awaitVoters(time.Second, "a", "b", "d", "f")
		w.expectWritable()
	})
}

// Five nodes become three by a kill and a stop, and then one by two stops at once.
func TestScaleInByLists(t *testing.T) {
	tier.CI(t)
	inWorld(t, *firstSeed, fiveNodes, func(w *world) {
		w.startAll()
		relist := func(name string, members ...string) {
			w.node(name).leave()
			w.flags[name] = flags{members: members}
			w.startTogether(name)
		}
		w.kill("e")
		for _, name := range threeNodes {
			relist(name, threeNodes...)
		}
		w.node("d").leave()
		w.awaitVoters(2*time.Second, threeNodes...)
		relist("a", "a")
		var stops sync.WaitGroup
		for _, name := range []string{"b", "c"} { // each hears only late that the other one stops too
			for _, other := range w.others(name) {
				w.net.Block(other, name, simnet.GossipPort, simnet.Discard)
			}
		}
		stops.Go(w.node("b").leave)
		stops.Go(w.node("c").leave)
		w.healAfter(150 * time.Millisecond)
		stops.Wait()
		relist("a", "a")
		w.expectWritable()
	})
}

// Only a node that is down can be removed. If it returns, it exits and names the remedy, which works.
func TestRemovedNode(t *testing.T) {
	tier.CI(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.flags["c"] = flags{mayFail: true}
		w.startAll()
		app := w.newApplication()
		for name, reason := range map[string]string{"c": "stop it first", "a": "the node that handles this request", "unknown": w.address("c")} {
			if err := app.remove("a", name); !mentions(err, reason) {
				w.t.Errorf("removing %s: %v; want %q", name, err, reason)
			}
		}
		expectExit := func(n *node) {
			w.t.Helper()
			if err := w.awaitFailure(n); !exit.IsDataError(err) || !mentions(err, "--replace-node") {
				w.t.Errorf("the removed node ends with: %v", err)
			}
			w.awaitVoters(0, "a", "b")
			w.expectWritable()
		}
		w.lose("c")
		for _, through := range []string{"b", "a"} { // the second time changes nothing
			if began := time.Now(); app.remove(through, "c") != nil || time.Since(began) > time.Second {
				w.t.Fatalf("%s has not removed c within a second", through)
			}
		}
		expectExit(w.start("c"))

		if _, err := quorum.ReplaceNode(w.node("c").dataFile("")); err != nil {
			w.t.Fatal(err)
		}
		w.startTogether("c")
		w.awaitVoters(time.Second, w.names...)

		w.pauseNode(w.node("c"))
		w.within(startLimit, "the paused node is removed", func() bool { return app.remove("a", "c") == nil })
		w.resumeNode(w.node("c"))
		expectExit(w.node("c"))
	})
}

// Two members are removed at the same time, through different nodes. Neither removal undoes the other.
func TestConcurrentRemovals(t *testing.T) {
	inWorld(t, 1, fiveNodes, func(w *world) {
		w.startAll()
		w.awaitVoters(startLimit, fiveNodes...)
		w.loseAndAwaitLeader("d")
		w.loseAndAwaitLeader("e")
		app := w.newApplication()
		var operators sync.WaitGroup
		for through, name := range map[string]string{"a": "d", "b": "e"} {
			operators.Go(func() {
				if err := app.remove(through, name); err != nil {
					w.t.Errorf("remove %s: %v", name, err)
				}
			})
		}
		operators.Wait()
		w.awaitVoters(visibilityLimit, threeNodes...)
		for _, name := range []string{"d", "e"} {
			if !w.node("c").Directory.Removals.Has(name) {
				w.t.Errorf("the removals are %+v, want %s among them", w.node("c").Directory.Removals.All(), name)
			}
		}
	})
}
