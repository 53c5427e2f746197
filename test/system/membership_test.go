//go:build ci || full

package system

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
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

// A node lists only itself at first, and so gets a store of its own. nactor doctor says so on both sides.
func TestSecondStoreStaysApart(t *testing.T) {
	tier.Full(t)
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
