//go:build ci || full

package system

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// wantArchives checks how often each node has been replaced.
func wantArchives(t *testing.T, specs []proctest.Spec, want ...int) {
	t.Helper()
	for i, spec := range specs {
		if got, err := filepath.Glob(filepath.Join(spec.Home, "data", "replaced-*")); err != nil || len(got) != want[i] {
			t.Fatalf("node %d has the archives %v, want %d: %v", i, got, want[i], err)
		}
	}
}

// --replace-node is on all nodes from their first start, and stays there.
func TestReplaceNodeLeftInPlace(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	specs := proctest.Cluster(t, 3)
	for i := range specs {
		specs[i].Args = append(specs[i].Args, "--replace-node")
	}
	nodes := proctest.StartAll(t, specs)
	newClient(t, nodes[0].Addr).must(http.MethodPost, configs, config("a", "kept"))
	kill := func() {
		for _, s := range nodes {
			s.Kill()
		}
	}
	check := func(archives ...int) {
		t.Helper()
		for _, s := range nodes {
			if got := dump(t, s.Addr, backup.BackupKinds...); !strings.Contains(got, "kept") {
				t.Fatalf("%s has %s", s.Addr, got)
			}
		}
		wantArchives(t, specs, archives...)
	}
	damage := func(spec proctest.Spec) {
		t.Helper()
		if err := os.Truncate(filepath.Join(spec.Home, "data", "raft.db"), 5000); err != nil {
			t.Fatal(err)
		}
	}

	kill()
	damage(specs[2])
	nodes = proctest.StartAll(t, specs)
	check(0, 0, 1)

	kill()
	runCLI(t, 0, "", "recover", "--home", specs[0].Home, "--yes")
	// The old majority has a leader when it learns of the recovery. A node that is already empty must
	// not get the old data from it.
	returned := proctest.StartAll(t, specs[1:])
	nodes = append(proctest.StartAll(t, specs[:1]), returned...)
	for _, s := range returned {
		proctest.Eventually(t, proctest.Timeout, s.Addr+" is replaced", func() bool { return strings.Contains(s.Output(), "has moved the data") })
		if err := s.Ready(proctest.Timeout); err != nil {
			t.Fatal(err)
		}
	}
	check(0, 1, 2)
}
