//go:build ci || full

package api

import (
	"testing"

	"nactor/test/harness/proctest"
)

// Every node of a 2.0 cluster with double write responds as in the specification's examples,
// replicates all writes, and can close double write.
func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := startUpgraded(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T, []*proctest.Server)
	}{
		{"examples", testExamples},
		{"writes", func(t *testing.T, nodes []*proctest.Server) { testWrites(t, "2.X", nodes) }},
		{"node-local switch", testLocalSwitch},
		{"node-local log level", testLocalLogLevel},
		{"close double write", closeDoubleWrite},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(t, nodes) }) {
			return
		}
	}
}

// A 1.X cluster replicates all writes too.
func TestClusterOf1X(t *testing.T) {
	t.Parallel()
	nodes := proctest.StartCluster(t, 3, "--as-version", "1.4.2")
	testWrites(t, "1.X", nodes)
	testLocalSwitch(t, nodes)
}
