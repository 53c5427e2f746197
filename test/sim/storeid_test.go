package sim

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"nactor/cluster/raftpeers"
	"nactor/cluster/readiness"
	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/cli/data"
	server "nactor/cmd/nactor/node"
	"nactor/persistence/quorum"
	"nactor/test/harness/tier"
)

// startReplacing starts a node with --replace-node, and waits until it serves. It reports whether the
// node has archived its data.
func (w *world) startReplacing(name string) (replaced bool) {
	w.t.Helper()
	f := w.flags[name]
	f.replace, f.mayFail = &raftpeers.Replacement{}, true
	w.flags[name] = f
	n := w.start(name)
	w.within(startLimit, name+" serves or exits", func() bool { return n.serving() || n.ctx.Err() != nil })
	if replaced = n.ctx.Err() != nil; replaced {
		w.replaceData(n)
	}
	return replaced
}

// replaceData does what a process with --replace-node does when its node has failed.
func (w *world) replaceData(n *node) {
	w.t.Helper()
	if err := w.awaitFailure(n); !server.Replaceable(err, n.started.Load()) {
		w.t.Fatalf("%s is not replaced after: %v", n.name, err)
	}
	if _, err := quorum.ReplaceNode(n.dataFile("")); err != nil {
		w.t.Fatal(err)
	}
	w.startTogether(n.name)
}

// A node of another cluster stays apart, and neither side loses data, until --replace-node gives up its store.
func TestForeignNodeStaysApart(t *testing.T) {
	tier.CI(t)
	for name, meet := range map[string]func(*world){
		"it has a member as its seed": func(w *world) { w.flags["d"] = flags{join: []string{"a"}} },
		"it is the seed of a member": func(w *world) {
			w.terminate("c")
			w.flags["c"] = flags{members: threeNodes, join: []string{"d"}}
			w.startTogether("c")
		},
		"it lists the members": func(w *world) { w.flags["d"] = flags{members: w.names} },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, *firstSeed, []string{"a", "b", "c", "d"}, func(w *world) {
				app := w.twoClusters()
				meet(w)
				w.start("d")
				app.await(startLimit, "a", membersPath, "holds the data of another cluster")
				app.await(startLimit, "d", membersPath, "--replace-node")
				w.expectApart(app, "a", "b", "c")

				w.kill("d")
				w.flags["d"] = flags{members: w.names}
				if !w.startReplacing("d") {
					w.t.Fatal("d serves with its own store")
				}
				app.await(0, "d", configPath, "first")
				w.awaitVoters(time.Second, w.names...)
			})
		})
	}
}

// The leader keeps sending its log to the address of a voter that is down.
func TestForeignNodeAtAddressOfMember(t *testing.T) {
	tier.CI(t)
	inWorld(t, *firstSeed, []string{"a", "b", "c", "d"}, func(w *world) {
		app := w.twoClusters()
		w.lose("c")
		member, own := w.node("c"), w.node("c").home
		member.home, w.flags["c"] = w.node("d").home, flags{members: threeNodes}
		w.start("c")
		app.await(startLimit, "a", membersPath, "holds the data of another cluster")
		app.must("a", "POST", configPath+"&content=first, changed")
		w.holds(10*time.Second, "the member stays a voter", func() bool { return slices.Equal(w.node("a").Directory.VoterIDs(), threeNodes) })
		w.kill("c")
		w.node("d").home, w.node("c").home = w.node("c").home, own
		w.startTogether("c")
		w.start("d")
		w.expectApart(app, "a", "b", "c")
	})
}

// twoClusters gives a, b and c one store and d another, and kills d.
func (w *world) twoClusters() application {
	w.setFlags(flags{members: threeNodes}, threeNodes...)
	w.flags["d"] = flags{members: []string{"d"}}
	w.startAll()
	app := w.newApplication()
	app.must("a", "POST", configPath+"&content=first")
	app.must("d", "POST", configPath+"&content=second")
	time.Sleep(2 * time.Second) // until the stores have their IDs
	w.kill("d")
	return app
}

// expectApart checks that the first cluster is undisturbed by d, and that d has its data when it runs alone again.
func (w *world) expectApart(app application, first ...string) {
	w.t.Helper()
	w.holds(10*time.Second, "the first cluster serves, with its own voters and owners", func() bool {
		return !slices.ContainsFunc(first, func(name string) bool {
			n := w.node(name)
			return !n.serving() || slices.Contains(n.Directory.VoterIDs(), "d") || slices.Contains(n.members().Ring().Owners(), "d")
		})
	})
	w.kill("d")
	for _, name := range first {
		app.await(0, name, configPath, "first")
	}
	w.flags["d"] = flags{members: []string{"d"}}
	w.split("d")
	w.startTogether("d")
	app.await(0, "d", configPath, "second")
	w.healAfter(0)
}

// A node on a copy of another's home exits, and the cluster is unaffected. The leader's is the worst
// case, because followers grant their votes to its ID.
func TestCopiedHome(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.startAll()
		leader := w.node(w.awaitProgress())
		time.Sleep(2 * time.Second) // the copy has the whole log
		term, home := leader.raft.Status().Term, w.t.TempDir()
		if err := os.CopyFS(home, os.DirFS(leader.home)); err != nil {
			w.t.Fatal(err)
		}
		w.flags["copy"] = flags{members: threeNodes, home: home, mayFail: true}
		copied := w.start("copy")
		defer copied.die()
		w.within(startLimit, "the copy exits", func() bool {
			time.Sleep(time.Second)
			for _, n := range w.all() {
				key := serviceKey(time.Now().Format("150405.000000"))
				w.register(n, key, "10.1.0.1")
				w.within(visibilityLimit, "all nodes list a registration", func() bool { return w.healthyEverywhere(key, "10.1.0.1") })
			}
			return copied.ctx.Err() != nil
		})
		if err := w.awaitFailure(copied); !errors.Is(err, readiness.ErrCopied) || copied.started.Load() {
			w.t.Errorf("the copy ends with: %v", err)
		}
		if w.awaitProgress() != leader.name || leader.raft.Status().Term != term {
			w.t.Error("the copy has caused an election")
		}
		w.expectWritable()
	})
}

// --replace-node is on all nodes from their first start. It archives only data that the cluster cannot use.
func TestReplaceNodeLeftInPlace(t *testing.T) {
	tier.CI(t)
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		killAll := func() {
			for _, n := range w.all() {
				n.kill()
			}
			for _, name := range w.names {
				w.flags[name] = flags{replace: &raftpeers.Replacement{}, mayFail: true}
			}
		}
		killAll()
		w.startAll()
		app := w.newApplication()
		app.must("a", "POST", configPath+"&content=kept")
		expectArchives := func(want ...int) {
			w.t.Helper()
			for i, n := range w.all() {
				app.await(visibilityLimit, n.name, configPath, "kept")
				if got, _ := filepath.Glob(n.dataFile("replaced-*")); len(got) != want[i] {
					w.t.Fatalf("%s has the archives %v, want %d", n.name, got, want[i])
				}
			}
			w.awaitVoters(5*time.Second, w.names...)
		}
		killAll()
		if err := os.Truncate(w.node("c").dataFile("raft.db"), 5000); err != nil {
			w.t.Fatal(err)
		}
		w.startTogether("a", "b")
		w.startReplacing("c")
		expectArchives(0, 0, 1)

		// The old majority has a leader when it learns of the recovery. A node that is already empty must
		// not get the old data from it.
		killAll()
		if code, _, stderr := clitest.Runner(data.RecoverCommand)("recover", "--home", w.node("a").home, "--yes"); code != 0 {
			w.t.Fatal(stderr)
		}
		w.startTogether("b", "c")
		w.start("a")
		w.replaceData(w.node("b"))
		w.replaceData(w.node("c"))
		expectArchives(0, 1, 2)
	})
}
