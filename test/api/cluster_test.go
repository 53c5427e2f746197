package api

import (
	"testing"

	"nactor/test/proctest"
)

// Every node of a 2.0 cluster with double write responds as in the specification's examples,
// replicates all writes, and can close double write.
func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := upgraded(t)
	for _, part := range []struct {
		name string
		run  func(*testing.T, []*proctest.Server)
	}{
		{"examples", tryExamples},
		{"writes", func(t *testing.T, nodes []*proctest.Server) { tryWrites(t, "2.X", nodes) }},
		{"a switch of one node", debugOfOne},
		{"a log level of one node", logLevelOfOne},
		{"close of double write", closeDoubleWrite},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.run(t, nodes) }) {
			return
		}
	}
}

// A 1.X cluster replicates all writes too.
func TestClusterOf1X(t *testing.T) {
	t.Parallel()
	nodes := proctest.StartCluster(t, 3, "--as-version", "1.4.2")
	tryWrites(t, "1.X", nodes)
	debugOfOne(t, nodes)
}
