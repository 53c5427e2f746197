package voters

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nactor/test/harness/randtest"
)

// founder is a node of the model: a first start under gossip that is late, partial and wrong about
// who is up.
type founder struct {
	id     string
	expect int
	list   []string // its member list, with itself
	seeds  []string

	running  bool
	promised [][]Voter
	store    []Voter         // the voters that it has bootstrapped with
	said     []Node          // all that it has announced
	view     map[string]Node // what it has heard in this run
	heard    map[string]int  // positions in the others' said
}

func (f *founder) announce() {
	n := newNode(f.id, "alive")
	n.Intent = Intent{Expect: f.expect, Done: f.store != nil}
	if f.store != nil {
		n.Intent.Set = Digest(f.store)
	} else if len(f.promised) > 0 {
		n.Intent.Set = Digest(f.promised[len(f.promised)-1])
	}
	n.Intent = ParseIntent(n.Intent.String())
	f.said, f.view[f.id] = append(f.said, n), n
}

func (f *founder) restart() {
	f.running, f.view, f.heard = true, map[string]Node{}, map[string]int{}
	f.announce()
}

// hear delivers an announcement of another node, unless a later one has arrived.
func (f *founder) hear(o *founder, position int) {
	if o != f {
		f.heard[o.id] = max(f.heard[o.id], position)
		f.view[o.id] = o.said[f.heard[o.id]]
	}
}

func (f *founder) step() {
	if !f.running || f.store != nil {
		return
	}
	c := newCluster()
	for _, n := range f.view {
		c.Nodes = append(c.Nodes, n)
	}
	slices.SortFunc(c.Nodes, func(a, b Node) int { return strings.Compare(a.ID, b.ID) })
	s := Start{Self: f.id, Expect: f.expect, List: f.list, Seeds: len(f.seeds), Settled: true, Promised: f.promised}
	for _, seed := range f.seeds {
		if f.view[seed].Status != "alive" {
			s.Unreached = append(s.Unreached, seed)
		}
	}
	switch step := c.Next(s); {
	case step.Promise != nil:
		f.promised = append(f.promised, step.Promise)
		f.announce()
	case step.Bootstrap != nil:
		f.store = step.Bootstrap
		f.announce()
	}
}

// runFirstStart runs the nodes under random faults, and then without. It returns the sets that were
// bootstrapped, and whether a quorum of one of them did so.
func runFirstStart(r *rand.Rand, all []*founder) (stores map[string][]Voter, quorum bool) {
	side := map[*founder]int{}
	for range r.IntN(150 * len(all)) {
		f, o := all[r.IntN(len(all))], all[r.IntN(len(all))]
		switch dice := r.IntN(100); {
		case !f.running:
			f.restart()
		case dice < 3:
			f.running = false
		case dice < 7:
			side[f] = r.IntN(2)
		case dice < 15 && o != f && f.view[o.id].ID != "":
			n := f.view[o.id]
			n.Status = "failed"
			f.view[o.id] = n
		case dice < 70 && len(o.said) > 0 && side[f] == side[o]:
			f.hear(o, len(o.said)-1-r.IntN(min(2, len(o.said))))
		default:
			f.step()
		}
	}
	for _, f := range all {
		if !f.running {
			f.restart()
		}
	}
	for range 3 {
		for _, f := range all {
			for _, o := range all {
				f.hear(o, len(o.said)-1)
			}
			f.step()
		}
	}
	stores, votes := map[string][]Voter{}, map[string]int{}
	for _, f := range all {
		if f.store != nil {
			digest := Digest(f.store)
			stores[digest] = f.store
			votes[digest]++
			quorum = quorum || votes[digest] > len(f.store)/2
		}
	}
	return stores, quorum
}

func founders(count int) (all []*founder) {
	for i := range count {
		all = append(all, &founder{id: strconv.Itoa(i)})
	}
	return all
}

// The same command line on every node forms exactly one store: with one seed however many nodes
// start, and with any seeds if they are fewer than twice --bootstrap-expect.
func TestOneStore(t *testing.T) {
	r := randtest.New(t)
	for run := range 600 {
		expect := 1 + r.IntN(4)
		all, seeds := founders(expect+r.IntN(5)), []string{"0"}
		if len(all) < 2*expect {
			seeds = []string{"0", "1", "2"}[:r.IntN(min(3, len(all))+1)]
		}
		for _, f := range all {
			f.expect, f.seeds = expect, seeds
		}
		if stores, quorum := runFirstStart(r, all); len(stores) != 1 || !quorum {
			t.Fatalf("run %d, %d nodes expecting %d, joining %v: stores %v, quorum: %t", run, len(all), expect, seeds, stores, quorum)
		}
	}
}

// Whatever the lists, a store has only nodes that list exactly its voters, and such nodes get one.
func TestOneStoreByLists(t *testing.T) {
	r := randtest.New(t)
	for run := range 100 {
		all, agree := founders(5), true
		for i, f := range all {
			f.expect, f.list = FromList, []string{"0:1", "1:1", "2:1"}
			if other := fmt.Sprint(3+r.IntN(2), ":1"); r.IntN(5) == 0 {
				f.list, agree = append(f.list, other), agree && i >= 3
			}
			if !slices.Contains(f.list, f.id+":1") {
				f.list = append(f.list, f.id+":1")
			}
		}
		stores, quorum := runFirstStart(r, all)
		if len(stores) > 1 || agree && !quorum {
			t.Fatalf("run %d: stores %v, quorum: %t", run, stores, quorum)
		}
		for _, f := range all {
			for _, set := range stores {
				if contains(set, f.id) && len(f.list) != len(set) {
					t.Fatalf("run %d: node %s lists %v, and is a voter of %v", run, f.id, f.list, set)
				}
			}
		}
	}
}

func TestNext(t *testing.T) {
	set := func(ids string) (out []Voter) {
		for id := range strings.FieldsSeq(ids) {
			out = append(out, newNode(id, "").Voter)
		}
		return out
	}
	up := func(id string, expect int, promise string) Node {
		n := newNode(id, "alive")
		n.Intent = Intent{Expect: expect}
		if promise != "" {
			n.Intent.Set = Digest(set(promise))
		}
		return n
	}
	with := func(n Node, edit func(*Node)) Node {
		edit(&n)
		return n
	}
	member := func(id, status string) Node { return with(newNode(id, status), func(n *Node) { n.Established = true }) }
	wipedC := with(up("c2", 3, ""), func(n *Node) { n.Addr, n.Address = "store-c", "c:1" })
	three := Start{Expect: 3, Seeds: 1, Settled: true}
	promised := Start{Expect: 3, Seeds: 1, Settled: true, Promised: [][]Voter{set("a b c")}}
	listed := Start{Expect: FromList, List: []string{"a:1", "b:1", "c:1"}, Promised: [][]Voter{set("a b c")}}
	b, c := up("b", 3, ""), up("c", 3, "")
	for _, tt := range []struct {
		what   string
		start  Start
		others []Node
		want   string
	}{
		{"too few", three, []Node{b}, "found 2 of 3 (--bootstrap-expect)"},
		{"just started", Start{Expect: 3}, []Node{b, c}, "looking for an existing cluster"},
		{"only one has the flag", Start{Settled: true}, []Node{up("b", 0, ""), c}, "promise a b c"},
		{"none has the flag", Start{Settled: true}, []Node{up("b", 0, "")}, "no node can bootstrap the cluster: restart them with --bootstrap-expect"},
		{"no flag and no seed", Start{Seeds: 1, Unreached: []string{"x"}}, nil, "cannot reach x to join its cluster; to start a new cluster, give every node --bootstrap-expect"},
		{"another value", three, []Node{b, c, up("d", 5, "")}, "d:1 has --bootstrap-expect 5, and another node has 3"},
		{"a node with a list", three, []Node{b, c, up("d", FromList, "")}, "waiting for d:1 to bootstrap"},
		{"one of two seeds is down", Start{Expect: 3, Seeds: 2, Unreached: []string{"x"}, Settled: true}, []Node{b, c}, "promise a b c"},
		{"enough seeds are down for a store", Start{Expect: 1, Seeds: 2, Unreached: []string{"x"}, Settled: true}, nil, "waiting for x"},
		{"a store exists", three, []Node{b, c, member("d", "alive")}, WaitingToBeAdded},
		{"its members are down", three, []Node{b, c, member("d", "failed")}, "already has a store: waiting for d:1"},
		{"its members were wiped", three, []Node{b, wipedC, member("c", "left")}, "promise a b c2"},
		{"a promised node has crashed", promised, []Node{b, up("d", 3, "")}, "promise a b d c"},
		{"a promised node was wiped", promised, []Node{b, wipedC}, "promise a b c2"},
		{"lists differ", listed, []Node{up("b", FromList, "a b c"), up("c", FromList, "a b c d")}, "waiting for c:1 to announce the same initial voters: give all nodes the same member list"},
		{"a listed node is dead", listed, []Node{up("b", FromList, ""), with(c, func(n *Node) { n.Status = "failed" })}, "requires all configured members: waiting for c:1"},
	} {
		tt.start.Self = "a"
		step := newCluster(append([]Node{up("a", tt.start.Expect, "")}, tt.others...)...).Next(tt.start)
		got := step.Waiting
		if step.Promise != nil {
			got = "promise"
		} else if step.Bootstrap != nil {
			got = "bootstrap"
		}
		for _, v := range slices.Concat(step.Promise, step.Bootstrap) {
			got += " " + v.ID
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.what, got, tt.want)
		}
	}
}
