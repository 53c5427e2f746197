package system

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"nactor/test/proctest"
)

// listing returns a node's spec with another member list.
func listing(spec proctest.Spec, members ...proctest.Spec) proctest.Spec {
	var list []string
	for _, m := range members {
		list = append(list, m.Addr)
	}
	spec.Args = slices.Clone(spec.Args)
	spec.Args[slices.Index(spec.Args, "-c")+1] = strings.Join(list, ",")
	return spec
}

// A node lists only itself at first, and so gets a store of its own.
func TestSecondStoreStaysApart(t *testing.T) {
	t.Parallel()
	specs := proctest.Cluster(t, 2)
	nodes := proctest.StartAll(t, []proctest.Spec{listing(specs[0], specs[0]), listing(specs[1], specs[1])})
	newClient(t, nodes[1].Addr).must(http.MethodPost, configs, config("whose", "second"))
	nodes[1].Kill()
	second := specs[1].Launch(t)
	for _, spec := range specs {
		proctest.Eventually(t, proctest.Timeout, spec.Addr+" says how to join them", func() bool {
			out, _ := nactor(t, "doctor", "--server", spec.Addr)
			return strings.Contains(out, "holds the data of another cluster") && strings.Contains(out, "--replace-node")
		})
	}
	newClient(t, nodes[0].Addr).must(http.MethodPost, configs, config("whose", "first"))
	second.Kill()
	proctest.StartAll(t, []proctest.Spec{listing(specs[1], specs[1])})
	for i, want := range []string{"first", "second"} {
		if got := newClient(t, specs[i].Addr).must(http.MethodGet, configs, config("whose", "")); got != want {
			t.Errorf("node %d has the config %q, want %q", i, got, want)
		}
	}
}

// Five nodes become three by a kill and a stop, and then one by two stops at once.
func TestScaleInByLists(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	specs := proctest.Cluster(t, 5)
	nodes := proctest.StartAll(t, specs)
	restart := func(i, size int) {
		nodes[i].Stop(proctest.Timeout)
		nodes[i] = proctest.StartAll(t, []proctest.Spec{listing(specs[i], specs[:size]...)})[0]
	}
	nodes[4].Kill()
	for i := range 3 {
		restart(i, 3)
	}
	nodes[3].Stop(proctest.Timeout)
	proctest.Eventually(t, proctest.Timeout, "three voters are left", func() bool {
		body := newClient(t, nodes[0].Addr).must(http.MethodGet, "/nacos/v1/core/cluster/nodes", nil)
		_, voters, found := strings.Cut(body, `"raftGroupMember":[`)
		voters, _, _ = strings.Cut(voters, "]")
		return found && strings.Count(voters, ",") == 2
	})
	restart(0, 1)
	var stops sync.WaitGroup
	for _, n := range nodes[1:3] {
		stops.Go(func() { n.Stop(proctest.Timeout) })
	}
	stops.Wait()
	restart(0, 1)
	newClient(t, nodes[0].Addr).must(http.MethodPost, configs, config("alone", "x"))
}
